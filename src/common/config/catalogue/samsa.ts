import { DEFAULT_MAX_BACKUP_AGE_MS } from '../backup-keys.ts';
import { SAFEGUARDS } from '../safeguards.ts';
import { SCHEMAS_TOPIC } from '../system-topics.ts';
import type { ConfigKey } from './key.ts';

/** Samsa-specific config keys for additional limits, logging and the HTTP server. */
export const samsaKeys = {
  'access.control.allow.origin': {
    type: 'LIST',
    default: '',
    description: 'The origins whose web pages may call the HTTP API (CORS).',
  },
  // Added in Kafka 4.5 (KIP-1395).
  'group.share.max.release.backoff.ms': {
    type: 'INT',
    default: '60000',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'The upper limit for the redelivery backoff of a share group.',
  },
  'http.allowed.hosts': {
    type: 'LIST',
    default: '',
    description: 'Additional host names that the HTTP server accepts when authentication is off.',
  },
  'http.authentication.method': {
    type: 'STRING',
    default: null,
    valid: '[BASIC, NONE]',
    description:
      'Whether the HTTP server requires authentication. If unset, it is required whenever a Kafka client listener requires it.',
  },
  'http.console': {
    type: 'STRING',
    default: 'full',
    valid: '[full, read-only, off]',
    description: 'Whether the web console is fully enabled, read-only or off.',
  },
  'http.consume.max.bytes': {
    type: 'INT',
    default: '4194304',
    valid: '[1024,...]',
    description: 'The maximum size of a /consume response.',
  },
  'http.consume.max.record.bytes': {
    type: 'INT',
    default: '4194304',
    valid: '[1024,...]',
    description:
      'The maximum uncompressed size of a record that is read over HTTP. If it is not set, a higher `max.message.bytes` of the topic applies, up to 16 MiB.',
  },
  'http.consume.max.records': {
    type: 'INT',
    default: '10000',
    valid: '[1,...]',
    description: 'The maximum number of records in a /consume response.',
  },
  'http.consume.max.wait.ms': {
    type: 'INT',
    default: '30000',
    valid: '[0,...,300000]',
    description: 'The maximum time a /consume request waits for records.',
  },
  'http.idempotence.max.bytes': {
    type: 'INT',
    default: null,
    valid: '[0,...]',
    description:
      "The memory for the cluster's idempotency keys (160 bytes each). At the limit, new keys get status 429. If unset, an eighth of the heap.",
  },
  'http.idempotence.ms': {
    type: 'INT',
    default: '900000',
    valid: '[0,...]',
    description: 'How long after its first attempt a request with an idempotency key can be repeated safely.',
  },
  'http.listeners': {
    type: 'LIST',
    default: '',
    description: 'The http:// or https:// URLs that serve the HTTP API, the console and metrics.',
  },
  'http.max.connections': {
    type: 'INT',
    default: '4096',
    valid: '[1,...]',
    description: 'The maximum number of connections per HTTP listener.',
  },
  'http.max.in.flight.bytes': {
    type: 'INT',
    default: '67108864',
    valid: '[1024,...]',
    description: 'The total memory limit for HTTP request bodies, responses and WebSocket frames.',
  },
  'http.max.in.flight.requests': {
    type: 'INT',
    default: '1280',
    valid: '[1,...]',
    description: 'The maximum number of concurrent HTTP requests.',
  },
  'http.produce.max.records': {
    type: 'INT',
    default: '10000',
    valid: '[1,...]',
    description: 'The maximum number of records in an HTTP produce request.',
  },
  'http.request.max.bytes': {
    type: 'INT',
    default: '4194304',
    valid: '[1024,...]',
    description: 'The maximum size of an HTTP request body or WebSocket frame.',
  },
  'http.stream.buffer.bytes': {
    type: 'INT',
    default: '65536',
    valid: '[1024,...]',
    description: 'The number of bytes that an event stream or WebSocket consumer reads at a time.',
  },
  'http.stream.heartbeat.ms': {
    type: 'INT',
    default: '15000',
    valid: '[100,...]',
    description: 'The heartbeat interval of event streams and WebSockets.',
  },
  'samsa.auto.balance': {
    type: 'BOOLEAN',
    default: 'false',
    update: 'cluster-wide',
    description: 'Whether the cluster automatically balances its brokers and replaces the replicas of lost brokers.',
  },
  'samsa.auto.balance.bytes.per.second': {
    type: 'LONG',
    default: '10485760',
    valid: '[1,...]',
    update: 'cluster-wide',
    description: 'The per-broker replication throttle for automatic balancing.',
  },
  'samsa.auto.balance.interval.ms': {
    type: 'INT',
    default: '60000',
    valid: '[100,...]',
    update: 'cluster-wide',
    description:
      'How long automatic balancing measures traffic for. It also waits this long after a broker joins or leaves.',
  },
  'samsa.auto.balance.lost.broker.ms': {
    type: 'LONG',
    default: '1800000',
    valid: '[-1,...]',
    update: 'cluster-wide',
    description: 'How long a broker can be down before its replicas are recreated on other brokers. -1 means never.',
  },
  'samsa.auto.balance.moves': {
    type: 'STRING',
    default: null,
    update: 'cluster-wide',
    description:
      'The list of reassignments that automatic balancing has started. The brokers update this value themselves.',
  },
  'samsa.auto.balance.rates': {
    type: 'STRING',
    default: null,
    update: 'cluster-wide',
    description:
      'The throttle rates that automatic balancing has set and must still remove. The brokers update this value themselves.',
  },
  'samsa.auto.balance.rest.ms': {
    type: 'LONG',
    default: '3600000',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'The minimum time that automatic balancing waits before it reassigns the same partition again.',
  },
  'samsa.auto.voters': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Whether the cluster automatically spreads its voters across machines.',
  },
  'samsa.auto.voters.lost.ms': {
    type: 'INT',
    default: '60000',
    valid: '[0,...]',
    description: 'How long a voter can be unreachable before it is replaced automatically.',
  },
  'samsa.unfinished.operation': {
    type: 'STRING',
    default: null,
    update: 'per-broker',
    description:
      'The long operation that was started over HTTP and has not ended. The broker updates this value itself.',
  },
  'samsa.init.applied': {
    type: 'LIST',
    default: '',
    update: 'cluster-wide',
    description:
      'Hashes of what init files have created, so that it stays removed once you remove it. The broker updates this value itself.',
  },
  'samsa.backup.last.timestamp': {
    type: 'LONG',
    default: '-1',
    valid: '[-1,...]',
    update: 'cluster-wide',
    description: 'The time of the last backup. Set by samsa backup.',
  },
  'samsa.backup.max.age.ms': {
    type: 'LONG',
    default: String(DEFAULT_MAX_BACKUP_AGE_MS),
    valid: '[1,...]',
    update: 'cluster-wide',
    description: 'Health checks warn if the last backup is older than this.',
  },
  'samsa.balance.excluded.brokers': {
    type: 'LIST',
    default: '',
    update: 'cluster-wide',
    description: 'The IDs of the brokers to exclude from balancing. Their partitions are excluded too.',
  },
  'samsa.clock.jump.grace.ms': {
    type: 'LONG',
    default: '3600000',
    valid: '[0,...]',
    update: 'cluster-wide',
    description:
      'How long the broker ignores a large jump of the system clock: a jump ahead when it decides what has expired, and a jump back when it sets timestamps.',
  },
  'samsa.connection.max.in.flight.bytes': {
    type: 'INT',
    default: '16777216',
    valid: '[1,...]',
    description: 'The maximum total size of the in-flight requests of a connection.',
  },
  'samsa.connection.max.in.flight.requests': {
    type: 'INT',
    default: '64',
    valid: '[1,...]',
    description: 'The maximum number of in-flight requests per connection.',
  },
  'samsa.coordinator.max.state.bytes': {
    type: 'LONG',
    default: null,
    valid: '[1,...]',
    update: 'cluster-wide',
    description:
      'The memory for each of three kinds of state: groups (2 KiB each), committed offsets and transactional IDs (512 bytes each). If unset, a quarter of the heap.',
  },
  'samsa.producer.max.state.bytes': {
    type: 'LONG',
    default: null,
    valid: '[1,...]',
    update: 'cluster-wide',
    description:
      'The memory for detecting the retries of idempotent producers, at 1 KiB for each producer in each partition. If unset, a quarter of the heap.',
  },
  'samsa.diagnostics': {
    type: 'STRING',
    default: 'basic',
    valid: '[off, basic, full]',
    description:
      'How the broker looks for mistakes in applications. `basic` examines them when asked. `full` also logs findings as they appear, and samples records for their keys and schema IDs; plain `samsa` and test brokers use it.',
  },
  'samsa.disabled.safeguards': {
    type: 'LIST',
    default: '',
    valid: `[${SAFEGUARDS.join(', ')}]`,
    description:
      'The checks to turn off, so that the node behaves like Apache Kafka 4.4. The page on differences from Kafka says what each one prevents.',
  },
  'samsa.durable': {
    type: 'BOOLEAN',
    default: 'true',
    description:
      'Whether records are flushed to disk before they are acknowledged. `flush.messages` and `flush.ms` can only add flushes. Test brokers turn it off.',
  },
  'samsa.fetch.max.in.flight.bytes': {
    type: 'INT',
    default: '134217728',
    valid: '[1,...]',
    description: 'The total memory limit for in-flight fetch responses.',
  },
  'samsa.fetch.max.wait.ms': {
    type: 'INT',
    default: '2147483647',
    valid: '[1,...]',
    description: 'Caps the fetch.max.wait.ms of consumers, unless their fetch.min.bytes is greater than 1.',
  },
  'samsa.group.remove.disconnected.members': {
    type: 'BOOLEAN',
    default: 'false',
    description:
      'Whether to remove a dynamic group member whose connections have closed as soon as another wants to join, instead of after its session timeout. Plain `samsa` turns it on. It has no effect if `samsa.diagnostics` is `off`.',
  },
  'samsa.log.check.compressed.records': {
    type: 'BOOLEAN',
    default: 'true',
    description: 'Whether compressed batches are decompressed and validated. Disable it only for trusted producers.',
  },
  'samsa.log.cleaner.wait.for.replicas': {
    type: 'BOOLEAN',
    default: 'true',
    update: 'cluster-wide',
    description:
      'Whether compaction keeps tombstones and transaction markers while a replica is out of sync or a former replica is down. If false, such a broker can bring back deleted keys, as in Kafka.',
  },
  'samsa.log.dir.reserve.bytes': {
    type: 'INT',
    default: '33554432',
    valid: '[0,...]',
    description:
      'The minimum free space in a log directory. If less space is free, the broker rejects writes to that directory.',
  },
  'samsa.log.journal.max.append.bytes': {
    type: 'INT',
    default: '131072',
    valid: '[0,...]',
    description:
      'The size from which a durable append flushes its segment, instead of being written to the journal too.',
  },
  'samsa.log.level': {
    type: 'STRING',
    default: 'info',
    valid: '[debug, info, warn, error, silent]',
    description: 'The log level.',
  },
  'samsa.log.max.open.files': {
    type: 'INT',
    default: '65536',
    valid: '[1,...]',
    description:
      'The maximum number of log files that are kept open, up to half of the file descriptor limit. A file is flushed before it is closed for this reason.',
  },
  'samsa.log.scrub.bytes.per.second': {
    type: 'INT',
    default: '4194304',
    valid: '[0,...]',
    description: 'The read rate of the background corruption check. 0 disables it.',
  },
  'samsa.log.scrub.interval.ms': {
    type: 'LONG',
    default: '604800000',
    valid: '[1000,...]',
    description: 'The pause between passes of the background corruption check.',
  },
  'samsa.max.decompressed.batch.bytes': {
    type: 'INT',
    default: '104857600',
    valid: '[16777216,...,1073741824]',
    description:
      'The size to which a compressed batch may expand. The broker does not accept, compact or search larger ones, or read them for HTTP and queues. It can need four times this much memory. Use the same value on all brokers.',
  },
  'samsa.mirror.config.dir': {
    type: 'STRING',
    default: null,
    description: 'The directory that holds the client properties of each mirror, including credentials.',
  },
  'samsa.remote.storage': {
    type: 'STRING',
    default: null,
    description: 'The location of remote storage. Setting it enables tiered storage.',
  },
  'samsa.remote.storage.cache.bytes': {
    type: 'LONG',
    default: '268435456',
    valid: '[0,...]',
    description: 'The size of the on-disk cache for remote reads.',
  },
  'samsa.remote.storage.delete.grace.ms': {
    type: 'LONG',
    default: '86400000',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'How long the remote segments of a deleted topic are kept.',
  },
  'samsa.remote.storage.for.new.topics': {
    type: 'BOOLEAN',
    default: 'true',
    description: 'Whether new topics use tiered storage by default.',
  },
  'samsa.remote.storage.s3.access.key.id': {
    type: 'PASSWORD',
    default: null,
    description: 'The S3 access key ID.',
  },
  'samsa.remote.storage.s3.endpoint': {
    type: 'STRING',
    default: null,
    description: 'The URL of an S3-compatible server.',
  },
  'samsa.remote.storage.s3.path.style': {
    type: 'BOOLEAN',
    default: null,
    description: 'Whether the bucket name goes in the URL path instead of the host name.',
  },
  'samsa.remote.storage.s3.region': { type: 'STRING', default: null, description: 'The S3 region.' },
  'samsa.remote.storage.s3.secret.access.key': {
    type: 'PASSWORD',
    default: null,
    description: 'The S3 secret access key.',
  },
  'samsa.remote.storage.timeout.ms': {
    type: 'INT',
    default: '30000',
    valid: '[1,...]',
    description: 'How long a remote storage request may stall before it fails.',
  },
  'samsa.safe.min.insync.replicas': {
    type: 'BOOLEAN',
    default: 'true',
    update: 'cluster-wide',
    description:
      'Whether `min.insync.replicas` defaults to 2 for partitions with three or more replicas. Setting the cluster-wide `min.insync.replicas` to 1 turns it off.',
  },
  'samsa.scheduler.max.bytes': {
    type: 'LONG',
    default: '4294967296',
    valid: '[0,...]',
    description: 'The maximum uncompressed size of the pending delayed messages per broker.',
  },
  'samsa.scheduler.max.delay.ms': {
    type: 'LONG',
    default: '158112000000',
    valid: '[0,...]',
    description: 'The longest delay that a record may have. The default is five years.',
  },
  'samsa.scheduler.max.messages': {
    type: 'INT',
    default: '4000000',
    valid: '[0,...]',
    description: 'The maximum number of pending delayed messages per broker.',
  },
  'schema.registry': {
    type: 'STRING',
    default: 'full',
    valid: '[full, read-only, off]',
    description: 'Whether the schema registry is fully enabled, read-only or off.',
  },
  'schema.registry.listeners': {
    type: 'LIST',
    default: '',
    description: 'Additional URLs that serve only the schema registry.',
  },
  'schema.registry.topic': {
    type: 'STRING',
    default: SCHEMAS_TOPIC,
    description: 'The topic that stores schemas.',
  },
  // The name is librdkafka's.
  'ssl.key.location': {
    type: 'STRING',
    default: null,
    description: 'The file with the private key, if the PEM file in `ssl.keystore.location` has only certificates.',
  },
} as const satisfies Record<string, ConfigKey & { description: string }>;
