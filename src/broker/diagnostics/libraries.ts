/** Recognizes client libraries, and holds what each one calls the settings that findings recommend. */

export type Family = 'java' | 'librdkafka' | 'kafkajs' | 'python' | 'samsa' | 'other';

/** Who sent a request. Fetch requests name no group, so the client ID and host link a reader to a group member. */
export interface Sender {
  readonly clientId: string;
  /** `localhost` for all loopback addresses, because clients alternate between IPv4 and IPv6. */
  readonly host: string;
  /** The name and version to show, or null if unknown. */
  library: string | null;
  family: Family;
}

const FAMILIES: readonly (readonly [softwareName: RegExp, family: Family])[] = [
  [/^apache-kafka-java$/, 'java'],
  [/rdkafka|^confluent-kafka/, 'librdkafka'],
  [/^(kafka-python|aiokafka)/, 'python'],
  [/^samsa$/, 'samsa'],
];

/** Identifies a library from its ApiVersions request (KIP-511). */
export function libraryOf(softwareName: string, softwareVersion: string): Pick<Sender, 'library' | 'family'> {
  if (softwareName === 'unknown') return { library: null, family: 'other' };
  const family = FAMILIES.find(([pattern]) => pattern.test(softwareName))?.[1] ?? 'other';
  // Wrappers append the version of librdkafka to their own.
  const version = softwareVersion.replace(/-rdkafka-.*/, '');
  return { library: `${family === 'java' ? 'Java' : softwareName} ${version}`.slice(0, 80), family };
}

/** kafkajs does not send its name. Call this when its behaviour has revealed it. */
export function recognizeKafkajs(sender: Sender): void {
  if (sender.library !== null) return;
  sender.library = 'kafkajs';
  sender.family = 'kafkajs';
}

/** Apache Kafka's names, which also serve for libraries that are not listed below. */
const JAVA = {
  earliest: 'set auto.offset.reset=earliest',
  groupId: 'group.id',
  transactionalId: 'transactional.id',
  transactionTimeout: 'transaction.timeout.ms',
  slowHandler: 'Lower max.poll.records or raise max.poll.interval.ms',
  missedHeartbeats: 'Avoid pauses of the whole process, or raise session.timeout.ms',
  commit: 'Set enable.auto.commit=true, or call commitSync() after processing',
  commitLess: 'Commit once per poll(), or set enable.auto.commit=true',
  close: 'consumer.close()',
  endTransaction: 'commitTransaction() or abortTransaction()',
  murmur2: 'remove partitioner.class',
  withTls: 'security.protocol=SSL (SASL_SSL with SASL)',
  withoutTls: 'security.protocol=PLAINTEXT (SASL_PLAINTEXT with SASL)',
  withSasl: 'security.protocol=SASL_PLAINTEXT (SASL_SSL with TLS), sasl.mechanism and sasl.jaas.config',
  withoutSasl: 'security.protocol=PLAINTEXT (SSL with TLS)',
  compression: 'compression.type',
};

const TERMS: Readonly<Partial<Record<Family, typeof JAVA>>> = {
  librdkafka: {
    ...JAVA,
    slowHandler: 'Raise max.poll.interval.ms, or pause the partitions and keep polling while the handler works',
    commit: 'Set enable.auto.commit=true, or call commit() after processing',
    commitLess: 'Set enable.auto.commit=true and enable.auto.offset.store=false, and store each offset instead',
    endTransaction: 'commit_transaction() or abort_transaction()',
    murmur2: 'set partitioner=murmur2_random',
    withSasl: 'security.protocol=SASL_PLAINTEXT (SASL_SSL with TLS), sasl.mechanism, sasl.username and sasl.password',
  },
  kafkajs: {
    earliest: 'subscribe with fromBeginning: true',
    groupId: 'groupId',
    transactionalId: 'transactionalId',
    transactionTimeout: 'transactionTimeout',
    slowHandler: 'Call heartbeat() during long work in the handler, or raise sessionTimeout',
    missedHeartbeats: 'Call heartbeat() during long work in the handler, or raise sessionTimeout',
    commit: 'Remove autoCommit: false, or call consumer.commitOffsets() after processing',
    commitLess: 'Use autoCommit with autoCommitInterval instead of calling commitOffsets() for each message',
    close: 'await consumer.disconnect()',
    endTransaction: 'transaction.commit() or transaction.abort()',
    murmur2: 'use createPartitioner: Partitioners.DefaultPartitioner',
    withTls: 'ssl: true',
    withoutTls: 'ssl: false',
    withSasl: 'sasl: { mechanism, username, password }',
    withoutSasl: 'no sasl option',
    compression: 'compression',
  },
  python: {
    ...JAVA,
    earliest: "set auto_offset_reset='earliest'",
    groupId: 'group_id',
    transactionalId: 'transactional_id',
    transactionTimeout: 'transaction_timeout_ms',
    slowHandler: 'Lower max_poll_records or raise max_poll_interval_ms',
    missedHeartbeats: 'Do not block the event loop or the process, or raise session_timeout_ms',
    commit: 'Set enable_auto_commit=True, or call commit() after processing',
    commitLess: 'Commit once per batch, or set enable_auto_commit=True',
    endTransaction: 'commit_transaction() or abort_transaction()',
    murmur2: 'remove the partitioner option',
    withSasl: "security_protocol='SASL_PLAINTEXT' ('SASL_SSL' with TLS), sasl_mechanism and the credentials",
    withoutSasl: "security_protocol='PLAINTEXT' ('SSL' with TLS)",
    compression: 'compression_type',
  },
  samsa: { ...JAVA, earliest: 'pass --offset earliest' },
};

export function termsOf({ family }: Pick<Sender, 'family'>): typeof JAVA {
  return TERMS[family] ?? JAVA;
}

/** For example `billing (librdkafka 2.16.0)`. */
export function nameOf({ clientId, library }: Sender): string {
  const id = clientId === '' ? 'a client without an ID' : clientId;
  return library === null || library === id ? id : `${id} (${library})`;
}

export function isSameClient(a: Pick<Sender, 'clientId' | 'host'>, b: Pick<Sender, 'clientId' | 'host'>): boolean {
  return a.clientId === b.clientId && a.host === b.host;
}

/** Equal for the instances of one application, whose generated client IDs differ in a counter: `producer-17`. */
export function applicationOf({ clientId, host }: Sender): string {
  return `${host} ${clientId.replace(/-\d+$/, '')}`;
}
