/** Up to this many ranges are compared in pairs, which is faster than making a string of each. */
const FEW = 12;

/**
 * Finds a repeated map key. Returns the index of the first range whose bytes equal those of an earlier one, or -1.
 * @param ranges the start and the end of each range
 */
export function firstRepeat(bytes: Buffer, ranges: readonly number[]): number {
  const seen = ranges.length > 2 * FEW ? new Set<string>() : undefined;
  for (let at = 0; at < ranges.length; at += 2) {
    const start = ranges[at]!;
    const end = ranges[at + 1]!;
    if (seen !== undefined) {
      if (seen.add(bytes.toString('latin1', start, end)).size === at / 2) return at / 2;
      continue;
    }
    for (let earlier = 0; earlier < at; earlier += 2) {
      if (haveSameBytes(bytes, start, end, bytes, ranges[earlier]!, ranges[earlier + 1]!)) return at / 2;
    }
  }
  return -1;
}

export function haveSameBytes(
  one: Uint8Array,
  start: number,
  end: number,
  other: Uint8Array,
  otherStart: number,
  otherEnd: number,
): boolean {
  if (end - start !== otherEnd - otherStart) return false;
  for (let at = start, otherAt = otherStart; at < end; at++, otherAt++) if (one[at] !== other[otherAt]) return false;
  return true;
}
