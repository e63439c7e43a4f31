/**
 * Scenarios for share groups (KIP-932) and their coordinator. They cover members, offsets, and the state that partition
 * leaders persist.
 */
import { buildBatch } from 'samsa-kafka/protocol';
import { randomFrom } from '../../harness/random.ts';
import type { ApiName, ElementOf, EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';
import type { Ask, Target } from './target.ts';

const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAAZg';

export async function shareGroups({ ask, note }: Target) {
  const create = async (name: string, numPartitions: number) => {
    const topics = [{ name, numPartitions, replicationFactor: 1 }];
    const { topicId } = (await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 })).topics[0]!;
    const records = buildBatch(Array.from({ length: 10 }, () => ({ timestamp: Date.now(), key: null, value: null })));
    const request = { acks: -1, timeoutMs: 5000, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
    await until(`${name} to have a leader`, async () => {
      return (await ask(null, 'Produce', 9, request)).responses[0]!.partitionResponses[0]!.errorCode === 0;
    });
    return topicId;
  };
  const topicId = await create('queued', 3);
  await until('the coordinators', async () => {
    await ask(null, 'FindCoordinator', 6, { keyType: 0, coordinatorKeys: ['workers'] });
    await ask(null, 'FindCoordinator', 6, { keyType: 2, coordinatorKeys: [`workers:${topicId}:0`] });
    // Wait until all partitions of the coordinators' internal topics are loaded.
    const names = Array.from({ length: 300 }, (_, at) => `probe-${at}`);
    const { groups } = await ask(null, 'DescribeShareGroupOffsets', 1, {
      groups: names.map((groupId) => ({ groupId, topics: null })),
    });
    for (const groupId of names) {
      const topics = [{ topicId, partitions: [{ partition: 0 }] }];
      const { results } = await ask(null, 'ReadShareGroupStateSummary', 1, { groupId, topics });
      if (results[0]!.partitions[0]!.errorCode !== 0) return false;
    }
    return groups.every(({ errorCode }) => errorCode === 0);
  });
  await coordinators(ask, topicId);
  await states(ask, topicId);
  await randomWrites(ask, topicId);
  await members(ask, note, topicId);
  await offsets(ask, await create('altered', 2));
}

async function coordinators(ask: Ask, topicId: string) {
  const find = (what: string, key: string, version = 6) =>
    ask(`share coordinator: ${what}`, 'FindCoordinator', version, { keyType: 2, coordinatorKeys: [key] });
  const known = `g:${UNKNOWN_ID}`;
  await find('found', `${known}:0`);
  await find('of a group with colons', `a:b:${known}:1`);
  await find('of a negative partition', `${known}:-1`);
  await find('with an old version', `${known}:0`, 5);
  for (const key of ['', 'g', known, `${known}:x`, `${known}:99999999999`, `:${UNKNOWN_ID}:0`, 'g:short:0']) {
    await find(`of the key "${key}"`, key);
  }
  await ask('share coordinator: its topic', 'DescribeConfigs', 4, {
    resources: [{ resourceType: 2, resourceName: '__share_group_state', configurationKeys: null }],
  });
  const topics = [{ topicId, partitions: [] }];
  await ask('share state: without partitions', 'ReadShareGroupState', 0, { groupId: 'g', topics });
  await ask('share state: without topics', 'WriteShareGroupState', 1, { groupId: 'g', topics: [] });
}

type StateApi = Extract<ApiName, `${string}ShareGroupState${string}`>;
type StateFields = ElementOf<EntryOf<'WriteShareGroupState', 'topics'>['partitions']> & {
  version?: number;
  id?: string;
  group?: string;
};

/** Returns helpers that call the five share coordinator APIs for one partition. */
function stateOf(ask: Ask, groupId: string, topicId: string) {
  const call =
    (api: StateApi, newest: number) =>
    (what: string | null, { version = newest, id = topicId, group = groupId, ...fields }: StateFields = {}) =>
      ask(what === null ? null : `share state: ${what}`, api, version, {
        groupId: group,
        topics: [{ topicId: id, partitions: [{ partition: 0, ...fields }] }],
      });
  return {
    initialize: call('InitializeShareGroupState', 0),
    read: call('ReadShareGroupState', 0),
    write: call('WriteShareGroupState', 1),
    remove: call('DeleteShareGroupState', 0),
    summary: call('ReadShareGroupStateSummary', 1),
  };
}

const batches = (...all: number[][]) =>
  all.map(([firstOffset, lastOffset, deliveryState, deliveryCount]) => ({
    firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount,
  }));

async function states(ask: Ask, topicId: string) {
  const state = stateOf(ask, 'stored', topicId);
  const { initialize, read, write, remove, summary } = state;
  for (const [name, call] of Object.entries(state)) {
    await call(`${name} of an unknown topic`, { id: UNKNOWN_ID });
    await call(`${name} of an unknown partition`, { partition: 3 });
    await call(`${name} of a negative partition`, { partition: -1 });
    await call(`${name} without a group`, { group: '' });
    await call(`${name} without state`, { group: `new-${name}` });
  }
  await initialize('initialized with a negative epoch', { stateEpoch: -1 });
  await initialize('initialized', { stateEpoch: 2, startOffset: -1 });
  await summary('summary before the first read');
  await read('read with a negative epoch', { leaderEpoch: -1 });
  await read('read', { leaderEpoch: 3 });
  await read('read by an earlier leader', { leaderEpoch: 2 });
  const epochs = { stateEpoch: 2, leaderEpoch: 3 };
  const written = async (what: string, fields: StateFields) => {
    await write(what, { ...epochs, ...fields });
    await read(`${what}, read`, epochs);
    await summary(`${what}, summary`);
  };
  await written('written', {
    startOffset: 10,
    deliveryCompleteCount: 5,
    stateBatches: batches([10, 19, 0, 1], [20, 24, 2, 1]),
  });
  await written('overlapping', {
    startOffset: 10,
    deliveryCompleteCount: 8,
    stateBatches: batches([12, 14, 2, 2], [18, 21, 0, 1]),
  });
  await written('a lower delivery complete count', { startOffset: 10, deliveryCompleteCount: 6 });
  await written('a later start offset', { startOffset: 13, deliveryCompleteCount: 7 });
  await written('an earlier start offset', {
    startOffset: 5,
    deliveryCompleteCount: 99,
    stateBatches: batches([5, 16, 4, 5]),
  });
  await written('no start offset', { startOffset: -1, stateBatches: batches([30, 30, 3, 1]) });
  await written('version 0', { version: 0, startOffset: 14 });
  await written('by an earlier leader', { leaderEpoch: 2, startOffset: 50 });
  await written('by a later leader', { leaderEpoch: 9, startOffset: 15, deliveryCompleteCount: 1 });
  await written('with an earlier state epoch', { stateEpoch: 1, startOffset: 50 });
  await written('with a later state epoch', { stateEpoch: 7, startOffset: 16, deliveryCompleteCount: 1 });
  await written('with a negative leader epoch', { leaderEpoch: -1 });
  await written('with a negative state epoch', { stateEpoch: -1 });
  await summary('summary of version 0', { version: 0 });
  await initialize('initialized with an earlier epoch', { stateEpoch: 1, startOffset: 0 });
  await initialize('initialized again', { stateEpoch: 2, startOffset: 4 });
  await read('initialized again, read by an earlier leader', { leaderEpoch: 2 });
  await read('initialized again, read', epochs);
  await summary('initialized again, summary');
  await initialize('initialized with a later epoch', { stateEpoch: 3, startOffset: 4 });
  await read('initialized with a later epoch, read', epochs);
  await summary('initialized with a later epoch, summary');
  await remove('deleted');
  await read('deleted, read', epochs);
  await initialize('deleted, initialized with an earlier epoch', { stateEpoch: 1, startOffset: 0 });
  await read('deleted, read by an earlier leader', { leaderEpoch: 0 });
}

/** Writes more than 500 state updates, which is enough to make the coordinator write a snapshot. */
async function randomWrites(ask: Ask, topicId: string) {
  const { initialize, read, write } = stateOf(ask, 'random', topicId);
  const random = randomFrom(1);
  const below = (limit: number) => Math.floor(random() * limit);
  await initialize(null, { stateEpoch: 1, startOffset: 0 });
  for (let turn = 0; turn < 600; turn++) {
    const stateBatches = batches(
      ...Array.from({ length: below(4) }, () => {
        const first = turn * 2 + below(80);
        return [first, first + below(12), [0, 2, 3, 4][below(4)]!, 1 + below(3)];
      }),
    );
    await write(null, { stateEpoch: 1, startOffset: turn * 2 + below(10), stateBatches });
    if (turn % 10 === 9) await read(`after ${turn + 1} random writes`);
  }
}

async function members(ask: Ask, note: Target['note'], topicId: string) {
  const groupId = 'workers';
  const beat = (
    what: string | null,
    memberId: string,
    memberEpoch: number,
    body: RequestOf<'ShareGroupHeartbeat'> = {},
  ) =>
    ask(what === null ? null : `share group: ${what}`, 'ShareGroupHeartbeat', 1, {
      groupId,
      memberId,
      memberEpoch,
      ...body,
    });
  const join = (what: string | null, memberId: string, body?: RequestOf<'ShareGroupHeartbeat'>) =>
    beat(what, memberId, 0, { subscribedTopicNames: ['queued'], ...body });
  const describe = (what: string, groupIds = [groupId], more: RequestOf<'ShareGroupDescribe'> = {}) =>
    ask(`share group: ${what}`, 'ShareGroupDescribe', 1, { groupIds, ...more });
  const allOffsets = (what: string | null) =>
    ask(what, 'DescribeShareGroupOffsets', 1, { groups: [{ groupId, topics: null }] });
  const initialized = (count: number) =>
    until(
      `${count} initialized partitions`,
      async () => (await allOffsets(null)).groups[0]!.topics[0]?.partitions.length === count,
    );

  await join('without a member id', '');
  await join('with a blank member id', ' ');
  await join('with a long member id', 'x'.repeat(37));
  await join('without a group id', 'a', { groupId: '' });
  await join('with a blank rack', 'a', { rackId: '' });
  await join('without a subscription', 'a', { subscribedTopicNames: null });
  await join('with an empty subscription', 'a', { subscribedTopicNames: [] });
  await beat('with epoch -2', 'a', -2);
  await beat('heartbeat to an unknown group', 'a', 1);
  await beat('leaves an unknown group', 'a', -1);

  await join('joins', 'a', { rackId: 'north' });
  await initialized(3);
  await beat('gets its partitions', 'a', 2);
  await beat('retries after a lost response', 'a', 2);
  await beat('heartbeats', 'a', 3);
  await beat('sends everything again', 'a', 3, { subscribedTopicNames: ['queued'] });
  await beat('with a future epoch', 'a', 4);
  await beat('with a stale epoch', 'a', 1);
  await beat('from an unknown member', 'x', 3);
  await beat('leaves as an unknown member', 'x', -1);
  await join('joins again', 'a');
  await describe('described', [groupId, 'none', ''], { includeAuthorizedOperations: true });
  await allOffsets('share group: offsets before the first fetch');
  await otherApis(ask, groupId);

  await ask(null, 'CreatePartitions', 3, {
    topics: [{ name: 'queued', count: 4, assignments: null }],
    timeoutMs: 5000,
  });
  await until('the new partition to be known', async () => (await beat(null, 'a', 3)).memberEpoch === 4);
  await initialized(4);
  await beat('gets a new partition', 'a', 4);
  await allOffsets('share group: a new partition begins at 0');
  // In Apache Kafka, the assignment of partitions to members depends on hash order.
  const share = async (what: string, response: ReturnType<typeof beat>) => {
    const { errorCode, memberEpoch, assignment } = await response;
    note(`share group: ${what}`, { errorCode, memberEpoch, count: assignment?.topicPartitions[0]?.partitions.length });
  };
  await share('a second member joins', join(null, 'b'));
  await share('the first member keeps half', beat(null, 'a', 5));
  await beat('subscribes to an unknown topic', 'b', 6, { subscribedTopicNames: ['absent'] });
  await beat('the first member gets all partitions', 'a', 6);
  await beat('leaves', 'b', -1);
  await beat('the last one leaves', 'a', -1);
  await describe('described without members');

  await ask(null, 'DeleteTopics', 6, { topics: [{ name: 'queued' }], timeoutMs: 5000 });
  await until('the deletion', async () => (await allOffsets(null)).groups[0]!.topics.length === 0);
  await stateOf(ask, groupId, topicId).summary('of a deleted topic');
  await ask('share group: deleted', 'DeleteGroups', 2, { groupsNames: [groupId] });
  await describe('described after its deletion');
}

/** Sends admin requests, and requests that are meant for other group types, for a share group that has members. */
async function otherApis(ask: Ask, groupId: string) {
  const of: Ask = (what, ...request) => ask(`share group: ${what}`, ...request);
  const topics = [{ name: 'queued', partitions: [{ partitionIndex: 0, committedOffset: 1 }], partitionIndexes: [0] }];
  await of('listed', 'ListGroups', 5, { typesFilter: ['share'], statesFilter: ['Stable'] });
  await of('deleted with members', 'DeleteGroups', 2, { groupsNames: [groupId] });
  await of('altered with members', 'AlterShareGroupOffsets', 0, { groupId, topics: [] });
  await of('offsets deleted with members', 'DeleteShareGroupOffsets', 0, { groupId, topics: [] });
  await of('described as classic', 'DescribeGroups', 6, { groups: [groupId] });
  await of('described as a consumer group', 'ConsumerGroupDescribe', 1, { groupIds: [groupId] });
  await of('commits', 'OffsetCommit', 9, { groupId, generationIdOrMemberEpoch: -1, topics });
  await of('commits with an old version', 'OffsetCommit', 8, { groupId, generationIdOrMemberEpoch: -1, topics });
  await of('fetches offsets', 'OffsetFetch', 9, { groups: [{ groupId, topics }] });
  await of('deletes offsets', 'OffsetDelete', 0, { groupId, topics });
  await of('a classic heartbeat', 'Heartbeat', 4, { groupId, memberId: 'a', generationId: 3 });
  await of('a classic leave', 'LeaveGroup', 5, { groupId, members: [{ memberId: 'a' }] });
  await of('a classic member joins', 'JoinGroup', 9, {
    groupId,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  });
  const joining = { memberId: 'c', memberEpoch: 0, rebalanceTimeoutMs: 1000, subscribedTopicNames: ['queued'] };
  await of('a consumer joins', 'ConsumerGroupHeartbeat', 1, { groupId, ...joining, topicPartitions: [] });
  await ask(null, 'OffsetCommit', 9, { groupId: 'readers', generationIdOrMemberEpoch: -1, topics });
  await of('joins an offsets-only group', 'ShareGroupHeartbeat', 1, { groupId: 'readers', ...joining });
  await of('an offsets-only group described', 'ShareGroupDescribe', 1, { groupIds: ['readers'] });
  await of('an offsets-only group altered', 'AlterShareGroupOffsets', 0, { groupId: 'readers', topics: [] });
  await ask(null, 'DeleteGroups', 2, { groupsNames: ['readers'] });
}

async function offsets(ask: Ask, topicId: string) {
  const groupId = 'prepared';
  const { read, write, summary } = stateOf(ask, groupId, topicId);
  const describe = (
    what: string,
    topics: EntryOf<'DescribeShareGroupOffsets', 'groups'>['topics'] = null,
    version = 1,
  ) => ask(`share offsets: ${what}`, 'DescribeShareGroupOffsets', version, { groups: [{ groupId, topics }] });
  const alter = (what: string, topicName: string, starts: [number, number][], id = groupId) =>
    ask(`share offsets: ${what}`, 'AlterShareGroupOffsets', 0, {
      groupId: id,
      topics: [
        { topicName, partitions: starts.map(([partitionIndex, startOffset]) => ({ partitionIndex, startOffset })) },
      ],
    });
  const remove = (what: string, topicName: string, id = groupId) =>
    ask(`share offsets: ${what}`, 'DeleteShareGroupOffsets', 0, { groupId: id, topics: [{ topicName }] });
  const named = [
    { topicName: 'altered', partitions: [0, 1] },
    { topicName: 'absent', partitions: [0] },
  ];

  await describe('of an unknown group');
  await describe('of an unknown group, by name', named);
  await describe('of no topics', []);
  await remove('deleted for an unknown group', 'altered');
  await remove('deleted without a group id', 'altered', '');
  await alter('altered without a group id', 'altered', [[0, 1]], '');
  await alter('altered for an unknown topic', 'absent', [[0, 1]]);
  await ask('share offsets: the group after failed alters', 'ShareGroupDescribe', 1, { groupIds: [groupId] });
  await alter('altered', 'altered', [
    [0, 3],
    [7, 0],
  ]);
  await until('the altered offset', async () => {
    const { groups } = await ask(null, 'DescribeShareGroupOffsets', 1, { groups: [{ groupId, topics: null }] });
    return groups[0]!.topics.length > 0;
  });
  await ask('share offsets: altering creates the group', 'ShareGroupDescribe', 1, { groupIds: [groupId] });
  await describe('described');
  await describe('described by name', named);
  await describe('described with version 0', null, 0);
  await read(null, { leaderEpoch: 0 });
  await write(null, { stateEpoch: 2, startOffset: 4, deliveryCompleteCount: 2, stateBatches: batches([6, 7, 2, 1]) });
  await describe('with delivery-complete records');
  await alter('altered beyond the end', 'altered', [[0, 50]]);
  await describe('beyond the end');
  await read('after an alteration');
  await remove('deleted for an unknown topic', 'absent');
  await remove('deleted', 'altered');
  await remove('deleted again', 'altered');
  await describe('after their deletion');
  await summary('after the deletion of offsets');
  await alter('altered once more', 'altered', [[0, 2]]);
  await ask('share offsets: their group is deleted', 'DeleteGroups', 3, { groupsNames: [groupId] });
  await summary('after the deletion of the group');
}
