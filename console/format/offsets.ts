/** Per-partition offsets in the API's format: `0:42,1:7`. An event ID also has `@` and a topic ID. */

import { count } from './numbers.ts';

export type Offsets = ReadonlyMap<number, number>;

export function parseOffsets(text: string): Map<number, number> {
  const pairs = text
    .split('@')[0]!
    .split(',')
    .map((pair) => pair.split(':').map(Number));
  return new Map(pairs.map(([partition = 0, offset = 0]) => [partition, offset]));
}

export function formatOffsets(offsets: Offsets): string {
  return Array.from(offsets, ([partition, offset]) => `${partition}:${offset}`).join(',');
}

interface Range {
  readonly partition: number;
  /** The log start offset, or null while the partition has no leader. */
  readonly earliest: number | null;
  /** The offset that the next message will be written to. */
  readonly latest: number | null;
}

/**
 * Moves a reader's offsets up to the log start offsets. Every reader of the console follows a topic's changes this way.
 * @param firstAdded the partitions from this number on are new to the reader, and are added at their start
 */
export function withinTopic(
  offsets: Offsets,
  partitions: readonly Range[],
  firstAdded = Number.POSITIVE_INFINITY,
): Offsets {
  const moved = new Map(offsets);
  for (const { partition, earliest } of partitions) {
    const offset = offsets.get(partition) ?? (partition >= firstAdded ? 0 : undefined);
    if (offset !== undefined) moved.set(partition, Math.max(offset, earliest ?? 0));
  }
  return moved;
}

/**
 * Returns the offset at which the listing starts. This is `wanted`, unless retention has already deleted that offset,
 * in which case it is the log start offset.
 */
export function firstOffset(wanted: number, { partition, earliest, latest }: Range): number {
  const first = Math.max(Math.trunc(wanted) || 0, earliest ?? 0);
  if (earliest === null || latest === null || first <= latest) return first;
  const there = earliest === latest ? 'It is empty.' : `Its offsets are ${count(earliest)} to ${count(latest - 1)}.`;
  throw new Error(`Partition ${partition} has no offset ${count(first)} yet. ${there}`);
}
