/**
 * Tests streams groups (KIP-1071). The same rules are compared with Apache Kafka in
 * compat-tests/comparison/differential/streams-groups.ts.
 */
import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { GroupCoordinatorConfig } from '../../../../../src/broker/coordinator/group/config.ts';
import { type ModernMember, Roster } from '../../../../../src/broker/coordinator/group/modern/roster.ts';
import { ConsumerFixture } from '../../support/consumer-fixture.ts';
import { settled } from '../../support/counters.ts';
import { GROUP } from '../../support/group-fixture.ts';
import { internal, STATEFUL, StreamsMembers, topologyOf, withGroupConfigs } from '../../support/streams-fixture.ts';

async function start(config: Partial<GroupCoordinatorConfig> = {}, partitions = 2) {
  const fixture = await ConsumerFixture.start({ orders: partitions, store: partitions }, config);
  return { fixture, group: new StreamsMembers(fixture) };
}

const ONE_STANDBY = withGroupConfigs({ 'streams.num.standby.replicas': 1 });
const codesOf = ({ status }: { status: readonly { statusCode: number }[] }) => status.map((each) => each.statusCode);

describe('tasks', () => {
  it('move to another member only after their current owner has given them up', async () => {
    const { group } = await start();
    expect(await group.enter('a')).toMatchObject({ memberEpoch: 2, tasks: 'a0_0 a0_1', status: [] });
    expect(await group.enter('b')).toMatchObject({ memberEpoch: 3, tasks: '', heartbeatIntervalMs: 2500 });
    expect(await group.beat('a', 2)).toMatchObject({ memberEpoch: 2, tasks: 'a0_0' });
    await group.report('a', 2, 'a0_0 a0_1');
    expect(await group.beat('b', 3)).toMatchObject({ tasks: null });
    expect(await group.report('a', 2, 'a0_0')).toMatchObject({ memberEpoch: 3 });
    expect(await group.beat('b', 3)).toMatchObject({ tasks: 'a0_1' });
    await group.report('b', 3, 'a0_1');
    expect(await group.beat('b', 3)).toMatchObject({ tasks: null, heartbeatIntervalMs: 2000 });
    expect(await group.describe()).toMatchObject({ groupState: 'Stable', groupEpoch: 3, assignorName: 'sticky' });
  });

  it('can switch between active and standby without being revoked from the member', async () => {
    const { group } = await start(ONE_STANDBY);
    await group.enter('a');
    expect(await group.enter('b')).toMatchObject({ tasks: 's0_0' });
    expect(await group.beat('a', 2)).toMatchObject({ memberEpoch: 2, tasks: 'a0_0 s0_1' });
    await group.report('a', 2, 'a0_0 s0_1');
    expect(await group.beat('b', 3)).toMatchObject({ tasks: 'a0_1 s0_0' });
    await group.beat('a', -1);
    expect(await group.beat('b', 3)).toMatchObject({ memberEpoch: 4, tasks: 'a0_0 a0_1' });
  });

  it('never have a standby replica assigned to the process that runs the active task', async () => {
    const { group } = await start(ONE_STANDBY);
    await group.enter('a', { processId: 'one' });
    await group.enter('b', { processId: 'one' });
    const { members } = await group.describe();
    expect(members.flatMap(({ targetAssignment }) => targetAssignment.standbyTasks)).toEqual([]);
  });

  it('are resent to a member whose response was lost', async () => {
    const { group } = await start();
    await group.enter('a');
    await group.enter('b');
    await group.report('a', 2, 'a0_0');
    await group.beat('b', 3);
    expect(await group.report('b', 3, '')).toMatchObject({ tasks: 'a0_1' });
  });

  it('are resent until the member reports each one in its assigned role (active or standby)', async () => {
    const { group } = await start(ONE_STANDBY);
    await group.enter('a');
    await group.report('a', 2, 'a0_0 a0_1');
    await group.enter('b');
    await group.beat('a', 2);
    expect(await group.beat('a', 2)).toMatchObject({ tasks: 'a0_0 s0_1' });
    await group.report('a', 2, 'a0_0 s0_1');
    expect(await group.beat('a', 3)).toMatchObject({ tasks: null });
    await group.beat('b', 3);
    await group.report('b', 3, 's0_0');
    expect(await group.beat('b', 3)).toMatchObject({ tasks: 'a0_1 s0_0' });
  });

  it('are resent if a lost response revoked a task that the member had not started yet', async () => {
    const { group } = await start();
    await group.enter('a');
    await group.enter('b');
    await group.beat('a', 2);
    expect(await group.report('a', 2, 'a0_0')).toMatchObject({ tasks: 'a0_0' });
  });

  it('are assigned to the member that has their state on disk', async () => {
    const { fixture, group } = await start(withGroupConfigs({ 'streams.initial.rebalance.delay.ms': 3000 }));
    expect(await group.enter('a')).toMatchObject({ memberEpoch: 1, tasks: '', status: [{ statusCode: 5 }] });
    await group.enter('b', { taskOffsets: [{ subtopologyId: '0', partition: 0, offset: 70 }] });
    await fixture.clock.advance(3000);
    expect(await group.beat('a', 1)).toMatchObject({ memberEpoch: 3, tasks: 'a0_1', status: [] });
    expect(await group.beat('b', 1)).toMatchObject({ memberEpoch: 3, tasks: 'a0_0' });
  });

  it('are reassigned after the assignment interval when the number of standby replicas changes', async () => {
    const configs = { 'streams.assignment.interval.ms': 5000, 'streams.num.standby.replicas': 0 };
    const { fixture, group } = await start(withGroupConfigs(configs), 1);
    await group.enter('a');
    expect(await group.enter('b')).toMatchObject({ memberEpoch: 2, status: [{ statusCode: 5 }] });
    await fixture.clock.advance(5000);
    expect(await group.beat('b', 2)).toMatchObject({ memberEpoch: 3, tasks: null, status: [] });
    configs['streams.num.standby.replicas'] = 1;
    await fixture.clock.advance(5000);
    expect(await group.beat('b', 3)).toMatchObject({ memberEpoch: 4, tasks: 's0_0' });
  });

  it('are assigned in the background for a large topology', async () => {
    const { fixture, group } = await start({}, 600);
    expect(await group.enter('a')).toMatchObject({ memberEpoch: 1, tasks: '', heartbeatIntervalMs: 100 });
    await fixture.clock.advance(100);
    expect((await group.beat('a', 1)).activeTasks?.[0]?.partitions).toHaveLength(600);
  });

  it('are not assigned to a member whose join was reverted while the assignment was being computed', async () => {
    const { fixture, group } = await start(withGroupConfigs({ 'streams.assignment.interval.ms': 0 }), 600);
    await group.enter('a');
    await fixture.clock.advance(100);
    await group.beat('a', 1);
    // The time slice for background work is used up, so the next assignment computation has to wait for a later event
    // loop iteration.
    await fixture.clock.advance(100);
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    await expect(group.enter('b')).rejects.toMatchObject({ error: 'COORDINATOR_NOT_AVAILABLE' });
    // This heartbeat bumps the group epoch to the same value that the reverted join had set.
    await group.beat('a', 2, { rackId: 'east' });
    await fixture.clock.advance(100);
    const { members } = await group.describe();
    expect(members[0]?.targetAssignment.activeTasks[0]?.partitions).toHaveLength(600);
  });

  it('cannot have more than 100,000 task offsets reported in a single heartbeat', async () => {
    const { group } = await start();
    await group.enter('a');
    const offsets = Array.from({ length: 100_001 }, (_, partition) => ({ subtopologyId: '0', partition, offset: 1 }));
    await expect(group.beat('a', 2, { taskEndOffsets: offsets })).rejects.toMatchObject({ error: 'INVALID_REQUEST' });
  });
});

describe('members', () => {
  it('cannot have a long process ID, which the key of each standby task would repeat', async () => {
    const { group } = await start();
    await group.enter('a', { processId: 'p'.repeat(255) });
    await expect(group.enter('b', { processId: 'p'.repeat(256) })).rejects.toMatchObject({ error: 'INVALID_REQUEST' });
  });

  it('leave no keys in the roster', () => {
    const current = { epoch: 1, previousEpoch: 0, assigned: new Map([['0', new Map([[0, 1]])]]), revoking: new Map() };
    const member = { memberId: 'a', subscription: { clientId: '' }, current } as unknown as ModernMember;
    const roster = new Roster([member], (_, id) => id);
    roster.remove(member);
    expect(roster.owners.size).toBe(0);
  });

  it('are removed if they revoke tasks too slowly or stop heartbeating, even after a failover', async () => {
    const { fixture, group } = await start();
    await group.enter('a', { rebalanceTimeoutMs: 10_000 });
    await group.enter('b');
    await group.beat('a', 2);
    fixture.coordinator.resign(0, null);
    await settled();
    await fixture.coordinator.elect(0, 1);
    await fixture.clock.advance(10_000);
    expect(await group.beat('b', 3)).toMatchObject({ tasks: 'a0_0 a0_1' });
    await expect(group.beat('a', 2)).rejects.toMatchObject({ error: 'UNKNOWN_MEMBER_ID' });
    await fixture.clock.advance(45_000);
    expect(await group.describe()).toMatchObject({ groupState: 'Empty', members: [] });
  });

  it('with a static instance ID get their tasks back when they rejoin, without an epoch bump, even if the group is full', async () => {
    const { group } = await start({ groupStreamsMaxSize: 1 });
    const one = { instanceId: 'one', processId: 'p' };
    await group.enter('a', one);
    await expect(group.enter('x')).rejects.toMatchObject({ error: 'GROUP_MAX_SIZE_REACHED' });
    await expect(group.enter('b', one)).rejects.toMatchObject({ error: 'UNRELEASED_INSTANCE_ID' });
    await group.beat('a', -2, one);
    expect(await group.enter('b', one)).toMatchObject({ memberEpoch: 2, tasks: 'a0_0 a0_1' });
    await expect(group.beat('a', 2, one)).rejects.toMatchObject({ error: 'FENCED_INSTANCE_ID' });
    await group.beat('b', -2, one);
    expect(await group.enter('c', { ...one, processId: 'q' })).toMatchObject({ memberEpoch: 3, tasks: 'a0_0 a0_1' });
  });

  it('receive the application shutdown status in every heartbeat response until the group is empty', async () => {
    const { group } = await start();
    await group.enter('a');
    await group.enter('b');
    await group.beat('b', -1, { shutdownApplication: true });
    expect(codesOf(await group.beat('a', 2))).toEqual([4]);
    await group.beat('a', -1);
    expect(codesOf(await group.enter('c'))).toEqual([]);
  });

  it("are notified if their topology is stale or their client tags are missing, and cannot change the group's topology", async () => {
    const { group } = await start({ rackAwareTags: () => ['zone'] });
    const clientTags = [{ key: 'zone', value: 'west' }];
    expect(codesOf(await group.enter('a', { topology: { ...STATEFUL, epoch: 1 }, clientTags }))).toEqual([]);
    expect(codesOf(await group.enter('b'))).toEqual([0, 6]);
    const other = { ...topologyOf({ sourceTopics: ['orders'] }), epoch: 1 };
    await expect(group.enter('c', { topology: other })).rejects.toMatchObject({
      error: 'STREAMS_INVALID_TOPOLOGY_EPOCH',
    });
    const newer = { ...other, epoch: 2 };
    await expect(group.enter('c', { topology: newer })).rejects.toMatchObject({ error: 'INVALID_REQUEST' });
  });

  it('keep their rack between heartbeats, and lose it by rejoining without one', async () => {
    const { group } = await start();
    const racks = async () => (await group.describe()).members.map(({ rackId }) => rackId);
    await group.enter('a', { instanceId: 'one', rackId: 'east' });
    await group.beat('a', 2, { instanceId: 'one' });
    expect(await racks()).toEqual(['east']);
    await group.beat('a', -2, { instanceId: 'one' });
    await group.enter('b', { instanceId: 'one' });
    expect(await racks()).toEqual([null]);
  });

  it('are described with the tasks that they have yet to give up', async () => {
    const { group } = await start();
    await group.enter('a');
    await group.enter('b');
    expect(await group.beat('a', 2)).toMatchObject({ tasks: 'a0_0' });
    const { members } = await group.describe();
    expect(members.map(({ assignment }) => assignment.activeTasks)).toEqual([
      [{ subtopologyId: '0', partitions: [0, 1] }],
      [],
    ]);
  });

  it('receive the standby partitions of each endpoint', async () => {
    const { group } = await start(ONE_STANDBY, 1);
    const userEndpoint = { host: 'b', port: 80 };
    await group.enter('a');
    await group.enter('b', { userEndpoint });
    expect((await group.beat('a', 2)).partitionsByUserEndpoint).toEqual([
      { userEndpoint, activePartitions: [], standbyPartitions: [{ topic: 'orders', partitions: [0] }] },
    ]);
  });

  it('receive the endpoints of all members whenever the endpoints change', async () => {
    const { group } = await start();
    const userEndpoint = { host: 'a', port: 80 };
    await group.enter('a', { userEndpoint });
    await group.enter('b');
    const { endpointInformationEpoch = -1 } = await group.beat('a', 2);
    expect((await group.beat('b', 3)).partitionsByUserEndpoint).toEqual([
      { userEndpoint, activePartitions: [{ topic: 'orders', partitions: [0] }], standbyPartitions: [] },
    ]);
    expect((await group.beat('b', 3, { endpointInformationEpoch })).partitionsByUserEndpoint).toBeUndefined();
  });
});

describe('a streams group', () => {
  it('is described with its internal topics and task offsets sorted', async () => {
    const { fixture, group } = await start();
    await fixture.setTopics({ orders: 11, store: 11, counts: 11 });
    const stateChangelogTopics = [internal('store'), internal('counts')];
    await group.enter('a', { topology: topologyOf({ sourceTopics: ['orders'], stateChangelogTopics }) });
    await group.beat('a', 2, {
      taskOffsets: [10, 2].map((partition) => ({ subtopologyId: '0', partition, offset: 70 })),
    });
    expect(await group.describe()).toMatchObject({
      topology: { subtopologies: [{ stateChangelogTopics: [{ name: 'counts' }, { name: 'store' }] }] },
      members: [{ taskOffsets: [{ partition: 2 }, { partition: 10 }] }],
    });
  });

  it('revokes all tasks and returns the maximum heartbeat interval while a source topic is missing', async () => {
    const { fixture, group } = await start();
    await group.enter('a');
    await fixture.setTopics({ store: 2 });
    const status = [{ statusCode: 1, statusDetail: expect.stringMatching(/^create .*: orders$/) }];
    expect(await group.beat('a', 2)).toMatchObject({ tasks: '', status, heartbeatIntervalMs: 5000 });
    expect(await group.describe()).toMatchObject({ groupState: 'NotReady' });
    expect(await fixture.list({ states: ['NotReady'] })).toMatchObject([{ groupType: 'streams' }]);
    await fixture.setTopics({ orders: 2, store: 2 });
    expect(await group.report('a', 2, '')).toMatchObject({ tasks: 'a0_0 a0_1', status: [] });
  });

  it('detects a topic change a second time if the resulting epoch bump could not be persisted', async () => {
    const { fixture, group } = await start();
    await group.enter('a');
    await fixture.setTopics({ orders: 3, store: 3 });
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    await expect(group.beat('a', 2)).rejects.toMatchObject({ error: 'COORDINATOR_NOT_AVAILABLE' });
    expect(await group.beat('a', 2)).toMatchObject({ memberEpoch: 3, tasks: 'a0_0 a0_1 a0_2' });
  });

  it('accepts commits with an older epoch only for tasks that the member owned in that epoch', async () => {
    const { fixture, group } = await start();
    await group.enter('a');
    await group.enter('b');
    await group.report('a', 2, 'a0_0');
    const commit = (partition: string) => fixture.commit({ [partition]: 5 }, { memberId: 'a', generationId: 2 });
    expect(await commit('orders-0')).toEqual({ 'orders-0': 'NONE' });
    expect(await commit('orders-1')).toEqual({ 'orders-1': 'STALE_MEMBER_EPOCH' });
    expect(await commit('store-0')).toEqual({ 'store-0': 'STALE_MEMBER_EPOCH' });
  });

  it('keeps its offsets while it has members, and expires along with its offsets once it is empty', async () => {
    const { fixture, group } = await start({ offsetsRetentionMs: 1000, offsetsRetentionCheckIntervalMs: 1000 });
    await group.enter('a');
    await fixture.commit({ 'orders-0': 5, 'store-0': 5 }, { memberId: 'a', generationId: 2 });
    await fixture.clock.advance(2000);
    expect(await fixture.committed(GROUP)).toEqual({ 'orders-0': 5 });
    expect(await fixture.delete(GROUP)).toBe('NON_EMPTY_GROUP');
    await group.beat('a', -1);
    await fixture.clock.advance(1000);
    expect(await fixture.list()).toEqual([]);
  });

  it('can be converted from a classic group and back again while empty, and keeps its offsets', async () => {
    const { fixture, group } = await start();
    await fixture.commit({ 'orders-0': 5 });
    await group.enter('a');
    expect(await fixture.join()).toMatchObject({ error: 'INCONSISTENT_GROUP_PROTOCOL' });
    await group.beat('a', -1);
    const joining = fixture.join({ requiresKnownMemberId: false });
    await fixture.clock.advance(0);
    expect(await joining).toMatchObject({ error: 'NONE' });
    await expect(group.enter('a')).rejects.toMatchObject({ error: 'GROUP_ID_NOT_FOUND' });
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic' }]);
    expect(await fixture.committed(GROUP)).toEqual({ 'orders-0': 5 });
  });
});
