import { describe, expect, it } from 'vitest';
import { PatternError } from '../../../../src/common/patterns/pattern-matcher.ts';
import { SandboxError } from '../../../../src/common/platform/workers/sandbox.ts';
import { assignmentOf, ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP } from '../support/group-fixture.ts';
import { withGroupConfigs } from '../support/streams-fixture.ts';

/** Creates a group with two members that own three partitions each. */
async function pair() {
  const fixture = await ConsumerFixture.start();
  await fixture.enter('a');
  await fixture.enter('b');
  await fixture.beat('a', 2);
  await fixture.report('a', 2, 'orders 0 1 2');
  await fixture.beat('b', 3);
  return fixture;
}

describe('a consumer group', () => {
  it('assigns all partitions to the first member in its first response', async () => {
    const fixture = await ConsumerFixture.start({ orders: 3, payments: 2, others: 1 });
    const response = await fixture.enter('a', { subscribedTopicNames: ['payments', 'orders'] });
    expect([response.memberId, response.memberEpoch]).toEqual(['a', 2]);
    expect(assignmentOf(response)).toBe('orders 0 1 2, payments 0 1');
    const next = await fixture.report('a', 2, 'orders 0 1 2, payments 0 1');
    expect([next.memberEpoch, assignmentOf(next)]).toEqual([2, null]);
    expect(await fixture.overview()).toEqual({ groupState: 'Stable', a: 'orders 0 1 2, payments 0 1' });
  });

  it('revokes the partitions of an unsubscribed topic without waiting for the next assignment', async () => {
    const config = withGroupConfigs({ 'consumer.assignment.interval.ms': 5000 });
    const fixture = await ConsumerFixture.start({ orders: 2, payments: 1 }, config);
    await fixture.enter('a', { subscribedTopicNames: ['orders', 'payments'] });
    const response = await fixture.beat('a', 2, { subscribedTopicNames: ['orders'] });
    expect([response.memberEpoch, assignmentOf(response)]).toEqual([2, 'orders 0 1']);
    expect(await fixture.overview()).toMatchObject({ groupState: 'Assigning' });
  });

  it('allows offsets to be deleted only for topics that no member subscribes to', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1, payments: 1 });
    await fixture.commit({ 'orders-0': 7, 'payments-0': 8 });
    await fixture.enter('a');
    const partitions = ['orders', 'payments'].map((topic) => ({ topic, partition: 0 }));
    expect(await fixture.coordinator.deleteOffsets(GROUP, partitions)).toEqual(['GROUP_SUBSCRIBED_TO_TOPIC', 'NONE']);
    expect(await fixture.committed()).toEqual({ 'orders-0': 7 });
  });

  it('computes every assignment of a large group in the background, except the first one', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1000 });
    const first = await fixture.enter('a');
    expect([first.memberEpoch, first.assignment!.topicPartitions[0]!.partitions.length]).toEqual([2, 1000]);
    const others = await Promise.all(['b', 'c', 'd'].map((id) => fixture.enter(id)));
    expect(others.map(({ memberEpoch }) => memberEpoch)).toEqual([2, 2, 2]);
    let epoch = 2;
    const next = async () => {
      epoch = (await fixture.beat('d', epoch)).memberEpoch;
      return epoch;
    };
    await expect.poll(next).toBe(5);
  });

  it('assigns members that joined during a background computation without waiting for a heartbeat', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1000 });
    await fixture.enter('a');
    await Promise.all(['b', 'c', 'd'].map((id) => fixture.enter(id)));
    const epochs = async () => {
      await fixture.clock.advance(1);
      return fixture.coordinator.describeConsumerGroup(GROUP);
    };
    await expect.poll(epochs).toMatchObject({ groupEpoch: 5, assignmentEpoch: 5 });
  });

  it('tells the only owner in a large group what to revoke without waiting for a background computation', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1000 });
    await fixture.enter('a');
    const joins = ['b', 'c', 'd'].map((id) => fixture.enter(id));
    const [owner] = await Promise.all([fixture.beat('a', 2), ...joins]);
    expect(owner!.assignment!.topicPartitions[0]!.partitions).toHaveLength(250);
  });

  it.each<[string, (fixture: ConsumerFixture) => Promise<unknown>]>([
    ['changes its own subscription', (fixture) => fixture.beat('a', 2, { subscribedTopicNames: ['orders', 'other'] })],
    [
      'subscribes to other topics than a new member',
      (fixture) => Promise.all([fixture.enter('b', { subscribedTopicNames: ['other'] }), fixture.beat('a', 2)]),
    ],
  ])('computes a large assignment in the background if the only owner %s', async (_, change) => {
    const fixture = await ConsumerFixture.start({ orders: 1000, other: 1 });
    await fixture.enter('a');
    expect([await change(fixture)].flat().at(-1)).toMatchObject({ memberEpoch: 2 });
  });

  it('assigns a partition to its new owner only after the previous owner has confirmed that it released the partition', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a');
    const joined = await fixture.enter('b');
    expect([joined.memberEpoch, assignmentOf(joined)]).toEqual([3, '']);

    const revoked = await fixture.beat('a', 2);
    expect([revoked.memberEpoch, assignmentOf(revoked)]).toEqual([2, 'orders 0 1 2']);
    expect(assignmentOf(await fixture.beat('b', 3))).toBeNull();
    expect(await fixture.overview()).toMatchObject({ groupState: 'Reconciling', a: 'orders 0 1 2 3 4 5', b: '' });

    const released = await fixture.report('a', 2, 'orders 0 1 2');
    expect([released.memberEpoch, assignmentOf(released)]).toEqual([3, null]);
    expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 3 4 5');
    expect(await fixture.overview()).toEqual({ groupState: 'Stable', a: 'orders 0 1 2', b: 'orders 3 4 5' });
  });

  it('redistributes the partitions of a member that leaves or times out', async () => {
    const fixture = await pair();
    expect(await fixture.beat('a', -1)).toMatchObject({ memberId: 'a', memberEpoch: -1 });
    expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 0 1 2 3 4 5');
    await fixture.enter('c');
    await fixture.clock.advance(44_000);
    await fixture.beat('c', 5);
    // The session of member b expires after 45 s.
    await fixture.clock.advance(1_000);
    expect(assignmentOf(await fixture.beat('c', 5))).toBe('orders 0 1 2 3 4 5');
  });

  it('removes a member that does not revoke its partitions in time', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a', { rebalanceTimeoutMs: 10_000 });
    await fixture.enter('b');
    await fixture.beat('a', 2);
    await fixture.clock.advance(9_000);
    await fixture.report('a', 2, 'orders 0 1 2 3');
    await fixture.clock.advance(1_000);
    expect(await fixture.refusal(fixture.beat('a', 2))).toBe('UNKNOWN_MEMBER_ID');
    expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 0 1 2 3 4 5');
  });

  it("accepts a member's previous epoch only if the response carrying the new epoch was lost", async () => {
    const fixture = await pair();
    // Member a was at epoch 2 when it reported its partitions.
    expect((await fixture.report('a', 2, 'orders 0 1 2')).memberEpoch).toBe(3);
    expect(await fixture.refusal(fixture.report('a', 2, 'orders 0 1 2 3'))).toBe('FENCED_MEMBER_EPOCH');
    expect(await fixture.refusal(fixture.beat('a', 2))).toBe('FENCED_MEMBER_EPOCH');
    expect(await fixture.refusal(fixture.beat('a', 4))).toBe('FENCED_MEMBER_EPOCH');
    expect(await fixture.refusal(fixture.beat('x', 3))).toBe('UNKNOWN_MEMBER_ID');
  });

  it('rejects invalid requests', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1 }, { groupConsumerMaxSize: 1 });
    const join = (request: object) => fixture.refusal(fixture.enter('a', request));
    expect(await fixture.refusal(fixture.beat('a', 1))).toBe('GROUP_ID_NOT_FOUND');
    expect(await fixture.refusal(fixture.beat('a', -1))).toBe('GROUP_ID_NOT_FOUND');
    expect(await fixture.refusal(fixture.enter(''))).toBe('INVALID_REQUEST');
    expect(await join({ groupId: ' ' })).toBe('INVALID_REQUEST');
    expect(await join({ instanceId: '' })).toBe('INVALID_REQUEST');
    expect(await join({ rebalanceTimeoutMs: -1 })).toBe('INVALID_REQUEST');
    expect(await join({ topicPartitions: null })).toBe('INVALID_REQUEST');
    expect(await join({ subscribedTopicNames: null })).toBe('INVALID_REQUEST');
    expect(await fixture.refusal(fixture.beat('a', -2))).toBe('INVALID_REQUEST');
    expect(await fixture.refusal(fixture.beat('a', -3))).toBe('INVALID_REQUEST');
    expect(await join({ serverAssignor: 'mine' })).toBe('UNSUPPORTED_ASSIGNOR');
    expect(await join({ subscribedTopicRegex: '(' })).toBe('INVALID_REGULAR_EXPRESSION');
    expect(await join({})).toBe('NONE');
    expect(await fixture.refusal(fixture.enter('b'))).toBe('GROUP_MAX_SIZE_REACHED');
    expect(await join({})).toBe('NONE');
  });

  it('reserves the partitions of a static member that leaves temporarily', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a', { instanceId: 'one' });
    await fixture.enter('b');
    await fixture.beat('a', 2, { instanceId: 'one' });
    await fixture.beat('a', 2, { instanceId: 'one', topicPartitions: [] });
    await fixture.beat('b', 3);
    const enter = (memberId: string) => fixture.enter(memberId, { instanceId: 'one' });
    expect(await fixture.refusal(enter('c'))).toBe('UNRELEASED_INSTANCE_ID');
    expect(await fixture.beat('a', -2, { instanceId: 'one' })).toMatchObject({ memberEpoch: -2 });
    const back = await enter('c');
    expect([back.memberEpoch, assignmentOf(back)]).toEqual([3, 'orders 0 1 2']);
    expect(await fixture.refusal(fixture.beat('a', 3, { instanceId: 'one' }))).toBe('FENCED_INSTANCE_ID');
    expect(await fixture.overview()).toEqual({ groupState: 'Stable', b: 'orders 3 4 5', c: 'orders 0 1 2' });
    await fixture.beat('c', -2, { instanceId: 'one' });
    await fixture.clock.advance(30_000);
    await fixture.beat('b', 3);
    await fixture.clock.advance(15_000);
    expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 0 1 2 3 4 5');
  });

  it('assigns new partitions and topics, and revokes the partitions of deleted topics', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1 });
    await fixture.enter('a', { subscribedTopicNames: ['orders', 'payments'] });
    await fixture.setTopics({ orders: 2, payments: 1 });
    const more = await fixture.beat('a', 2);
    expect([more.memberEpoch, assignmentOf(more)]).toEqual([3, 'orders 0 1, payments 0']);
    await fixture.setTopics({ payments: 1 });
    expect(assignmentOf(await fixture.beat('a', 3))).toBe('payments 0');
  });

  it('resolves a regular expression subscription to the matching topics that the member is authorized to describe, including topics created later', async () => {
    const fixture = await ConsumerFixture.start({ 'log-a': 1, 'log-secret': 1, other: 1 });
    const mayDescribe = (topic: string) => topic !== 'log-secret';
    const first = { rebalanceTimeoutMs: 60_000, subscribedTopicRegex: 'log-.*', topicPartitions: [] };
    expect(assignmentOf(await fixture.beat('a', 0, first, mayDescribe))).toBe('');
    await fixture.clock.advance(100);
    expect(assignmentOf(await fixture.beat('a', 1))).toBe('log-a 0');
    await fixture.setTopics({ 'log-a': 1, 'log-b': 1, other: 1 });
    await fixture.clock.advance(10_001);
    await fixture.beat('a', 2);
    await settled();
    expect(assignmentOf(await fixture.beat('a', 2))).toBe('log-a 0, log-b 0');
  });

  it.each(['TIMEOUT', 'QUEUE_FULL'] as const)(
    'keeps the topics that a regular expression matched earlier if re-evaluating it fails with %s',
    async (code) => {
      const fixture = await ConsumerFixture.start({ 'log-a': 1 });
      await fixture.enter('a', { subscribedTopicRegex: 'log-.*' });
      await fixture.clock.advance(100);
      expect(assignmentOf(await fixture.beat('a', 1))).toBe('log-a 0');
      fixture.match = () => Promise.reject(new PatternError(new SandboxError(code, 'limit')));
      await fixture.setTopics({ 'log-a': 1, 'log-b': 1 });
      await fixture.clock.advance(10_001);
      await fixture.beat('a', 2);
      await settled();
      expect(assignmentOf(await fixture.enter('a', { subscribedTopicRegex: 'log-.*' }))).toBe('log-a 0');
      expect(await fixture.refusal(fixture.enter('b', { subscribedTopicRegex: 'new' }))).toBe(
        code === 'TIMEOUT' ? 'INVALID_REGULAR_EXPRESSION' : 'COORDINATOR_LOAD_IN_PROGRESS',
      );
    },
  );

  it('re-evaluates a regular expression after a short delay if the previous evaluation exceeded a sandbox limit', async () => {
    const fixture = await ConsumerFixture.start({ 'log-a': 1 });
    const { match } = fixture;
    const failure = new PatternError(new SandboxError('OUT_OF_MEMORY', 'limit'));
    fixture.match = (pattern, texts) => ([...texts].length === 0 ? match(pattern, []) : Promise.reject(failure));
    await fixture.enter('a', { subscribedTopicRegex: 'log-.*' });
    await fixture.clock.advance(10_001);
    await settled();
    fixture.match = match;
    await fixture.clock.advance(10_001);
    await fixture.enter('a', { subscribedTopicRegex: 'log-.*' });
    await fixture.clock.advance(100);
    expect(assignmentOf(await fixture.enter('a', { subscribedTopicRegex: 'log-.*' }))).toBe('log-a 0');
  });

  it('uses the assignor that most members prefer', async () => {
    const fixture = await ConsumerFixture.start({ orders: 2, payments: 2 });
    const topics = { subscribedTopicNames: ['orders', 'payments'] };
    await fixture.enter('a', topics);
    await fixture.enter('b', topics);
    await fixture.beat('a', 2, { serverAssignor: 'range' });
    const { assignorName, groupEpoch } = await fixture.coordinator.describeConsumerGroup(GROUP);
    expect([assignorName, groupEpoch]).toEqual(['range', 4]);
  });

  it('falls back to the default assignor if members prefer one that this broker does not have', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a', { serverAssignor: 'range' });
    const next = await ConsumerFixture.start({ orders: 6 }, { consumerAssignors: ['uniform'] }, fixture.writer);
    expect((await next.coordinator.describeConsumerGroup(GROUP)).assignorName).toBe('uniform');
  });

  it('breaks a tie between assignors by their configured order', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a', { serverAssignor: 'range' });
    await fixture.enter('b', { serverAssignor: 'uniform' });
    expect((await fixture.coordinator.describeConsumerGroup(GROUP)).assignorName).toBe('uniform');
    await fixture.enter('c', { serverAssignor: 'range' });
    expect((await fixture.coordinator.describeConsumerGroup(GROUP)).assignorName).toBe('range');
  });

  it('reassigns the partitions of a member that changes to a pattern that matches nothing', async () => {
    const fixture = await ConsumerFixture.start({ orders: 2 });
    await fixture.enter('a');
    const b = await fixture.enter('b', { subscribedTopicRegex: 'orders' });
    const targetOfA = async () => {
      const { memberEpoch } = await fixture.enter('a');
      return assignmentOf(await fixture.report('a', memberEpoch, ''));
    };
    await expect.poll(targetOfA).toMatch(/^orders \d$/);

    await fixture.beat('b', b.memberEpoch, { subscribedTopicRegex: 'nothing', topicPartitions: [] });
    await expect.poll(targetOfA).toBe('orders 0 1');
  });

  it('does not let a member change its instance ID', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('static', { instanceId: 'one' });
    await fixture.enter('dynamic');
    expect(await fixture.refusal(fixture.enter('static', { instanceId: 'two' }))).toBe('INVALID_REQUEST');
    expect(await fixture.refusal(fixture.enter('dynamic', { instanceId: 'two' }))).toBe('INVALID_REQUEST');
    expect(await fixture.refusal(fixture.enter('static', { instanceId: 'one' }))).toBe('NONE');
  });

  it('does not pass the pattern of a static member on to its successor', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('old', { instanceId: 'i', subscribedTopicRegex: 'pay.*' });
    await fixture.beat('old', -2, { instanceId: 'i' });
    await fixture.enter('new', { instanceId: 'i' });
    const { members } = await fixture.coordinator.describeConsumerGroup(GROUP);
    expect(members).toMatchObject([{ subscribedTopicNames: ['orders'], subscribedTopicRegex: '' }]);
  });

  // The interval must not be too short, because librdkafka also uses it as the timeout for its next heartbeat request.
  it('tells members to wait at least 2 s between heartbeats, but still moves partitions to a new member within 3 s', async () => {
    const fixture = await ConsumerFixture.start();
    const responses = [await fixture.enter('a'), await fixture.enter('b')];
    const [ofOwner, ofNewMember] = responses.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs);
    // The intervals give the current owner time to revoke the partitions before the new member's next heartbeat.
    expect(ofNewMember! - ofOwner!).toBeGreaterThanOrEqual(400);
    expect(ofNewMember).toBeLessThan(3000);
    responses.push(
      await fixture.beat('a', 2),
      await fixture.report('a', 2, 'orders 0 1 2'),
      await fixture.beat('b', 3),
    );
    responses.push(await fixture.enter('c', { subscribedTopicNames: null, subscribedTopicRegex: 'orders.*' }));
    expect(Math.min(...responses.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs))).toBeGreaterThanOrEqual(2000);
  });

  it('lets an owner return before the new members while their assignment is being computed', async () => {
    const fixture = await ConsumerFixture.start({ orders: 30_000 });
    await fixture.enter('a');
    const [joined, owner] = await Promise.all([fixture.enter('b'), fixture.beat('a', 2)]);
    expect(owner.assignment!.topicPartitions[0]!.partitions).toHaveLength(30_000);
    expect(joined.heartbeatIntervalMs - owner.heartbeatIntervalMs).toBeGreaterThanOrEqual(400);
  });

  it('does not lengthen the intervals for heartbeats that an acknowledgement replaces', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1 });
    for (let group = 0; group < 50; group++) await fixture.enter('a', { groupId: `other-${group}` });
    expect((await fixture.enter('a')).heartbeatIntervalMs).toBe(2000);
  });

  it('never returns a heartbeat interval above the configured interval', async () => {
    const groupNumber = (_groupId: string, name: string) => (name.includes('session') ? 45_000 : 50);
    const fixture = await ConsumerFixture.start({ orders: 2 }, { groupNumber });
    const responses = [await fixture.enter('a'), await fixture.enter('b')];
    expect(responses.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs)).toEqual([50, 50]);
  });

  it('resends a new assignment until the member reports exactly those partitions', async () => {
    const fixture = await pair();
    expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 3 4 5');
    for (const others of ['orders 3 4', 'orders 2 3 4', 'orders 3 4 4', 'orders 2 3 4 5']) {
      expect(assignmentOf(await fixture.report('b', 3, others))).toBe('orders 3 4 5');
      expect(assignmentOf(await fixture.beat('b', 3))).toBe('orders 3 4 5');
    }
    expect(assignmentOf(await fixture.report('b', 3, 'orders 5 3 4'))).toBeNull();
    expect(assignmentOf(await fixture.beat('b', 3))).toBeNull();
  });

  it("resends a revocation until the member acknowledges it, even if it revokes the member's last partition or the coordinator fails over", async () => {
    const fixture = await ConsumerFixture.start({ orders: 1 });
    await fixture.enter('a');
    await fixture.report('a', 2, 'orders 0');
    await fixture.beat('a', 2, { subscribedTopicNames: [] });
    expect(assignmentOf(await fixture.beat('a', 2))).toBe('');
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(assignmentOf(await fixture.beat('a', 2))).toBe('');
    expect(await fixture.beat('a', 2, { topicPartitions: [] })).toMatchObject({ memberEpoch: 3, assignment: null });
  });

  it('resends the assignment to a member that rejoins with the same ID', async () => {
    const fixture = await pair();
    await fixture.enter('a');
    expect(assignmentOf(await fixture.beat('a', 3))).toBe('orders 0 1 2');
  });

  it('keeps its state after a coordinator failover', async () => {
    const fixture = await pair();
    const before = await fixture.coordinator.describeConsumerGroup(GROUP);
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.coordinator.describeConsumerGroup(GROUP)).toEqual(before);
    // The new coordinator resends the assignment, because it cannot know whether the member received the last response.
    const resent = await fixture.beat('a', 3);
    expect([resent.memberEpoch, assignmentOf(resent)]).toEqual([3, 'orders 0 1 2']);
    await fixture.clock.advance(44_999);
    await fixture.beat('b', 3);
    await fixture.clock.advance(1);
    expect(await fixture.overview()).toMatchObject({ groupState: 'Assigning', b: 'orders 3 4 5' });
  });
});

describe('consumer group offsets', () => {
  it('can be committed with an older member epoch, as long as the member already owned the partition in that epoch', async () => {
    const fixture = await pair();
    const commit = (memberId: string, generationId: number, key: string) =>
      fixture.commit({ [key]: 7 }, { memberId, generationId, topicId: 'b3JkZXJzLi4uLi4uLi4uLg' });
    expect(await commit('a', 3, 'orders-0')).toEqual({ 'orders-0': 'NONE' });
    // The partition was assigned to the member in epoch 2.
    expect(await commit('a', 2, 'orders-0')).toEqual({ 'orders-0': 'NONE' });
    expect(await commit('a', 1, 'orders-0')).toEqual({ 'orders-0': 'STALE_MEMBER_EPOCH' });
    expect(await commit('a', 2, 'orders-3')).toEqual({ 'orders-3': 'STALE_MEMBER_EPOCH' });
    expect(await commit('b', 2, 'orders-3')).toEqual({ 'orders-3': 'STALE_MEMBER_EPOCH' });
    expect(await commit('b', 4, 'orders-3')).toEqual({ 'orders-3': 'STALE_MEMBER_EPOCH' });
    expect(await commit('x', 3, 'orders-0')).toEqual({ 'orders-0': 'UNKNOWN_MEMBER_ID' });
    expect(await commit('', -1, 'orders-0')).toEqual({ 'orders-0': 'UNKNOWN_MEMBER_ID' });
  });

  it('can be fetched by members with a valid epoch, and by any client that sends no epoch', async () => {
    const fixture = await pair();
    // Use the zero topic ID, because requests before version 10 do not include topic IDs.
    const partitions = [{ topic: 'orders', topicId: 'AAAAAAAAAAAAAAAAAAAAAA', partition: 0 }];
    const fetch = (memberId: string | null, memberEpoch: number) =>
      fixture.coordinator.fetchOffsets(GROUP, partitions, false, { memberId, memberEpoch }).then(
        () => 'NONE',
        ({ error }) => error,
      );
    expect([await fetch('a', 3), await fetch('a', 2), await fetch(null, -1)]).toEqual(['NONE', 'NONE', 'NONE']);
    expect([await fetch('b', 2), await fetch('a', 4)]).toEqual(['STALE_MEMBER_EPOCH', 'STALE_MEMBER_EPOCH']);
    expect([await fetch('a', 1), await fetch('x', 3)]).toEqual(['STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID']);
  });

  it('expire, along with the group, once no member subscribes to their topic', async () => {
    const fixture = await pair();
    await fixture.beat('a', -1);
    await fixture.beat('b', -1);
    await fixture.commit({ 'orders-0': 7 });
    expect(await fixture.list()).toMatchObject([{ groupState: 'Empty', groupType: 'consumer' }]);
    await fixture.clock.advance(8 * 24 * 60 * 60 * 1000);
    expect(await fixture.list()).toEqual([]);
  });

  it('are kept for the retention period after the last member leaves, however old the commit is', async () => {
    const fixture = await ConsumerFixture.start(undefined, {
      offsetsRetentionMs: 5000,
      offsetsRetentionCheckIntervalMs: 1000,
    });
    await fixture.commit({ 'orders-0': 7 });
    await fixture.enter('a');
    await fixture.clock.advance(10_000);
    await fixture.beat('a', -1);
    await fixture.clock.advance(4000);
    expect(await fixture.committed()).toEqual({ 'orders-0': 7 });
    await fixture.clock.advance(1000);
    expect(await fixture.list()).toEqual([]);
  });
});

describe('an empty group', () => {
  it('switches to the group protocol of the next member that joins', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.commit({ 'orders-0': 7 });
    await fixture.enter('a');
    expect(await fixture.list()).toMatchObject([{ groupState: 'Stable', groupType: 'consumer' }]);
    expect(await fixture.delete()).toBe('NON_EMPTY_GROUP');
    await fixture.beat('a', -1);
    expect((await fixture.join()).error).toBe('MEMBER_ID_REQUIRED');
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic' }]);
    expect(await fixture.committed()).toEqual({ 'orders-0': 7 });
  });
});
