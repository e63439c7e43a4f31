import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, records } from '../../../../protocol/records/batch.ts';
import { readEndTxnMarker } from '../../../../protocol/records/control.ts';
import { outcome, settled } from '../support/counters.ts';
import { errorOf, GROUP, GroupFixture } from '../support/group-fixture.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

describe('transactional offsets', () => {
  it('are refused as too large if they do not fit in a batch', async () => {
    const fixture = await GroupFixture.elected();
    fixture.writer.largestBatchBytes = 1000;
    expect(await fixture.commitInTransaction({ 'orders-0': 1 }, { metadata: 'x'.repeat(1000) })).toEqual({
      'orders-0': 'INVALID_COMMIT_OFFSET_SIZE',
    });
  });

  it('take effect when the transaction commits', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 });
    expect(await fixture.commitInTransaction({ 'orders-0': 2, 'orders-1': 5 })).toEqual({
      'orders-0': 'NONE',
      'orders-1': 'NONE',
    });
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.endTransaction(true);
    expect(await fixture.committed(GROUP, true)).toEqual({ 'orders-0': 2, 'orders-1': 5 });
  });

  it('are discarded when the transaction aborts', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 });
    await fixture.commitInTransaction({ 'orders-0': 2 });
    await fixture.endTransaction(false);
    expect(await fixture.committed(GROUP, true)).toEqual({ 'orders-0': 1 });
  });

  it("are not affected by another producer's transaction marker", async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 }, { producerId: 77 });
    await fixture.commitInTransaction({ 'orders-1': 3 }, { producerId: 78 });
    await fixture.endTransaction(true, 78);
    expect(await fixture.committed()).toEqual({ 'orders-1': 3 });
    expect(await fixture.fetch('orders-0', undefined, true)).toMatchObject({ error: 'UNSTABLE_OFFSET_COMMIT' });
  });

  it('make offset fetches with requireStable fail until the transaction ends', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    const unstable = { offset: -1, leaderEpoch: -1, metadata: '', error: 'UNSTABLE_OFFSET_COMMIT' };
    expect(await fixture.fetch('orders-0', undefined, true)).toMatchObject(unstable);
    expect(await fixture.fetch('orders-1', undefined, true)).toMatchObject({ offset: -1, error: 'NONE' });
    expect(await fixture.fetch('orders-0')).toMatchObject({ offset: -1, error: 'NONE' });
    await fixture.endTransaction(false);
    expect(await fixture.fetch('orders-0', undefined, true)).toMatchObject({ offset: -1, error: 'NONE' });
  });

  it('do not replace an offset that was committed after them', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    await fixture.commit({ 'orders-0': 3 });
    await fixture.endTransaction(true);
    expect(await fixture.committed(GROUP, true)).toEqual({ 'orders-0': 3 });
  });

  it('remain pending after a restart until the transaction marker commits or aborts them', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    const restarted = new GroupFixture({}, fixture.writer);
    await restarted.coordinator.elect(0, 1);
    expect(await restarted.fetch('orders-0', undefined, true)).toMatchObject({ error: 'UNSTABLE_OFFSET_COMMIT' });
    await restarted.endTransaction(true);
    expect(await restarted.committed()).toEqual({ 'orders-0': 2 });

    const again = new GroupFixture({}, fixture.writer);
    await again.coordinator.elect(0, 2);
    expect(await again.committed(GROUP, true)).toEqual({ 'orders-0': 2 });
  });

  it('are written the same way as in Kafka: in their own transactional batch, followed by a marker', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 });
    await fixture.commitInTransaction({ 'orders-0': 2 }, { producerEpoch: 4 });
    await fixture.commit({ 'orders-1': 1 });
    await fixture.endTransaction(true, 77, 5);
    const batches = fixture.writer.log(0).batches.map((batch) => new BatchView(batch));
    const shapes = batches.map(({ producerId, producerEpoch, baseSequence, isTransactional, isControl, count }) => {
      return { producerId, producerEpoch, baseSequence, isTransactional, isControl, count };
    });
    const plain = { producerId: -1, producerEpoch: -1, baseSequence: 0, isTransactional: false, isControl: false };
    const inTransaction = { producerId: 77, isTransactional: true, count: 1 };
    expect(shapes).toEqual([
      { ...plain, count: 1 },
      { ...inTransaction, producerEpoch: 4, baseSequence: 0, isControl: false },
      { ...plain, count: 1 },
      { ...inTransaction, producerEpoch: 5, baseSequence: -1, isControl: true },
    ]);
    const [marker] = records(batches[3]!);
    expect(readEndTxnMarker(marker!)).toEqual({ type: 'commit', coordinatorEpoch: 5 });
    expect(fixture.writer.appends.map(({ transactionVersion }) => transactionVersion)).toEqual([
      undefined,
      undefined,
      undefined,
      2,
    ]);
  });
});

describe('a transactional offset commit', () => {
  it('requires the offsets partition to have been added to the transaction, and returns verification errors to the client', async () => {
    const fixture = await GroupFixture.elected();
    const refused = async (error: ConstructorParameters<typeof KafkaError>[0]) => {
      fixture.writer.verification = () => Promise.reject(new KafkaError(error, ''));
      return (await fixture.commitInTransaction({ 'orders-0': 1 }))['orders-0'];
    };
    expect(await refused('INVALID_TXN_STATE')).toBe('INVALID_TXN_STATE');
    expect(await refused('INVALID_PRODUCER_EPOCH')).toBe('INVALID_PRODUCER_EPOCH');
    expect(await refused('CONCURRENT_TRANSACTIONS')).toBe('CONCURRENT_TRANSACTIONS');
    expect(await refused('NETWORK_EXCEPTION')).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    expect(fixture.writer.appends).toEqual([]);
  });

  it('without group metadata is accepted regardless of the group state', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.stable(1);
    expect(await fixture.commit({ 'orders-0': 1 })).toEqual({ 'orders-0': 'UNKNOWN_MEMBER_ID' });
    expect(await fixture.commitInTransaction({ 'orders-0': 1 })).toEqual({ 'orders-0': 'NONE' });
  });

  it('with group metadata is accepted only from members of the current generation', async () => {
    const fixture = await GroupFixture.elected();
    const commit = async (options: Parameters<GroupFixture['commitInTransaction']>[1]) =>
      (await fixture.commitInTransaction({ 'orders-0': 1 }, options))['orders-0'];
    expect(await commit({ memberId: 'm', generationId: 1 })).toBe('GROUP_ID_NOT_FOUND');
    const { leader, generationId } = await fixture.stable(1);
    expect(await commit({ memberId: 'unknown', generationId })).toBe('UNKNOWN_MEMBER_ID');
    expect(await commit({ memberId: leader, generationId: generationId - 1 })).toBe('ILLEGAL_GENERATION');
    expect(await commit({ memberId: leader })).toBe('ILLEGAL_GENERATION');
    expect(await commit({ memberId: leader, generationId, instanceId: 'a' })).toBe('UNKNOWN_MEMBER_ID');
    expect(await commit({ memberId: leader, generationId })).toBe('NONE');
  });

  it('with group metadata is fenced if it comes from a static member that has been replaced', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.join({ instanceId: 'a' });
    await settled();
    await fixture.clock.advance(0);
    const { memberId, generationId } = await joining;
    await fixture.sync(memberId, generationId!, { [memberId]: 'all' }, { instanceId: 'a' });
    await fixture.join({ instanceId: 'a' });
    expect(
      await fixture.commitInTransaction({ 'orders-0': 1 }, { memberId, generationId: 1, instanceId: 'a' }),
    ).toEqual({
      'orders-0': 'FENCED_INSTANCE_ID',
    });
  });

  it('is accepted while the leader is assigning partitions', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    const { memberId } = await joining;
    expect(await fixture.commitInTransaction({ 'orders-0': 1 }, { memberId, generationId: 1 })).toEqual({
      'orders-0': 'NONE',
    });
  });

  it('rejects an offset with oversized metadata and keeps the other offsets', async () => {
    const fixture = await GroupFixture.elected();
    expect(await fixture.commitInTransaction({ 'orders-0': 3 }, { metadata: 'x'.repeat(4097) })).toEqual({
      'orders-0': 'OFFSET_METADATA_TOO_LARGE',
    });
    await fixture.commitInTransaction({ 'orders-0': 4 }, { metadata: 'x'.repeat(4096) });
    await fixture.endTransaction(true);
    expect(await fixture.committed()).toEqual({ 'orders-0': 4 });
  });

  it('is rolled back if the log rejects it, and later requests fail with a retriable error', async () => {
    const fixture = await GroupFixture.elected();
    fixture.writer.holdsAppends = true;
    const zombie = fixture.commitInTransaction({ 'orders-0': 9 });
    await settled();
    const other = fixture.commit({ 'orders-1': 1 });
    await settled();
    fixture.writer.failNext(new KafkaError('INVALID_PRODUCER_EPOCH', 'an old epoch'));
    expect(await zombie).toEqual({ 'orders-0': 'INVALID_PRODUCER_EPOCH' });
    expect(await other).toEqual({ 'orders-1': 'COORDINATOR_LOAD_IN_PROGRESS' });
    expect(await fixture.fetch('orders-0')).toMatchObject({ offset: -1, error: 'NONE' });
  });
});

describe('a transaction marker', () => {
  it('is rejected with a partition error if this broker is not the group coordinator', async () => {
    const fixture = new GroupFixture();
    expect(await errorOf(fixture.endTransaction(true))).toBe('NOT_LEADER_OR_FOLLOWER');
    fixture.coordinator.shutdown();
    expect(await errorOf(fixture.endTransaction(true))).toBe('NOT_LEADER_OR_FOLLOWER');
  });

  it('is acknowledged only after it has been committed to the log', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    fixture.writer.commitsAtOnce = false;
    const ending = fixture.endTransaction(true);
    expect(await outcome(ending)).toBe('pending');
    expect(await fixture.committed()).toEqual({});
    fixture.writer.commit(0);
    expect(await outcome(ending)).toBeUndefined();
    expect(await fixture.committed()).toEqual({ 'orders-0': 2 });
  });

  it('leaves the offsets pending if it cannot be appended to the log', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    fixture.writer.nextFailure = new KafkaError('TRANSACTION_COORDINATOR_FENCED', 'an old coordinator');
    expect(await errorOf(fixture.endTransaction(false))).toBe('TRANSACTION_COORDINATOR_FENCED');
    expect(await fixture.fetch('orders-0', undefined, true)).toMatchObject({ error: 'UNSTABLE_OFFSET_COMMIT' });
    await fixture.endTransaction(true);
    expect(await fixture.committed()).toEqual({ 'orders-0': 2 });
  });

  it('has no further effect if it is written a second time', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    await fixture.endTransaction(true);
    await fixture.endTransaction(true);
    expect(await fixture.committed()).toEqual({ 'orders-0': 2 });
  });
});

describe('a group with pending transactional offsets', () => {
  it('does not expire before the transaction ends', async () => {
    const fixture = await GroupFixture.elected({ offsetsRetentionMs: 7 * DAY_MS });
    await fixture.commit({ 'orders-0': 1 });
    await fixture.commitInTransaction({ 'orders-0': 2 });
    await fixture.clock.advance(8 * DAY_MS);
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.endTransaction(false);
    await fixture.clock.advance(DAY_MS);
    expect(await fixture.list()).toEqual([]);
  });

  it('can be deleted, and does not reappear when the transaction marker arrives later', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2 });
    expect(await fixture.delete()).toBe('NONE');
    await fixture.endTransaction(true);
    expect(await fixture.list()).toEqual([]);
    expect(await fixture.committed(GROUP, true)).toEqual({});
  });

  it('discards its pending offsets for a topic when that topic is deleted', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commitInTransaction({ 'orders-0': 2, 'payments-0': 3 });
    await fixture.deleteTopic('orders', 'b2xkb2xkb2xkb2xkb2xkbw');
    await fixture.endTransaction(true);
    expect(await fixture.committed(GROUP, true)).toEqual({ 'payments-0': 3 });
  });
});
