import { KafkaError } from '../../../protocol/errors.ts';
import type { ReadonlyOrderedMap } from '../../common/collections/ordered-map.ts';
import type { LogConfig } from './log-config.ts';
import type { LogOptions } from './log-options.ts';
import type { Segment } from './segments/segment.ts';

/** The part of `LogState` that describes where a log starts. */
export interface LogHead {
  readonly name: string;
  readonly config: LogConfig;
  readonly segments: ReadonlyOrderedMap<number, Segment>;
  readonly logStartOffset: number;
  readonly localStartOffset: number;
}

export interface MissingRange {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** The size that the segments had. */
  readonly bytes: number;
  /** The monotonic time at which the range was found missing. */
  readonly sinceMs: number;
}

/**
 * Tracks the oldest segments of a log if their files are gone, usually because an operator has freed disk space. The log
 * start offset stays where it was, because followers would adopt a later one and delete their own copies. The leader
 * advances it once no replica has the records (ADR 0161).
 */
export class MissingHead {
  readonly #log: LogHead;
  readonly #options: LogOptions;
  #noted: Pick<MissingRange, 'bytes' | 'sinceMs'> | undefined;

  constructor(log: LogHead, options: LogOptions) {
    this.#log = log;
    this.#options = options;
  }

  /** The offsets between the log start offset and the first segment. In a tiered log, they are in remote storage. */
  get range(): MissingRange | undefined {
    if (this.#noted === undefined) return undefined;
    const { logStartOffset: from, localStartOffset: to, config } = this.#log;
    return from < to && config.tiering === null ? { ...this.#noted, from, to } : undefined;
  }

  /** Notes that `bytes` of segments before the first one are missing. */
  note(bytes: number): void {
    const { clock, logger } = this.#options;
    const { name } = this.#log;
    this.#noted = { bytes, sinceMs: clock.monotonic() };
    if (this.range === undefined) return;
    logger.warn(
      { log: name },
      `the files with offsets ${this.range.from} to ${this.range.to - 1} of ${name} are missing`,
    );
  }

  /** Call this before the log start offset advances to `offset`. */
  beforeStartAt(offset: number): void {
    const { range } = this;
    if (range === undefined) return;
    const { name } = this.#log;
    const { from } = range;
    const to = Math.min(offset, range.to);
    if (to === range.to) this.#noted = undefined;
    this.#options.logger.warn({ log: name }, `the missing offsets ${from} to ${to - 1} of ${name} count as deleted`);
    this.#options.onHeadDeleted?.();
  }

  /** The base offset of the first segment whose file exists, if an earlier one has been deleted while the log is open. */
  async findDeleted(): Promise<number | undefined> {
    const { segments } = this.#log;
    if (segments.size === 1) return undefined;
    for (const [at, segment] of [...segments.values()].entries()) {
      if (await this.#options.fs.exists(segment.path('.log'))) return at === 0 ? undefined : segment.baseOffset;
    }
    return undefined;
  }
}

/** The retriable error for a reader of missing offsets, which another replica may still serve. */
export function missingIn(name: string, below: number): KafkaError {
  const message = `the files of ${name} below offset ${below} are missing on this broker; samsa cluster has the details`;
  return new KafkaError('REPLICA_NOT_AVAILABLE', message);
}
