import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { settled } from '../support/counters.ts';
import { GroupFixture, subscription } from '../support/group-fixture.ts';

/** A stable group with one static member, which is the leader, and `dynamic` dynamic members. */
async function stableWithInstance(fixture: GroupFixture, dynamic = 0) {
  const joining = [fixture.join({ instanceId: 'i1' })];
  for (let i = 0; i < dynamic; i++) joining.push(fixture.joinWithId());
  await settled();
  await fixture.clock.advance(0);
  const [leader, ...others] = await Promise.all(joining);
  const assignments = Object.fromEntries([leader!, ...others].map(({ memberId }, i) => [memberId, `part ${i}`]));
  const syncs = others.map(({ memberId }) => fixture.sync(memberId, 1));
  await fixture.sync(leader!.memberId, 1, assignments, { instanceId: 'i1' });
  await Promise.all(syncs);
  return { leader: leader!.memberId, others: others.map(({ memberId }) => memberId) };
}

describe('static members', () => {
  it('join without first requesting a member ID', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.join({ instanceId: 'i1' });
    await fixture.clock.advance(0);
    const { error, memberId, generationId } = await joining;
    expect({ error, generationId }).toEqual({ error: 'NONE', generationId: 1 });
    expect(memberId).toMatch(/^i1-/);
  });

  it('rejoin with a new member ID and their old assignment, without a rebalance', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, others } = await stableWithInstance(fixture, 1);
    const back = await fixture.join({ instanceId: 'i1' });
    expect(back).toMatchObject({ error: 'NONE', generationId: 1, leader: back.memberId, skipAssignment: true });
    expect(back.memberId).not.toBe(leader);
    expect(back.members).toHaveLength(2);
    expect((await fixture.sync(back.memberId, 1, {}, { instanceId: 'i1' })).text).toBe('part 0');
    expect(await fixture.heartbeat(others[0]!, 1)).toBe('NONE');
    expect(await fixture.heartbeat(leader, 1, 'i1')).toBe('FENCED_INSTANCE_ID');
    expect(await fixture.heartbeat(leader, 1)).toBe('UNKNOWN_MEMBER_ID');
  });

  it('are not told that they are the leader when they rejoin, unless their request version supports skipping the assignment step', async () => {
    const fixture = await GroupFixture.elected();
    const { leader } = await stableWithInstance(fixture);
    const back = await fixture.join({ instanceId: 'i1', maySkipAssignment: false });
    expect(back).toMatchObject({ error: 'NONE', leader, members: [] });
    expect(back.skipAssignment ?? false).toBe(false);
  });

  it('trigger a rebalance when they rejoin with different protocols', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.join({ instanceId: 'i1', protocols: { range: subscription(), sticky: subscription() } });
    await fixture.clock.advance(0);
    const { memberId } = await joining;
    await fixture.sync(memberId, 1, {}, { instanceId: 'i1' });
    const back = await fixture.join({ instanceId: 'i1', protocols: { sticky: subscription(), range: subscription() } });
    expect(back).toMatchObject({ error: 'NONE', generationId: 2, protocolName: 'sticky' });
  });

  it('restart the rebalance when they rejoin while the leader is assigning partitions', async () => {
    const fixture = await GroupFixture.elected();
    const joining = [fixture.join({ instanceId: 'i1' }), fixture.join({ instanceId: 'i2' })];
    await fixture.clock.advance(0);
    const [first, second] = await Promise.all(joining);
    const waiting = fixture.sync(second!.memberId, 1, {}, { instanceId: 'i2' });
    const back = fixture.join({ instanceId: 'i1' });
    await settled();
    expect((await waiting).error).toBe('REBALANCE_IN_PROGRESS');
    const rejoined = fixture.join({ instanceId: 'i2', memberId: second!.memberId });
    expect((await Promise.all([back, rejoined])).map(({ generationId }) => generationId)).toEqual([2, 2]);
    expect((await fixture.sync(first!.memberId, 2, {}, { instanceId: 'i1' })).error).toBe('FENCED_INSTANCE_ID');
  });

  it('fence an earlier JoinGroup request that is still pending for the same instance ID', async () => {
    const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 1000 });
    const first = fixture.join({ instanceId: 'i1' });
    await settled();
    const second = fixture.join({ instanceId: 'i1' });
    expect((await first).error).toBe('FENCED_INSTANCE_ID');
    await fixture.clock.advance(1000);
    expect((await second).error).toBe('NONE');
  });

  it('keep their old member ID if the new one cannot be written to the log', async () => {
    const fixture = await GroupFixture.elected();
    const { leader } = await stableWithInstance(fixture);
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    expect((await fixture.join({ instanceId: 'i1' })).error).toBe('COORDINATOR_NOT_AVAILABLE');
    expect(await fixture.heartbeat(leader, 1, 'i1')).toBe('NONE');
    expect((await fixture.describe()).members).toMatchObject([{ memberId: leader, groupInstanceId: 'i1' }]);
  });

  it('stay in the group until their session expires, even if they miss a rebalance', async () => {
    const fixture = await GroupFixture.elected();
    const { others } = await stableWithInstance(fixture, 1);
    const rejoining = fixture.join({
      memberId: others[0]!,
      rebalanceTimeoutMs: 8000,
      protocols: { range: subscription('x') },
      sessionTimeoutMs: 100_000,
    });
    await settled();
    expect(await fixture.state()).toBe('PreparingRebalance');
    await fixture.clock.advance(10_000);
    const joined = await rejoining;
    expect(joined).toMatchObject({ generationId: 2, leader: others[0] });
    expect(joined.members).toHaveLength(1);
  });

  it('lose the leadership, but stay in the group, if they miss a rebalance', async () => {
    const fixture = await GroupFixture.elected();
    const first = fixture.join({ instanceId: 'i1', rebalanceTimeoutMs: 1000 });
    await fixture.clock.advance(0);
    const { memberId: leader } = await first;
    await fixture.sync(leader, 1, {}, { instanceId: 'i1' });

    const joining = fixture.joinWithId({ rebalanceTimeoutMs: 1000 });
    await settled();
    await fixture.clock.advance(1000);
    const joined = await joining;
    expect(joined).toMatchObject({ error: 'NONE', generationId: 2, leader: joined.memberId });
    expect(joined.members).toContainEqual(expect.objectContaining({ memberId: leader }));
  });

  it('can be removed by instance ID alone', async () => {
    const fixture = await GroupFixture.elected();
    await stableWithInstance(fixture, 1);
    expect(await fixture.leave({ instanceId: 'i1' }, { instanceId: 'i9' }, { memberId: 'no one' })).toEqual([
      'NONE',
      'UNKNOWN_MEMBER_ID',
      'UNKNOWN_MEMBER_ID',
    ]);
    expect(await fixture.state()).toBe('PreparingRebalance');
  });

  it('keep their last persisted member ID when the coordinator reloads the group', async () => {
    const fixture = await GroupFixture.elected();
    await stableWithInstance(fixture);
    const { memberId } = await fixture.join({ instanceId: 'i1' });
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.heartbeat(memberId, 1, 'i1')).toBe('NONE');
    expect((await fixture.sync(memberId, 1, {}, { instanceId: 'i1' })).text).toBe('part 0');
  });
});
