/** What the configs mean that can be changed while a broker runs. For the HTTP API and the console. */
import type { ActedOnKey, ActedOnTopicKey } from './acted-on.ts';
import { topicSynonyms } from './catalogue/topic-synonyms.ts';

const OF_TOPICS: Readonly<Record<ActedOnTopicKey, string>> = {
  'cleanup.policy':
    'With delete, messages are removed when they are too old or too many. With compact, the last message of each key is kept.',
  'compression.gzip.level': 'How hard the broker compresses if compression.type is gzip.',
  'compression.type': 'How messages are stored. With producer they stay as they came, which is fastest.',
  'compression.zstd.level': 'How hard the broker compresses if compression.type is zstd.',
  'delete.retention.ms': 'How long compaction keeps a tombstone. A consumer that is slower can miss a deletion.',
  'errors.deadletterqueue.group.enable': 'Whether share groups may write the messages that they give up to this topic.',
  'file.delete.delay.ms': 'How long the files of a removed segment stay on the disk.',
  'flush.messages': 'Forces the log to the disk after so many messages. Replicas usually protect them at less cost.',
  'flush.ms': 'Forces the log to the disk after this time. Replicas usually protect messages at less cost.',
  'follower.replication.throttled.replicas': 'The replicas that copy slowly while they catch up.',
  'index.interval.bytes': 'The distance between the entries of the offset index.',
  'internal.segment.bytes': 'As segment.bytes, without its lower limit. For tests.',
  'leader.replication.throttled.replicas': 'The leaders that send slowly to replicas that catch up.',
  'local.retention.bytes': 'How much of a tiered partition stays on the disk. -2: as retention.bytes.',
  'local.retention.ms': 'How long records of a tiered topic stay on the disk. -2: as retention.ms.',
  'max.compaction.lag.ms': 'A message is compacted after this time at the latest.',
  'max.decompressed.message.bytes': 'The largest message that is accepted, after decompression.',
  'max.message.bytes': 'The largest batch of messages that is accepted, after compression.',
  'message.timestamp.after.max.ms': 'Messages whose timestamp is further in the future are refused.',
  'message.timestamp.before.max.ms': 'Messages whose timestamp is further in the past are refused.',
  'message.timestamp.type': 'Whose time a message has: the producer’s (CreateTime) or the broker’s (LogAppendTime).',
  'min.cleanable.dirty.ratio': 'Compaction begins when this share of the log is new. Less saves space and costs work.',
  'min.compaction.lag.ms': 'A message is not compacted before it is this old.',
  'min.insync.replicas': 'With fewer replicas in sync, writes with acks=all are refused.',
  preallocate: 'Whether the file of a new segment gets its full size at once.',
  'remote.copy.lag.bytes':
    'A segment is copied to remote storage when this much lies behind it. -1: as local.retention.bytes.',
  'remote.copy.lag.ms':
    'A segment is copied to remote storage when its newest record is this old. -1: as local.retention.ms.',
  'remote.log.copy.disable': 'Copies no more segments to remote storage. Copied ones stay readable.',
  'remote.log.delete.on.disable':
    'Lets remote.storage.enable be turned off, which deletes the records in remote storage.',
  'remote.storage.enable': 'Copies sealed segments to remote storage, so that they can leave the disk.',
  'retention.bytes': 'The oldest messages of a partition are deleted when it is larger. -1 is no limit.',
  'retention.ms': 'Messages are deleted when they are older. -1 keeps them for ever.',
  'segment.bytes': 'The size of a log’s files. Messages are deleted and compacted in whole files.',
  'segment.index.bytes': 'The largest size of a segment’s index.',
  'segment.jitter.ms': 'A random time up to this is taken from segment.ms, so that not all logs begin files at once.',
  'segment.ms': 'A new file is begun after this time, so that the old one can be deleted or compacted.',
  'unclean.leader.election.enable':
    'Whether a replica that is not in sync may lead when no other can. That loses acknowledged messages.',
};

const OF_BROKERS: Readonly<Partial<Record<ActedOnKey, string>>> = {
  'cordoned.log.dirs': 'Log directories that get no new partitions, for instance before a disk is removed.',
  'group.consumer.assignment.interval.ms': 'The least time between two assignments of a consumer group.',
  'log.cleaner.backoff.ms': 'How often the broker looks for logs to compact.',
  'log.cleaner.dedupe.buffer.size': 'The memory for the keys of a compaction. With more, a pass covers more of a log.',
  'log.cleaner.io.buffer.load.factor': 'How full the memory for the keys of a compaction may get.',
  'log.cleaner.io.buffer.size': 'The memory with which compaction reads and writes.',
  'log.cleaner.io.max.bytes.per.second': 'How fast compaction may read and write.',
  'log.cleaner.threads': 'How many logs are compacted at the same time.',
  'max.connection.creation.rate': 'New connections a second. Further ones wait in line.',
  'max.connections': 'Further connections are closed.',
  'max.connections.per.ip': 'Further connections from the same address are closed.',
  'max.connections.per.ip.overrides': 'Other limits for some addresses: host:100,10.0.0.7:200.',
  'num.recovery.threads.per.data.dir': 'How many logs of a directory are opened at the same time at a start.',
  'num.replica.fetchers': 'The connections on which this broker copies from each other broker.',
  'producer.id.expiration.ms': 'How long a partition remembers a silent producer, to recognise its duplicates.',
  'samsa.auto.balance': 'Whether the cluster evens out its brokers by itself, and replaces the replicas of lost ones.',
  'samsa.auto.balance.bytes.per.second': 'How fast each broker copies for automatic balancing.',
  'samsa.auto.balance.interval.ms':
    'How long automatic balancing measures traffic, and waits after a change of brokers.',
  'samsa.auto.balance.lost.broker.ms':
    'A broker that is down for so long has its replicas made again elsewhere. -1 means never.',
  'samsa.auto.balance.moves': 'The moves that automatic balancing has begun. The brokers write it themselves.',
  'samsa.auto.balance.rest.ms': 'How long automatic balancing leaves a partition alone after any move of it.',
  'samsa.balance.excluded.brokers': 'The ids of brokers that balancing leaves alone, together with their partitions.',
  'transaction.partition.verification.enable':
    'Whether the broker asks the coordinator before the first write of a transaction, so that none can hang.',
};

const BY_NAME: ReadonlyMap<string, string> = new Map(Object.entries(OF_TOPICS));
const BY_BROKER_NAME: ReadonlyMap<string, string> = new Map([
  ...Object.entries(topicSynonyms).flatMap(([topicKey, brokerKeys]) => {
    const text = BY_NAME.get(topicKey);
    if (text === undefined) return [];
    return brokerKeys.map((name) => [name, `${text} For topics without a ${topicKey} of their own.`] as const);
  }),
  ...Object.entries(OF_BROKERS),
]);

/** A sentence or two; null if there is none. */
export function explanationOf(name: string, of: 'topic' | 'broker'): string | null {
  return (of === 'topic' ? BY_NAME : BY_BROKER_NAME).get(name) ?? null;
}
