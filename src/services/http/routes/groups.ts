/** Routes for consumer groups, including their members, offsets and lag. */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { byTopic, partitionName } from '../../../../protocol/topic-partition.ts';
import { prepareGroupDeletion } from '../../../admin/changes/groups.ts';
import { prepareReset, type ResetRequest } from '../../../admin/changes/reset.ts';
import { OFFSET_SPECS, type OffsetSpec, parseOffsetSpec } from '../../../client/consume/offset-spec.ts';
import { summarizeGroups } from '../../../client/groups/group-summaries.ts';
import { listGroupsForDisplay } from '../../../client/groups/groups.ts';
import { hotKeyOf } from '../../../client/groups/hot-key.ts';
import { describeWorst, LAG_ONLY, outlookOf, type Progress } from '../../../client/groups/outlook.ts';
import { progressOf } from '../../../client/groups/progress.ts';
import { rebalancesOf } from '../../../client/samsa/rebalances.ts';
import { declaredQueues } from '../../../client/share/queue-settings.ts';
import { findGroupUnlessDeclared, summarizeQueues } from '../../../client/share/queue-state.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { changeRoute } from '../change-route.ts';
import type { HttpContext } from '../context.ts';
import {
  groupDeletionQuery,
  groupDetails,
  groupDetailsQuery,
  groupList,
  groupListQuery,
  groupParams,
  groupQuery,
  movedOffsets,
  offsetReset,
} from '../open-api/groups.ts';
import { type Request, route } from '../route.ts';
import { runnableFindings } from './admin/runnable-findings.ts';

/** A queue whose partition has no leader must not delay the whole list. */
const QUEUE_COUNTS_TIMEOUT_MS = 3000;

export function groupRoutes(app: FastifyInstance, context: HttpContext): void {
  listGroupsRoute(app, context);
  describeGroupRoute(app, context);

  changeRoute(app, context, 'POST /groups/:group/offsets', {
    operationId: 'resetOffsets',
    summary: 'Reset the offsets of an empty group',
    params: groupParams,
    querystring: groupQuery,
    body: offsetReset,
    response: { 200: { description: 'The old and new offset of each partition', ...movedOffsets } },
    prepare: (cluster, request, pins) =>
      prepareReset(cluster, nameOf(request), resetOf(request.body, context.clock.now()), pins),
  });

  changeRoute(app, context, 'DELETE /groups/:group', {
    operationId: 'deleteGroup',
    summary: 'Delete a group without members, and its offsets',
    params: groupParams,
    querystring: groupDeletionQuery,
    response: { 204: { description: 'The group was deleted', type: 'null' } },
    prepare: (cluster, request) => prepareGroupDeletion(cluster, nameOf(request)),
  });
}

function listGroupsRoute(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /groups', {
    operationId: 'listGroups',
    summary: 'The consumer groups with their lag',
    querystring: groupListQuery,
    response: { 200: { description: 'The groups, sorted by name', ...groupList } },
    async handle(request) {
      const { cluster } = context.clientOf(request);
      const { topic } = request.query;
      const existing = await summarizeGroups(cluster, topic);
      const all = topic === undefined ? existing : await listGroupsForDisplay(cluster);
      // A queue that awaits its first worker has no group yet, and reads the topic with its name.
      const declared = (await cluster.retrying(() => declaredQueues(cluster, all)))
        .filter((name) => topic === undefined || name === topic)
        .map((groupId) => ({ groupId, type: 'share', state: 'Empty', members: 0, lag: null, ...LAG_ONLY }));
      const groups = [...existing, ...declared];
      const queueIds = groups
        .filter(({ type, members }) => type === 'share' && members !== null)
        .map(({ groupId }) => groupId);
      const queues = await summarizeQueues(cluster, queueIds, QUEUE_COUNTS_TIMEOUT_MS, topic);

      const listed = groups.map(({ groupId: group, type, state, members, ...progress }) => ({
        group,
        type,
        state,
        members,
        ...figuresOf(progress),
        outlook: outlookOf(progress),
        queue: queues.get(group),
      }));
      return { groups: listed.sort((a, b) => (a.group < b.group ? -1 : 1)) };
    },
  });
}

function describeGroupRoute(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /groups/:group', {
    operationId: 'describeGroup',
    summary: 'Describe a group, including its members and offsets',
    params: groupParams,
    querystring: groupDetailsQuery,
    response: { 200: { description: 'The group', ...groupDetails } },
    async handle(request) {
      const { cluster } = context.clientOf(request);
      const group = nameOf(request);
      const found = await findGroupUnlessDeclared(cluster, group);
      if (found === undefined) {
        const { nodeId: coordinator } = await cluster.retrying(() => cluster.findCoordinator(group));
        return {
          group,
          type: 'share',
          state: 'Empty',
          epoch: null,
          assignor: '',
          coordinator,
          members: [],
          ...figuresOf({ lag: null, ...LAG_ONLY }),
          outlook: null,
          worstPartition: null,
          offsets: [],
          rebalances: null,
          leftOver: [],
        };
      }

      const { type, state, epoch, assignor, coordinator, members } = found;
      const { timeLag, history: withHistory } = request.query;
      const { partitions, leftOver, history, ...total } = await progressOf(cluster, found, withHistory);

      return {
        group,
        type,
        state,
        epoch,
        assignor,
        coordinator,
        members: members.map(({ memberId: member, ...rest }) => ({ member, ...rest })),
        ...figuresOf(total),
        outlook: outlookOf(total),
        worstPartition: describeWorst(partitions),
        offsets: partitions.map((each) => ({
          topic: each.topic,
          partition: each.partition,
          offset: each.offset,
          latest: each.end,
          lag: each.lag,
          member: each.member?.memberId ?? null,
          inPerSecond: each.inPerSecond,
          outPerSecond: each.outPerSecond,
          outlook: outlookOf(each),
          ...(timeLag && { timeLagMs: each.ageMs }),
        })),
        rebalances: await rebalancesOf(cluster, group),
        ...(request.query.hotKey && { hotKey: type === 'share' ? null : await hotKeyOf(cluster, partitions) }),
        leftOver: await runnableFindings(cluster, leftOver),
        ...(withHistory && { history: history.map((sample) => ({ timeMs: sample.timeMs, ...figuresOf(sample) })) }),
      };
    },
  });
}

function figuresOf({ lag, ageMs, inPerSecond, outPerSecond }: Progress) {
  return { lag, timeLagMs: ageMs, inPerSecond, outPerSecond };
}

function resetOf(
  { to, topic, topics, partition, offsets }: FromSchema<typeof offsetReset>,
  nowMs: number,
): ResetRequest {
  if (offsets !== undefined && (to ?? topic ?? topics ?? partition) === undefined) {
    const selections = byTopic(offsets).map(([name, partitions]) => ({ topic: name, partitions }));
    return { to: new Map(offsets.map((each) => [partitionName(each), each.to])), selections };
  }
  if (offsets !== undefined || to === undefined) {
    throw new KafkaError('INVALID_REQUEST', 'send either "to", optionally with a topic and partition, or "offsets"');
  }
  if (partition !== undefined && topic === undefined) {
    throw new KafkaError('INVALID_REQUEST', `partition ${partition} needs a topic`);
  }

  const one = topic === undefined ? [] : [{ topic, partitions: partition === undefined ? undefined : [partition] }];
  return { to: specOf(String(to), nowMs), selections: [...one, ...(topics ?? []).map((name) => ({ topic: name }))] };
}

function nameOf({ params, query }: Request<typeof groupParams, typeof groupQuery, unknown>): string {
  return query.group ?? params.group;
}

function specOf(text: string, nowMs: number): OffsetSpec {
  const spec = parseOffsetSpec(text, nowMs);
  if (spec !== undefined) return spec;
  throw new KafkaError(
    'INVALID_REQUEST',
    `invalid value ${JSON.stringify(text.slice(0, 100))} for "to": ${OFFSET_SPECS}`,
  );
}
