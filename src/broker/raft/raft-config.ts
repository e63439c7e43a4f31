/** Quorum timeouts and size limits: `controller.quorum.*`, with Kafka's defaults. */
export interface RaftConfig {
  readonly electionTimeoutMs: number;
  readonly electionBackoffMaxMs: number;
  /**
   * A follower starts an election after this long without a successful fetch. A leader resigns after this long without
   * fetches from a majority.
   */
  readonly fetchTimeoutMs: number;
  /** The maximum time for which the leader delays its response to a fetch when there are no new records. */
  readonly fetchMaxWaitMs: number;
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
  readonly fetchMaxBytes: number;
  readonly fetchSnapshotMaxBytes: number;
}

/** The default of `fetchMaxWaitMs` is the value of Kafka's `MAX_FETCH_WAIT_MS` constant. */
export const defaultRaftConfig: RaftConfig = {
  electionTimeoutMs: 1000,
  electionBackoffMaxMs: 1000,
  fetchTimeoutMs: 2000,
  fetchMaxWaitMs: 500,
  requestTimeoutMs: 2000,
  retryBackoffMs: 20,
  fetchMaxBytes: 1024 * 1024,
  fetchSnapshotMaxBytes: 1024 * 1024,
};
