/** Recognizes client libraries, and holds what each one calls the settings that findings recommend. */

import { familyOf, libraryOfClientId } from '../../../protocol/client-software.ts';
import type { LibraryFamily } from '../../../protocol/samsa/diagnostics.ts';

export type Family = LibraryFamily;

/** Who sent a request. Fetch requests name no group, so the client ID and host link a reader to a group member. */
export interface Sender {
  readonly clientId: string;
  /** `localhost` for all loopback addresses, because clients alternate between IPv4 and IPv6. */
  readonly host: string;
  /** The name and version to show, or null if unknown. */
  library: string | null;
  family: Family;
}

/** Identifies a library from its ApiVersions request (KIP-511), or else from its client ID. */
export function libraryOf(
  softwareName: string,
  softwareVersion: string,
  clientId: string,
): Pick<Sender, 'library' | 'family'> {
  if (softwareName === 'unknown') return libraryOfClientId(clientId);
  const family = familyOf({ softwareName, softwareVersion });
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

/** Whether the library keeps fetching while its handler hangs, which looks the same as never committing. */
export function fetchesInBackground({ family }: Sender): boolean {
  return family === 'librdkafka' || family === 'sarama' || family === 'kafka-go';
}

/** Generic terms, for a library that Samsa does not recognize. */
const NEUTRAL = {
  earliest: 'configure the consumer to start from the earliest offset',
  groupId: 'group ID',
  instanceId: 'instance ID',
  assignor: 'the assignor',
  sessionTimeout: 'the session timeout',
  pollInterval: 'its rebalance timeout',
  transactionalId: 'transactional ID',
  transactionTimeout: 'the transaction timeout',
  slowHandler: 'Process fewer records at a time, or raise that timeout',
  missedHeartbeats: 'Avoid pauses of the whole process, or raise the session timeout',
  commit: 'Enable automatic commits, or commit after processing',
  commitLess: 'Commit once per batch, or enable automatic commits',
  close: "the consumer's close method",
  endTransaction: 'commit or abort',
  murmur2: 'choose a murmur2 partitioner',
  withSasl: 'SASL in the client',
  withoutSasl: 'no SASL in the client',
  compression: 'a compression codec',
  outOfSequence: 'Create a new producer if this one does not recover',
};

export type Terms = typeof NEUTRAL;

const JAVA: Terms = {
  instanceId: 'group.instance.id',
  assignor: 'partition.assignment.strategy',
  sessionTimeout: 'session.timeout.ms',
  pollInterval: 'max.poll.interval.ms',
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
  withSasl: 'security.protocol=SASL_PLAINTEXT (SASL_SSL with TLS), sasl.mechanism and sasl.jaas.config',
  withoutSasl: 'security.protocol=PLAINTEXT (SSL with TLS)',
  compression: 'compression.type',
  outOfSequence: NEUTRAL.outOfSequence,
};

const TERMS: Readonly<Record<Family, Terms>> = {
  java: JAVA,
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
    ...NEUTRAL,
    assignor: 'partitionAssigners',
    sessionTimeout: 'sessionTimeout',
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
    withSasl: 'sasl: { mechanism, username, password }',
    withoutSasl: 'no sasl option',
    compression: 'compression',
    outOfSequence:
      'Create a new producer whenever a send fails. To fail less often, await each send() before the next, and give all its messages the same key or partition',
  },
  python: {
    ...NEUTRAL,
    earliest: "set auto_offset_reset='earliest'",
    groupId: 'group_id',
    instanceId: 'group_instance_id',
    assignor: 'partition_assignment_strategy',
    sessionTimeout: 'session_timeout_ms',
    pollInterval: 'max_poll_interval_ms',
    transactionalId: 'transactional_id',
    transactionTimeout: 'transaction_timeout_ms',
    slowHandler: 'Lower max_poll_records or raise max_poll_interval_ms',
    missedHeartbeats: 'Do not block the event loop or the process, or raise session_timeout_ms',
    commit: 'Set enable_auto_commit=True, or call commit() after processing',
    commitLess: 'Commit once per batch, or set enable_auto_commit=True',
    endTransaction: 'commit_transaction() or abort_transaction()',
    murmur2: 'remove the partitioner option',
    close: 'close(), or stop() in aiokafka,',
    withSasl: "security_protocol='SASL_PLAINTEXT' ('SASL_SSL' with TLS), sasl_mechanism and the credentials",
    withoutSasl: "security_protocol='PLAINTEXT' ('SSL' with TLS)",
    compression: 'compression_type',
  },
  sarama: {
    ...NEUTRAL,
    earliest: 'set Consumer.Offsets.Initial = sarama.OffsetOldest',
    instanceId: 'Consumer.Group.InstanceId',
    assignor: 'Consumer.Group.Rebalance.GroupStrategies',
    sessionTimeout: 'Consumer.Group.Session.Timeout',
    transactionalId: 'Producer.Transaction.ID',
    transactionTimeout: 'Producer.Transaction.Timeout',
    missedHeartbeats: 'Avoid pauses of the whole process, or raise Consumer.Group.Session.Timeout',
    commit: 'Call session.MarkMessage() after processing, and session.Commit() if Consumer.Offsets.AutoCommit is off',
    commitLess: 'Enable Consumer.Offsets.AutoCommit instead of calling session.Commit() for each message',
    close: 'Close() on the consumer group',
    endTransaction: 'CommitTxn() or AbortTxn()',
    murmur2: 'set Producer.Partitioner to a murmur2 partitioner',
    withSasl: 'Net.SASL.Enable = true, with the mechanism and credentials',
    withoutSasl: 'Net.SASL.Enable = false',
    compression: 'Producer.Compression',
  },
  'kafka-go': {
    ...NEUTRAL,
    earliest: 'set StartOffset: kafka.FirstOffset',
    groupId: 'GroupID',
    assignor: 'GroupBalancers',
    sessionTimeout: 'SessionTimeout',
    missedHeartbeats: 'Avoid pauses of the whole process, or raise SessionTimeout',
    commit: 'Call CommitMessages() after FetchMessage(), or use ReadMessage()',
    commitLess: 'Set CommitInterval',
    close: 'reader.Close()',
    murmur2: 'set Balancer: kafka.Murmur2Balancer{}',
    withSasl: 'SASLMechanism in the Dialer, or SASL in the Transport',
    withoutSasl: 'no SASL mechanism in the Dialer or Transport',
    compression: 'Compression',
  },
  samsa: { ...JAVA, earliest: 'pass --offset earliest' },
  other: NEUTRAL,
};

export function termsOf({ family }: Pick<Sender, 'family'>): Terms {
  return TERMS[family];
}

/** For example `billing (librdkafka 2.16.0)`. */
export function nameOf({ clientId, library }: Sender): string {
  const id = clientId === '' ? 'a client without an ID' : clientId;
  return library === null || library === id ? id : `${id} (${library})`;
}

/** The `host` of a `Sender` at this address. */
export function hostOf(address: string): string {
  const ip = address.replace(/^\//, '');
  return ip.startsWith('127.') || ip === '0:0:0:0:0:0:0:1' ? 'localhost' : ip;
}

export function isSameClient(a: Pick<Sender, 'clientId' | 'host'>, b: Pick<Sender, 'clientId' | 'host'>): boolean {
  return a.clientId === b.clientId && a.host === b.host;
}

/** Identifies an application across its instances, by dropping the counter from a client ID such as `producer-17`. */
export function applicationOf({ clientId, host }: Sender): string {
  return `${host} ${clientId.replace(/-\d+$/, '')}`;
}
