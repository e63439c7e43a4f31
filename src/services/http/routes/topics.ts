import type { FastifyInstance } from 'fastify';
import {
  ConfigResourceType,
  ConfigSource,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
} from '../../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { prepareTopicDeletion } from '../../../admin/changes/topics.ts';
import { topicTiers } from '../../../admin/tiers.ts';
import type { Cluster, TopicMetadata } from '../../../client/cluster.ts';
import { listOffsetsOnce } from '../../../client/consume/offsets.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { describeConfigs } from '../../../client/resources/configs.ts';
import { leadersBytes, sumOf } from '../../../client/resources/log-dirs.ts';
import { messageRates, trafficHistory } from '../../../client/samsa/traffic.ts';
import { rejectUnknownTopicConfigs } from '../../../common/config/topic-keys.ts';
import { unitOf, withoutUnit } from '../../../common/config/units.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { changeRoute } from '../change-route.ts';
import type { HttpContext } from '../context.ts';
import { describeCreated } from '../created-topic.ts';
import { closedObject } from '../open-api/schemas.ts';
import { newTopic, topicDetails, topicHistory, topicList, topicParams, topicSummary } from '../open-api/topics.ts';
import { route } from '../route.ts';

type Topic = FromSchema<typeof topicSummary>;

const LEADERS_TIMEOUT_MS = 10_000;
/** Long enough for a broker to apply a leader change or a new partition that this broker already knows about. */
const DESCRIBE_RETRY_MS = 2_000;

export function topicRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /topics', {
    operationId: 'listTopics',
    summary: 'The topics',
    querystring: closedObject([], {
      sizes: { type: 'boolean', default: false, description: 'Whether to include topic sizes' },
    }),
    response: { 200: { description: 'The topics, sorted by name', ...topicList } },
    async handle(request) {
      const { cluster } = context.clientOf(request);
      const { topics } = await cluster.metadata(null);
      const there = topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
      const sizes = request.query.sizes ? await topicSizes(cluster, there) : [];
      const listed = there.map((topic, at) => ({ ...summary(topic, context), ...sizes[at] }));
      return { topics: listed.sort((a, b) => (a.name < b.name ? -1 : 1)) };
    },
  });

  route(app, 'POST /topics', {
    operationId: 'createTopic',
    summary: 'Create a topic',
    body: newTopic,
    response: { 201: { description: 'The topic was created and can be used', ...topicSummary } },
    async handle(request, reply) {
      const { name, partitions, replicationFactor, configs = {} } = request.body;
      rejectUnknownTopicConfigs(configs);
      const client = context.clientOf(request);
      const [created] = await client.createTopics([
        {
          name,
          ...(partitions === undefined ? {} : { numPartitions: partitions }),
          ...(replicationFactor === undefined ? {} : { replicationFactor }),
          configs: Object.fromEntries(
            Object.entries(configs).map(([key, value]) => [key, withoutUnit(String(value), unitOf(key))]),
          ),
        },
      ]);
      throwIfFailed(created!, `Creating ${name}`);
      reply.status(201).header('location', `/topics/${name}`);
      const topic = await describeCreated(client, name);
      if (topic === null) {
        // As in Kafka's response, a count that the user may not see is -1.
        const counts = { partitions: partitions ?? -1, replicationFactor: replicationFactor ?? -1 };
        return { ...summary({ name, topicId: created!.topicId, partitions: [] }, context), ...counts };
      }
      await waitForLeaders(client.cluster, name, topic);
      return summary(topic, context);
    },
  });

  route(app, 'GET /topics/:name', {
    operationId: 'describeTopic',
    summary: 'A topic with its partitions, offsets and configs',
    params: topicParams,
    response: { 200: { description: 'The topic', ...topicDetails } },
    async handle(request) {
      const client = context.clientOf(request);
      return client.cluster.retrying(() => describe(client, request.params.name, context), DESCRIBE_RETRY_MS);
    },
  });

  route(app, 'GET /topics/:name/history', {
    operationId: 'topicHistory',
    summary: 'The traffic of a topic in the last hour',
    params: topicParams,
    response: { 200: { description: 'The samples', ...topicHistory } },
    async handle(request) {
      const client = context.clientOf(request);
      // This fails if the topic does not exist, or if the user may not describe it.
      await topicNamed(client, request.params.name);
      return { history: await trafficHistory(client.cluster, request.params.name) };
    },
  });

  changeRoute(app, context, 'DELETE /topics/:name', {
    operationId: 'deleteTopic',
    summary: 'Delete a topic and its messages',
    params: topicParams,
    response: { 204: { description: 'The topic was deleted', type: 'null' } },
    prepare(cluster, { params: { name } }) {
      context.systemTopics.refuse(name, 'deleting it');
      return prepareTopicDeletion(cluster, name);
    },
  });
}

function topicNamed(client: LocalClient, name: string): Promise<TopicMetadata> {
  return client.topicMetadata(name, { allowAutoTopicCreation: false });
}

/**
 * Waits until the leaders serve a new topic, because other brokers may apply its creation later than this one. Failures
 * are ignored, since the topic exists either way.
 */
async function waitForLeaders(cluster: Cluster, topic: string, { partitions }: TopicMetadata): Promise<void> {
  const all = partitions.map(({ partitionIndex: partition }) => ({ topic, partition }));
  const check = async (): Promise<void> => {
    const { failure } = await listOffsetsOnce(cluster, all, EARLIEST_TIMESTAMP);
    if (failure !== undefined) throw failure;
  };
  await cluster.retrying(check, LEADERS_TIMEOUT_MS).catch(() => {});
}

function summary(
  { name, topicId, partitions }: Pick<TopicMetadata, 'name' | 'topicId' | 'partitions'>,
  { systemTopics }: HttpContext,
): Topic {
  return {
    name: name ?? '',
    topicId,
    internal: systemTopics.has(name ?? ''),
    partitions: partitions.length,
    replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
    offline: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter((each) => each.leaderId >= 0 && each.isrNodes.length < each.replicaNodes.length)
      .length,
  };
}

async function describe(
  client: LocalClient,
  name: string,
  context: HttpContext,
): Promise<FromSchema<typeof topicDetails>> {
  const topic = await topicNamed(client, name);
  const { partitions } = topic;

  const indexes = partitions.flatMap(({ partitionIndex, leaderId }) => (leaderId < 0 ? [] : [partitionIndex]));
  const [earliest, latest, configs] = await Promise.all([
    client.listOffsets(name, indexes, EARLIEST_TIMESTAMP),
    client.listOffsets(name, indexes, LATEST_TIMESTAMP),
    configsOf(client, name),
  ]);
  // Read this after `latest`, so that it is lower only if a transaction is open.
  const lastStable = await client.listOffsets(name, indexes, LATEST_TIMESTAMP, 'read_committed');

  const tiers = await topicTiers(client.cluster, topic, configs ?? []);
  const own = configs?.filter(({ configSource }) => configSource === ConfigSource.TOPIC_CONFIG);

  return {
    ...summary(topic, context),
    partitions: partitions.map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
      partition: partitionIndex,
      leader: leaderId,
      replicas: replicaNodes,
      inSyncReplicas: isrNodes,
      earliest: earliest.get(partitionIndex) ?? null,
      latest: latest.get(partitionIndex) ?? null,
      lastStable: lastStable.get(partitionIndex) ?? null,
    })),
    configs: own === undefined ? null : Object.fromEntries(own.map(({ name: key, value }) => [key, value])),
    ...(tiers === undefined ? {} : { tiers }),
  };
}

/** Returns the topic's configs, or null if the user is not authorized to describe them. */
function configsOf(client: LocalClient, name: string) {
  return describeConfigs(client.cluster, { type: ConfigResourceType.TOPIC, name }).catch((failure) => {
    if (failure instanceof KafkaError && failure.error === 'TOPIC_AUTHORIZATION_FAILED') return null;
    throw failure;
  });
}

/** Returns the topic sizes in input order. Sends only a few requests per broker, regardless of the number of topics. */
async function topicSizes(cluster: Cluster, topics: readonly TopicMetadata[]) {
  const places = topics.map(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition })),
  );
  const all = places.flat();
  const [{ found: earliest }, { found: latest }, bytes, rateOf] = await Promise.all([
    listOffsetsOnce(cluster, all, EARLIEST_TIMESTAMP),
    listOffsetsOnce(cluster, all, LATEST_TIMESTAMP),
    leadersBytes(cluster, all),
    messageRates(cluster),
  ]);
  return places.map((partitions, at) => {
    const names = partitions.map(partitionName);
    const total = (values: ReadonlyMap<string, number>) => sumOf(names.map((name) => values.get(name)));
    const first = total(earliest);
    const written = total(latest);
    return {
      offsets: first === null || written === null ? null : written - first,
      written,
      messagesPerSecond: rateOf(topics[at]!.name ?? ''),
      bytes: total(bytes),
    };
  });
}
