/** One figure of several runs, some of which may lack it. */
export type Values = (number | null | undefined)[];

export function median(values: Values): number | null {
  const sorted = values.filter((value) => value !== null && value !== undefined).sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length === 0) return null;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/**
 * Returns the ratios of Samsa's results to the other broker's. Results from the same round are paired, so that changes
 * in machine speed affect both brokers equally. The list is empty if no round has the metric for both brokers.
 */
export function ratiosOf(ours: Values, theirs: Values): number[] {
  return ours.flatMap((value, round) => (typeof value === 'number' && theirs[round] ? value / theirs[round] : []));
}

/** The range (max - min) as a fraction of the median. */
export function spread(values: Values): number | null {
  const known = values.filter((value) => value !== null && value !== undefined);
  const middle = median(known);
  return middle === null || middle === 0 ? null : (Math.max(...known) - Math.min(...known)) / middle;
}
