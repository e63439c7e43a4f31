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
 * Returns the offset at which the listing starts. This is `wanted`, unless retention has already deleted that offset,
 * in which case it is the log start offset.
 */
export function firstOffset(wanted: number, { partition, earliest, latest }: Range): number {
  const first = Math.max(Math.trunc(wanted) || 0, earliest ?? 0);
  if (earliest === null || latest === null || first <= latest) return first;
  const there = earliest === latest ? 'It is empty.' : `Its offsets are ${count(earliest)} to ${count(latest - 1)}.`;
  throw new Error(`Partition ${partition} has no offset ${count(first)} yet. ${there}`);
}
