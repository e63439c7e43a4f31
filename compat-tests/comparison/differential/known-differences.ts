/** Maps scenario names to the reason why Samsa's response intentionally differs from Apache Kafka's. */
export const knownDifferences = new Map([
  ['metadata by name (Metadata v12)', 'Apache Kafka returns missing topics in hash order, Samsa in request order'],
  ...named('the default of consumer.assignment.interval.ms is 0 in Samsa, 1000 in Apache Kafka (ADR 0072)', [
    'configs of a group with defaults (DescribeConfigs v4)',
    'configs of a group (DescribeConfigs v4)',
  ]),
  ...named('Samsa resends an assignment until the member acknowledges it (ADR 0072); Apache Kafka sends it once', [
    'consumer group: heartbeats (ConsumerGroupHeartbeat v1)',
    'consumer group: still owns the revoked partitions (ConsumerGroupHeartbeat v1)',
    'consumer group: prefers an assignor (ConsumerGroupHeartbeat v1)',
    'share group: retries after a lost response (ShareGroupHeartbeat v1)',
  ]),
  [
    'consumer group: fetches offsets with the previous epoch (OffsetFetch v9)',
    'Samsa accepts the same epochs as for commits (KIP-1251); Apache Kafka returns STALE_MEMBER_EPOCH',
  ],
  [
    'share group: commits with an old version (OffsetCommit v8)',
    'clients of this version do not know GROUP_ID_NOT_FOUND, so Samsa returns ILLEGAL_GENERATION, as for a missing group',
  ],
  [
    'txn: produce for an unknown transactional ID (Produce v12)',
    'the batch has the sequence number of another record: Apache Kafka acknowledges it without storing it, and Samsa rejects it (ADR 0112)',
  ],
  [
    'subscriptions of a new client (GetTelemetrySubscriptions v0)',
    'Apache Kafka 4.4.0 serves the telemetry APIs although it does not advertise them (KAFKA-21711)',
  ],
  ...named('Apache Kafka 4.4.0 refuses a match pattern that contains = (KAFKA-21041)', [
    'alter a subscription: match=client_id=a=b (IncrementalAlterConfigs v1)',
  ]),
  ...named('Apache Kafka 4.4.0 returns INVALID_REQUEST instead of STREAMS_INVALID_TOPOLOGY_EPOCH (KAFKA-21370)', [
    'streams group dynamic: joins with a different topology (StreamsGroupHeartbeat v1)',
  ]),
  ...named('Apache Kafka 4.4.0 omits the tasks that a member has yet to revoke (KAFKA-21182)', [
    'streams group dynamic: described while it reconciles (StreamsGroupDescribe v1)',
    'streams group internal: described with a source that has grown (StreamsGroupDescribe v1)',
  ]),
  ['null records (Produce v9)', 'Apache Kafka fails internally and never responds; Samsa returns INVALID_RECORD'],
  [
    'version 4 (Fetch v4)',
    'the log holds a zstd batch, which no client of this version can read: Samsa returns UNSUPPORTED_COMPRESSION_TYPE, ' +
      'where Apache Kafka looks at the topic config alone and sends what cannot be read',
  ],
  [
    'envelope: valid request (Envelope v0)',
    'a Samsa tagged field carries the metadata offset that the response depends on; Apache Kafka ignores it',
  ],
  ['unknown operation (IncrementalAlterConfigs v1)', 'INVALID_REQUEST is more specific than UNKNOWN_SERVER_ERROR'],
  ...named(
    'Apache Kafka fails internally with UNKNOWN_SERVER_ERROR; Samsa reports the cause',
    [0, 1].flatMap((version) =>
      [
        'with a stale epoch',
        'with a future epoch',
        'that does not exist',
        'at a negative position',
        'of another topic',
      ].map((what) => `snapshot ${what} (FetchSnapshot v${version})`),
    ),
  ),
  ...named(
    'Apache Kafka closes the connection; Samsa returns INVALID_REQUEST',
    ['', ' of a controller'].flatMap((of) => [
      ...['operation 0', 'permission 0', 'resource type 0', 'pattern type 0'].map(
        (what) => `acl${of}: ${what} (CreateAcls v3)`,
      ),
      ...['pattern 0', 'pattern 0 of t', 'unknown resource type 0', 'unknown operation 0', 'unknown permission 0'].map(
        (what) => `acls${of}: ${what} (DescribeAcls v3)`,
      ),
      `delete acls${of}: one unknown, one good (DeleteAcls v3)`,
    ]),
  ),
  ...named(
    'Apache Kafka fails internally with UNKNOWN_SERVER_ERROR; Samsa reports invalid records',
    [
      '50 bytes of 0xFF',
      '6-byte size varint',
      'plain records as gzip',
      'gzip, truncated',
      'gzip, truncated trailer',
      ...[1, 2, 3, 4].map((codec) => `garbage of codec ${codec}`),
      'codec 5',
      'codec 7',
      'first offset 1, compressed',
      'equal offsets, compressed',
    ].map((what) => `plain: ${what} (Produce v9)`),
  ),
  [
    'stamped: malformed (Produce v9)',
    'Apache Kafka fails internally with UNKNOWN_SERVER_ERROR; Samsa reports invalid records',
  ],
  ...named(
    'Apache Kafka does not validate record offsets; its consumers skip such records or lose their position',
    [
      ...['first offset 1', 'equal offsets', 'offset below 0', 'offsets in reverse'].map((what) => `plain: ${what}`),
      'converted: equal offsets',
      'converted: equal offsets, compressed',
    ].map((what) => `${what} (Produce v9)`),
  ),
  ...named('Apache Kafka does not validate the sizes of compressed records; its consumers get stuck there', [
    'plain: gzip, size too large (Produce v9)',
    'plain: gzip, size too small (Produce v9)',
  ]),
  ...named(
    'with an authorizer, Apache Kafka fails internally with UNKNOWN_SERVER_ERROR; Samsa returns UNKNOWN_TOPIC_ID',
    [
      'share fetch, sessions: of an unknown topic (ShareAcknowledge v2)',
      'share fetch, sessions: of an unknown topic (ShareFetch v2)',
      'share fetch, sessions: the unknown topic stays in the session (ShareFetch v2)',
    ],
  ),
  [
    'share fetch, limited: strict limit of 5, released records (ShareFetch v2)',
    'the same records are acquired; Samsa leaves out a batch between them that has none of these',
  ],
  [
    'share fetch, full: beyond the limit (ShareFetch v2)',
    'the first response of a session names each partition in Samsa, but not one with a full window in Apache Kafka',
  ],
  [
    'share fetch, shortened: after the deletion (ShareFetch v2)',
    'Apache Kafka notices the new log start by a read that fails, and has the records in its next response',
  ],
  ['plain: gzip, trailing bytes (Produce v9)', 'Java ignores bytes after the compressed data, zlib does not'],
  ...named(
    'INVALID_REQUEST is more specific than UNKNOWN_SERVER_ERROR',
    ['', ' of a controller'].flatMap((of) =>
      ['operation 1', 'permission 1', 'resource type 1', 'pattern type 1', 'pattern type 2'].map(
        (what) => `acl${of}: ${what} (CreateAcls v3)`,
      ),
    ),
  ),
  [
    'streams group dynamic: fetches offsets with the previous epoch (OffsetFetch v9)',
    'Samsa accepts the same epochs as for commits, so that members need not retry during a rebalance',
  ],
  [
    'streams group instances: described after a temporary leave (StreamsGroupDescribe v1)',
    "Apache Kafka shows the partitions of internal topics only after the group's second heartbeat",
  ],
  ...named('STREAMS_INVALID_TOPOLOGY is more specific than UNKNOWN_SERVER_ERROR', [
    'streams group topology-8: has a duplicate subtopology ID (StreamsGroupHeartbeat v1)',
    'streams group topology-9: joins a topic that it does not read (StreamsGroupHeartbeat v1)',
  ]),
  [
    'share fetch, dead-true: other headers of the dead letters',
    "Samsa also copies the original's headers (KAFKA-21197) and timestamp",
  ],
  ...named('a repeated initialization keeps the progress of its state epoch (KAFKA-21516)', [
    'share state: initialized again, read (ReadShareGroupState v0)',
    'share state: initialized again, summary (ReadShareGroupStateSummary v1)',
  ]),
  ...named('altering offsets bumps the group epoch, and with it the state epoch (KAFKA-20910)', [
    'share offsets: altering creates the group (ShareGroupDescribe v1)',
    'share state: after an alteration (ReadShareGroupState v0)',
  ]),
  ['txn: commit without an open transaction (EndTxn v5)', 'an empty transaction can be committed (KAFKA-21181)'],
  ...named('a commit that follows an abort gets PRODUCER_FENCED instead of INVALID_TXN_STATE (KAFKA-20785)', [
    'txn: commit an aborted transaction (EndTxn v5)',
    'txn: commit after the timeout (EndTxn v5)',
  ]),
]);

function named(why: string, names: string[]): [string, string][] {
  return names.map((name) => [name, why]);
}
