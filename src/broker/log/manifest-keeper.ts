import { Mutex } from '../../common/async/mutex.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { WriteBatch } from '../../common/platform/files/write-batch.ts';
import { encodeProducerSnapshot } from './appends/producer-snapshot.ts';
import type { ProducerState } from './appends/producer-state.ts';
import type { LoadedLog } from './log-loader.ts';
import type { LogHead, MissingHead } from './missing-head.ts';
import type { LocalStartFacts, LogFacts, Manifest } from './recovery/manifest.ts';
import type { Segment } from './segments/segment.ts';

/** The part of `LogState` that the facts come from. */
interface KeptLog extends LogHead {
  readonly active: Segment;
  readonly logEndOffset: number;
  readonly head: MissingHead;
  readonly timeBudget: TimeBudget;
  readonly flusher: {
    isSealedAndFlushed(segment: Segment): boolean;
    flushTo(offset: number): Promise<void>;
  };
  endOffsetOf(segment: Segment): number;
}

/**
 * Keeps the `Manifest` of an open log up to date: derives its contents from the log's state, and writes them when they
 * change.
 */
export class ManifestKeeper {
  /** Whether compaction or a truncation may have left gaps between the segments. It never becomes false again. */
  mayHaveGaps: boolean;
  localStart: LocalStartFacts | undefined;
  readonly #log: KeptLog;
  /** Undefined for the metadata log. */
  readonly #manifest: Manifest | undefined;
  readonly #writes = new Mutex();
  /** Segments that the manifest must not list, because they are about to be removed. */
  readonly #unlisted = new WeakSet<Segment>();
  /** See `LogFacts.expiredBelow`. */
  #expiredBelow: number | undefined;
  /**
   * The log end offset at the last roll that did not flush first, until that offset is flushed. The manifest must not
   * allow gaps before then, or recovery would take the lost end of a segment for one.
   */
  #unflushedRollAt: number | undefined;
  /**
   * The active segment, once a roll has flushed it. The manifest must list its size even before the next segment
   * exists.
   */
  #rolling: Segment | undefined;

  constructor(log: KeptLog, { manifest, mayHaveGaps }: LoadedLog) {
    this.#log = log;
    this.#manifest = manifest;
    this.mayHaveGaps = mayHaveGaps;
    this.localStart = manifest?.facts;
  }

  /** Whether the log needs a manifest but has none, as after a hand-over from Apache Kafka or on a full disk. */
  get isLacking(): boolean {
    return this.#manifest?.isMissing === true && this.isDirty;
  }

  get isDirty(): boolean {
    return this.#unsavedFacts !== undefined;
  }

  /** Whether a crash could bring back records below the log start offset. */
  get lacksStart(): boolean {
    return this.#manifest !== undefined && (this.#manifest.facts?.logStartOffset ?? 0) < this.#log.logStartOffset;
  }

  lists({ baseOffset }: Segment): boolean {
    return this.#manifest?.isMissing === false && this.#manifest.facts!.segments.some(([at]) => at === baseOffset);
  }

  /**
   * Notes the open transactions of `producers`, for the manifest to store while the first local segment starts at their
   * end offset. Returns whether the manifest needs to be saved because of them.
   */
  noteLocalStart(producers: ProducerState): boolean {
    const open = [...producers.entries()].filter((entry) => entry.currentTransactionFirstOffset >= 0);
    const openTransactions = open.length === 0 ? undefined : encodeProducerSnapshot(open).toString('base64');
    const isChanged = openTransactions !== this.#localStartFacts(producers.endOffset).openTransactions;
    this.localStart = { localStartOffset: producers.endOffset, ...(openTransactions && { openTransactions }) };
    return isChanged;
  }

  /**
   * Stores the log's current facts. On a full disk it withdraws the old ones instead, and returns false.
   * @param leaving the oldest segments, which the caller is about to remove
   */
  save(leaving: readonly Segment[] = []): Promise<boolean> {
    for (const segment of leaving) this.#unlisted.add(segment);
    if (leaving.length > 0) this.#expiredBelow = this.#log.endOffsetOf(leaving.at(-1)!);
    const save = (): boolean | Promise<boolean> => {
      const facts = this.#unsavedFacts;
      return facts === undefined || this.#manifest!.writeOrWithdraw(facts);
    };
    // Run saves within the time budget. Each one visits all segments but may do no I/O, so many in a row would block
    // the event loop.
    return this.#writes.run(() => this.#log.timeBudget.call('manifests', save));
  }

  /** Stores the facts for a clean shutdown, through `batch` if there is one. */
  async saveLast(batch: WriteBatch | undefined): Promise<void> {
    const facts = this.#unsavedFacts;
    if (facts !== undefined) await this.#manifest!.write(facts, batch && ((...file) => batch.replaceFile(...file)));
  }

  /**
   * Prepares for a roll, so that recovery cannot mistake lost writes at the end of the old segment for a compaction
   * gap.
   */
  async beforeRoll(): Promise<void> {
    const log = this.#log;
    const flush = (): Promise<void> => log.flusher.flushTo(log.logEndOffset);
    if (this.mayHaveGaps) {
      await flush();
      this.#rolling = log.active;
    } else this.#unflushedRollAt = log.logEndOffset;
    // List the segment now if losing it would otherwise look like retention or compaction.
    if (log.segments.size === 1 || this.mayHaveGaps) {
      await this.#writes.run(async () => this.#manifest?.writeOrWithdraw(this.#facts()));
    }
    // On a full disk there may be no manifest, and recovery may then accept any gap.
    if (this.#manifest !== undefined && this.#manifest.facts === undefined) await flush();
  }

  afterRoll(): void {
    this.#rolling = undefined;
  }

  afterFlush(end: number): void {
    if (end >= Math.min(this.#unflushedRollAt ?? 0, this.#log.logEndOffset)) this.#unflushedRollAt = undefined;
  }

  /**
   * Prepares the manifest for a truncation that may change the segments from `baseOffset` on, and may lower the start
   * offset to `start`. Unlike `save`, this fails on a full disk, because the old start would hide new records.
   */
  beforeTruncation(baseOffset: number, start: number): Promise<void> {
    return this.#writes.run(async () => {
      if (this.#manifest?.facts === undefined) return;
      const { logStartOffset, localStartOffset, missingBytes, mayHaveGaps, segments } = this.#facts();
      await this.#manifest.write({
        logStartOffset: Math.min(logStartOffset, start),
        ...(localStartOffset !== undefined &&
          localStartOffset <= baseOffset &&
          this.#localStartFacts(localStartOffset)),
        ...(missingBytes !== undefined && { missingBytes }),
        mayHaveGaps,
        segments: segments.filter(([offset]) => offset < baseOffset),
      });
    });
  }

  #localStartFacts(localStartOffset: number): LocalStartFacts {
    const noted = this.localStart;
    const openTransactions = noted?.localStartOffset === localStartOffset ? noted.openTransactions : undefined;
    return { localStartOffset, ...(openTransactions && { openTransactions }) };
  }

  #facts(): LogFacts {
    const log = this.#log;
    const kept = [...log.segments.values()].filter((segment) => !this.#unlisted.has(segment));
    const segments = kept.flatMap((segment): LogFacts['segments'] => {
      if (segment.sizeInBytes === 0) return [];
      const isFlushed = segment === this.#rolling || log.flusher.isSealedAndFlushed(segment);
      const listed = [segment.baseOffset, isFlushed ? segment.sizeInBytes : 0] as const;
      // Startup may trust the indexes of a flushed segment, so it needs the checksum even if they are not written yet.
      const checksum = segment.isActive && !isFlushed ? undefined : segment.transactionChecksum;
      return [checksum === undefined ? listed : [...listed, checksum]];
    });
    const first = log.config.tiering === null ? undefined : kept[0];
    const missing = log.head.range;
    return {
      logStartOffset: log.logStartOffset,
      ...(first !== undefined && this.#localStartFacts(first.baseOffset)),
      ...(first !== undefined && first.baseOffset === this.#expiredBelow && { expiredBelow: first.baseOffset }),
      ...(missing !== undefined && { missingBytes: missing.bytes }),
      mayHaveGaps: this.mayHaveGaps && this.#unflushedRollAt === undefined,
      segments,
    };
  }

  /**
   * Undefined if the manifest is up to date. A log with a single segment from offset 0 needs none, unless it has gaps or
   * a transaction index.
   */
  get #unsavedFacts(): LogFacts | undefined {
    if (this.#manifest === undefined) return undefined;
    const { segments, localStartOffset, logEndOffset, active } = this.#log;
    const isPlain = segments.size === 1 && localStartOffset === 0 && (!this.mayHaveGaps || logEndOffset === 0);
    const hasChecksum = !active.isActive && active.transactionChecksum !== undefined;
    if (isPlain && !hasChecksum && this.#manifest.facts === undefined) return undefined;
    const facts = this.#facts();
    return this.#manifest.has(facts) ? undefined : facts;
  }
}
