/** Classic groups keep their members, and an owner for each partition, when a member or the coordinator restarts. */
import { describe, expect, it } from 'vitest';
import { ClassicClient, COOPERATIVE, failOver, stableGroup } from '../support/classic-client.ts';
import { ConsumerFixture } from '../support/consumer-fixture.ts';
import { outcome, settled } from '../support/counters.ts';
import { GroupFixture } from '../support/group-fixture.ts';

describe('a coordinator that takes over', () => {
  it('tells a member that syncs while it is loading to rejoin', async () => {
    const fixture = await GroupFixture.elected();
    const a = new ClassicClient(fixture);
    await stableGroup([a, [0]]);
    fixture.writer.read = () => new Promise(() => {});
    void failOver(fixture);
    expect(await a.join()).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    expect((await a.sync()).error).toBe('REBALANCE_IN_PROGRESS');
  });

  it('admits a member with an assignor that the others list but have not elected', async () => {
    const fixture = await GroupFixture.elected();
    const a = new ClassicClient(fixture, { assignors: ['range', COOPERATIVE] });
    await stableGroup([a, [0]]);
    await failOver(fixture);

    const b = new ClassicClient(fixture);
    expect(await b.join()).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
    await a.join();
    expect(await new ClassicClient(fixture, { assignors: ['roundrobin'] }).join()).toBe('INCONSISTENT_GROUP_PROTOCOL');
    const joining = b.join();
    await settled();
    expect(await Promise.all([a.join(), joining])).toEqual(['NONE', 'NONE']);
  });

  it('does not fence a static member that restarted during the rebalance', async () => {
    const fixture = await GroupFixture.elected();
    const old = new ClassicClient(fixture, { instanceId: 'i' });
    await stableGroup([old, [0]]);
    await old.join([0]);
    const restarted = new ClassicClient(fixture, { instanceId: 'i' });
    await restarted.join();

    await failOver(fixture);
    expect(await restarted.heartbeat()).toBe('ILLEGAL_GENERATION');
    expect(await restarted.join()).toBe('NONE');
    expect(await old.heartbeat()).toBe('FENCED_INSTANCE_ID');
  });
});

describe('a static member that restarts', () => {
  async function stable() {
    const fixture = await GroupFixture.elected();
    const leader = new ClassicClient(fixture);
    const old = new ClassicClient(fixture, { instanceId: 'i' });
    await stableGroup([leader, []], [old, [0, 1]]);
    return { fixture, leader, old };
  }

  it('starts a rebalance if it subscribes to other topics', async () => {
    const { fixture, leader } = await stable();
    expect(await new ClassicClient(fixture, { instanceId: 'i' }).join()).toBe('NONE');
    expect(await leader.heartbeat()).toBe('NONE');
    void new ClassicClient(fixture, { instanceId: 'i', topics: ['payments'] }).join();
    expect(await leader.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
  });

  it.each([
    ['starts a rebalance if a partition that it had to revoke has no owner yet', [], 'REBALANCE_IN_PROGRESS'],
    ['keeps the generation if another member has got the partition that it gave up', [1], 'NONE'],
  ])('%s', async (_, ofLeader, expected) => {
    const { fixture, leader, old } = await stable();
    await Promise.all([old.join([0, 1]), leader.join()]);
    await leader.sync([leader, ofLeader], [old, [0]]);
    void new ClassicClient(fixture, { instanceId: 'i' }).join();
    expect(await leader.heartbeat()).toBe(expected);
  });

  it.each([
    ['starts a rebalance if a topic has grown', COOPERATIVE, 3, 'REBALANCE_IN_PROGRESS'],
    ['keeps the generation if the topics are unchanged', COOPERATIVE, 2, 'NONE'],
    ['keeps the generation if a custom assignor leaves a partition out', 'custom', 3, 'NONE'],
  ])('as the leader %s', async (_, assignor, orders, expected) => {
    const fixture = await ConsumerFixture.start({ orders: 2 });
    const options = { instanceId: 'i', assignors: [assignor] };
    const other = new ClassicClient(fixture, { assignors: [assignor] });
    await stableGroup([new ClassicClient(fixture, options), [0]], [other, [1]]);

    await fixture.setTopics({ orders });
    void new ClassicClient(fixture, options).join();
    expect(await other.heartbeat()).toBe(expected);
  });

  it('does not learn an ID that cannot be stored, even if a rebalance completes meanwhile', async () => {
    const { fixture, leader } = await stable();
    fixture.writer.commitsAtOnce = false;
    const joining = new ClassicClient(fixture, { instanceId: 'i' }).join();
    expect(await leader.join()).toBe('NONE');
    expect(await outcome(joining)).toBe('pending');
    await fixture.clock.advance(5000);
    expect(await joining).toBe('COORDINATOR_NOT_AVAILABLE');
  });
});
