/**
 * The condition that a parked fetch waits for: enough bytes in its partitions, the end of its reads from remote storage, or
 * a change of one partition's leader or log start.
 */
import type { Isolation } from '../log/log.ts';
import type { PendingRead } from '../log/remote-part.ts';
import type { Partition } from './partition.ts';

/** The state of a partition before it was read. Later changes are news for the reader. */
export interface Standing {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly endOffset: number;
  readonly readableBytes: number;
}

/** The result of a first read, on which the wait is based. */
export interface Found {
  /** Undefined if the partition could not be read. Then the fetch does not wait. */
  readonly standing: Standing | undefined;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly availableBytes: number;
  /** Set if the records are still on their way from remote storage. */
  readonly pending?: PendingRead;
}

export class FetchWait {
  readonly #found = new Map<string, Found>();
  readonly #minBytes: number;
  readonly #isolation: Isolation;
  readonly #isHeldBack: (partition: Partition) => boolean;
  /** The bytes that were found, and those that came since. */
  #bytes = 0;
  /** The bytes that came since, by partition. So an append to one of a thousand partitions needs a look at only this one. */
  readonly #added = new Map<Found, number>();
  readonly #pending: PendingRead[] = [];

  /** @param isHeldBack whether the reader gets no records of the partition for now */
  constructor(
    found: readonly Found[],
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

  /** Whether the wait is over. With `key` only that partition is checked, otherwise all. */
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

  /** Whether the leader or the log start of a partition changed, or a transaction ended. If not, counts its bytes. */
  #hasChanged(found: Found): boolean {
    const { partition, leaderEpoch, endOffset, readableBytes } = found.standing!;
    if (!partition.isServing || partition.leaderEpoch !== leaderEpoch) return true;
    if (partition.log.logStartOffset !== found.logStartOffset) return true;
    if (found.pending !== undefined) return false;
    if (partition.endOffset(this.#isolation) <= endOffset || this.#isHeldBack(partition)) return false;
    // An open transaction held back records. Their size is unknown, so the wait ends when some are released.
    if (this.#isolation === 'lastStable' && endOffset < found.highWatermark) return true;
    // A new leader can commit records that its log already had. They are not in the count, so count at least one byte.
    const bytes = Math.max(partition.readableBytes(this.#isolation) - readableBytes, 1);
    this.#bytes += bytes - (this.#added.get(found) ?? 0);
    this.#added.set(found, bytes);
    return false;
  }
}
