/**
 * The sum of the lags. Null if there are no partitions or any partition's lag is unknown. A commit beyond the end of one
 * partition does not make up for the backlog of another, so negative lags count only if no partition has a backlog.
 */
export function totalLag(partitions: readonly { readonly lag: number | null }[]): number | null {
  let behind = 0;
  let ahead = 0;
  for (const { lag } of partitions) {
    if (lag === null || Number.isNaN(lag)) return null;
    if (lag > 0) behind += lag;
    else ahead += lag;
  }
  return partitions.length === 0 ? null : behind || ahead;
}
