/** Limits on the work of one examination. Whatever exceeds them is not examined. */

export const PEER_TIMEOUT_MS = 1000;
export const MAX_GROUPS = 1000;
export const MAX_PARTITIONS = 20_000;
/** Members can list any number of topics and partitions. These limit how many are examined, and how many decoded. */
export const MAX_ENTRIES = 2 * MAX_PARTITIONS;
export const MAX_ENTRIES_READ = 10 * MAX_ENTRIES;
/** Limits the `FetchHistory` entries to examine. An entry counts once for each group that consumes its partition. */
export const MAX_READS = 100_000;
export const MAX_TROUBLED = 100;
export const MAX_TYPO_SEARCHES = 20;
