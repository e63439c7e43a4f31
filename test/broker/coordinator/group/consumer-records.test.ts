import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BatchView, batches, records } from '../../../../protocol/records/batch.ts';
import { groupTombstones } from '../../../../src/broker/coordinator/group/consumer/consumer-records.ts';
import { groupRecordSerde } from '../../../../src/broker/coordinator/group/group-records.ts';
import { NEW_CLUSTER_VERSION } from '../../../../src/broker/metadata/releases.ts';
import { ConsumerFixture } from '../support/consumer-fixture.ts';

/** Returns the records of a batch in both decoded and raw form. */
function contents(batch: BatchView) {
  return Array.from(records(batch), ({ key, value }) => ({
    key,
    value,
    record: groupRecordSerde(() => NEW_CLUSTER_VERSION).decode(key, value),
  }));
}

it('a consumer group writes the same records as Apache Kafka for the same member, byte for byte', async () => {
  // The golden file is described in the README in its directory.
  const segment = readFileSync(new URL('../../../golden/consumer-offsets/2.log', import.meta.url));
  const expected = contents([...batches(segment)][0]!);
  const [member, , , assignment, current] = expected.map(({ record }) => record);
  if (member?.kind !== 'ConsumerGroupMemberMetadata' || member.value === null) throw new Error('not the member');
  if (assignment?.kind !== 'ConsumerGroupTargetAssignmentMetadata') throw new Error('not the assignment');
  if (current?.kind !== 'ConsumerGroupCurrentMemberAssignment') throw new Error('not the current assignment');
  const [codecs, txn] = current.value!.assignedPartitions.map(({ topicId }) => topicId);

  const fixture = new ConsumerFixture();
  await fixture.clock.advance(assignment.value!.assignmentTimestamp - fixture.clock.now());
  await fixture.setTopics({ codecs: 1, txn: 2 }, { codecs: codecs!, txn: txn! });
  await fixture.coordinator.elect(0, 0);
  const { groupId, memberId } = member.key;
  const { clientId, subscribedTopicNames, rebalanceTimeoutMs } = member.value;
  await fixture.enter(memberId, { groupId, subscribedTopicNames, rebalanceTimeoutMs }, clientId);
  const written = contents(new BatchView(fixture.writer.appends[0]!.batch));
  expect(written).toEqual(expected);
});

// The order is that of Kafka's `ConsumerGroup.createGroupTombstoneRecords`.
it('the resolved regular expressions of a group are deleted before the group itself', () => {
  const key = { groupId: 'g' };
  expect(groupTombstones('g', ['orders.*'])).toEqual([
    { kind: 'ConsumerGroupTargetAssignmentMetadata', key, value: null },
    { kind: 'ConsumerGroupRegularExpression', key: { ...key, regularExpression: 'orders.*' }, value: null },
    { kind: 'ConsumerGroupPartitionMetadata', key, value: null },
    { kind: 'ConsumerGroupMetadata', key, value: null },
  ]);
});
