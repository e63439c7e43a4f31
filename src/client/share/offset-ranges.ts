/** Sets of offsets, represented as ascending ranges that neither overlap nor adjoin. */

/** A range of offsets from `start` (inclusive) to `end` (exclusive). */
export type Range = readonly [start: number, end: number];

/** Returns the union of the given ranges, which may be in any order. */
export function merged(ranges: readonly Range[]): Range[] {
  const result: [number, number][] = [];
  for (const [start, end] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const last = result.at(-1);
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end);
    else if (start < end) result.push([start, end]);
  }
  return result;
}

/** The offsets of `ranges` that are not in `removed`. */
export function without(ranges: readonly Range[], removed: readonly Range[]): Range[] {
  const result: Range[] = [];
  let at = 0;
  for (let [start, end] of ranges) {
    for (; at < removed.length && removed[at]![0] < end; at++) {
      const [from, to] = removed[at]!;
      if (from > start) result.push([start, from]);
      start = Math.max(start, to);
      // Do not advance past this removed range, because it may also overlap the next entry of `ranges`.
      if (to > end) break;
    }
    if (start < end) result.push([start, end]);
  }
  return result;
}

/** The offsets of `ranges` that are also in `allowed`. */
export function within(ranges: readonly Range[], allowed: readonly Range[]): Range[] {
  return without(ranges, without(ranges, allowed));
}

export function contains(ranges: readonly Range[], offset: number): boolean {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ranges[middle]![1] <= offset) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]![0] <= offset;
}

export function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, [start, end]) => sum + end - start, 0);
}

export function rangesOf(messages: readonly { readonly offset: number }[]): Range[] {
  return merged(messages.map(({ offset }) => [offset, offset + 1]));
}
