/** `/v3/clusters/{id}/topics`: topics, their partitions and replicas. */
import { addPartitions } from '../../../../admin/partitions.ts';
import type { TopicMetadata } from '../../../../client/cluster.ts';
import { throwIfFailed } from '../../../../client/errors.ts';
import { withRetriesDeleted } from '../../../../client/groups/groups.ts';
import type { HttpContext } from '../../context.ts';
import { describeCreated } from '../../created-topic.ts';
import { objectOf } from '../../open-api/schemas.ts';
import { RestError } from '../rest-error.ts';
import type { AddRoute, Resource, Scope } from './scope.ts';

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

const TOPICS = '/topics';
const PARTITION = `${TOPICS}/:topic/partitions/:partition`;

export function topicRoutes(route: AddRoute, context: HttpContext): void {
  route('GET', TOPICS, async (scope) => {
    const { topics } = await scope.client.metadata(null);
    const data = topics.map((topic) => topicResource(scope, topic));
    data.sort((a, b) => (String(a.topic_name) < String(b.topic_name) ? -1 : 1));
    return scope.list('KafkaTopic', ['topics'], data);
  });
  route('POST', { path: TOPICS, body: newTopic }, async (scope, request, reply) => {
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
  route('GET', `${TOPICS}/:topic`, async (scope) => topicResource(scope, await topicIn(scope)));
  route('PATCH', { path: `${TOPICS}/:topic`, body: newCount }, async (scope, request) => {
    const { topic } = scope.params;
    context.systemTopics.refuse(topic, 'adding partitions');
    await addPartitions(scope.client.cluster, topic, request.body.partitions_count);
    return topicResource(scope, await topicIn(scope));
  });
  route('DELETE', `${TOPICS}/:topic`, async (scope, _request, reply) => {
    context.systemTopics.refuse(scope.params.topic, 'deleting it');
    const [deleted] = await withRetriesDeleted(scope.client.cluster, () =>
      scope.client.deleteTopics([scope.params.topic]),
    );
    throwIfFailed(deleted!, `Deleting ${scope.params.topic}`);
    reply.status(204);
  });

  route('GET', `${TOPICS}/:topic/partitions`, async (scope) => {
    const { topic } = scope.params;
    const { partitions } = await topicIn(scope);
    const data = partitions.map((partition) => partitionResource(scope, topic, partition));
    return scope.list('KafkaPartition', ['topics', topic, 'partitions'], data);
  });
  route('GET', PARTITION, async (scope) => partitionResource(scope, scope.params.topic, await partitionIn(scope)));
  route('GET', `${PARTITION}/replicas`, async (scope) => {
    const { topic } = scope.params;
    const partition = await partitionIn(scope);
    const data = partition.replicaNodes.map((broker) => replicaResource(scope, topic, partition, broker));
    return scope.list('KafkaReplica', ['topics', topic, 'partitions', partition.partitionIndex, 'replicas'], data);
  });
  route('GET', `${PARTITION}/replicas/:broker`, async (scope) => {
    const partition = await partitionIn(scope);
    const broker = partition.replicaNodes.find((id) => String(id) === scope.params.broker);
    if (broker === undefined) {
      throw new RestError(404, `broker ${scope.params.broker} has no replica of this partition`);
    }
    return replicaResource(scope, scope.params.topic, partition, broker);
  });
}

function topicIn({ client, params }: Scope): Promise<TopicMetadata> {
  return client.topicMetadata(params.topic, { allowAutoTopicCreation: false });
}

async function partitionIn(scope: Scope): Promise<Partition> {
  const { topic, partition } = scope.params;
  const { partitions } = await topicIn(scope);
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
