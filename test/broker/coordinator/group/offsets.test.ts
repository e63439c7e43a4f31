import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, records } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { groupRecordSerde, newOffsetCommitValue } from '../../../../src/broker/coordinator/group/group-records.ts';
import { metadataVersionLevel, NEW_CLUSTER_VERSION } from '../../../../src/broker/metadata/releases.ts';
import { outcome, settled } from '../support/counters.ts';
import { errorOf, GROUP, GroupFixture, ORDERS_ID } from '../support/group-fixture.ts';
import { imageWith } from '../support/share-image.ts';

/** A batch that commits `offset` for orders-0, transactionally if `producerId` is given. */
function commitBatch(offset: number, baseOffset: number, producerId = -1): Buffer {
  const { key, value } = groupRecordSerde(() => NEW_CLUSTER_VERSION).encode({
    kind: 'offsetCommit',
    key: { group: GROUP, topic: 'orders', partition: 0 },
    value: newOffsetCommitValue({ offset, metadata: '', commitTimestamp: 0 }),
  });
  const transactional = producerId < 0 ? {} : { producerId, producerEpoch: 0, isTransactional: true };
  return buildBatch([{ timestamp: 0, key, value }], { baseOffset, baseSequence: 0, ...transactional });
}

function marker(type: 'commit' | 'abort', baseOffset: number, producerId: number): Buffer {
  const bytes = buildEndTxnMarker({ type, coordinatorEpoch: 0, producerId, producerEpoch: 0, timestamp: 0 });
  new BatchView(bytes).setBaseOffset(baseOffset);
  return bytes;
}

describe('an offset commit', () => {
  // Kafka 3.3 and 3.4 cannot read record version 4; they fail with "Unknown offset message version: 4".
  it.each([
    ['3.3', 3],
    ['3.4', 3],
    ['3.5', 4],
    ['4.4', 4],
  ])('is stored, under metadata version %s, with record version %i', (release, version) => {
    const { value } = groupRecordSerde(() => metadataVersionLevel(release)!).encode({
      kind: 'offsetCommit',
      key: { group: GROUP, topic: 'orders', partition: 0 },
      value: newOffsetCommitValue({ offset: 1, metadata: '', commitTimestamp: 0, topicId: '55dNGOzVT6ijysFoMnMvDQ' }),
    });
    expect(value!.readInt16BE(0)).toBe(version);
  });

  it('creates a group for a standalone consumer, and stores the metadata and leader epoch', async () => {
    const fixture = await GroupFixture.elected();
    expect(await fixture.commit({ 'orders-0': 12 }, { metadata: 'why' })).toEqual({ 'orders-0': 'NONE' });
    const found = { offset: 12, leaderEpoch: 3, metadata: 'why', error: 'NONE' };
    expect(await fixture.fetch('orders-0')).toMatchObject(found);
    const none = { offset: -1, leaderEpoch: -1, metadata: '', error: 'NONE' };
    expect(await fixture.fetch('orders-1')).toMatchObject(none);
    expect(await fixture.describe()).toMatchObject({ groupState: 'Empty', protocolType: '' });
  });

  it('is written with offsets.topic.compression.codec and can be reloaded', async () => {
    const fixture = await GroupFixture.elected({ compression: 'zstd' });
    await fixture.commit({ 'orders-0': 7 });
    const { batches } = fixture.writer.log(0);
    expect(batches.map((batch) => new BatchView(batch).compression)).toEqual(['zstd']);
    const restarted = new GroupFixture({}, fixture.writer);
    await restarted.coordinator.elect(0, 1);
    expect(await restarted.committed()).toEqual({ 'orders-0': 7 });
  });

  it.each([
    [0, 1],
    [1, 2],
  ])('without an epoch, at offset %i, is in the log %i times after a load', async (offset, times) => {
    const fixture = new GroupFixture();
    fixture.image = imageWith({ orders: [1] });
    fixture.writer.fill(0, commitBatch(offset, 0));
    await fixture.coordinator.elect(0, 0);
    await fixture.clock.advance(1000);
    expect(fixture.writer.log(0).batches).toHaveLength(times);
  });

  it('is not visible until its record is committed', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 });
    fixture.writer.commitsAtOnce = false;
    const committing = fixture.commit({ 'orders-0': 2 });
    await settled();
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    const stable = fixture.committed(GROUP, true);
    expect(await outcome(stable)).toBe('pending');
    fixture.writer.commit(0);
    expect(await committing).toEqual({ 'orders-0': 'NONE' });
    expect(await stable).toEqual({ 'orders-0': 2 });
  });

  it('is accepted only from members of the current generation if the group has members', async () => {
    const fixture = await GroupFixture.elected();
    const unknown = await fixture.commit({ 'orders-0': 1 }, { memberId: 'm', generationId: 1 });
    expect(unknown).toEqual({ 'orders-0': 'GROUP_ID_NOT_FOUND' });

    const { leader, generationId } = await fixture.stable(1);
    expect(await fixture.commit({ 'orders-0': 1 })).toEqual({ 'orders-0': 'UNKNOWN_MEMBER_ID' });
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId: 'unknown', generationId })).toEqual({
      'orders-0': 'UNKNOWN_MEMBER_ID',
    });
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId: leader, generationId: 7 })).toEqual({
      'orders-0': 'ILLEGAL_GENERATION',
    });
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId: leader, generationId })).toEqual({ 'orders-0': 'NONE' });
  });

  it('also counts as a heartbeat from the member', async () => {
    const fixture = await GroupFixture.elected();
    const { leader, generationId } = await fixture.stable(1);
    for (let i = 0; i < 3; i++) {
      await fixture.clock.advance(9_000);
      await fixture.commit({ 'orders-0': i }, { memberId: leader, generationId });
    }
    expect(await fixture.heartbeat(leader, generationId)).toBe('NONE');
  });

  it('is rejected with REBALANCE_IN_PROGRESS while the leader is assigning partitions', async () => {
    const fixture = await GroupFixture.elected();
    const joining = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    const { memberId } = await joining;
    expect(await fixture.commit({ 'orders-0': 1 }, { memberId, generationId: 1 })).toEqual({
      'orders-0': 'REBALANCE_IN_PROGRESS',
    });
  });

  it('is rejected if its metadata is too large', async () => {
    const fixture = await GroupFixture.elected();
    expect(await fixture.commit({ 'orders-0': 3 }, { metadata: 'x'.repeat(4097) })).toEqual({
      'orders-0': 'OFFSET_METADATA_TOO_LARGE',
    });
    expect(await fixture.commit({ 'orders-0': 4 }, { metadata: 'x'.repeat(4096) })).toEqual({ 'orders-0': 'NONE' });
    expect(await fixture.committed()).toEqual({ 'orders-0': 4 });
  });

  it('does not apply to a new topic that is later created with the same name', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 5 }, { topicId: ORDERS_ID });
    expect(await fixture.fetch('orders-0', ORDERS_ID)).toMatchObject({ offset: 5 });
    expect(await fixture.fetch('orders-0', 'b3RoZXJvdGhlcm90aGVybw')).toMatchObject({ offset: -1, error: 'NONE' });
  });

  it('that cannot be written to the log fails with the corresponding coordinator error, and its offsets are discarded', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 });
    const told = async (failure: KafkaError) => {
      fixture.writer.nextFailure = failure;
      return (await fixture.commit({ 'orders-0': 2 }))['orders-0'];
    };
    expect(await told(new KafkaError('NOT_ENOUGH_REPLICAS', ''))).toBe('COORDINATOR_NOT_AVAILABLE');
    expect(await told(new KafkaError('NOT_LEADER_OR_FOLLOWER', ''))).toBe('NOT_COORDINATOR');
    expect(await told(new KafkaError('KAFKA_STORAGE_ERROR', ''))).toBe('NOT_COORDINATOR');
    expect(await told(new KafkaError('MESSAGE_TOO_LARGE', ''))).toBe('INVALID_COMMIT_OFFSET_SIZE');
    expect(await told(new KafkaError('RECORD_LIST_TOO_LARGE', ''))).toBe('INVALID_COMMIT_OFFSET_SIZE');
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    fixture.writer.commitsAtOnce = false;
    const late = fixture.commit({ 'orders-0': 3 });
    await settled();
    await fixture.clock.advance(5000);
    expect(await late).toEqual({ 'orders-0': 'COORDINATOR_NOT_AVAILABLE' });
  });
});

describe('an offset fetch', () => {
  it('is rejected for groups that this broker does not coordinate', async () => {
    const fixture = new GroupFixture({}, undefined, 50);
    await fixture.coordinator.elect(fixture.coordinator.partitionFor('a'), 0);
    await fixture.commit({ 'orders-3': 33 }, { groupId: 'a' });
    expect(await fixture.committed('a')).toEqual({ 'orders-3': 33 });
    expect(await errorOf(fixture.committed('orders'))).toBe('NOT_COORDINATOR');
  });

  it('with requireStable returns an error for partitions that have pending transactional offsets', async () => {
    const fixture = new GroupFixture();
    fixture.writer.fill(0, Buffer.concat([commitBatch(1, 0), commitBatch(2, 1, 77)]));
    await fixture.coordinator.elect(0, 0);
    expect(await fixture.fetch('orders-0')).toMatchObject({ offset: 1, error: 'NONE' });
    expect(await fixture.fetch('orders-0', undefined, true)).toMatchObject({
      offset: -1,
      error: 'UNSTABLE_OFFSET_COMMIT',
    });
  });
});

describe('transactional offsets', () => {
  const loaded = async (...batches: Buffer[]): Promise<GroupFixture> => {
    const fixture = new GroupFixture();
    fixture.writer.fill(0, Buffer.concat(batches));
    await fixture.coordinator.elect(0, 0);
    return fixture;
  };

  it('take effect when their transaction commits, but not when it aborts', async () => {
    const committed = await loaded(commitBatch(1, 0), commitBatch(2, 1, 77), marker('commit', 2, 77));
    expect(await committed.committed(GROUP, true)).toEqual({ 'orders-0': 2 });
    const aborted = await loaded(commitBatch(1, 0), commitBatch(2, 1, 77), marker('abort', 2, 77));
    expect(await aborted.committed(GROUP, true)).toEqual({ 'orders-0': 1 });
  });

  it('do not replace offsets that were committed after them', async () => {
    const fixture = await loaded(commitBatch(2, 0, 77), commitBatch(3, 1), marker('commit', 2, 77));
    expect(await fixture.committed(GROUP, true)).toEqual({ 'orders-0': 3 });
  });
});

describe('an offset deletion', () => {
  const remove = (fixture: GroupFixture, topic: string, partition: number) =>
    fixture.coordinator.deleteOffsets(GROUP, [{ topic, partition }]);

  it('deletes the offsets of topics that no member subscribes to', async () => {
    const fixture = await GroupFixture.elected();
    expect(await errorOf(remove(fixture, 'orders', 0))).toBe('GROUP_ID_NOT_FOUND');
    const { leader, generationId } = await fixture.stable(1);
    await fixture.commit({ 'orders-0': 1, 'payments-0': 2 }, { memberId: leader, generationId });
    expect(await remove(fixture, 'orders', 0)).toEqual(['GROUP_SUBSCRIBED_TO_TOPIC']);
    expect(await remove(fixture, 'payments', 0)).toEqual(['NONE']);
    expect(await remove(fixture, 'payments', 9)).toEqual(['NONE']);
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.leave({ memberId: leader });
    expect(await remove(fixture, 'orders', 0)).toEqual(['NONE']);
    expect(await fixture.committed()).toEqual({});
  });

  it('is rejected if the coordinator cannot tell which topics the members subscribe to', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.stable(1, { protocolType: 'connect' });
    expect(await errorOf(remove(fixture, 'orders', 0))).toBe('NON_EMPTY_GROUP');
  });
});

describe('deleted topics', () => {
  it('have their committed offsets removed, without affecting a recreated topic of the same name', async () => {
    const fixture = await GroupFixture.elected();
    await fixture.commit({ 'orders-0': 1 }, { topicId: ORDERS_ID, groupId: 'by-id' });
    await fixture.commit({ 'orders-0': 1 }, { groupId: 'by-name' });
    await fixture.deleteTopic('orders', 'b2xkb2xkb2xkb2xkb2xkbw');
    expect(await fixture.committed('by-name')).toEqual({});
    expect(await fixture.committed('by-id')).toEqual({ 'orders-0': 1 });
    await fixture.deleteTopic('orders', ORDERS_ID);
    expect(await fixture.committed('by-id')).toEqual({});
  });
});

describe('offset expiration', () => {
  const DAY_MS = 24 * 60 * 60 * 1000;
  const retention = { offsetsRetentionMs: 7 * DAY_MS };

  it('removes a simple group (one that only stores offsets) and its offsets once the retention period has passed since the last commit', async () => {
    const fixture = await GroupFixture.elected(retention);
    await fixture.commit({ 'orders-0': 1 });
    await fixture.clock.advance(6 * DAY_MS);
    await fixture.commit({ 'orders-1': 1 });
    await fixture.clock.advance(1 * DAY_MS);
    expect(await fixture.committed()).toEqual({ 'orders-1': 1 });
    await fixture.clock.advance(6 * DAY_MS);
    expect(await fixture.list()).toEqual([]);
  });

  it('removes the offsets of a group that has been empty for the retention period, regardless of commit time', async () => {
    const fixture = await GroupFixture.elected(retention);
    const { leader, generationId } = await fixture.stable(1, { sessionTimeoutMs: 1_800_000 });
    await fixture.commit({ 'orders-0': 1 }, { memberId: leader, generationId });
    for (let i = 0; i < 8 * 96; i++) {
      await fixture.clock.advance(DAY_MS / 96);
      await fixture.heartbeat(leader, generationId);
    }
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.leave({ memberId: leader });
    await fixture.clock.advance(7 * DAY_MS - 1_000_000);
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.clock.advance(2_000_000);
    expect(await fixture.list()).toEqual([]);
  });

  it('honours a retention time given in the OffsetCommit request, and stores it in the same format as Kafka', async () => {
    const fixture = await GroupFixture.elected(retention);
    await fixture.commit({ 'orders-0': 1 }, { retentionMs: DAY_MS });
    const [record] = [...records(new BatchView(fixture.writer.log(0).batches[0]!))];
    expect(record!.value!.readInt16BE(0)).toBe(1);
    await fixture.clock.advance(DAY_MS);
    expect(await fixture.list()).toEqual([]);
  });

  it('is unaffected when the coordinator reloads the group', async () => {
    const fixture = await GroupFixture.elected(retention);
    await fixture.commit({ 'orders-0': 1 });
    await fixture.clock.advance(5 * DAY_MS);
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    await fixture.clock.advance(1 * DAY_MS);
    expect(await fixture.committed()).toEqual({ 'orders-0': 1 });
    await fixture.clock.advance(1 * DAY_MS);
    expect(await fixture.list()).toEqual([]);
  });
});
