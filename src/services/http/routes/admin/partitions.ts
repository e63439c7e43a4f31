/** Routes for adding partitions to a topic and for deleting messages from its partitions. */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName } from '../../../../../protocol/topic-partition.ts';
import { addPartitions, deleteRecordsOfEach, type RecordDeletion } from '../../../../admin/partitions.ts';
import { planRecordDeletion } from '../../../../admin/plans/topic-plans.ts';
import { type Cluster, isTransientFailure, type TopicMetadata } from '../../../../client/cluster.ts';
import { requestError } from '../../../../client/errors.ts';
import { someOf } from '../../../../common/text/wording.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { planIfAsked } from '../../confirmation.ts';
import type { HttpContext } from '../../context.ts';
import { previewed } from '../../open-api/plans.ts';
import { documented, failuresWith } from '../../open-api/schemas.ts';
import { deletedMessages, deletionProblem, messageDeletion, topicGrowth, topicParams } from '../../open-api/topics.ts';
import { ProblemError, problemOf } from '../../problem.ts';

type TopicRoute = { Params: FromSchema<typeof topicParams> };
type PartitionOutcome = FromSchema<typeof deletedMessages>['partitions'][number];

const SUMMARIES = {
  deleted: 'messages were deleted in',
  rejected: 'nothing was deleted in',
  unknown: 'the outcome is unknown in',
} as const;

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
      description:
        'The topic, its configs and the committed offsets are kept. Offsets are not reset for new messages. ' +
        'Unless all partitions succeed, the response is an error. If the deletion was attempted, its `partitions` has the outcome of each one.',
      params: topicParams,
      querystring: messageDeletion,
      response: {
        200: { description: 'The new log start offsets, or the plan', anyOf: [deletedMessages, previewed] },
        ...failuresWith(deletionProblem),
      },
    }),
    async (request): Promise<FromSchema<typeof deletedMessages | typeof previewed>> => {
      const { name: topic } = request.params;
      const { partition, before } = request.query;
      if (before !== undefined && partition === undefined) {
        throw new KafkaError('INVALID_REQUEST', `before=${before} needs a partition`);
      }
      const { cluster } = context.clientOf(request);
      context.systemTopics.refuse(topic, 'deleting its records');
      const chosen = await partitionsOf(cluster, topic, partition);
      const places = chosen.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
      const planned = await planIfAsked(request.query, (pins) =>
        planRecordDeletion(cluster, topic, request.query, pins),
      );
      if (planned !== undefined && request.query.preview) return { plan: planned.plan };

      const results = await deleteRecordsOfEach(cluster, planned?.deletions ?? places, before);
      return deletionResponse(
        topic,
        results.sort((a, b) => a.partition - b.partition),
      );
    },
  );
}

/** Throws unless every partition succeeded. The error has each partition's outcome, and its `detail` summarizes them. */
function deletionResponse(topic: string, results: readonly RecordDeletion[]): FromSchema<typeof deletedMessages> {
  const partitions = results.map(outcomeOf);
  const failures = results.flatMap((result) => ('failure' in result ? [result.failure] : []));
  if (failures.length === 0) return { partitions };

  const cause = failures.find(mayHaveDeleted) ?? failures[0]!;
  const problem = problemOf(explained(topic, cause));
  if (partitions.every(({ outcome }) => outcome === 'rejected')) {
    throw new ProblemError({ ...problem, partitions }, { cause });
  }

  const summary = [...Map.groupBy(partitions, ({ outcome }) => outcome)].map(([outcome, group]) => {
    const names = group.map(({ partition }) => partitionName({ topic, partition }));
    return `${SUMMARIES[outcome]} ${someOf(names)}`;
  });
  const detail = `${summary.join('; ')}. Cause: ${problem.detail}`;
  throw new ProblemError({ ...problem, detail, partitions }, { cause });
}

function outcomeOf(result: RecordDeletion): PartitionOutcome {
  const { topic, partition } = result;
  if ('earliest' in result) return { partition, outcome: 'deleted', earliest: result.earliest };

  const { error, errorCode, message: detail } = explained(topic, result.failure);
  return { partition, outcome: mayHaveDeleted(result.failure) ? 'unknown' : 'rejected', error, errorCode, detail };
}

/** A leader deletes first and then waits for its followers, so even a timeout or a change of leader may come too late. */
function mayHaveDeleted(failure: unknown): boolean {
  return isTransientFailure(failure) || requestError(failure).error === 'UNKNOWN_SERVER_ERROR';
}

function explained(topic: string, failure: unknown): KafkaError {
  const error = requestError(failure);
  if (error.error !== 'POLICY_VIOLATION') return error;
  const sentence = `${topic} has cleanup.policy=compact, so its records cannot be deleted. Set its cleanup.policy to compact,delete first`;
  return new KafkaError('INVALID_REQUEST', sentence, { cause: failure });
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
