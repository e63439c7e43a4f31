/** `/v3/clusters/{id}/topics`: topics, their partitions and replicas. */
import type { FastifyInstance } from 'fastify';
import { addPartitions } from '../../../../admin/partitions.ts';
import type { TopicMetadata } from '../../../../client/cluster.ts';
import { errorOf, throwIfFailed } from '../../../../client/errors.ts';
import { withRetriesDeleted } from '../../../../client/groups/groups.ts';
import type { LocalClient } from '../../../../client/local/local-client.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import type { HttpContext } from '../../context.ts';
import { describeCreated } from '../../created-topic.ts';
import { objectOf } from '../../open-api/schemas.ts';
import { RestError } from '../rest-error.ts';
import type { Resource } from './resource.ts';
import { type ClusterParams, Scope } from './scope.ts';

export interface TopicParams extends ClusterParams {
  readonly topic: string;
}

type PartitionParams = TopicParams & { readonly partition: string };
type Partition = TopicMetadata['partitions'][number];

const count = { type: 'integer', minimum: -1, maximum: 2 ** 31 - 1 } as const;
const newTopic = {
  type: 'object',
  properties: {
    topic_name: { type: 'string', minLength: 1 },
    partitions_count: { ...count, default: -1 },
    replication_factor: { ...count, default: -1 },
    validate_only: { type: ['boolean', 'null'] },
    configs: {
      type: 'array',
      default: [],
      items: objectOf({ name: { type: 'string' }, value: { type: ['string', 'number', 'boolean'] } }),
    },
  },
  required: ['topic_name'],
} as const;
const newCount = objectOf({ partitions_count: count });
type NewTopic = { Params: ClusterParams; Body: FromSchema<typeof newTopic> };
type NewCount = { Params: TopicParams; Body: FromSchema<typeof newCount> };

const TOPICS = '/v3/clusters/:cluster/topics';
const PARTITION = `${TOPICS}/:topic/partitions/:partition`;

export function topicRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get<{ Params: ClusterParams }>(TOPICS, async (request) => {
    const scope = await Scope.of(context, request);
    const { topics } = await scope.client.metadata(null);
    const data = topics.map((topic) => topicResource(scope, topic));
    data.sort((a, b) => (String(a.topic_name) < String(b.topic_name) ? -1 : 1));
    return scope.list('KafkaTopic', ['topics'], data);
  });
  app.post<NewTopic>(TOPICS, { schema: { body: newTopic } }, async (request, reply) => {
    const scope = await Scope.of(context, request);
    const { topic_name: name, partitions_count: numPartitions, replication_factor: replicationFactor } = request.body;
    const configs = Object.fromEntries(request.body.configs.map((each) => [each.name, String(each.value)]));
    const validateOnly = request.body.validate_only === true;
    const topic = { name, numPartitions, replicationFactor, configs };
    const [created] = await scope.client.createTopics([topic], { validateOnly });
    throwIfFailed(created!, `Creating ${name}`);
    reply.status(201);
    const found = validateOnly ? null : await describeCreated(scope.client, name);
    return topicResource(scope, found ?? { name, isInternal: false, partitions: [] });
  });
  app.get<{ Params: TopicParams }>(`${TOPICS}/:topic`, async (request) => {
    const scope = await Scope.of(context, request);
    return topicResource(scope, await topicNamed(scope.client, request.params.topic));
  });
  app.patch<NewCount>(`${TOPICS}/:topic`, { schema: { body: newCount } }, async (request) => {
    const scope = await Scope.of(context, request);
    const { topic } = request.params;
    context.systemTopics.refuse(topic, 'adding partitions');
    await addPartitions(scope.client.cluster, topic, request.body.partitions_count);
    return topicResource(scope, await topicNamed(scope.client, topic));
  });
  app.delete<{ Params: TopicParams }>(`${TOPICS}/:topic`, async (request, reply) => {
    const { client } = await Scope.of(context, request);
    context.systemTopics.refuse(request.params.topic, 'deleting it');
    const [deleted] = await withRetriesDeleted(client.cluster, () => client.deleteTopics([request.params.topic]));
    const error = errorOf(deleted!, `Deleting ${request.params.topic}`);
    if (error !== null) throw error;
    reply.status(204);
  });

  app.get<{ Params: TopicParams }>(`${TOPICS}/:topic/partitions`, async (request) => {
    const scope = await Scope.of(context, request);
    const { topic } = request.params;
    const { partitions } = await topicNamed(scope.client, topic);
    const data = partitions.map((partition) => partitionResource(scope, topic, partition));
    return scope.list('KafkaPartition', ['topics', topic, 'partitions'], data);
  });
  app.get<{ Params: PartitionParams }>(PARTITION, async (request) => {
    const scope = await Scope.of(context, request);
    return partitionResource(scope, request.params.topic, await partitionNamed(scope.client, request.params));
  });
  app.get<{ Params: PartitionParams }>(`${PARTITION}/replicas`, async (request) => {
    const scope = await Scope.of(context, request);
    const { topic } = request.params;
    const partition = await partitionNamed(scope.client, request.params);
    const data = partition.replicaNodes.map((broker) => replicaResource(scope, topic, partition, broker));
    return scope.list('KafkaReplica', ['topics', topic, 'partitions', partition.partitionIndex, 'replicas'], data);
  });
  app.get<{ Params: PartitionParams & { broker: string } }>(`${PARTITION}/replicas/:broker`, async (request) => {
    const scope = await Scope.of(context, request);
    const partition = await partitionNamed(scope.client, request.params);
    const broker = partition.replicaNodes.find((id) => String(id) === request.params.broker);
    if (broker === undefined) {
      throw new RestError(404, `broker ${request.params.broker} has no replica of this partition`);
    }
    return replicaResource(scope, request.params.topic, partition, broker);
  });
}

function topicNamed(client: LocalClient, topic: string): Promise<TopicMetadata> {
  return client.topicMetadata(topic, { allowAutoTopicCreation: false });
}

async function partitionNamed(client: LocalClient, { topic, partition }: PartitionParams): Promise<Partition> {
  const { partitions } = await topicNamed(client, topic);
  const found = partitions.find(({ partitionIndex }) => String(partitionIndex) === partition);
  if (found === undefined) throw new RestError(404, `topic ${topic} has no partition ${partition}`);
  return found;
}

function topicResource(
  scope: Scope,
  { name, isInternal, partitions }: Pick<TopicMetadata, 'name' | 'isInternal' | 'partitions'>,
): Resource {
  const path = ['topics', name ?? ''];
  return scope.resource('KafkaTopic', path, {
    topic_name: name,
    is_internal: isInternal,
    replication_factor: partitions[0]?.replicaNodes.length ?? 0,
    partitions_count: partitions.length,
    partitions: scope.related(...path, 'partitions'),
    configs: scope.related(...path, 'configs'),
    partition_reassignments: scope.related(...path, 'partitions', '-', 'reassignment'),
    authorized_operations: [],
  });
}

function partitionResource(scope: Scope, topic: string, { partitionIndex, leaderId }: Partition): Resource {
  const path = ['topics', topic, 'partitions', partitionIndex];
  return scope.resource('KafkaPartition', path, {
    topic_name: topic,
    partition_id: partitionIndex,
    ...(leaderId < 0 ? {} : { leader: scope.related(...path, 'replicas', leaderId) }),
    replicas: scope.related(...path, 'replicas'),
    reassignment: scope.related(...path, 'reassignment'),
  });
}

function replicaResource(
  scope: Scope,
  topic: string,
  { partitionIndex, leaderId, isrNodes }: Partition,
  broker: number,
): Resource {
  return scope.resource('KafkaReplica', ['topics', topic, 'partitions', partitionIndex, 'replicas', broker], {
    topic_name: topic,
    partition_id: partitionIndex,
    broker_id: broker,
    is_leader: broker === leaderId,
    is_in_sync: isrNodes.includes(broker),
    broker: scope.related('brokers', broker),
  });
}
