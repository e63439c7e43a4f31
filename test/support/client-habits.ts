/**
 * What real client libraries send where the protocol leaves a choice, and Samsa's additions read it. Simulations draw
 * their clients from this table, and the `client-habits` suite checks it against the libraries.
 */

/**
 * The leader epoch that a client commits with an offset:
 *
 * - `true`: that of the last record that it has read
 * - `none`: -1, or a request version without the field
 * - `zero`: always 0
 * - `stale`: the one that OffsetFetch returned when it was assigned the partition
 * - `current`: the partition's epoch in the client's metadata, however old the record is
 */
export type CommitEpoch = 'true' | 'none' | 'zero' | 'stale' | 'current';

export interface ClientHabits {
  /** The name in ApiVersions, or `unknown` if the client sends none. */
  readonly softwareName: string;
  /** The sequence number of a producer's first batch to a partition. */
  readonly firstSequence: number;
  /** Whether a producer's next transaction continues its sequence numbers, or restarts them in a new epoch (KIP-890). */
  readonly nextTransaction: 'continues' | 'restarts';
  readonly commitEpoch: CommitEpoch;
  /** With the call that the library's own example uses. */
  readonly transactionalCommitEpoch: CommitEpoch;
}

export const CLIENT_HABITS = {
  java: {
    softwareName: 'apache-kafka-java',
    firstSequence: 0,
    nextTransaction: 'restarts',
    commitEpoch: 'true',
    transactionalCommitEpoch: 'none',
  },
  librdkafka: {
    softwareName: 'confluent-kafka-python',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'true',
    transactionalCommitEpoch: 'true',
  },
  'franz-go': {
    softwareName: 'kgo',
    firstSequence: 0,
    nextTransaction: 'restarts',
    commitEpoch: 'true',
    transactionalCommitEpoch: 'true',
  },
  sarama: {
    softwareName: 'sarama',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'stale',
    transactionalCommitEpoch: 'zero',
  },
  'kafka-python': {
    softwareName: 'kafka-python',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'true',
    transactionalCommitEpoch: 'true',
  },
  aiokafka: {
    softwareName: 'unknown',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'none',
    transactionalCommitEpoch: 'none',
  },
  platformatic: {
    softwareName: 'platformatic-kafka',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'current',
    transactionalCommitEpoch: 'current',
  },
  kafkajs: {
    softwareName: 'unknown',
    firstSequence: 0,
    nextTransaction: 'continues',
    commitEpoch: 'none',
    transactionalCommitEpoch: 'none',
  },
} as const satisfies Record<string, ClientHabits>;
