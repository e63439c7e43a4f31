/** Descriptions of the dynamically updatable and Samsa-specific configs, for the HTTP API, the console and the docs. */
import type { ActedOnKey, ActedOnTopicKey } from './acted-on.ts';
import { topicSynonyms } from './catalogue/topic-synonyms.ts';

const TOPIC_DESCRIPTIONS: Readonly<Record<ActedOnTopicKey, string>> = {
  'cleanup.policy':
    'The "delete" policy removes old messages when the retention time or size is exceeded. The "compact" policy keeps the latest message for each key.',
  'compression.gzip.level': 'The compression level to use if compression.type is gzip.',
  'compression.type':
    'The compression codec for stored messages. The value "producer" keeps the codec that the producer used, which is fastest.',
  'compression.zstd.level': 'The compression level to use if compression.type is zstd.',
  'delete.retention.ms':
    'How long compaction keeps a tombstone. A consumer that lags by more than this can miss a deletion.',
  'errors.deadletterqueue.group.enable': 'Whether share groups may use this topic as a dead-letter queue.',
  'file.delete.delay.ms': 'How long the files of a deleted segment stay on disk.',
  'flush.messages':
    'Flushes the log to disk after this many messages. If set to 1, acknowledged messages survive a power failure.',
  'flush.ms': 'Flushes the log to disk at this interval. Replication is usually a cheaper way to get durability.',
  'follower.replication.throttled.replicas': 'The replicas whose replication is throttled on the follower side.',
  'index.interval.bytes': 'The number of log bytes between offset index entries.',
  'internal.segment.bytes': 'Same as segment.bytes, but with no minimum size. Intended for tests.',
  'leader.replication.throttled.replicas': 'The replicas whose replication is throttled on the leader side.',
  'local.retention.bytes':
    'How many bytes of a tiered partition are kept on local disk. If set to -2, the value of retention.bytes applies.',
  'local.retention.ms':
    'How long the records of a tiered topic are kept on local disk. If set to -2, the value of retention.ms applies.',
  'max.compaction.lag.ms': 'The maximum time that a message can remain ineligible for compaction.',
  'max.decompressed.message.bytes': 'The maximum message size, after decompression.',
  'max.message.bytes': 'The maximum record batch size, after compression.',
  'message.timestamp.after.max.ms': 'Messages with a timestamp further in the future than this are rejected.',
  'message.timestamp.before.max.ms': 'Messages with a timestamp further in the past than this are rejected.',
  'message.timestamp.type':
    'Whether message timestamps are set by the producer (CreateTime) or the broker (LogAppendTime).',
  'min.cleanable.dirty.ratio':
    'Compaction starts when this fraction of the log is uncompacted. Lower values save space but make compaction run more often.',
  'min.compaction.lag.ms': 'The minimum time before a message becomes eligible for compaction.',
  'min.insync.replicas': 'Writes with acks=all are rejected if fewer replicas than this are in sync.',
  preallocate: 'Whether new segment files are preallocated at their full size.',
  'remote.copy.lag.bytes':
    'A segment is copied to remote storage once this many bytes have been written after it. If set to -1, the value of local.retention.bytes applies.',
  'remote.copy.lag.ms':
    'A segment is copied to remote storage when its newest record is this old. If set to -1, the value of local.retention.ms applies.',
  'remote.log.copy.disable': 'Stops copying segments to remote storage. Segments already copied stay readable.',
  'remote.log.delete.on.disable':
    'Allows remote.storage.enable to be turned off, which deletes the records in remote storage.',
  'remote.storage.enable': 'Copies sealed segments to remote storage, so that they can be deleted from local disk.',
  'retention.bytes': 'The oldest messages are deleted when a partition exceeds this size. -1 means no limit.',
  'retention.ms': 'Messages older than this are deleted. -1 keeps them forever.',
  'segment.bytes': 'The size of a log segment file. Retention and compaction work on whole segments.',
  'segment.index.bytes': 'The maximum size of a segment index.',
  'segment.jitter.ms':
    'The maximum random jitter subtracted from segment.ms, so that logs do not all roll at the same time.',
  'segment.ms': 'A new segment is rolled after this time, so that the old one can be deleted or compacted.',
  'unclean.leader.election.enable':
    'Whether an out-of-sync replica may be elected leader as a last resort. This can lose acknowledged messages.',
};

const BROKER_DESCRIPTIONS: Readonly<Partial<Record<ActedOnKey, string>>> = {
  'access.control.allow.origin': 'The origins whose web pages may call the HTTP API (CORS).',
  'cordoned.log.dirs': 'Log directories that receive no new partitions, for example before a disk is removed.',
  'group.consumer.assignment.interval.ms': 'The minimum time between assignment updates for a consumer group.',
  'group.share.max.release.backoff.ms': 'The upper limit for the redelivery backoff of a share group.',
  'http.allowed.hosts': 'Additional host names that the HTTP server accepts when authentication is off.',
  'http.authentication.method':
    'Whether the HTTP server requires authentication. If unset, it is required whenever a Kafka client listener requires it.',
  'http.console': 'Whether the web console is fully enabled, read-only or off.',
  'http.consume.max.bytes': 'The maximum size of a /consume response.',
  'http.consume.max.record.bytes': 'The maximum size of a decompressed record that is read over HTTP.',
  'http.consume.max.records': 'The maximum number of records in a /consume response.',
  'http.consume.max.wait.ms': 'The maximum time a /consume request waits for records.',
  'http.idempotence.max.bytes': 'The memory limit for the cache of responses to requests that have an idempotency key.',
  'http.idempotence.ms': 'How long the response to a request with an idempotency key is cached.',
  'http.listeners': 'The http:// or https:// URLs that serve the HTTP API, the console and metrics.',
  'http.max.connections': 'The maximum number of connections per HTTP listener.',
  'http.max.in.flight.bytes': 'The total memory limit for HTTP request bodies, responses and WebSocket frames.',
  'http.max.in.flight.requests': 'The maximum number of concurrent HTTP requests.',
  'http.produce.max.records': 'The maximum number of records in an HTTP produce request.',
  'http.request.max.bytes': 'The maximum size of an HTTP request body or WebSocket frame.',
  'http.stream.buffer.bytes': 'The number of bytes that an event stream or WebSocket consumer reads at a time.',
  'http.stream.heartbeat.ms': 'The heartbeat interval of event streams and WebSockets.',
  'log.cleaner.backoff.ms': 'How often the broker looks for logs to compact.',
  'log.cleaner.dedupe.buffer.size':
    'The amount of memory used to deduplicate keys during compaction. With a larger buffer, each pass can compact more of a log.',
  'log.cleaner.io.buffer.load.factor': 'How full the compaction deduplication buffer may get.',
  'log.cleaner.io.buffer.size': 'The memory used for compaction I/O buffers.',
  'log.cleaner.io.max.bytes.per.second': 'The maximum I/O rate of log compaction, counting both reads and writes.',
  'log.cleaner.threads': 'How many logs are compacted at the same time.',
  'max.connection.creation.rate':
    'The maximum number of new connections per second. Additional connections are queued.',
  'max.connections': 'The maximum number of connections to the broker. Connections beyond this limit are closed.',
  'max.connections.per.ip':
    'The maximum number of connections from one IP address. Connections beyond this limit are closed.',
  'max.connections.per.ip.overrides': 'Per-address connection limits, such as host:100,10.0.0.7:200.',
  'num.recovery.threads.per.data.dir': 'How many logs per directory are loaded concurrently at startup.',
  'num.replica.fetchers': 'The number of connections used to replicate from each source broker.',
  'producer.id.expiration.ms': 'How long a partition keeps the state of an idle producer for duplicate detection.',
  'samsa.auto.balance':
    'Whether the cluster automatically balances its brokers and replaces the replicas of lost brokers.',
  'samsa.auto.balance.bytes.per.second': 'The per-broker replication throttle for automatic balancing.',
  'samsa.auto.balance.interval.ms':
    'How long automatic balancing measures traffic for. It also waits this long after a broker joins or leaves.',
  'samsa.auto.balance.lost.broker.ms':
    'How long a broker can be down before its replicas are recreated on other brokers. -1 means never.',
  'samsa.auto.balance.moves':
    'The list of reassignments that automatic balancing has started. The brokers update this value themselves.',
  'samsa.auto.balance.rest.ms':
    'The minimum time that automatic balancing waits before it reassigns the same partition again.',
  'samsa.auto.voters': 'Whether the cluster automatically spreads its voters across machines.',
  'samsa.auto.voters.lost.ms': 'How long a voter can be unreachable before it is replaced automatically.',
  'samsa.backup.last.timestamp': 'The time of the last backup. Set by samsa backup.',
  'samsa.backup.max.age.ms': 'Health checks warn if the last backup is older than this.',
  'samsa.balance.excluded.brokers':
    'The IDs of the brokers to exclude from balancing. Their partitions are excluded too.',
  'samsa.clock.jump.grace.ms':
    'How long the broker ignores a large forward jump of the system clock when it decides what has expired.',
  'samsa.connection.max.in.flight.bytes': 'The maximum total size of the in-flight requests of a connection.',
  'samsa.connection.max.in.flight.requests': 'The maximum number of in-flight requests per connection.',
  'samsa.coordinator.max.state.bytes': 'The memory limit for groups, committed offsets and transactional IDs.',
  'samsa.fetch.max.in.flight.bytes': 'The total memory limit for in-flight fetch responses.',
  'samsa.fetch.max.wait.ms':
    'The maximum time a fetch request may wait. It caps the fetch.max.wait.ms that clients send.',
  'samsa.log.check.compressed.records':
    'Whether compressed batches are decompressed and validated. Disable it only for trusted producers.',
  'samsa.log.dir.reserve.bytes':
    'The minimum free space in a log directory. If less space is free, the broker rejects writes to that directory.',
  'samsa.log.dirs.lost':
    'The IDs of lost log directories. Their partitions are recreated without any data. Set this config for a single startup, then remove it.',
  'samsa.log.level': 'The log level.',
  'samsa.log.max.open.files': 'The maximum number of log files that are kept open.',
  'samsa.log.scrub.bytes.per.second': 'The read rate of the background corruption check. 0 disables it.',
  'samsa.log.scrub.interval.ms': 'The pause between passes of the background corruption check.',
  'samsa.mirror.config.dir': 'The directory that holds the client properties of each mirror, including credentials.',
  'samsa.remote.storage': 'The location of remote storage. Setting it enables tiered storage.',
  'samsa.remote.storage.cache.bytes': 'The size of the on-disk cache for remote reads.',
  'samsa.remote.storage.delete.grace.ms': 'How long the remote segments of a deleted topic are kept.',
  'samsa.remote.storage.for.new.topics': 'Whether new topics use tiered storage by default.',
  'samsa.remote.storage.s3.access.key.id': 'The S3 access key ID.',
  'samsa.remote.storage.s3.endpoint': 'The URL of an S3-compatible server.',
  'samsa.remote.storage.s3.path.style': 'Whether the bucket name goes in the URL path instead of the host name.',
  'samsa.remote.storage.s3.region': 'The S3 region.',
  'samsa.remote.storage.s3.secret.access.key': 'The S3 secret access key.',
  'samsa.remote.storage.timeout.ms': 'How long a remote storage request may stall before it fails.',
  'samsa.scheduler.max.messages': 'The maximum number of pending delayed messages per broker.',
  'schema.registry': 'Whether the schema registry is fully enabled, read-only or off.',
  'schema.registry.listeners': 'Additional URLs that serve only the schema registry.',
  'schema.registry.topic': 'The topic that stores schemas.',
  'transaction.partition.verification.enable':
    'Whether the broker verifies the first write of a transaction with the coordinator, which prevents hanging transactions.',
};

const BY_NAME: ReadonlyMap<string, string> = new Map(Object.entries(TOPIC_DESCRIPTIONS));
const BY_BROKER_NAME: ReadonlyMap<string, string> = new Map([
  ...Object.entries(topicSynonyms).flatMap(([topicKey, brokerKeys]) => {
    const text = BY_NAME.get(topicKey);
    if (text === undefined) return [];
    return brokerKeys.map((name) => [name, `${text} Applies to topics that do not override ${topicKey}.`] as const);
  }),
  ...Object.entries(BROKER_DESCRIPTIONS),
]);

/** A short description of the config, or null if there is none. */
export function explanationOf(name: string, of: 'topic' | 'broker'): string | null {
  return (of === 'topic' ? BY_NAME : BY_BROKER_NAME).get(name) ?? null;
}
