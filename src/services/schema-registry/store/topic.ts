/** The registry's topic: one compacted partition. */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { metadataRequest, metadataResponse } from '../../../../protocol/schema/03-metadata.ts';
import { describeConfigsRequest, describeConfigsResponse } from '../../../../protocol/schema/32-describe-configs.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import { createTopics } from '../../../client/topics.ts';
import { waitAtMost } from '../../../common/async/sleep.ts';
import { RegistryError } from '../errors.ts';

const METADATA = [metadataRequest, metadataResponse] as const;
const DESCRIBE_CONFIGS = [describeConfigsRequest, describeConfigsResponse] as const;
/** In a topic's authorized operations. */
const MAY_READ = 1 << 3;
const MAX_REPLICAS = 3;
/** How long the first schema waits for brokers whose metadata is behind. */
const SPREAD_MS = 2000;

/** Null if there is no topic. Checks the permission to read, since a caller that finds nothing new sends no Fetch. */
export async function topicIdOf(cluster: Cluster, name: string): Promise<string | null> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const topic = (await (await cluster.any()).send(METADATA, body)).topics[0]!;
  const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const isForbidden = topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  if (!isMissing && !isForbidden) throwIfFailed(topic, `topic ${name}`);
  if (isForbidden || (topic.topicAuthorizedOperations & MAY_READ) === 0) {
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', `schemas need the permission to read the topic ${name}`);
  }
  if (isMissing) return null;
  if (topic.partitions.length === 1) return String(topic.topicId);
  const why = `${name} has ${topic.partitions.length} partitions, and the order of schemas needs a single one`;
  throw new RegistryError('STORE_ERROR', why);
}

export async function createTopic(cluster: Cluster, name: string): Promise<void> {
  const replicationFactor = Math.min(MAX_REPLICAS, (await cluster.metadata([])).brokers.length);
  const link = await cluster.any();
  const [created] = await createTopics(
    (api, maxVersion, body) => link.send(api, body, { maxVersion }),
    [{ name, numPartitions: 1, replicationFactor, configs: { 'cleanup.policy': 'compact' } }],
  );
  if (created!.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfFailed(created!, `the creation of ${name}`);
}

/** A broker that does not know the new topic would answer that there are no schemas. One that is down is not waited for. */
export async function untilKnownEverywhere(cluster: Cluster, name: string): Promise<void> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false };
  const ask = async (nodeId: number): Promise<void> => {
    const { topics } = await (await cluster.broker(nodeId)).send(METADATA, body);
    throwIfFailed(topics[0]!, `topic ${name}`);
  };
  const { brokers } = await cluster.metadata([]);
  const asked = Promise.allSettled(brokers.map(({ nodeId }) => cluster.retrying(() => ask(nodeId), SPREAD_MS)));
  await waitAtMost(cluster.ports.clock, SPREAD_MS, asked);
}

/**
 * A client may have created the topic by accident, with a retention time. Throws STORE_ERROR then. Returns false if the user may
 * not see the topic's configs.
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
