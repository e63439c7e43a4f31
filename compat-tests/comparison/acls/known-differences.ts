/** Intentional differences from Apache Kafka. */
interface KnownDifference {
  readonly cases: RegExp;
  readonly reason: string;
  /** Receives the summaries of both responses. */
  explains(samsa: string, kafka: string): boolean;
}

export const knownDifferences: KnownDifference[] = [
  {
    cases: /^broker AlterShareGroupOffsets /,
    reason: 'Apache Kafka reveals the ID, and so the existence, of an unauthorized topic; Samsa does not',
    explains: (samsa, kafka) => samsa === kafka.replaceAll(/ id=\S+(?= partitions\[TOPIC_AUTHORIZATION_FAILED)/g, ''),
  },
  {
    cases: / CreateTopics v7$/,
    reason: 'with validateOnly, Apache Kafka returns an ID that no topic will have; Samsa returns none',
    explains: (samsa, kafka) => samsa === kafka.replace(' id=other', ''),
  },
  {
    cases: /^controller DescribeUserScramCredentials /,
    reason: "Apache Kafka's controller fails internally for every user; Samsa's controller responds like a broker",
    explains: (_samsa, kafka) => kafka.startsWith('UNKNOWN_SERVER_ERROR'),
  },
  {
    cases: /^controller DescribeDelegationToken /,
    reason: "Apache Kafka's controller offers this API, and fails internally for every user",
    explains: (samsa, kafka) => samsa === 'not offered' && kafka === 'UNKNOWN_SERVER_ERROR',
  },
];
