import type { Isolation } from '../log/log.ts';
import type { PendingRead } from '../log/remote-part.ts';
import type { Partition } from './partition.ts';

/** A partition's state just before a fetch read it. The fetch uses it to detect later changes. */
export interface PartitionSnapshot {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly endOffset: number;
  readonly readableBytes: number;
}

/**
 * The result of a fetch's first read of a partition. While the fetch waits, changes are measured against this result.
 */
export interface FirstRead {
  /**
   * The partition's state just before the read. Undefined if the partition could not be read, in which case the fetch
   * does not wait.
   */
  readonly standing: PartitionSnapshot | undefined;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly availableBytes: number;
  /** Set while a remote storage read is in flight, or the first batch has no room in memory. */
  readonly pending?: PendingRead;
}

/**
 * Decides when a waiting fetch should complete: when its partitions have enough bytes, when its remote storage reads
 * have finished, or when a partition's leader or log start offset changes.
 */
export class FetchWait {
  readonly #found = new Map<string, FirstRead>();
  readonly #minBytes: number;
  readonly #isolation: Isolation;
  readonly #isHeldBack: (partition: Partition) => boolean;
  /** The number of bytes found by the initial read, plus the bytes that have become readable since then. */
  #bytes = 0;
  /** The bytes added since the initial read, by partition, so that an append rechecks only its own partition. */
  readonly #added = new Map<FirstRead, number>();
  readonly #pending: PendingRead[] = [];

  /** @param isHeldBack whether the partition is currently throttled for this reader */
  constructor(
    found: readonly FirstRead[],
    minBytes: number,
    isolation: Isolation,
    isHeldBack: (partition: Partition) => boolean,
  ) {
    for (const each of found) {
      this.#found.set(each.standing!.partition.name, each);
      this.#bytes += each.availableBytes;
      if (each.pending?.hasBegun === true) this.#pending.push(each.pending);
    }
    this.#minBytes = minBytes;
    this.#isolation = isolation;
    this.#isHeldBack = isHeldBack;
  }

  /** The names of the partitions whose changes are reported to `isOver`. */
  get keys(): string[] {
    return [...this.#found.keys()];
  }

  /** Whether the wait is over. Checks only the partition named `key`, or all partitions if `key` is omitted. */
  isOver(key?: string): boolean {
    if (key !== undefined) {
      const found = this.#found.get(key);
      if (found !== undefined && this.#hasChanged(found)) return true;
    } else {
      for (const each of this.#found.values()) if (this.#hasChanged(each)) return true;
    }
    if (this.#pending.length > 0 && !this.#pending.some(({ isRunning }) => isRunning)) return true;
    return this.#bytes >= this.#minBytes;
  }

  /**
   * Returns true if the partition's leader or log start offset has changed, or if a transaction has ended. Otherwise,
   * updates the number of available bytes and returns false.
   */
  #hasChanged(found: FirstRead): boolean {
    const { partition, leaderEpoch, endOffset, readableBytes } = found.standing!;
    if (!partition.isServing || partition.leaderEpoch !== leaderEpoch) return true;
    if (partition.log.logStartOffset !== found.logStartOffset) return true;
    if (found.pending !== undefined) return false;
    if (partition.endOffset(this.#isolation) <= endOffset || this.#isHeldBack(partition)) return false;
    // A transaction has ended, so the records that it was blocking are now readable. Their size is unknown, so stop
    // waiting now.
    if (this.#isolation === 'lastStable' && endOffset < found.highWatermark) return true;
    // A new leader can commit records that were already in its log. `readableBytes` does not include those records, so
    // count at least one byte whenever the readable end offset advances.
    const bytes = Math.max(partition.readableBytes(this.#isolation) - readableBytes, 1);
    this.#bytes += bytes - (this.#added.get(found) ?? 0);
    this.#added.set(found, bytes);
    return false;
  }
}
