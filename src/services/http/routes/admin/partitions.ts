/** Routes for adding partitions to a topic and for deleting messages from its partitions. */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { addPartitions, deleteRecords } from '../../../../admin/partitions.ts';
import type { Cluster, TopicMetadata } from '../../../../client/cluster.ts';
import type { HttpContext } from '../../context.ts';
import type { FromSchema } from '../../open-api/from-schema.ts';
import { documented } from '../../open-api/schemas.ts';
import { deletedMessages, messageDeletion, topicGrowth, topicParams } from '../../open-api/topics.ts';

type TopicRoute = { Params: FromSchema<typeof topicParams> };

export function partitionRoutes(app: FastifyInstance, context: HttpContext): void {
  app.patch<TopicRoute & { Body: FromSchema<typeof topicGrowth> }>(
    '/topics/:name',
    documented({
      operationId: 'changeTopic',
      summary: 'Add partitions to a topic',
      description: '`PATCH /topics` changes the number of replicas.',
      params: topicParams,
      body: topicGrowth,
      response: { 204: { description: 'The partitions were added', type: 'null' } },
    }),
    async (request, reply) => {
      const { name } = request.params;
      const { partitions } = request.body;
      const { cluster } = context.clientOf(request);
      const topic = await cluster.topic(name);
      if (partitions !== topic.partitions.length) {
        context.systemTopics.refuse(name, 'adding partitions');
        await addPartitions(cluster, name, partitions);
      }
      reply.status(204);
    },
  );

  app.delete<TopicRoute & { Querystring: FromSchema<typeof messageDeletion> }>(
    '/topics/:name/messages',
    documented({
      operationId: 'deleteMessages',
      summary: 'Empty a topic or a partition',
      description: 'The topic, its configs and the committed offsets are kept. Offsets are not reset for new messages.',
      params: topicParams,
      querystring: messageDeletion,
      response: { 200: { description: 'The new log start offsets', ...deletedMessages } },
    }),
    async (request): Promise<FromSchema<typeof deletedMessages>> => {
      const { name: topic } = request.params;
      const { partition, before } = request.query;
      if (before !== undefined && partition === undefined) {
        throw new KafkaError('INVALID_REQUEST', `before=${before} needs a partition`);
      }
      const { cluster } = context.clientOf(request);
      context.systemTopics.refuse(topic, 'deleting its records');
      const chosen = await partitionsOf(cluster, topic, partition);
      const places = chosen.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
      const starts = await deleteRecords(cluster, places, before).catch((failure) => {
        if (!(failure instanceof KafkaError && failure.error === 'POLICY_VIOLATION')) throw failure;
        const sentence = `${topic} has cleanup.policy=compact, so its records cannot be deleted. Set its cleanup.policy to compact,delete first`;
        throw new KafkaError('INVALID_REQUEST', sentence, { cause: failure });
      });
      const partitions = starts.map(({ topic: _, ...start }) => start);
      return { partitions: partitions.sort((a, b) => a.partition - b.partition) };
    },
  );
}

/**
 * Returns the given partition, or all partitions of the topic if none is given. Rejects with UNKNOWN_TOPIC_OR_PARTITION
 * if the topic or partition does not exist.
 */
async function partitionsOf(
  cluster: Cluster,
  topic: string,
  partition: number | undefined,
): Promise<TopicMetadata['partitions']> {
  const { partitions } = await cluster.topic(topic);
  const chosen = partitions.filter(({ partitionIndex }) => partitionIndex === (partition ?? partitionIndex));
  if (chosen.length > 0) return chosen;
  const sentence = `${topic} has no partition ${partition}; its partition count is ${partitions.length}`;
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', sentence);
}
