/** What really happens to one group in one partition. The applications keep it up to date, and the judge reads it. */
import { partitionName } from '../../../protocol/topic-partition.ts';

/** Offsets that the group has moved past without handling them. */
export interface Skip {
  readonly cause: 'deleted' | 'restart';
  readonly from: number;
  readonly to: number;
  readonly atMs: number;
}

interface Moment {
  readonly atMs: number;
  readonly end: number;
  readonly handled: number;
}

export class PartitionTruth {
  readonly topic: string;
  readonly partition: number;
  readonly name: string;
  /** The timestamp at each offset. Null for a marker or an aborted record. */
  readonly log: (number | null)[] = [];
  logStart = 0;
  /** Records per second. */
  rate = 0;
  committed: number | null = null;
  /** Where the latest run went because it had no usable offset, until the next commit. */
  resumed: { readonly offset: number; readonly by: string; readonly atMs: number } | null = null;
  /** Where the first run began, until the first commit. */
  firstStart: number | null = null;
  /** The offset after the last record that the current run has handled. */
  handled = 0;
  /** The client ID of the member that reads it. */
  owner: string | null = null;
  /** The offset of a record that the handler cannot get past. */
  stuckAt: number | null = null;
  readonly skips: Skip[] = [];
  /** The committed offsets at which runs have ended with records in hand, since the last reset. */
  stops: number[] = [];
  /** When an operator last reset the offset. */
  resetMs = Number.NEGATIVE_INFINITY;
  readonly #moments: Moment[] = [];

  constructor(topic: string, partition: number) {
    this.topic = topic;
    this.partition = partition;
    this.name = partitionName(this);
  }

  get end(): number {
    return this.log.length;
  }

  get isTransactional(): boolean {
    return this.log.includes(null);
  }

  get position(): number | null {
    return this.resumed?.offset ?? this.committed;
  }

  records(from: number, to = this.end): number {
    return this.log.slice(from, to).filter((timestamp) => timestamp !== null).length;
  }

  lagFrom(position: number): number {
    return this.records(position) === 0 ? 0 : this.end - position;
  }

  /** The timestamp of the first record from `position` that still exists. */
  oldestFrom(position: number): number | undefined {
    return this.log.slice(Math.max(position, this.logStart)).find((timestamp) => timestamp !== null);
  }

  commit(offset: number): void {
    this.committed = offset;
    this.resumed = null;
    this.firstStart = null;
  }

  remember(atMs: number): void {
    this.#moments.push({ atMs, end: this.end, handled: this.handled });
  }

  /** The records written and handled per second since `sinceMs`. */
  ratesSince(sinceMs: number): { readonly written: number; readonly handled: number } {
    const last = this.#moments.at(-1)!;
    const first = this.#moments.find(({ atMs }) => atMs >= sinceMs)!;
    const seconds = (last.atMs - first.atMs) / 1000;
    return { written: (last.end - first.end) / seconds, handled: (last.handled - first.handled) / seconds };
  }

  /** Whether the group has handled all records at every step since `sinceMs`. */
  hasKeptUpSince(sinceMs: number): boolean {
    return this.#moments.every(({ atMs, end, handled }) => atMs < sinceMs || this.records(handled, end) === 0);
  }
}
