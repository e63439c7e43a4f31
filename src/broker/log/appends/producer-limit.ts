/** Bounds the producer state of all of a broker's logs (ADR 0078). A producer counts once in each partition. */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { heapLimitBytes } from '../../../common/platform/heap-limit.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RETRY_WINDOW_MS } from './producer-entry.ts';

/** The heap usage of a producer with all the batches that a log remembers. With one batch, it takes 410 bytes. */
const PRODUCER_BYTES = 1024;

/** What happens at which fraction of the limit. */
const LEVELS = {
  /** This is below the health warning, which therefore reports only producers that may still retry. */
  forgetIdle: 0.7,
  trustTimestamps: 0.9,
  refuseNew: 1,
  refuseExisting: 1.1,
  /** Only followers and recovery get this far, because they cannot refuse a batch. */
  forgetAny: 1.2,
};

/** The idle times, in retry windows, after which producers are forgotten until enough are gone. */
const IDLE_WINDOWS = [64, 16, 4, 1];

/** `enforce` visits every producer, so it runs only after this fraction of the limit has been added. */
const ENFORCE_EVERY = 1 / 16;

/** What the limit uses of `ProducerState`, which documents these members. */
interface Producers {
  readonly size: number;
  forgetIdle(nowMs: number, idleMs: number): void;
  forgetEarliest(keptCount: number, maxTimestamp?: number): void;
}

export interface ProducerLimitOptions {
  /** See `ExpiryClock`. */
  readonly clock: Pick<Clock, 'now'>;
  readonly logger: Pick<Logger, 'warn'>;
  /** The current `samsa.producer.max.state.bytes`. */
  readonly maxBytes: () => number | null;
  /** The current `producer.id.expiration.ms`. */
  readonly expirationMs: () => number;
}

export class ProducerLimit {
  readonly #options: ProducerLimitOptions | undefined;
  readonly #logs = new Set<Producers>();
  #max: number | undefined;
  /** The number of producers at the last count, and of those that were added since. */
  #counted = 0;
  #added = 0;

  /** @param options omitted for a temporary state, which gets a limit of its own and ignores time */
  constructor(options?: ProducerLimitOptions) {
    this.#options = options;
  }

  get usage(): { readonly used: number; readonly max: number } {
    this.#max ??= this.#configuredMax();
    return { used: this.#counted + this.#added, max: this.#max };
  }

  /**
   * Call this before a leader appends the batch of a producer that the partition does not know.
   * @param isExisting whether the producer has written before, to this partition or to another
   * @throws NOT_ENOUGH_REPLICAS, which every client retries without first refreshing its metadata
   */
  checkCapacity(isExisting: boolean): void {
    const { used, max } = this.usage;
    if (used < max * (isExisting ? LEVELS.refuseExisting : LEVELS.refuseNew)) return;
    throw new KafkaError(
      'NOT_ENOUGH_REPLICAS',
      `this broker can remember only ${max} producers, counted per partition, and none is idle; retry later, reuse producers, or raise samsa.producer.max.state.bytes, which needs no restart`,
    );
  }

  /** Call this before a log adds a producer. Any log may then forget others. */
  add(log: Producers): void {
    if (this.#added >= this.usage.max * ENFORCE_EVERY) this.enforce();
    this.#logs.add(log);
    this.#added++;
  }

  /** Stops counting a log that has been closed. */
  remove(log: Producers): void {
    if (this.#logs.delete(log)) this.#counted -= log.size;
  }

  /** Forgets producers if there are too many. Call this periodically too, because time makes them idle. */
  enforce(): void {
    const max = this.#configuredMax();
    this.#max = max;
    if (this.#options !== undefined) this.#forgetIdle(this.#options, max);

    const before = this.#count();
    if (before <= max * LEVELS.forgetAny) return;

    // The producers that may retry are at the end of each log, so the logs with the most lose their earliest ones.
    let keptCount = Array.from(this.#logs).reduce((most, { size }) => Math.max(most, size), 0);
    while (keptCount > 0 && this.#count() > max * LEVELS.forgetAny) {
      keptCount = Math.floor(keptCount * 0.9);
      for (const log of this.#logs) log.forgetEarliest(keptCount);
    }
    this.#options?.logger.warn(
      { forgotten: before - this.#count(), max },
      'this broker has too many producers, and has forgotten some that may still retry; raise samsa.producer.max.state.bytes',
    );
  }

  #forgetIdle({ clock, expirationMs }: ProducerLimitOptions, max: number): void {
    if (this.#count() < max * LEVELS.forgetIdle) return;
    const nowMs = clock.now();
    const windowMs = Math.min(expirationMs(), RETRY_WINDOW_MS);
    for (const windows of IDLE_WINDOWS) {
      for (const log of this.#logs) log.forgetIdle(nowMs, windows * windowMs);
      if (this.#count() < max * LEVELS.forgetIdle) return;
    }

    // Recovery and a follower that catches up have just seen every producer in the log. New producers would then have
    // to wait, so timestamps decide. They may be event times, so each log keeps its share of the latest producers.
    if (this.#count() < max * LEVELS.trustTimestamps) return;
    const keptCount = Math.ceil(max / 4 / this.#logs.size);
    for (const log of this.#logs) log.forgetEarliest(keptCount, nowMs - windowMs);
  }

  #count(): number {
    this.#counted = 0;
    this.#added = 0;
    for (const log of this.#logs) {
      this.#counted += log.size;
      if (log.size === 0) this.#logs.delete(log);
    }
    return this.#counted;
  }

  #configuredMax(): number {
    return Math.ceil((this.#options?.maxBytes() ?? heapLimitBytes() / 4) / PRODUCER_BYTES);
  }
}
