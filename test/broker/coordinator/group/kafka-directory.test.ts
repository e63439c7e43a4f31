import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { batches, records } from '../../../../protocol/records/batch.ts';
import { groupRecordSerde } from '../../../../src/broker/coordinator/group/group-records.ts';
import { NEW_CLUSTER_VERSION } from '../../../../src/broker/metadata/releases.ts';
import { FakePartitionWriter } from '../support/fake-partition-writer.ts';
import { GroupFixture } from '../support/group-fixture.ts';

/** The golden files are described in the README in their directory. */
function segment(partition: number): Buffer {
  return readFileSync(new URL(`../../../golden/consumer-offsets/${partition}.log`, import.meta.url));
}

async function onKafkasDirectory(): Promise<GroupFixture> {
  const writer = new FakePartitionWriter();
  writer.fill(2, segment(2));
  writer.fill(4, segment(4));
  const fixture = new GroupFixture({}, writer, 5);
  for (let partition = 0; partition < 5; partition++) await fixture.coordinator.elect(partition, 1);
  return fixture;
}

describe('group records written by Apache Kafka', () => {
  it('are loaded with the correct group types and offsets', async () => {
    const fixture = await onKafkasDirectory();
    expect(await fixture.list()).toEqual([
      { groupId: 'modern-group', groupType: 'consumer', groupState: 'Empty', protocolType: 'consumer' },
      { groupId: 'classic-group', groupType: 'classic', groupState: 'Empty', protocolType: 'consumer' },
    ]);
    expect(await fixture.committed('classic-group')).toEqual({ 'plain-0': 273, 'plain-1': 127, 'plain-2': 0 });
    expect(await fixture.committed('modern-group')).toEqual({ 'codecs-0': 150, 'txn-0': 0, 'txn-1': 0 });
  });

  it('can be decoded and re-encoded to exactly the same bytes', () => {
    for (const partition of [2, 4]) {
      for (const batch of batches(segment(partition))) {
        for (const { key, value } of records(batch)) {
          const record = groupRecordSerde(() => NEW_CLUSTER_VERSION).decode(key, value)!;
          expect(groupRecordSerde(() => NEW_CLUSTER_VERSION).encode(record)).toEqual({ key, value });
        }
      }
    }
  });

  it('restore a consumer protocol group, which keeps its offsets and accepts new commits', async () => {
    const fixture = await onKafkasDirectory();
    await expect(fixture.describe('modern-group')).rejects.toMatchObject({
      error: 'GROUP_ID_NOT_FOUND',
      message: expect.stringMatching(/modern-group has the type consumer.* classic/),
    });
    expect(await fixture.commit({ 'orders-0': 5 }, { groupId: 'modern-group' })).toEqual({ 'orders-0': 'NONE' });
    expect(await fixture.list({ types: ['Consumer'] })).toHaveLength(1);
  });

  it('are all removed when their empty group is deleted, whatever their record type', async () => {
    const fixture = await onKafkasDirectory();
    expect(await fixture.delete('modern-group')).toBe('NONE');
    expect(await fixture.delete('classic-group')).toBe('NONE');
    expect(await fixture.delete('no-group')).toBe('GROUP_ID_NOT_FOUND');
    expect(await fixture.list()).toEqual([]);
    expect(await fixture.committed('modern-group')).toEqual({});
    for (const partition of [2, 4]) {
      fixture.coordinator.resign(partition, null);
      await fixture.coordinator.elect(partition, 2);
    }
    expect(await fixture.list()).toEqual([]);
  });

  it('restore the members of a classic group, which stays stable until their sessions expire', async () => {
    const writer = new FakePartitionWriter();
    const beforeLeaving = [...batches(segment(4))].slice(0, -1).map((batch) => batch.bytes());
    writer.fill(4, Buffer.concat(beforeLeaving));
    const fixture = new GroupFixture({}, writer, 5);
    await fixture.coordinator.elect(4, 1);
    const { groupState, members } = await fixture.describe('classic-group');
    expect(groupState).toBe('Stable');
    expect(members).toMatchObject([
      {
        memberId: 'consumer-classic-group-1-c928e619-0f0e-42df-be7f-35263bc1ea21',
        clientId: 'consumer-classic-group-1',
        clientHost: '/127.0.0.1',
      },
    ]);
    // The member's session timeout is 45 s, and its rebalance timeout is 300 s.
    await fixture.clock.advance(45_000);
    expect(await fixture.state('classic-group')).toBe('Empty');
  });
});
