/** Routes for adding partitions to a topic and for deleting messages from its partitions. */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName } from '../../../../../protocol/topic-partition.ts';
import { prepareRecordDeletion } from '../../../../admin/changes/topics.ts';
import { addPartitions, mayHaveDeleted, type RecordDeletion } from '../../../../admin/partitions.ts';
import { type OffsetSpec, parseTime } from '../../../../client/consume/offset-spec.ts';
import { requestError } from '../../../../client/errors.ts';
import { someOf } from '../../../../common/text/wording.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import { withPlan } from '../../open-api/plans.ts';
import { failuresWith } from '../../open-api/schemas.ts';
import { deletedMessages, deletionProblem, messageDeletion, topicGrowth, topicParams } from '../../open-api/topics.ts';
import { ProblemError, problemOf } from '../../problem.ts';
import { route } from '../../route.ts';

type PartitionOutcome = FromSchema<typeof deletedMessages>['partitions'][number];

const SUMMARIES = {
  deleted: 'records were deleted in',
  rejected: 'nothing was deleted in',
  unknown: 'the outcome is unknown in',
} as const;

export function partitionRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'PATCH /topics/:name', {
    operationId: 'changeTopic',
    summary: 'Add partitions to a topic',
    description: '`PATCH /topics` changes the number of replicas.',
    params: topicParams,
    body: topicGrowth,
    response: { 204: { description: 'The partitions were added', type: 'null' } },
    async handle(request, reply) {
      const { name } = request.params;
      const { partitions } = request.body;
      const { cluster } = context.clientOf(request);
      const topic = await cluster.topic(name);
      if (partitions !== topic.partitions.length) {
        context.systemTopics.refuse(name, 'adding partitions');
        await addPartitions(cluster, name, partitions);
      }
      return reply.status(204).send();
    },
  });

  changeRoute(app, context, 'DELETE /topics/:name/messages', {
    operationId: 'deleteMessages',
    summary: 'Empty a topic or a partition',
    description:
      'The topic, its configs and the committed offsets are kept. Offsets are not reset for new records. ' +
      'Without `before`, the deletion stops at the first record of an open transaction. ' +
      'Unless all partitions succeed, the response is an error. If the deletion was attempted, its `partitions` has the outcome of each one.',
    params: topicParams,
    querystring: messageDeletion,
    response: {
      200: {
        description: 'The new log start offsets. A preview has none, and has the plan',
        ...withPlan(deletedMessages.properties),
      },
      ...failuresWith(deletionProblem),
    },
    prepare(cluster, { params: { name: topic }, query: { partition, before, beforeTime } }, pins) {
      if (before !== undefined && partition === undefined) {
        throw new KafkaError('INVALID_REQUEST', `before=${before} needs a partition`);
      }
      context.systemTopics.refuse(topic, 'deleting its records');
      const partitions = partition === undefined ? undefined : [partition];
      const request = { topic, partitions, before: firstKept(before, beforeTime, context.clock.now()) };
      return prepareRecordDeletion(cluster, request, pins);
    },
    previewed: () => ({ partitions: [] }),
    applied: (result) => deletionResponse(result.partitions),
  });
}

/** Throws unless every partition succeeded. The error has each partition's outcome, and its `detail` summarizes them. */
function deletionResponse(results: readonly RecordDeletion[]): FromSchema<typeof deletedMessages> {
  const partitions = results.map(outcomeOf);
  const failures = results.flatMap((result) => ('failure' in result ? [result.failure] : []));
  if (failures.length === 0) return { partitions };

  const cause = failures.find(mayHaveDeleted) ?? failures[0]!;
  const problem = problemOf(explained(cause));
  if (partitions.every(({ outcome }) => outcome === 'rejected')) {
    throw new ProblemError({ ...problem, partitions }, { cause });
  }

  const summary = [...Map.groupBy(partitions, ({ outcome }) => outcome)].map(([outcome, group]) => {
    const names = group.map(({ partition }) => partitionName({ topic: results[0]!.topic, partition }));
    return `${SUMMARIES[outcome]} ${someOf(names)}`;
  });
  const detail = `${summary.join('; ')}. Cause: ${problem.detail}`;
  throw new ProblemError({ ...problem, detail, partitions }, { cause });
}

function outcomeOf(result: RecordDeletion): PartitionOutcome {
  const { partition } = result;
  if ('earliest' in result) return { partition, outcome: 'deleted', earliest: result.earliest };

  const { error, errorCode, message: detail } = explained(result.failure);
  return { partition, outcome: mayHaveDeleted(result.failure) ? 'unknown' : 'rejected', error, errorCode, detail };
}

/** POLICY_VIOLATION would have status 403, although the user is authorized. */
function explained(failure: unknown): KafkaError {
  const error = requestError(failure);
  return error.error === 'POLICY_VIOLATION'
    ? new KafkaError('INVALID_REQUEST', error.message, { cause: failure })
    : error;
}

function firstKept(offset: number | undefined, time: string | undefined, nowMs: number): OffsetSpec | undefined {
  if (time === undefined) return offset === undefined ? undefined : { kind: 'offset', offset };
  const timestamp = parseTime(time, nowMs);
  if (timestamp !== undefined && offset === undefined) return { kind: 'time', timestamp };
  throw new KafkaError('INVALID_REQUEST', 'beforeTime must be a date or a duration such as 7d, and excludes before');
}
