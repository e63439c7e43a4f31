/**
 * The sum of the lags. Null if there are no partitions or any partition's lag is unknown. A commit beyond the end of one
 * partition does not make up for the backlog of another, so negative lags count only if no partition has a backlog.
 */
export function totalLag(partitions: readonly { readonly lag: number | null }[]): number | null {
  const lags = partitions.flatMap(({ lag }) => lag ?? []);
  if (lags.length === 0 || lags.length < partitions.length) return null;
  const behind = lags.filter((lag) => lag > 0);
  return (behind.length > 0 ? behind : lags).reduce((sum, lag) => sum + lag, 0);
}
