/** Helpers for the topic in which the registry stores schemas. The topic is compacted and has a single partition. */
import { AclOperation } from '../../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { METADATA } from '../../../../protocol/schema/03-metadata.ts';
import { DESCRIBE_CONFIGS } from '../../../../protocol/schema/32-describe-configs.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import { waitAtMost } from '../../../common/async/sleep.ts';
import { RegistryError } from '../errors.ts';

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
  if (isForbidden || (topic.topicAuthorizedOperations & (1 << AclOperation.READ)) === 0) {
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', `schema access requires permission to read the topic ${name}`);
  }
  if (isMissing) return null;
  if (topic.partitions.length === 1) return String(topic.topicId);
  const why = `${name} has ${topic.partitions.length} partitions, but the schema registry requires exactly one`;
  throw new RegistryError('STORE_ERROR', why);
}

/**
 * Waits until all live brokers know about the newly created topic. Until a broker knows about it, that broker reports
 * that there are no schemas.
 */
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
 * Checks that the topic is compacted. Throws STORE_ERROR if its `cleanup.policy` includes `delete`, for example because
 * a client created the topic by accident. Returns false if the user may not describe the topic's configs.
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
