import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { outcome, settled } from '../support/counters.ts';
import { errorOf, GROUP, GroupFixture } from '../support/group-fixture.ts';

/** Adds two members that have completed JoinGroup but have not yet sent SyncGroup. */
async function joinedPair(fixture: GroupFixture) {
  const joining = [fixture.joinWithId(), fixture.joinWithId()];
  await settled();
  await fixture.clock.advance(0);
  const [leader, follower] = await Promise.all(joining);
  return { leader: leader!.memberId, follower: follower!.memberId };
}

describe('SyncGroup', () => {
  it('returns the assignment to all members once the assignment has been committed to the log', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, follower } = await joinedPair(fixture);
    fixture.writer.commitsAtOnce = false;
    const waiting = fixture.sync(follower, 1);
    const leading = fixture.sync(leader, 1, { [leader]: 'mine', [follower]: 'yours', unknown: 'nobody' });
    await settled();
    expect([await outcome(waiting), await fixture.state()]).toEqual(['pending', 'CompletingRebalance']);
    fixture.writer.commit(0);
    expect((await leading).text).toBe('mine');
    expect(await waiting).toMatchObject({ text: 'yours', protocolType: 'consumer', protocolName: 'range' });
    expect(await fixture.state()).toBe('Stable');
    expect((await fixture.sync(follower, 1)).text).toBe('yours');
  });

  it('rejects unknown members, wrong generations and mismatched protocols', async () => {
    const fixture = await GroupFixture.elected();
    expect((await fixture.sync('anyone', 1)).error).toBe('UNKNOWN_MEMBER_ID');
    const { leader } = await joinedPair(fixture);
    expect((await fixture.sync('unknown', 1)).error).toBe('UNKNOWN_MEMBER_ID');
    expect((await fixture.sync(leader, 2)).error).toBe('ILLEGAL_GENERATION');
    expect((await fixture.sync(leader, 1, {}, { protocolType: 'connect' })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
    expect((await fixture.sync(leader, 1, {}, { protocolName: 'other' })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
  });

  it('makes all members rejoin if the assignment cannot be written to the log', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, follower } = await joinedPair(fixture);
    const waiting = fixture.sync(follower, 1);
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    expect((await fixture.sync(leader, 1, { [leader]: 'mine' })).error).toBe('COORDINATOR_NOT_AVAILABLE');
    expect((await waiting).error).toBe('COORDINATOR_NOT_AVAILABLE');
    expect(await fixture.state()).toBe('PreparingRebalance');
    const rejoined = await Promise.all([fixture.join({ memberId: leader }), fixture.join({ memberId: follower })]);
    expect(rejoined.map(({ generationId }) => generationId)).toEqual([2, 2]);
  });

  it('fails with the same error as Kafka when the group record is too large', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, follower } = await joinedPair(fixture);
    const waiting = fixture.sync(follower, 1);
    const leading = fixture.sync(leader, 1, { [leader]: 'x'.repeat(1_100_000) });
    expect([(await leading).error, (await waiting).error]).toEqual(['UNKNOWN_SERVER_ERROR', 'UNKNOWN_SERVER_ERROR']);
    expect(await fixture.state()).toBe('PreparingRebalance');
    expect(fixture.logged).toContain('SyncGroup failed');
  });

  it('returns REBALANCE_IN_PROGRESS if a rebalance started while the assignment was being written', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, follower } = await joinedPair(fixture);
    fixture.writer.holdsAppends = true;
    const leading = fixture.sync(leader, 1, { [leader]: 'mine' });
    await settled();
    const leaving = fixture.leave({ memberId: follower });
    await settled();
    fixture.writer.releaseNext();
    expect(await leaving).toEqual(['NONE']);
    expect((await leading).error).toBe('REBALANCE_IN_PROGRESS');
    expect(await fixture.state()).toBe('PreparingRebalance');
  });

  it('must be sent by every member within the rebalance timeout', async () => {
    const fixture = await GroupFixture.elected();
    const joining = [1, 2].map(() => fixture.joinWithId({ sessionTimeoutMs: 100_000, rebalanceTimeoutMs: 20_000 }));
    await settled();
    await fixture.clock.advance(0);
    const [leader, follower] = await Promise.all(joining);
    expect((await fixture.sync(leader!.memberId, 1, {})).error).toBe('NONE');
    await fixture.clock.advance(20_000);
    expect(await fixture.heartbeat(leader!.memberId, 1)).toBe('REBALANCE_IN_PROGRESS');
    expect(await fixture.heartbeat(follower!.memberId, 1)).toBe('UNKNOWN_MEMBER_ID');
  });
});

describe('a heartbeat', () => {
  it('keeps its sender in the group, whereas a member that stops sending heartbeats is removed', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, followers, generationId } = await fixture.stable(2);
    for (let i = 0; i < 3; i++) {
      await fixture.clock.advance(9_000);
      expect(await fixture.heartbeat(leader, generationId)).toBe(i === 0 ? 'NONE' : 'REBALANCE_IN_PROGRESS');
    }
    expect(await fixture.heartbeat(followers[0]!, generationId)).toBe('UNKNOWN_MEMBER_ID');
    const rejoined = await fixture.join({ memberId: leader });
    expect([rejoined.generationId, rejoined.members?.length]).toEqual([2, 1]);
  });

  it('is rejected for a wrong generation, group or member', async () => {
    const fixture = await GroupFixture.elected();
    expect(await fixture.heartbeat('anyone', 0)).toBe('UNKNOWN_MEMBER_ID');
    const { leader, generationId } = await fixture.stable(1);
    expect(await fixture.heartbeat(leader, generationId - 1)).toBe('ILLEGAL_GENERATION');
    expect(await fixture.heartbeat('unknown', generationId)).toBe('UNKNOWN_MEMBER_ID');
  });

  it("succeeds while the coordinator is still loading the group's `__consumer_offsets` partition", async () => {
    const fixture = new GroupFixture();
    fixture.writer.log(0).logEndOffset = 1;
    const loaded = fixture.coordinator.elect(0, 0);
    expect(await fixture.heartbeat('anyone', 1)).toBe('NONE');
    await loaded;
  });
});

describe('LeaveGroup', () => {
  it('by the last member makes the group empty, and the empty group is persisted', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, generationId } = await fixture.stable(1);
    expect(await fixture.leave({ memberId: leader })).toEqual(['NONE']);
    expect(await fixture.describe()).toMatchObject({ groupState: 'Empty', protocolType: 'consumer', members: [] });
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.state()).toBe('Empty');
    const joining = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    expect((await joining).generationId).toBe(generationId + 2);
  });

  it('fails the pending requests of the leaving member', async () => {
    const fixture = await GroupFixture.elected();
    const { follower } = await joinedPair(fixture);
    const waiting = fixture.sync(follower, 1);
    await settled();
    await fixture.leave({ memberId: follower });
    expect((await waiting).error).toBe('UNKNOWN_MEMBER_ID');
  });

  it('completes the rebalance if all other members have rejoined', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, followers } = await fixture.stable(2);
    const rejoining = fixture.join({ memberId: leader });
    await settled();
    expect(await outcome(rejoining)).toBe('pending');
    await fixture.leave({ memberId: followers[0]! });
    expect((await rejoining).generationId).toBe(2);
  });

  it('discards a member ID that was issued but has not been used to join yet', async () => {
    const fixture = await GroupFixture.elected();
    const { memberId } = await fixture.join();
    expect(await fixture.leave({ memberId })).toEqual(['NONE']);
    expect((await fixture.join({ memberId })).error).toBe('UNKNOWN_MEMBER_ID');
  });
});

describe('a classic group', () => {
  it('keeps its members, assignments and generation across a reload', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, followers, generationId, assignments } = await fixture.stable(3);
    const before = await fixture.describe();
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.describe()).toEqual(before);
    for (const memberId of [leader, ...followers]) {
      expect(await fixture.heartbeat(memberId, generationId)).toBe('NONE');
      expect((await fixture.sync(memberId, generationId)).text).toBe(assignments[memberId]);
    }
  });

  it("is described with its members' metadata and assignments once it is stable", async () => {
    const fixture = await GroupFixture.elected();
    const { leader } = await fixture.stable(1, { clientId: 'app' });
    expect(await fixture.describe()).toMatchObject({
      groupState: 'Stable',
      protocolType: 'consumer',
      protocolName: 'range',
      members: [{ memberId: leader, clientId: 'app', clientHost: '/127.0.0.1' }],
    });
    expect(String((await fixture.describe()).members![0]!.assignment)).toBe('assignment 0');
  });

  it('can be listed with state and type filters, which are case-insensitive', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.stable(1);
    await fixture.commit({ 'orders-0': 1 }, { groupId: 'simple' });
    const ids = async (filters: { states?: string[]; types?: string[] }) =>
      (await fixture.list(filters)).map(({ groupId }) => groupId);
    expect(await ids({})).toEqual([GROUP, 'simple']);
    expect(await ids({ states: ['stable'] })).toEqual([GROUP]);
    expect(await ids({ states: [' Empty ', 'Dead'] })).toEqual(['simple']);
    expect(await ids({ types: ['Classic'] })).toEqual([GROUP, 'simple']);
    expect(await ids({ types: ['consumer'] })).toEqual([]);
  });

  it('is not listed or described until its record is committed', async () => {
    const fixture = await GroupFixture.elected();
    fixture.writer.commitsAtOnce = false;
    await fixture.join();
    expect(await fixture.list()).toEqual([]);
    expect(await errorOf(fixture.describe())).toBe('GROUP_ID_NOT_FOUND');
    fixture.writer.commit(0);
    await settled();
    expect(await fixture.list()).toHaveLength(1);
  });

  it('can be deleted along with its offsets when it is empty', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, generationId } = await fixture.stable(1);
    await fixture.commit({ 'orders-0': 7 }, { memberId: leader, generationId });
    expect(await fixture.delete()).toBe('NON_EMPTY_GROUP');
    await fixture.leave({ memberId: leader });
    expect(await fixture.delete()).toBe('NONE');
    expect(await fixture.committed()).toEqual({});
    expect(await fixture.delete()).toBe('GROUP_ID_NOT_FOUND');
  });

  it('continues to exist if its deletion cannot be written to the log', async () => {
    const fixture = await GroupFixture.elected();
    const { leader } = await fixture.stable(1);
    await fixture.leave({ memberId: leader });
    fixture.writer.nextFailure = new KafkaError('KAFKA_STORAGE_ERROR', 'disk');
    expect(await fixture.delete()).toBe('NOT_COORDINATOR');
    expect(await fixture.state()).toBe('Empty');
  });

  it('rebalances after being loaded from the log if it has more members than group.max.size', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.stable(3);
    const smaller = new GroupFixture({ groupMaxSize: 2 }, fixture.writer);
    await smaller.coordinator.elect(0, 1);
    expect(await smaller.state()).toBe('PreparingRebalance');
  });

  it("fails pending requests with NOT_COORDINATOR when the broker loses leadership of the group's offsets partition", async () => {
    const fixture = await GroupFixture.elected();
    const { follower } = await joinedPair(fixture);
    const waiting = fixture.sync(follower, 1);
    await settled();
    fixture.coordinator.resign(0, null);
    expect((await waiting).error).toBe('NOT_COORDINATOR');
  });
});
