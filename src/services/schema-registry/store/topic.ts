/** The registry's topic: one compacted partition. */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { PRODUCE_BY_NAME_VERSION, produce } from '../../../../protocol/produce.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { METADATA } from '../../../../protocol/schema/03-metadata.ts';
import { DESCRIBE_CONFIGS } from '../../../../protocol/schema/32-describe-configs.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import { type FetchedPartition, Fetcher } from '../../../client/fetch.ts';
import { toRecord } from '../../../client/messages.ts';
import { groupByLeader } from '../../../client/offsets.ts';
import { createTopics } from '../../../client/topics.ts';
import { waitAtMost } from '../../../common/async/sleep.ts';
import { RegistryError } from '../errors.ts';
import type { StoreRecord } from './records.ts';

/** The READ bit in a topic's authorized operations. */
const MAY_READ = 1 << 3;
const MAX_REPLICAS = 3;
/** How long the first registration waits for the topic metadata to reach all brokers. */
const PROPAGATION_TIMEOUT_MS = 2000;

/**
 * Returns the topic ID, or null if the topic does not exist. Also checks READ permission, since no Fetch is sent when
 * the in-memory copy is up to date.
 */
export async function topicIdOf(cluster: Cluster, name: string): Promise<string | null> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const topic = (await (await cluster.any()).send(METADATA, body)).topics[0]!;
  const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const isForbidden = topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  if (!isMissing && !isForbidden) throwIfFailed(topic, `topic ${name}`);
  if (isForbidden || (topic.topicAuthorizedOperations & MAY_READ) === 0) {
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', `schema access requires permission to read the topic ${name}`);
  }
  if (isMissing) return null;
  if (topic.partitions.length === 1) return String(topic.topicId);
  const why = `${name} has ${topic.partitions.length} partitions, but the schema registry requires exactly one`;
  throw new RegistryError('STORE_ERROR', why);
}

export async function createTopic(cluster: Cluster, name: string): Promise<void> {
  const replicationFactor = Math.min(MAX_REPLICAS, (await cluster.metadata([])).brokers.length);
  const link = await cluster.any();
  const [created] = await createTopics(
    (api, maxVersion, body) => link.send(api, body, { maxVersion }),
    [{ name, numPartitions: 1, replicationFactor, configs: { 'cleanup.policy': 'compact' } }],
  );
  if (created!.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfFailed(created!, `CreateTopics for ${name}`);
}

/** Waits for the new topic to reach all live brokers, which would otherwise report that there are no schemas. */
export async function awaitTopicPropagation(cluster: Cluster, name: string): Promise<void> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false };
  const ask = async (nodeId: number): Promise<void> => {
    const { topics } = await (await cluster.broker(nodeId)).send(METADATA, body);
    throwIfFailed(topics[0]!, `topic ${name}`);
  };
  const { brokers } = await cluster.metadata([]);
  const asked = Promise.allSettled(
    brokers.map(({ nodeId }) => cluster.retrying(() => ask(nodeId), PROPAGATION_TIMEOUT_MS)),
  );
  await waitAtMost(cluster.ports.clock, PROPAGATION_TIMEOUT_MS, asked);
}

/**
 * Throws STORE_ERROR if the topic has a delete policy, for example because a client created it by accident. Returns
 * false if the user may not describe the topic's configs.
 */
export async function checkCompacted(cluster: Cluster, name: string): Promise<boolean> {
  const resources = [
    { resourceType: ConfigResourceType.TOPIC, resourceName: name, configurationKeys: ['cleanup.policy'] },
  ];
  const { results } = await (await cluster.any()).send(DESCRIBE_CONFIGS, { resources });
  const policy = results[0]?.configs[0]?.value;
  if (policy === undefined || policy === 'compact') return policy === 'compact';
  throw new RegistryError(
    'STORE_ERROR',
    `${name} has cleanup.policy=${policy}, which would delete schemas; set it to compact`,
  );
}

const TIMEOUT_MS = 10_000;
/** The first producer ID that `appendAt` uses. Controllers allocate IDs from 0 and never reach this range. */
const FIRST_PRODUCER_ID = 2 ** 52;
const FETCH_BYTES = 128 * 1024;

/**
 * Appends records only if no other writer has appended since the caller read the log (ADR 0055). A batch's producer ID
 * is derived from its expected offset. Writers that have read the same log therefore use the same ID and sequence, and
 * the leader writes only the first batch, just as it deduplicates an idempotent producer's retries.
 * Resolves with false if another writer won the race. Retry with the same arguments after a retriable error.
 */
export async function appendAt(
  cluster: Cluster,
  place: TopicPartition,
  offset: number,
  records: readonly StoreRecord[],
): Promise<boolean> {
  const { byLeader, leaderless } = await groupByLeader(cluster, [place]);
  const [leader] = byLeader.keys();
  if (leader === undefined) throw leaderless.get(place);
  const nowMs = cluster.ports.clock.now();
  const batch = buildBatch(
    records.map((record) => toRecord(record, nowMs)),
    { producerId: FIRST_PRODUCER_ID + offset, producerEpoch: 0, baseSequence: 0 },
  );
  const responses = await produce(
    (api, body) => cluster.toLeader(leader, [place], api, body, { maxVersion: PRODUCE_BY_NAME_VERSION }),
    { name: place.topic, partitionData: [{ index: place.partition, records: batch }] },
    { timeoutMs: TIMEOUT_MS },
  );
  const response = responses[0]!;
  // Another writer won the race, with a batch that has a different record count.
  if (response.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) return false;
  if (response.errorCode !== ErrorCode.NONE) cluster.forgetLeader(place.topic, place.partition);
  throwIfFailed(response, `Produce to ${place.topic}`);
  // The leader acknowledges a duplicate batch with the original batch's offset, so read the log to see whose batch was
  // written.
  for (let at = 0; at < records.length; ) {
    const { messages } = await readFrom(cluster, place, response.baseOffset + at);
    if (messages.length === 0) return false;
    for (const found of messages.slice(0, records.length - at)) {
      const { key, value } = records[at++]!;
      if (found.key?.toString() !== key || (found.value?.toString() ?? null) !== value) return false;
    }
  }
  return true;
}

/** Fetches records from an offset without waiting. They may end mid-batch. Rejects with the partition's error. */
export async function readFrom(cluster: Cluster, place: TopicPartition, offset: number): Promise<FetchedPartition> {
  const [fetched] = await new Fetcher(cluster).fetch({ partitions: [{ ...place, offset }], maxBytes: FETCH_BYTES });
  if (fetched!.error !== null) throw fetched!.error;
  return fetched!;
}
