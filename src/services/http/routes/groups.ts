/** Routes for consumer groups, including their members, offsets and lag. */
import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { planGroupDeletion, planOfReset } from '../../../admin/plans/group-plans.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { OFFSET_SPECS, type OffsetSpec, parseOffsetSpec } from '../../../client/consume/offset-spec.ts';
import { summarizeGroups } from '../../../client/groups/group-summaries.ts';
import { deleteGroup, listGroupsForDisplay } from '../../../client/groups/groups.ts';
import { LAG_ONLY, type Progress } from '../../../client/groups/outlook.ts';
import { progressOf } from '../../../client/groups/progress.ts';
import { moveOffsets, type OffsetMove, planExactReset, planReset } from '../../../client/groups/reset-offsets.ts';
import { declaredQueues } from '../../../client/share/queue-settings.ts';
import { findGroupUnlessDeclared, summarizeQueues } from '../../../client/share/queue-state.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { planIfAsked } from '../confirmation.ts';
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
import { previewed } from '../open-api/plans.ts';
import { documented } from '../open-api/schemas.ts';

/** A queue whose partition has no leader must not delay the whole list. */
const QUEUE_COUNTS_TIMEOUT_MS = 3000;

interface GroupRoute {
  Params: FromSchema<typeof groupParams>;
  Querystring: FromSchema<typeof groupQuery>;
}

export function groupRoutes(app: FastifyInstance, context: HttpContext): void {
  listGroupsRoute(app, context);
  describeGroupRoute(app, context);
  resetOffsetsRoute(app, context);
  deleteGroupRoute(app, context);
}

function listGroupsRoute(app: FastifyInstance, context: HttpContext): void {
  app.get<{ Querystring: FromSchema<typeof groupListQuery> }>(
    '/groups',
    documented({
      operationId: 'listGroups',
      summary: 'The consumer groups with their lag',
      querystring: groupListQuery,
      response: { 200: { description: 'The groups, sorted by name', ...groupList } },
    }),
    async (request): Promise<FromSchema<typeof groupList>> => {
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
        queue: queues.get(group),
      }));
      return { groups: listed.sort((a, b) => (a.group < b.group ? -1 : 1)) };
    },
  );
}

function describeGroupRoute(app: FastifyInstance, context: HttpContext): void {
  app.get<GroupRoute & { Querystring: FromSchema<typeof groupDetailsQuery> }>(
    '/groups/:group',
    documented({
      operationId: 'describeGroup',
      summary: 'Describe a group, including its members and offsets',
      params: groupParams,
      querystring: groupDetailsQuery,
      response: { 200: { description: 'The group', ...groupDetails } },
    }),
    async (request): Promise<FromSchema<typeof groupDetails>> => {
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
          offsets: [],
        };
      }

      const { type, state, epoch, assignor, coordinator, members } = found;
      const { timeLag, history: withHistory } = request.query;
      const { partitions, history, ...total } = await progressOf(cluster, found, withHistory);

      return {
        group,
        type,
        state,
        epoch,
        assignor,
        coordinator,
        members: members.map(({ memberId: member, ...rest }) => ({ member, ...rest })),
        ...figuresOf(total),
        offsets: partitions.map(({ topic, partition, offset, end: latest, lag, member, ageMs, ...rates }) => ({
          topic,
          partition,
          offset,
          latest,
          lag,
          member: member?.memberId ?? null,
          ...rates,
          ...(timeLag && { timeLagMs: ageMs }),
        })),
        ...(withHistory && { history: history.map((sample) => ({ timeMs: sample.timeMs, ...figuresOf(sample) })) }),
      };
    },
  );
}

function figuresOf({ lag, ageMs, inPerSecond, outPerSecond }: Progress) {
  return { lag, timeLagMs: ageMs, inPerSecond, outPerSecond };
}

function resetOffsetsRoute(app: FastifyInstance, context: HttpContext): void {
  app.post<GroupRoute & { Body: FromSchema<typeof offsetReset> }>(
    '/groups/:group/offsets',
    documented({
      operationId: 'resetOffsets',
      summary: 'Reset the offsets of an empty group',
      params: groupParams,
      querystring: groupQuery,
      body: offsetReset,
      response: { 200: { description: 'The old and new offset of each partition', ...movedOffsets } },
    }),
    async (request): Promise<FromSchema<typeof movedOffsets>> => {
      const { cluster } = context.clientOf(request);
      const group = nameOf(request);
      const moves = await movesOf(cluster, group, request.body, context.clock.now());
      const planned = await planIfAsked(request.body, (pins) => planOfReset(cluster, moves, pins));
      const offsets = planned?.offsets ?? moves;
      if (request.body.preview) return { offsets, plan: planned?.plan, changed: false };

      await moveOffsets(cluster, group, offsets);
      return { offsets, changed: true };
    },
  );
}

function movesOf(
  cluster: Cluster,
  group: string,
  { to, topic, partition, offsets }: FromSchema<typeof offsetReset>,
  nowMs: number,
): Promise<OffsetMove[]> {
  if (offsets !== undefined && (to ?? topic ?? partition) === undefined) return planExactReset(cluster, group, offsets);
  if (offsets !== undefined || to === undefined) {
    throw new KafkaError('INVALID_REQUEST', 'send either "to", optionally with a topic and partition, or "offsets"');
  }
  if (partition !== undefined && topic === undefined) {
    throw new KafkaError('INVALID_REQUEST', `partition ${partition} needs a topic`);
  }

  const scope = topic === undefined ? [] : [{ topic, partitions: partition === undefined ? undefined : [partition] }];
  return planReset(cluster, group, specOf(String(to), nowMs), scope);
}

function deleteGroupRoute(app: FastifyInstance, context: HttpContext): void {
  app.delete<GroupRoute & { Querystring: FromSchema<typeof groupDeletionQuery> }>(
    '/groups/:group',
    documented({
      operationId: 'deleteGroup',
      summary: 'Delete a group without members, and its offsets',
      params: groupParams,
      querystring: groupDeletionQuery,
      response: { 200: previewed, 204: { description: 'The group was deleted', type: 'null' } },
    }),
    async (request, reply) => {
      const { cluster } = context.clientOf(request);
      const planned = await planIfAsked(request.query, () => planGroupDeletion(cluster, nameOf(request)));
      if (request.query.preview) return planned;

      await deleteGroup(cluster, nameOf(request));
      return reply.status(204).send();
    },
  );
}

function nameOf({ params, query }: { params: GroupRoute['Params']; query: GroupRoute['Querystring'] }): string {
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
