/** What a broker with remote storage tells Samsa's own clients, as JSON under a key of DescribeConfigs (ADR 0054). */
export const TIER_REPORT = 'samsa.report.tier';
export const MAX_FAILING_TOPICS = 20;

export interface TierReport {
  /** The size of each topic in remote storage, of the partitions that the broker leads. Topics that do not fit are left out. */
  readonly remoteBytes: readonly (readonly [topic: string, bytes: number])[];
  readonly failure: TierFailure | null;
}

export interface TierFailure {
  /** The number of partitions whose uploads, reads or deletions fail, and some of their topics. */
  readonly partitions: number;
  readonly topics: readonly string[];
  /** How long the oldest failure has lasted, and its last error. */
  readonly sinceMs: number;
  readonly reason: string;
  /** The sealed segments of these partitions that are not in remote storage. */
  readonly waitingBytes: number;
}
