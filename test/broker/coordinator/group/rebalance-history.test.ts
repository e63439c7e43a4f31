import { describe, expect, it } from 'vitest';
import { ClassicClient, COOPERATIVE, failOver, stableGroup } from '../support/classic-client.ts';
import { ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP, subscription } from '../support/group-fixture.ts';
import { StreamsMembers, withGroupConfigs } from '../support/streams-fixture.ts';

/** The number of rebalances, and the cause and member of the last. */
async function lastOf({ coordinator }: ConsumerFixture) {
  const rebalances = await coordinator.rebalances(GROUP);
  return rebalances && [rebalances.total, rebalances.last.cause, rebalances.last.memberId];
}

describe('the rebalances of a classic group', () => {
  async function pair() {
    const fixture = await ConsumerFixture.start({ orders: 2 });
    const leader = new ClassicClient(fixture);
    const follower = new ClassicClient(fixture);
    await stableGroup([leader, [0]], [follower, [1]]);
    return { fixture, leader, follower };
  }

  it('count members that join together once', async () => {
    const { fixture, leader } = await pair();
    expect(await lastOf(fixture)).toEqual([1, 'joined', leader.memberId]);
  });

  it('name the member that has left', async () => {
    const { fixture, leader, follower } = await pair();
    await fixture.leave({ memberId: 'unknown' }, follower);
    await leader.join([0]);
    expect(await lastOf(fixture)).toEqual([2, 'left', follower.memberId]);
  });

  it('name the member whose session has expired', async () => {
    const { fixture, leader, follower } = await pair();
    await fixture.clock.advance(6000);
    await leader.heartbeat();
    await fixture.clock.advance(6000);
    expect(await lastOf(fixture)).toEqual([2, 'session-expired', follower.memberId]);
  });

  it('name the member that has changed its subscription', async () => {
    const { fixture, follower } = await pair();
    void fixture.join({ memberId: follower.memberId, protocols: { [COOPERATIVE]: subscription('payments') } });
    await settled();
    expect(await lastOf(fixture)).toEqual([2, 'subscription-changed', follower.memberId]);
  });

  it.each([
    [3, 'topics-changed'],
    [2, 'rejoined'],
  ])('explain why the leader rejoins if its topic now has %i partitions', async (orders, cause) => {
    const { fixture, leader } = await pair();
    await fixture.setTopics({ orders });
    void leader.join([0]);
    await settled();
    expect(await lastOf(fixture)).toEqual([2, cause, cause === 'rejoined' ? leader.memberId : null]);
  });

  it('keep their cause in the second round of a cooperative rebalance', async () => {
    const fixture = await ConsumerFixture.start({ orders: 2 });
    const first = new ClassicClient(fixture);
    const second = new ClassicClient(fixture);
    await stableGroup([first, [0, 1]]);
    const joining = second.join();
    await settled();
    await Promise.all([first.join([0, 1]), joining]);
    await Promise.all([first.sync([first, [0]], [second, []]), second.sync()]);

    void first.join([0]);
    await settled();
    expect(await lastOf(fixture)).toEqual([3, 'joined', second.memberId]);
  });
});

describe('the rebalances of a consumer group', () => {
  it('follow its epoch, each with its cause', async () => {
    const fixture = await ConsumerFixture.start({ orders: 2, payments: 1 });
    await fixture.enter('a');
    await fixture.beat('a', 2);
    expect(await lastOf(fixture)).toEqual([1, 'joined', 'a']);
    await fixture.beat('a', 2, { subscribedTopicNames: ['orders', 'payments'] });
    expect(await lastOf(fixture)).toEqual([2, 'subscription-changed', 'a']);
    await fixture.setTopics({ orders: 3, payments: 1 });
    await fixture.beat('a', 3);
    expect(await lastOf(fixture)).toEqual([3, 'topics-changed', null]);
    await fixture.enter('b');
    await fixture.beat('b', -1);
    expect(await lastOf(fixture)).toEqual([5, 'left', 'b']);
    await fixture.clock.advance(45_000);
    expect(await lastOf(fixture)).toEqual([6, 'session-expired', 'a']);
    expect((await fixture.coordinator.describeConsumerGroup(GROUP)).groupEpoch).toBe(1 + 6);
  });

  it('name a member that does not revoke its partitions', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a', { rebalanceTimeoutMs: 5000 });
    await fixture.enter('b');
    await fixture.beat('a', 2);
    await fixture.clock.advance(5000);
    expect(await lastOf(fixture)).toEqual([3, 'rebalance-timeout', 'a']);
  });

  it('count as recent for ten minutes', async () => {
    const fixture = await ConsumerFixture.start();
    for (const pauseMs of [8 * 60_000, 2 * 60_000, 30_000]) {
      await fixture.enter('a');
      await fixture.beat('a', -1);
      await fixture.commit({ 'orders-0': 1 });
      await fixture.clock.advance(pauseMs);
    }
    const rebalances = await fixture.coordinator.rebalances(GROUP);
    expect(rebalances).toMatchObject({ total: 6, recent: 4, recentMs: 150_000, last: { ageMs: 30_000 } });
  });

  it.each([
    ['is deleted', (fixture: ConsumerFixture) => fixture.coordinator.delete(GROUP)],
    ['expires', (fixture: ConsumerFixture) => fixture.clock.advance(10 * 60_000)],
    ['gets a new coordinator', failOver],
  ])('are forgotten when it %s', async (_, end) => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a');
    await fixture.beat('a', -1);
    expect(await fixture.coordinator.rebalanceTotals()).toEqual([{ groupId: GROUP, total: 2 }]);
    await end(fixture);
    expect(await fixture.coordinator.rebalanceTotals()).toEqual([]);
  });
});

it('the rebalances of a streams group have their causes', async () => {
  const configs = { 'streams.num.standby.replicas': 0 };
  const fixture = await ConsumerFixture.start({ orders: 2 }, withGroupConfigs(configs));
  const members = new StreamsMembers(fixture);
  let { memberEpoch } = await members.enter('a');
  expect(await lastOf(fixture)).toEqual([1, 'joined', 'a']);
  await fixture.setTopics({ orders: 2, store: 2 });
  ({ memberEpoch } = await members.beat('a', memberEpoch));
  expect(await lastOf(fixture)).toEqual([2, 'topics-changed', null]);
  configs['streams.num.standby.replicas'] = 1;
  await members.beat('a', memberEpoch);
  expect(await lastOf(fixture)).toEqual([3, 'config-changed', null]);
  await members.enter('b');
  await members.beat('b', -1);
  expect(await lastOf(fixture)).toEqual([5, 'left', 'b']);
  await fixture.clock.advance(45_000);
  expect(await lastOf(fixture)).toEqual([6, 'session-expired', 'a']);
});
