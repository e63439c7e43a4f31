/** A partition has one owner, and no correct member fails, whatever a group is doing when it changes its protocol. */
import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { ClassicClient, COOPERATIVE, failOver, stableGroup } from '../support/classic-client.ts';
import { assignmentOf, ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP } from '../support/group-fixture.ts';

const ALL = [0, 1, 2, 3];

const start = (config = {}) => ConsumerFixture.start({ orders: 4 }, config);

/** The partition numbers in each member's target assignment. */
async function targetsOf({ coordinator }: ConsumerFixture): Promise<number[][]> {
  const { members } = await coordinator.describeConsumerGroup(GROUP);
  return members.map(({ targetAssignment }) => targetAssignment.topicPartitions.flatMap((it) => it.partitions));
}

describe('an upgrade', () => {
  it('withholds the partitions that a cooperative member is still revoking', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    await a.join(ALL);
    await a.sync([a, [0, 1]]);

    const joined = await fixture.enter('new');
    expect(assignmentOf(joined)).toBe('');
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
    await a.join([0, 1]);
    expect(assignmentOf(await fixture.beat('new', joined.memberEpoch))).toBe('orders 2 3');
  });

  it('knows who owns what after a rebalance has interrupted the sync phase', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    await a.join(ALL);
    void new ClassicClient(fixture).join();
    await settled();

    expect(assignmentOf(await fixture.enter('new'))).toBe('');
    expect(await fixture.overview()).toMatchObject({ [a.memberId]: 'orders 0 1 2 3' });
  });

  it('leaves a partition that was assigned twice with one member', async () => {
    const fixture = await start();
    await stableGroup([new ClassicClient(fixture), [0, 1]], [new ClassicClient(fixture), [0, 2, 3]]);
    await fixture.enter('new');
    const { groupState: _, ...owned } = await fixture.overview();
    expect(Object.values(owned).join(' ').match(/\d/g)!.sort()).toEqual(['0', '1', '2', '3']);
    expect((await targetsOf(fixture)).flat().sort()).toEqual(ALL);
  });

  it('drops the partitions that a recreated topic lacks', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    await fixture.setTopics({ orders: 2 });
    await fixture.enter('new');
    expect(await fixture.overview()).toMatchObject({ [a.memberId]: 'orders 0 1' });
  });

  it('by a static member computes a new assignment, although no subscription has changed', async () => {
    const fixture = await start();
    await stableGroup([new ClassicClient(fixture, { instanceId: 'i' }), [0, 1]]);
    expect(assignmentOf(await fixture.enter('new', { instanceId: 'i' }))).toBe('orders 0 1 2 3');
  });

  it('by a static member before the first generation gives it an epoch and partitions', async () => {
    const fixture = await start({ groupInitialRebalanceDelayMs: 3000 });
    void new ClassicClient(fixture, { instanceId: 'i' }).join();
    await settled();
    const joined = await fixture.enter('new', { instanceId: 'i' });
    expect([joined.memberEpoch, assignmentOf(joined)]).toEqual([1, 'orders 0 1 2 3']);
  });

  it('accepts a member that does not list the elected assignor', async () => {
    const fixture = await start();
    await stableGroup([new ClassicClient(fixture, { assignors: ['range', COOPERATIVE] }), ALL]);
    void new ClassicClient(fixture).join();
    await settled();
    expect(await fixture.refusal(fixture.enter('new'))).toBe('NONE');
  });

  it.each([
    [COOPERATIVE, 'NONE'],
    ['custom', 'GROUP_ID_NOT_FOUND'],
  ])('of a group whose %s assignor adds user data results in %s', async (assignor, expected) => {
    const fixture = await start();
    await stableGroup([new ClassicClient(fixture, { assignors: [assignor], userData: Buffer.from('data') }), ALL]);
    expect(await fixture.refusal(fixture.enter('new'))).toBe(expected);
  });

  it('does not fail a SyncGroup for the elected assignor', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture, { assignors: ['range', COOPERATIVE] });
    await stableGroup([a, ALL], [new ClassicClient(fixture), []]);
    await fixture.enter('new');
    expect((await a.sync()).error).toBe('REBALANCE_IN_PROGRESS');
  });

  it('that cannot be written leaves the sessions of the classic members running', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    // The member leaves during a rebalance, so the group's record still has it.
    void new ClassicClient(fixture, { instanceId: 'i' }).join();
    await fixture.leave({ memberId: a.memberId });
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    expect(await fixture.refusal(fixture.enter('new'))).toBe('COORDINATOR_NOT_AVAILABLE');
    await fixture.clock.advance(10_000);
    expect(await fixture.state()).toBe('Empty');
  });
});

describe('a downgrade', () => {
  /** `a` owns all partitions, although half of them are in the target assignment of `b`. */
  async function downgraded() {
    const fixture = await start();
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    await fixture.enter('new', { instanceId: 'i' });
    const b = new ClassicClient(fixture, { instanceId: 'i' });
    await b.join();
    await fixture.clock.advance(0);
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic' }]);
    return { fixture, a, b };
  }

  it('followed by an upgrade keeps the owners and their epochs', async () => {
    const { fixture, a, b } = await downgraded();
    expect(assignmentOf(await fixture.enter('newer'))).toBe('');
    expect(await fixture.overview()).toMatchObject({ [a.memberId]: 'orders 0 1 2 3', [b.memberId]: '' });
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
  });

  it('tells a member that is about to sync to rejoin, without fencing it', async () => {
    const { b } = await downgraded();
    expect((await b.sync()).error).toBe('REBALANCE_IN_PROGRESS');
  });

  it('still leads to a rebalance after a failover', async () => {
    const { fixture } = await downgraded();
    await failOver(fixture);
    expect(await fixture.state()).toBe('PreparingRebalance');
  });
});

describe('a consumer group', () => {
  it('with only classic members notices new partitions', async () => {
    const fixture = await start({ consumerMigrationPolicy: 'upgrade' });
    const a = new ClassicClient(fixture);
    await stableGroup([a, ALL]);
    await fixture.enter('new');
    await fixture.beat('new', -1);
    await a.join(ALL);
    await a.sync();

    await fixture.setTopics({ orders: 4, payments: 1 });
    expect(await a.heartbeat()).toBe('NONE');
    await fixture.setTopics({ orders: 5 });
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
    await a.join(ALL);
    expect((await a.sync()).partitions).toEqual([...ALL, 4]);
  });

  it('keeps a classic member that missed a request to rejoin which is no longer needed', async () => {
    const fixture = await start({ consumerMigrationPolicy: 'upgrade' });
    const a = new ClassicClient(fixture, { topics: ['orders', 'payments'] });
    await stableGroup([a, ALL]);
    await fixture.enter('new');
    await fixture.beat('new', -1);
    await a.join(ALL);
    await a.sync();

    await fixture.setTopics({ orders: 4, payments: 1 });
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
    await fixture.setTopics({ orders: 4 });
    for (let ms = 0; ms < 70_000; ms += 5000) {
      expect(await a.heartbeat()).toBe('NONE');
      await fixture.clock.advance(5000);
    }
  });

  it('keeps a member whose revocation was reverted', async () => {
    const fixture = await start();
    const { memberEpoch } = await fixture.enter('a');
    fixture.writer.holdsAppends = true;
    const refusals = [fixture.refusal(fixture.enter('b')), fixture.refusal(fixture.beat('a', memberEpoch))];
    await settled();
    fixture.writer.holdsAppends = false;
    fixture.writer.failNext(new KafkaError('NOT_ENOUGH_REPLICAS', 'alone'));
    expect(await Promise.all(refusals)).toEqual(['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_NOT_AVAILABLE']);

    for (let ms = 0; ms < 70_000; ms += 5000) {
      await fixture.clock.advance(5000);
      expect(await fixture.refusal(fixture.beat('a', memberEpoch))).toBe('NONE');
    }
  });

  it('ends the session of a classic member whose join timed out but was committed', async () => {
    const fixture = await start({ consumerMigrationPolicy: 'upgrade' });
    await fixture.enter('new');
    fixture.writer.commitsAtOnce = false;
    const joining = new ClassicClient(fixture, { instanceId: 'i' }).join();
    await fixture.clock.advance(5000);
    expect(await joining).toBe('COORDINATOR_NOT_AVAILABLE');
    fixture.writer.commitsAtOnce = true;
    fixture.writer.commit(0);
    await fixture.clock.advance(10_000);
    expect(await targetsOf(fixture)).toHaveLength(1);
  });

  it('refuses a classic member with another assignor only once the assignors of the others are known', async () => {
    const fixture = await start();
    const a = new ClassicClient(fixture, { assignors: ['range', COOPERATIVE] });
    await stableGroup([a, ALL]);
    await failOver(fixture);
    await fixture.enter('new');
    expect(await new ClassicClient(fixture).join()).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    await a.join();
    expect(await new ClassicClient(fixture, { assignors: ['roundrobin'] }).join()).toBe('INCONSISTENT_GROUP_PROTOCOL');
    expect(await new ClassicClient(fixture).join()).toBe('NONE');
  });
});
