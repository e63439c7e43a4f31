import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import { type Cluster, isTransientFailure, TROUBLE_AFTER_MS } from '../cluster.ts';
import { type FetchedPartition, Fetcher } from './fetch.ts';
import { type Isolation, listOffsetsOnce, worstOf } from './offsets.ts';

const MAX_WAIT_MS = 500;
const DEFAULT_MAX_BYTES = 8 * 1024 * 1024;
const MAX_PARTITION_BYTES = 1024 * 1024;
/** The retry backoff while a partition has no leader or its broker is unavailable. */
const BACKOFF_MS = 200;

export interface PartitionReaderOptions {
  readonly isolation?: Isolation;
  /**
   * Where to resume if the offset is unknown or out of range, like Kafka's `auto.offset.reset`. `none` raises an error.
   */
  readonly offsetReset?: 'earliest' | 'latest' | 'none';
  /**
   * The maximum number of bytes of records to fetch from each leader in one request. At least one batch is always
   * returned. Default: 8 MiB.
   */
  readonly maxBytes?: number;
  /** How long a partition may be unreadable before a poll rejects. Default: no limit. */
  readonly retryTimeoutMs?: number;
}

interface MovingPosition extends TopicPartition {
  /** The next offset to read, or −1 until the starting offset has been looked up according to `offsetReset`. */
  offset: number;
}

export type ReadBatch = Omit<FetchedPartition, 'error'>;

/** Reads assigned partitions from their leaders. */
export class PartitionReader {
  readonly #cluster: Cluster;
  readonly #fetcher: Fetcher;
  readonly #isolation: Isolation;
  readonly #offsetReset: 'earliest' | 'latest' | 'none';
  readonly #maxBytes: number;
  readonly #retryTimeoutMs: number;
  /** When the current series of consecutive read failures began, and whether it has been reported. */
  #trouble: { readonly sinceMs: number; isReported: boolean } | undefined;
  readonly #positions = new Map<string, MovingPosition>();
  /** An error that occurred during a poll that also returned messages. The next poll throws it. */
  #failure: unknown;

  constructor(cluster: Cluster, options: PartitionReaderOptions = {}) {
    const { isolation = 'read_uncommitted', offsetReset = 'none', maxBytes = DEFAULT_MAX_BYTES } = options;
    this.#retryTimeoutMs = options.retryTimeoutMs ?? Number.POSITIVE_INFINITY;
    this.#cluster = cluster;
    this.#fetcher = new Fetcher(cluster);
    this.#maxBytes = maxBytes;
    this.#isolation = isolation;
    this.#offsetReset = offsetReset;
  }

  /**
   * Replaces the assignment. A partition with offset −1 starts at the `offsetReset` position, so `offsetReset` must not
   * be `none` in that case.
   */
  assign(partitions: readonly (TopicPartition & { readonly offset: number })[]): void {
    this.#positions.clear();
    this.#failure = undefined;
    this.#trouble = undefined;
    for (const each of partitions) this.#positions.set(partitionName(each), { ...each });
  }

  /**
   * Makes one attempt to resolve unknown positions using `offsetReset`. Resolves with an error if some remain unknown;
   * later polls retry them.
   */
  async locate(): Promise<unknown> {
    const unknown = [...this.#positions.values()].filter(({ offset }) => offset < 0);
    if (unknown.length === 0) return undefined;
    const timestamp = this.#offsetReset === 'earliest' ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
    try {
      const { found, failure } = await listOffsetsOnce(this.#cluster, unknown, timestamp, this.#isolation);
      for (const position of unknown) position.offset = found.get(partitionName(position)) ?? -1;
      return failure;
    } catch (failure) {
      return failure;
    }
  }

  /** The next offset of each partition; −1 if not known yet. */
  positions(): readonly (TopicPartition & { readonly offset: number })[] {
    return [...this.#positions.values()];
  }

  /** Sets the position of a partition to `offset`, if it is assigned. In-flight responses for it are discarded. */
  seek(partition: TopicPartition, offset: number): void {
    const name = partitionName(partition);
    const position = this.#positions.get(name);
    if (position !== undefined) this.#positions.set(name, { ...position, offset });
  }

  drop(partition: TopicPartition): void {
    this.#positions.delete(partitionName(partition));
  }

  /**
   * Fetches from all leaders concurrently. Resolves within about 500 ms, possibly with no messages. Rejects on a fatal
   * error, or on a transient error that lasts longer than `retryTimeoutMs`. If a poll gets both messages and an error,
   * it returns the messages and the next poll throws the error.
   */
  async poll(): Promise<ReadBatch[]> {
    const earlier = this.#failure;
    this.#failure = undefined;
    if (earlier !== undefined) throw earlier;
    const batches: ReadBatch[] = [];
    const failure = await this.#readInto(batches);
    if (failure === undefined) {
      this.#trouble = undefined;
      return batches;
    }
    const { clock, onTrouble } = this.#cluster.ports;
    this.#trouble ??= { sinceMs: clock.monotonic(), isReported: false };
    const lastsMs = clock.monotonic() - this.#trouble.sinceMs;
    if (!isTransientFailure(failure) || lastsMs >= this.#retryTimeoutMs) {
      if (batches.length === 0) throw failure;
      this.#failure = failure;
      return batches;
    }
    if (!this.#trouble.isReported && lastsMs >= TROUBLE_AFTER_MS) {
      this.#trouble.isReported = true;
      onTrouble?.(failure);
    }
    const isIdle = batches.every(({ messages }) => messages.length === 0);
    if (isIdle) await sleep(clock, BACKOFF_MS);
    return batches;
  }

  /**
   * Fetches from the assigned partitions and adds the results to `batches`. If any partitions could not be read,
   * resolves with one of their errors; a non-retriable error takes precedence.
   */
  async #readInto(batches: ReadBatch[]): Promise<unknown> {
    const positions = [...this.#positions.values()];
    const failures: unknown[] = [await this.locate()].filter((failure) => failure !== undefined);
    const known = positions.filter(({ offset }) => offset >= 0);
    if (known.length === 0) return failures[0];

    try {
      const fetched = await this.#fetcher.fetch({
        partitions: known,
        maxBytes: this.#maxBytes,
        maxPartitionBytes: MAX_PARTITION_BYTES,
        maxWaitMs: MAX_WAIT_MS,
        isolation: this.#isolation,
      });

      for (const { error, ...batch } of fetched) {
        const position = this.#positions.get(partitionName(batch));
        // Discard the result if the partition was unassigned, or its position was changed, while the fetch was in
        // flight.
        if (position === undefined || !known.includes(position)) continue;
        if (error === null) {
          position.offset = batch.nextOffset;
          batches.push(batch);
        } else if (error.error !== 'OFFSET_OUT_OF_RANGE') failures.push(error);
        else if (this.#offsetReset !== 'none') position.offset = -1;
        else failures.push(new KafkaError(error.error, `${partitionName(batch)} has no offset ${position.offset}`));
      }
    } catch (failure) {
      failures.push(failure);
    }

    return worstOf(failures);
  }
}
