import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { outcome, settled } from '../support/counters.ts';
import { errorOf, GROUP, GroupFixture, subscription } from '../support/group-fixture.ts';

describe('JoinGroup', () => {
  it('issues a member ID to a dynamic member before letting it join', async () => {
    const fixture = await GroupFixture.elected();
    const first = await fixture.join({ clientId: 'app' });
    expect(first.error).toBe('MEMBER_ID_REQUIRED');
    expect(first.memberId).toMatch(/^app-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    const joining = fixture.join({ memberId: first.memberId });
    await fixture.clock.advance(0);
    expect(await joining).toMatchObject({
      error: 'NONE',
      generationId: 1,
      protocolType: 'consumer',
      protocolName: 'range',
      leader: first.memberId,
      memberId: first.memberId,
    });
  });

  it('admits a dynamic member immediately if it uses a request version without MEMBER_ID_REQUIRED', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.join({ requiresKnownMemberId: false });
    await fixture.clock.advance(0);
    expect(await joining).toMatchObject({ error: 'NONE', generationId: 1 });
  });

  it('expires a pending member ID that is not used within the session timeout', async () => {
    const fixture = await GroupFixture.elected();
    const { memberId } = await fixture.join({ sessionTimeoutMs: 6000 });
    await fixture.clock.advance(6000);
    expect((await fixture.join({ memberId })).error).toBe('UNKNOWN_MEMBER_ID');
  });

  it('sends the member list only to the leader', async () => {
    const fixture = await GroupFixture.elected();
    const a = fixture.joinWithId();
    const b = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    const [first, second] = await Promise.all([a, b]);
    expect(first.leader).toBe(first.memberId);
    expect(first.members?.map(({ memberId }) => memberId)).toEqual([first.memberId, second.memberId]);
    expect(first.members?.[0]?.metadata).toEqual(subscription('orders'));
    expect(second).toMatchObject({ leader: first.memberId, members: [], generationId: 1 });
  });

  it('includes a member that already has its ID in the first generation', async () => {
    const fixture = await GroupFixture.elected();
    const { memberId } = await fixture.join();
    const first = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(50);
    expect(await outcome(first)).toBe('pending');
    const second = fixture.join({ memberId });
    await settled();
    await fixture.clock.advance(10);
    expect((await Promise.all([first, second])).map(({ generationId }) => generationId)).toEqual([1, 1]);
  });

  it('begins the first generation after 100 ms if a member never uses its ID', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.join();
    const joining = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(100);
    const { generationId, members } = await joining;
    expect([generationId, members?.length]).toEqual([1, 1]);
  });

  it('extends the initial rebalance by group.initial.rebalance.delay.ms while members are joining', async () => {
    const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 3000 });
    const first = fixture.joinWithId({ rebalanceTimeoutMs: 7000 });
    await settled();
    await fixture.clock.advance(2000);
    const second = fixture.joinWithId({ rebalanceTimeoutMs: 7000 });
    await settled();
    await settled();
    await fixture.clock.advance(3999);
    expect(await outcome(first)).toBe('pending');
    await fixture.clock.advance(1);
    expect((await Promise.all([first, second])).map(({ generationId }) => generationId)).toEqual([1, 1]);
  });

  it('completes the initial rebalance after the rebalance timeout, even if members are still joining', async () => {
    const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 3000 });
    const joining = [];
    for (let second = 0; second < 7; second++) {
      joining.push(fixture.joinWithId({ rebalanceTimeoutMs: 7000 }));
      await settled();
      await settled();
      await fixture.clock.advance(1000);
    }
    expect((await Promise.all(joining)).map(({ generationId }) => generationId)).toEqual(Array(7).fill(1));
  });

  it('rejects invalid group IDs, session timeouts, protocols and member IDs', async () => {
    const fixture = await GroupFixture.elected();
    expect((await fixture.join({ groupId: '' })).error).toBe('INVALID_GROUP_ID');
    expect((await fixture.join({ sessionTimeoutMs: 5999 })).error).toBe('INVALID_SESSION_TIMEOUT');
    expect((await fixture.join({ sessionTimeoutMs: 1_800_001 })).error).toBe('INVALID_SESSION_TIMEOUT');
    expect((await fixture.join({ memberId: 'unknown' })).error).toBe('UNKNOWN_MEMBER_ID');
    expect((await fixture.join({ protocols: {} })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
    expect((await fixture.join({ protocolType: '' })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
    await fixture.stable(1);
    expect((await fixture.join({ memberId: 'unknown' })).error).toBe('UNKNOWN_MEMBER_ID');
    expect((await fixture.join({ protocolType: 'connect' })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
    expect((await fixture.join({ protocols: { sticky: subscription() } })).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
  });

  it('selects the protocol with the most votes among those that all members support', async () => {
    const fixture = await GroupFixture.elected();
    const metadata = subscription('orders');
    const offers = [
      { range: metadata, sticky: metadata, roundrobin: metadata },
      { sticky: metadata, roundrobin: metadata },
      { other: metadata, roundrobin: metadata, sticky: metadata },
      { other: metadata, roundrobin: metadata, sticky: metadata },
    ];
    const joining = offers.map((protocols) => fixture.joinWithId({ protocols }));
    await settled();
    await fixture.clock.advance(0);
    // All members support both sticky and roundrobin, and each protocol gets two votes. The protocol that received the
    // first vote wins the tie.
    for (const { protocolName } of await Promise.all(joining)) expect(protocolName).toBe('sticky');
  });

  it('rejects new members when the group is full', async () => {
    const fixture = await GroupFixture.elected({ groupMaxSize: 2 });
    const { leader, generationId } = await fixture.stable(2);
    expect((await fixture.join()).error).toBe('GROUP_MAX_SIZE_REACHED');
    expect(await fixture.heartbeat(leader, generationId)).toBe('NONE');
  });

  it('completes the rebalance at once if the last awaited member is refused for the size of the group', async () => {
    const fixture = await GroupFixture.elected({ groupMaxSize: 2 });
    const { leader } = await fixture.stable(1);
    const { memberId: third } = await fixture.join();
    const joins = [fixture.joinWithId()];
    await settled();
    joins.push(fixture.join({ memberId: leader }));
    expect((await fixture.join({ memberId: third })).error).toBe('GROUP_MAX_SIZE_REACHED');
    expect(await outcome(Promise.all(joins))).toMatchObject([{ error: 'NONE' }, { error: 'NONE' }]);
  });

  it('starts a rebalance for a new member, and removes members that do not rejoin in time', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, followers, generationId } = await fixture.stable(2, { rebalanceTimeoutMs: 8000 });
    const newcomer = fixture.joinWithId({ rebalanceTimeoutMs: 8000 });
    await settled();
    expect(await fixture.heartbeat(leader, generationId)).toBe('REBALANCE_IN_PROGRESS');
    const rejoining = fixture.join({ memberId: followers[0]!, rebalanceTimeoutMs: 8000 });
    await fixture.clock.advance(7999);
    expect(await outcome(newcomer)).toBe('pending');
    await fixture.clock.advance(1);
    const [one, two] = await Promise.all([newcomer, rejoining]);
    expect([one.generationId, two.generationId]).toEqual([2, 2]);
    expect(two.leader).toBe(two.memberId);
    expect(two.members).toHaveLength(2);
    expect(await fixture.heartbeat(leader, 2)).toBe('UNKNOWN_MEMBER_ID');
  });

  it("starts a rebalance when the leader rejoins or a member's metadata changes, but not when a follower rejoins with the same metadata", async () => {
    const fixture = await GroupFixture.elected();
    const { leader, followers } = await fixture.stable(2);
    const same = await fixture.join({ memberId: followers[0]! });
    expect(same).toMatchObject({ error: 'NONE', generationId: 1, leader, members: [] });
    expect(await fixture.state()).toBe('Stable');

    const changed = fixture.join({ memberId: followers[0]!, protocols: { range: subscription('payments') } });
    await settled();
    expect(await fixture.state()).toBe('PreparingRebalance');
    const led = await fixture.join({ memberId: leader });
    expect(led.generationId).toBe(2);
    expect((await changed).generationId).toBe(2);
  });

  it('returns the same generation to a member that retries after losing the response', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    const joined = await joining;
    const again = await fixture.join({ memberId: joined.memberId });
    expect(again).toMatchObject({ error: 'NONE', generationId: 1 });
    expect(again.members).toHaveLength(1);
  });

  it("fails a member's pending JoinGroup request when that member sends another one", async () => {
    const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 1000 });
    const { memberId } = await fixture.join();
    const lost = fixture.join({ memberId });
    await settled();
    const kept = fixture.join({ memberId });
    expect((await lost).error).toBe('REBALANCE_IN_PROGRESS');
    await fixture.clock.advance(1000);
    expect((await kept).error).toBe('NONE');
  });

  it("leaves no group state behind if the group's record cannot be written to the log", async () => {
    const fixture = await GroupFixture.elected();
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    expect((await fixture.join({ requiresKnownMemberId: false })).error).toBe('COORDINATOR_NOT_AVAILABLE');
    expect(await errorOf(fixture.describe())).toBe('GROUP_ID_NOT_FOUND');
    const { generationId } = await fixture.stable(1);
    expect(generationId).toBe(1);
  });

  it("fails with NOT_COORDINATOR when the group's coordinator moves to another broker", async () => {
    const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 1000 });
    const waiting = fixture.joinWithId();
    await settled();
    fixture.coordinator.resign(0, 1);
    expect((await waiting).error).toBe('NOT_COORDINATOR');
    expect((await fixture.join({ groupId: GROUP })).error).toBe('NOT_COORDINATOR');
    fixture.coordinator.shutdown();
    expect((await fixture.join()).error).toBe('COORDINATOR_NOT_AVAILABLE');
  });
});
