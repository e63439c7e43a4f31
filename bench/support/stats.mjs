export function median(values) {
  const sorted = values.filter((value) => value !== null && value !== undefined).sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length === 0) return null;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

/**
 * Returns the ratios of Samsa's results to the other broker's. Results from the same round are paired, so that changes
 * in machine speed affect both brokers equally. The list is empty if no round has the metric for both brokers.
 */
export function ratiosOf(ours, theirs, figure) {
  const pairs = ours.map((run, at) => [run[figure], theirs[at]?.[figure]]);
  return pairs.filter(([a, b]) => typeof a === 'number' && b > 0).map(([a, b]) => a / b);
}

/** The range (max - min) as a fraction of the median. */
export function spread(values) {
  const known = values.filter((value) => value !== null && value !== undefined);
  const middle = median(known);
  return middle === null || middle === 0 ? null : (Math.max(...known) - Math.min(...known)) / middle;
}

/** Reduces the metrics of several runs to `{ figure: median }`. */
export function medians(runs) {
  const names = [...new Set(runs.flatMap((run) => Object.keys(run)))];
  return Object.fromEntries(names.map((name) => [name, median(runs.map((run) => run[name]))]));
}
