/**
 * Sends the requests of both well-behaved and misbehaving streams group members (KIP-1071). Each group is limited to
 * three members.
 */
import type { ElementOf, Requester, RequestOf, ResponseOf } from '../../harness/raw/connection.ts';
import {
  coordinatorReady,
  joining,
  NO_TASKS,
  type StreamsHeartbeat,
  type Topology,
} from '../../harness/raw/streams-member.ts';
import { until } from '../../harness/wait.ts';
import type { Ask, Target } from './target.ts';

type Subtopology = ElementOf<Topology['subtopologies']>;
type Response = ResponseOf<'StreamsGroupHeartbeat'>;

interface Group {
  readonly groupId: string;
  readonly ask: Ask;
  configure(changes: Record<string, string>): Promise<void>;
  beat(
    what: string | null,
    memberId: string,
    epoch: number,
    body?: StreamsHeartbeat,
    version?: number,
  ): Promise<Response>;
  join(what: string, memberId: string, body?: StreamsHeartbeat, version?: number): Promise<Response>;
  describe(what: string): Promise<unknown>;
}

const TOPICS = { streamed: 4, 'streamed-store': 4, narrow: 2 };
const STATEFUL = topologyOf({ sourceTopics: ['streamed'], stateChangelogTopics: [{ name: 'streamed-store' }] });

function topologyOf(...subtopologies: Subtopology[]) {
  return { epoch: 0, subtopologies: subtopologies.map((each, i) => ({ subtopologyId: `${i}`, ...each })) };
}

/**
 * Builds the heartbeat fields with which a member reports that it owns the tasks for these partitions of subtopology 0.
 */
function own(active: number[], standby: number[] = []) {
  const tasks = (partitions: number[]) => (partitions.length === 0 ? [] : [{ subtopologyId: '0', partitions }]);
  return { ...NO_TASKS, activeTasks: tasks(active), standbyTasks: tasks(standby) };
}

export async function streamsGroups({ ask }: Target) {
  const quietly: Requester = (...asked) => ask(null, ...asked);
  const topics = Object.entries(TOPICS).map(([name, numPartitions]) => ({ name, numPartitions, replicationFactor: 1 }));
  await quietly('CreateTopics', 7, { topics, timeoutMs: 10_000 });

  /** Applies the given configs to a group, and returns helpers for sending requests to that group. */
  const group = async (groupId: string, configs: Record<string, string> = {}): Promise<Group> => {
    await coordinatorReady(quietly, groupId);
    const named = (what: string | null) => (what === null ? null : `streams group ${groupId}: ${what}`);
    const configure = async (changes: Record<string, string>) => {
      const resource = { resourceType: 32, resourceName: groupId };
      const entries = Object.entries(changes).map(([name, value]) => ({ name, value, configOperation: 0 }));
      await quietly('IncrementalAlterConfigs', 1, { resources: [{ ...resource, configs: entries }] });
      await until('configs', async () => {
        const { results } = await quietly('DescribeConfigs', 4, {
          resources: [{ ...resource, configurationKeys: null }],
        });
        return entries.every((set) => results[0]!.configs.some((is) => is.name === set.name && is.value === set.value));
      });
      // Apache Kafka reports a new config before its coordinator has applied it.
      await quietly('CreateTopics', 7, { topics, timeoutMs: 10_000 });
    };
    await configure({ 'streams.initial.rebalance.delay.ms': '0', 'streams.assignment.interval.ms': '0', ...configs });
    const told = new Map<string | undefined, Partial<Response>>();
    const send = async (what: string | null, body: StreamsHeartbeat, version = 1) => {
      // Samsa resends a member's task assignment until the member acknowledges it (ADR 0072), so compare the member's
      // resulting state instead of the individual responses.
      const known = (response: Response) => {
        const isRepeated = response.errorCode === 0 && response.activeTasks === null;
        return isRepeated ? { ...response, ...told.get(body.memberId) } : response;
      };
      const response = await ask(named(what), 'StreamsGroupHeartbeat', version, body, known);
      const { activeTasks, standbyTasks, warmupTasks } = response;
      if (activeTasks !== null) told.set(body.memberId, { activeTasks, standbyTasks, warmupTasks });
      return response;
    };
    return {
      groupId,
      configure,
      ask: (what, ...asked) => ask(named(what), ...asked),
      beat: (what, memberId, memberEpoch, body, version) =>
        send(what, { groupId, memberId, memberEpoch, ...body }, version),
      join: (what, memberId, body, version) =>
        send(what, { ...joining(groupId, memberId, STATEFUL), ...body }, version),
      describe: (what) => ask(named(what), 'StreamsGroupDescribe', 1, { groupIds: [groupId] }),
    };
  };

  await invalidRequests(await group('invalid'));
  await dynamicMembers(await group('dynamic'));
  await standbys(await group('standbys', { 'streams.num.standby.replicas': '1' }));
  await staticMembers(await group('instances'));
  await statuses(await group('statuses', { 'streams.rack.aware.assignment.tags': 'zone,row' }));
  await delayed(await group('delayed', { 'streams.initial.rebalance.delay.ms': '60000' }));
  await otherTypes(await group('types'));
  await internalTopics(await group('internal'));
  await refusedTopics(await group('refused'));
  for (const [i, [what, topology]] of Object.entries(topologies()).entries()) {
    const { join, describe } = await group(`topology-${i}`);
    await join(what, 'a', { topology });
    if (!what.startsWith('creates')) await describe(`${what}: described`);
    else await describeCreated(ask, what, topology);
  }
}

async function invalidRequests({ groupId, ask, beat, join }: Group) {
  await join('without a member id', '');
  await join('without a group id', 'a', { groupId: '' });
  await join('with a blank instance id', 'a', { instanceId: ' ' });
  await join('with a blank rack', 'a', { rackId: '' });
  await join('without a timeout', 'a', { rebalanceTimeoutMs: -1 });
  await join('with tasks', 'a', own([0]));
  await join('without standby tasks', 'a', { standbyTasks: null });
  await join('without a topology', 'a', { topology: null });
  await beat('with epoch -3', 'a', -3);
  await beat('leaves temporarily without an instance ID', 'a', -2);
  await beat('with only active tasks set', 'a', 1, { activeTasks: [] });
  await beat('with a topology after joining', 'a', 1, { topology: STATEFUL });
  await beat('heartbeat to an unknown group', 'a', 1);
  await beat('leaves an unknown group', 'a', -1);
  await ask('described', 'StreamsGroupDescribe', 1, { groupIds: [groupId, ''] });
  const update = { groupId, memberId: 'a', topologyEpoch: 0, topologyDescription: {} };
  await ask('describes its topology', 'StreamsGroupTopologyDescriptionUpdate', 0, update);
}

async function dynamicMembers({ groupId, ask, beat, join, describe }: Group) {
  await join('joins', 'a', { rackId: 'west', clientTags: [{ key: 'zone', value: '1' }] });
  await beat('heartbeats', 'a', 2);
  await beat('heartbeats with version 0', 'a', 2, {}, 0);
  await beat('with a future epoch', 'a', 3);
  await beat('with a stale epoch', 'a', 1);
  await beat('from an unknown member', 'x', 2);
  await beat('leaves as an unknown member', 'x', -1);
  await beat('with a task out of range', 'a', 2, own([4]));
  await beat('with an unknown subtopology', 'a', 2, {
    ...NO_TASKS,
    activeTasks: [{ subtopologyId: '9', partitions: [0] }],
  });
  const offset = { subtopologyId: '0', partition: 1, offset: 70 };
  await beat('with an offset twice', 'a', 2, { taskOffsets: [offset, offset] });
  await beat('with offsets', 'a', 2, { taskOffsets: [offset], taskEndOffsets: [{ ...offset, offset: 90 }] });
  await join('joins with a different topology', 'b', { topology: topologyOf({ sourceTopics: ['narrow'] }) });
  await join('joins with a newer topology', 'b', { topology: { ...STATEFUL, epoch: 1 } });
  await join('a second member joins', 'b');
  await beat('must revoke tasks', 'a', 2);
  await describe('described while it reconciles');
  await beat('waits for its assignment', 'b', 3);
  await beat('still owns the revoked tasks', 'a', 2, own([0, 1, 2, 3]));
  const commit = (
    what: string,
    memberId: string,
    epoch: number,
    partitionIndex: number,
    { version = 9, name = 'streamed' } = {},
  ) =>
    ask(what, 'OffsetCommit', version, {
      groupId,
      memberId,
      generationIdOrMemberEpoch: epoch,
      topics: [{ name, partitions: [{ partitionIndex, committedOffset: 5 }] }],
    });
  await commit('commits while revoking', 'a', 2, 3);
  await beat('acknowledges the revocation', 'a', 2, own([0, 1]));
  await beat('retries after a lost response', 'a', 2, own([0, 1]));
  await beat('retries with the previous epoch and revoked tasks', 'a', 2, own([0, 1, 2]));
  await beat('gets the revoked tasks', 'b', 3);
  await commit('commits', 'a', 3, 0);
  await commit('commits with the previous epoch', 'a', 2, 0);
  await commit('commits with a future epoch', 'a', 4, 0);
  await commit('commits a revoked partition', 'a', 2, 3);
  await commit('commits outside the topology', 'a', 2, 0, { name: 'narrow' });
  await commit('commits as an unknown member', 'x', 3, 0);
  await commit('commits without a member', '', -1, 0);
  await commit('commits with an old version', 'a', 3, 0, { version: 8 });
  const fetch = (what: string, memberId: string | null, memberEpoch: number) =>
    ask(what, 'OffsetFetch', 9, {
      groups: [{ groupId, memberId, memberEpoch, topics: [{ name: 'streamed', partitionIndexes: [0] }] }],
    });
  await fetch('fetches offsets', 'a', 3);
  await fetch('fetches offsets with the previous epoch', 'a', 2);
  await fetch('fetches offsets as an unknown member', 'x', 3);
  await fetch('fetches offsets without a member', null, -1);
  const everything = { groupIds: [groupId], includeAuthorizedOperations: true, includeTopologyDescription: true };
  await ask('described in full', 'StreamsGroupDescribe', 1, everything);
  await ask('described with version 0', 'StreamsGroupDescribe', 0, { groupIds: [groupId] });
  await ask('listed', 'ListGroups', 5, { typesFilter: ['streams'], statesFilter: ['stable'] });
  await ask('deleted with members', 'DeleteGroups', 2, { groupsNames: [groupId] });
  const deleteOffsets = (what: string) =>
    ask(what, 'OffsetDelete', 0, {
      groupId,
      topics: ['streamed', 'narrow'].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
    });
  await deleteOffsets('its offsets deleted');
  await join('a third joins', 'c');
  await join('joins a full group', 'd');
  await join('a member rejoins the full group', 'c');
  await beat('the third leaves', 'c', -1);
  await beat('moves to another rack', 'a', 3, { rackId: 'east' });
  await beat('leaves', 'a', -1);
  await beat('gets all tasks', 'b', 3);
  await beat('the last one leaves', 'b', -1);
  await describe('described without members');
  await commit('commits without members', '', -1, 0);
  await deleteOffsets('its offsets deleted without members');
  await ask('deleted', 'DeleteGroups', 2, { groupsNames: [groupId] });
  await describe('described afterwards');
}

async function standbys({ beat, join, describe, configure }: Group) {
  await join('joins with an endpoint', 'a', { userEndpoint: { host: 'a', port: 80 } });
  await join('a second member joins', 'b', { userEndpoint: { host: 'b', port: 80 } });
  await beat('active tasks become standbys', 'a', 2);
  await beat('acknowledges the change', 'a', 2, own([0, 1], [2, 3]));
  const { endpointInformationEpoch } = await beat('gets active tasks', 'b', 3);
  await beat('knows all endpoints', 'b', 3, { endpointInformationEpoch });
  await beat('has another endpoint', 'b', 3, { endpointInformationEpoch, userEndpoint: { host: 'b', port: 81 } });
  await describe('described');
  await beat('leaves', 'a', -1);
  await beat('standbys become active tasks', 'b', 4);
  await join('a member of the same process joins', 'c', { processId: 'b' });
  await beat('must revoke tasks, and gets no standbys', 'b', 5);
  await beat('acknowledges the revocation', 'b', 5, own([0, 1]));
  await beat('gets the revoked tasks', 'c', 6);
  await configure({ 'streams.num.standby.replicas': '2' });
  await beat('the number of standbys has changed', 'c', 6);
  await describe('described at the end');
}

async function staticMembers({ beat, join, describe }: Group) {
  const one = { instanceId: 'one', processId: 'p' };
  await join('joins', 'a', one);
  await join('joins with an instance ID in use', 'b', one);
  await beat('heartbeats with an instance ID in use', 'b', 2, one);
  await beat('an unknown instance', 'a', 2, { instanceId: 'two' });
  await beat('leaves temporarily', 'a', -2, one);
  await describe('described after a temporary leave');
  await join('rejoins with an endpoint', 'b', { ...one, userEndpoint: { host: 'b', port: 80 } });
  await beat('the replaced member heartbeats', 'a', 2, one);
  await beat('the replaced member leaves', 'a', -1, one);
  await beat('leaves temporarily again', 'b', -2, one);
  await join('rejoins from another process', 'c', { ...one, processId: 'q' });
  await describe('described');
  await beat('leaves', 'c', -1, one);
}

async function statuses({ beat, join }: Group) {
  await join('lacks a tag', 'a', { topology: { ...STATEFUL, epoch: 2 }, clientTags: [{ key: 'zone', value: '1' }] });
  await beat('lacks a tag, version 0', 'a', 2, {}, 0);
  await join('has an old topology', 'b');
  await beat('requests a shutdown', 'b', 3, { shutdownApplication: true });
  await beat('leaves', 'b', -1);
  await beat('is notified of the shutdown', 'a', 2);
  await beat('the last one leaves', 'a', -1);
  await join('a new member is not asked to shut down', 'c');
}

async function delayed({ beat, join, describe }: Group) {
  await join('joins', 'a');
  await join('a second member joins', 'b');
  await beat('waits for its assignment', 'a', 1);
  await describe('described');
}

async function otherTypes({ groupId, ask, beat, join }: Group) {
  const topics = [{ name: 'streamed', partitions: [{ partitionIndex: 0, committedOffset: 5 }] }];
  await ask(null, 'OffsetCommit', 9, { groupId, generationIdOrMemberEpoch: -1, topics });
  await beat('an offsets-only group is not a streams group yet', 'a', 2);
  await join('an offsets-only group becomes a streams group', 'a');
  const consumer = { groupId, memberId: 'c', rebalanceTimeoutMs: 1000, subscribedTopicNames: [], topicPartitions: [] };
  await ask('a consumer joins', 'ConsumerGroupHeartbeat', 1, consumer);
  await ask('described as a consumer group', 'ConsumerGroupDescribe', 1, { groupIds: [groupId] });
  await ask('described as a classic group', 'DescribeGroups', 6, { groups: [groupId] });
  const protocols = [{ name: 'stream', metadata: Buffer.alloc(0) }];
  const classic = { groupId, sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 1000, protocolType: 'other', protocols };
  await ask('a classic member joins', 'JoinGroup', 3, classic);
  await ask('a classic heartbeat', 'Heartbeat', 4, { groupId, memberId: 'a', generationId: 2 });
  await ask('a classic sync', 'SyncGroup', 4, { groupId, memberId: 'a', generationId: 2 });
  await ask('a classic leave', 'LeaveGroup', 5, { groupId, members: [{ memberId: 'a' }] });
  await beat('leaves', 'a', -1);
  await ask('a consumer joins the empty group', 'ConsumerGroupHeartbeat', 1, consumer);
  await ask('a classic member joins the empty group', 'JoinGroup', 3, classic);
  await join('joins the classic group', 'a');
  await ask('its offsets', 'OffsetFetch', 8, { groups: [{ groupId, topics: null }] });
}

async function internalTopics({ ask, beat, join, describe }: Group) {
  const changelog = { name: 'made', replicationFactor: 1, topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }] };
  await join('joins', 'a', { topology: topologyOf({ sourceTopics: ['grows'], stateChangelogTopics: [changelog] }) });
  await describe('described without its source');
  await ask('listed', 'ListGroups', 5, { statesFilter: ['not_ready'] });
  let epoch = 2;
  const untilStatus = (code: number | undefined) =>
    until(`status ${code}`, async () => {
      const { memberEpoch, status } = await beat(null, 'a', epoch);
      epoch = memberEpoch;
      return status![0]?.statusCode === code;
    });
  await ask(null, 'CreateTopics', 7, { topics: [{ name: 'grows', numPartitions: 2, replicationFactor: 1 }] });
  await untilStatus(undefined);
  await describe('described with its topics');
  const resources = [{ resourceType: 2, resourceName: 'made', configurationKeys: ['cleanup.policy'] }];
  await ask('the configs of its changelog', 'DescribeConfigs', 4, { resources });
  await ask(null, 'CreatePartitions', 3, {
    topics: [{ name: 'grows', count: 3, assignments: null }],
    timeoutMs: 10_000,
  });
  await untilStatus(2);
  await beat('its source has grown', 'a', epoch);
  await describe('described with a source that has grown');
}

async function refusedTopics({ beat, join }: Group) {
  const stateChangelogTopics = [{ name: 'unmade', topicConfigs: [{ key: 'nope', value: '1' }] }];
  await join('joins', 'a', { topology: topologyOf({ sourceTopics: ['narrow'], stateChangelogTopics }) });
  await until('the failure', async () => (await beat(null, 'a', 2)).status![0]!.statusDetail.includes('failed'));
  await beat('gets the topic creation error', 'a', 2);
}

async function describeCreated(ask: Ask, what: string, { subtopologies }: { subtopologies: Subtopology[] }) {
  const topics = subtopologies
    .flatMap(({ repartitionSourceTopics = [], stateChangelogTopics = [] }) => [
      ...repartitionSourceTopics,
      ...stateChangelogTopics,
    ])
    .map(({ name }) => ({ name }));
  const metadata = (name: string | null, some: RequestOf<'Metadata'>['topics']) =>
    ask(name, 'Metadata', 12, { topics: some, allowAutoTopicCreation: false });
  await until(what, async () => (await metadata(null, topics)).topics.every(({ errorCode }) => errorCode === 0));
  for (const topic of topics) await metadata(`streams topology ${what}: ${topic.name}`, [topic]);
}

function topologies() {
  const join = (sourceTopics: number[], repartitionSourceTopics: number[]) => [
    { sourceTopics, repartitionSourceTopics },
  ];
  const joined = (name: string, partitions: number) =>
    topologyOf(
      { sourceTopics: ['streamed'], repartitionSinkTopics: [name] },
      {
        sourceTopics: ['narrow'],
        repartitionSourceTopics: [{ name, partitions }],
        stateChangelogTopics: [{ name: `${name}-store` }],
        copartitionGroups: join([0], [0]),
      },
    );
  // Java's HashMap iterates over subtopology 11 before subtopology 2, so Apache Kafka decides the partition count of
  // subtopology 11 before it knows about its larger input.
  const twelve: Subtopology[] = Array.from({ length: 12 }, () => ({ sourceTopics: ['narrow'] }));
  twelve[2] = { sourceTopics: ['streamed'], repartitionSinkTopics: ['early'] };
  twelve[11] = {
    sourceTopics: ['narrow'],
    repartitionSourceTopics: [{ name: 'early' }],
    repartitionSinkTopics: ['late'],
  };
  twelve[5] = { repartitionSourceTopics: [{ name: 'late' }] };
  return {
    'has a source regex': topologyOf({ sourceTopicRegex: ['.*'] }),
    'reads an internal topic': topologyOf({ sourceTopics: ['__consumer_offsets'] }),
    'has an invalid name': topologyOf({ sourceTopics: ['narrow'], repartitionSinkTopics: ['a b'] }),
    'sets changelog partitions': topologyOf({
      sourceTopics: ['narrow'],
      stateChangelogTopics: [{ name: 'c', partitions: 2 }],
    }),
    'has no source topics': topologyOf({}),
    'has no subtopologies': topologyOf(),
    'has a loop': topologyOf({ repartitionSourceTopics: [{ name: 'r' }], repartitionSinkTopics: ['r'] }),
    'reads a topic without a writer': topologyOf({ repartitionSourceTopics: [{ name: 'r' }] }),
    'has a duplicate subtopology ID': topologyOf(
      { sourceTopics: ['narrow'] },
      { subtopologyId: '0', sourceTopics: ['streamed'] },
    ),
    'joins a topic that it does not read': topologyOf({
      sourceTopics: ['narrow'],
      copartitionGroups: join([0, 1], []),
    }),
    'has many missing topics': topologyOf({ sourceTopics: ['m5', 'm4', 'm3', 'm2', 'm1'] }),
    'joins unequal topics': topologyOf({ sourceTopics: ['streamed', 'narrow'], copartitionGroups: join([0, 1], []) }),
    'joins a repartition topic with a fixed partition count': joined('fixed', 3),
    'creates a joined topic': joined('flexible', 0),
    'creates two joined topics': topologyOf(
      { sourceTopics: ['streamed'], repartitionSinkTopics: ['left'] },
      { sourceTopics: ['narrow'], repartitionSinkTopics: ['right'] },
      { repartitionSourceTopics: [{ name: 'left' }, { name: 'right' }], copartitionGroups: join([], [0, 1]) },
    ),
    'creates topics in hash order': topologyOf(...twelve),
  };
}
