/** Tests online migration between the classic and consumer group protocols (KIP-848). */
import { describe, expect, it } from 'vitest';
import { codec } from '../../../../protocol/codec.ts';
import { consumerProtocolAssignment } from '../../../../protocol/schema/records/consumer-protocol.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { Writer } from '../../../../protocol/wire/writer.ts';
import { assignmentOf, ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP } from '../support/group-fixture.ts';

/** Encodes an assignment as the leader of a classic group would. */
function encoded(partitions: number[]): string {
  const writer = new Writer();
  writer.int16(0);
  codec(consumerProtocolAssignment, 0).encode({ assignedPartitions: [{ topic: 'orders', partitions }] }, writer);
  return writer.toBuffer().toString('latin1');
}

function decoded(assignment: Buffer | undefined): number[] {
  const reader = new Reader(assignment!, 2);
  return codec(consumerProtocolAssignment, 0)
    .decode(reader)
    .assignedPartitions.flatMap(({ partitions }) => partitions);
}

/** A group with one classic member that owns all six partitions, ready for a consumer protocol member to join. */
async function upgraded(config = {}) {
  const fixture = await ConsumerFixture.start({ orders: 6 }, config);
  const joining = fixture.joinWithId();
  await settled();
  await fixture.clock.advance(0);
  const { memberId, generationId } = await joining;
  const assignments = new Map([[memberId, Buffer.from(encoded([0, 1, 2, 3, 4, 5]), 'latin1')]]);
  const identity = { groupId: GROUP, memberId, groupInstanceId: null };
  await fixture.coordinator.sync({
    ...identity,
    generationId: generationId!,
    protocolType: null,
    protocolName: null,
    assignments,
  });
  return { fixture, memberId, generationId: generationId! };
}

describe('a classic group', () => {
  it('is upgraded when the first consumer protocol member joins, and serves both protocols', async () => {
    const { fixture, memberId, generationId } = await upgraded();
    const joined = await fixture.enter('new');
    expect([joined.memberEpoch, assignmentOf(joined)]).toEqual([generationId + 1, '']);
    expect(await fixture.overview()).toMatchObject({ groupState: 'Reconciling', [memberId]: 'orders 0 1 2 3 4 5' });

    // The classic member must rejoin the group at each step of the reconciliation of its assignment.
    expect(await fixture.heartbeat(memberId, generationId)).toBe('REBALANCE_IN_PROGRESS');
    const again = await fixture.join({ memberId });
    expect(again).toMatchObject({ error: 'NONE', generationId: generationId + 1, protocolName: 'range' });
    const { error, assignment } = await fixture.sync(memberId, generationId + 1);
    expect([error, decoded(assignment)]).toEqual(['NONE', [0, 1, 2]]);
    expect(await fixture.heartbeat(memberId, generationId + 1)).toBe('NONE');
    expect(assignmentOf(await fixture.beat('new', generationId + 1))).toBe('orders 3 4 5');
    expect(await fixture.overview()).toMatchObject({ groupState: 'Stable', new: 'orders 3 4 5' });
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId, generationId: 9 })).toEqual({
      'orders-0': 'ILLEGAL_GENERATION',
    });
  });

  it('that is upgraded describes which protocol each member uses (KIP-1099)', async () => {
    const { fixture, memberId } = await upgraded();
    await fixture.enter('new');
    const { members } = await fixture.coordinator.describeConsumerGroup(GROUP);
    const types = Object.fromEntries(members.map((member) => [member.memberId, member.memberType]));
    expect(types).toEqual({ [memberId]: 0, new: 1 });
  });

  it('is downgraded when the last consumer protocol member leaves', async () => {
    const { fixture, memberId, generationId } = await upgraded();
    await fixture.enter('new');
    await fixture.beat('new', -1);
    await fixture.clock.advance(0);
    await settled();
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic', groupState: 'PreparingRebalance' }]);
    // The member still owns its partitions, so it can commit their offsets before giving them up.
    expect(await fixture.heartbeat(memberId, generationId)).toBe('REBALANCE_IN_PROGRESS');
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId, generationId })).toEqual({ 'orders-0': 'NONE' });
    expect(await fixture.join({ memberId })).toMatchObject({ error: 'NONE', leader: memberId });
    expect(await fixture.heartbeat(memberId, generationId)).toBe('ILLEGAL_GENERATION');
  });

  it('makes its members rejoin if the coordinator fails over right after the group is downgraded to the classic protocol', async () => {
    const { fixture, memberId, generationId } = await upgraded();
    await fixture.enter('new');
    await fixture.beat('new', -1);
    await fixture.clock.advance(0);
    await settled();
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.heartbeat(memberId, generationId)).toBe('ILLEGAL_GENERATION');
  });

  it('assigns an epoch to a consumer protocol member that joins during the initial rebalance, even if there are many partitions', async () => {
    const fixture = await ConsumerFixture.start({ orders: 600 }, { groupInitialRebalanceDelayMs: 3000 });
    const joining = fixture.joinWithId();
    await settled();
    expect((await fixture.enter('new')).memberEpoch).toBe(1);
    expect((await joining).error).toBe('REBALANCE_IN_PROGRESS');
  });

  it('is still downgraded if the coordinator fails over before the downgrade is written to the log', async () => {
    const { fixture } = await upgraded();
    await fixture.enter('new');
    await fixture.beat('new', -1);
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    await fixture.clock.advance(0);
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic' }]);
  });

  it('redistributes the partitions of the last consumer protocol member if downgrades are disabled', async () => {
    const { fixture, memberId, generationId } = await upgraded({ consumerMigrationPolicy: 'upgrade' });
    await fixture.enter('new');
    await fixture.join({ memberId });
    await fixture.sync(memberId, generationId + 1);
    await fixture.beat('new', generationId + 1);
    await fixture.beat('new', -1);
    await fixture.clock.advance(0);
    expect(await fixture.heartbeat(memberId, generationId + 1)).toBe('REBALANCE_IN_PROGRESS');
    const again = await fixture.join({ memberId });
    const { assignment } = await fixture.sync(memberId, again.generationId!);
    expect(decoded(assignment)).toEqual([0, 1, 2, 3, 4, 5]);
  });

  it('rejects consumer protocol members if the migration policy does not allow upgrades', async () => {
    const { fixture } = await upgraded({ consumerMigrationPolicy: 'downgrade' });
    expect(await fixture.refusal(fixture.enter('new'))).toBe('GROUP_ID_NOT_FOUND');
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic', groupState: 'Stable' }]);
  });

  it('does not let its members join a consumer protocol group if migration is disabled', async () => {
    const fixture = await ConsumerFixture.start({ orders: 1 }, { consumerMigrationPolicy: 'disabled' });
    await fixture.enter('new');
    expect((await fixture.join()).error).toBe('INCONSISTENT_GROUP_PROTOCOL');
  });
});

it('a classic member of a consumer group is asked to rejoin only once its new partitions are released', async () => {
  const fixture = await ConsumerFixture.start();
  await fixture.enter('new');
  const { memberId, generationId } = await fixture.joinWithId();
  expect(decoded((await fixture.sync(memberId, generationId!)).assignment)).toEqual([]);
  const kept = assignmentOf(await fixture.beat('new', 2));
  expect(await fixture.heartbeat(memberId, generationId!)).toBe('NONE');

  await fixture.report('new', 2, kept!);
  expect(await fixture.heartbeat(memberId, generationId!)).toBe('REBALANCE_IN_PROGRESS');
});
