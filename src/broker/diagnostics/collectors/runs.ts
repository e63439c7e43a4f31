import type { RequestSummary } from '../../../../protocol/samsa/diagnostics.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { FreshStarts, Membership } from '../evidence.ts';
import { MAX_NAME_CHARS, recent } from './recent.ts';

const MAX_PARTITIONS = 20_000;
/** The first run tells where a group began, and the latest ones where it is now. */
const MAX_LATER_RUNS = 3;

/** Follows the members that are assigned a partition in which their group has no committed offset. */
export class RunCollector {
  readonly #starts = recent<string, FreshStarts>(MAX_PARTITIONS);
  readonly #image: () => MetadataImage;

  constructor(image: () => MetadataImage) {
    this.#image = image;
  }

  get isEmpty(): boolean {
    return this.#starts.size === 0;
  }

  of(groupId: string, partition: TopicPartition): FreshStarts | undefined {
    return this.#starts.get(this.#keyOf(groupId, partition));
  }

  /**
   * Call this for a member's OffsetFetch.
   * @param changedMs when the group's members or assignment last changed
   */
  lookedUp(groupId: string, summary: RequestSummary, member: Membership, changedMs: number, atMs: number): void {
    this.committed(groupId, summary);
    for (const partition of summary.partitions) {
      if ((partition.offset ?? -1) >= 0 || partition.topic.length > MAX_NAME_CHARS) continue;
      const earlier = this.of(groupId, partition);
      const runs = earlier?.lowestCommit === null ? earlier.runs : [];

      // Clients also look up committed offsets while they consume.
      const last = runs.at(-1);
      if (last?.member === member && last.atMs >= changedMs) continue;

      if (last !== undefined) last.untilMs = atMs;
      const all = [...runs, { member, atMs, untilMs: Number.POSITIVE_INFINITY, start: null }];
      if (all.length > 1 + MAX_LATER_RUNS) all.splice(1, 1);
      this.#starts.set(this.#keyOf(groupId, partition), { runs: all, lowestCommit: null });
    }
  }

  /** Call this for a request that shows a group's committed offsets. */
  committed(groupId: string, { partitions }: RequestSummary): void {
    if (this.isEmpty) return;
    for (const partition of partitions) {
      const { offset } = partition;
      const starts = this.#starts.peek(this.#keyOf(groupId, partition));
      if (starts === undefined || offset === null || offset < 0) continue;
      starts.lowestCommit = Math.min(offset, starts.lowestCommit ?? offset);
    }
  }

  reset(): void {
    this.#starts.clear();
  }

  /** The offsets of a deleted topic say nothing about a later one with its name. */
  #keyOf(groupId: string, { topic, partition }: TopicPartition): string {
    return `${this.#image().topicsByName.get(topic)?.id ?? topic} ${partition} ${groupId}`;
  }
}
