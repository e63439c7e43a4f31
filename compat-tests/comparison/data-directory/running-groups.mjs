/**
 * Stops the first broker while groups of all types have members and one group is rebalancing. The second broker,
 * started on the same directory, must report the same members, epochs and offsets, and the members must be able to
 * continue. Finally, the first broker is started on the directory again.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { makeSampleGroups, sampleSettings } from '../../features/groups/sample-groups.ts';
import { startBrokerOn } from '../../harness/broker.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { coordinatorReady } from '../../harness/raw/streams-member.ts';

/** The describe API and version for each group type. */
const DESCRIBE = {
  classic: ['DescribeGroups', 6],
  consumer: ['ConsumerGroupDescribe', 1],
  streams: ['StreamsGroupDescribe', 0],
  share: ['ShareGroupDescribe', 1],
};

/**
 * `maker` is the broker that writes the directory, and `heir` is the broker that is started on it afterwards. Each is
 * either `samsa` or `kafka`.
 */
export async function runningGroups(home, maker, heir) {
  let raw;
  const request = (...asked) => raw.request(...asked);
  const on = async (kind, work) => {
    const broker = await startBrokerOn(kind, join(home, 'data'), { settings: sampleSettings });
    try {
      raw = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
      await coordinatorReady(request, 'moving');
      await work();
      return await describeAll(request);
    } finally {
      raw.close();
      await broker.stop();
    }
  };

  let members;
  const made = await on(maker, async () => {
    members = await makeSampleGroups(request);
  });
  const { first, second, counter } = members;
  assert.deepEqual([made.moving.groupState, first.numPartitions, second.numPartitions], ['Reconciling', 2, 0]);
  const continued = await on(heir, async () => {
    assert.deepEqual(await describeAll(request), made);
    await second.report();
    assert.equal(second.numPartitions, 0, 'the first member has not revoked its partitions yet');
    for (const member of [first, second]) await member.report();
    await counter.beat();
  });
  assert.deepEqual([continued.moving.groupState, first.numPartitions, second.numPartitions], ['Stable', 2, 2]);
  await on(maker, async () => {
    assert.deepEqual(await describeAll(request), continued);
    for (const member of [first, second]) await member.report();
    await counter.beat();
  });
  return `${Object.keys(made).length} groups`;
}

/** Each group's description and offsets, by group ID. */
async function describeAll(request) {
  const all = {};
  for (const { groupId, groupType } of (await request('ListGroups', 5, {})).groups) {
    const [api, version] = DESCRIBE[groupType.toLowerCase()];
    const ids = api === 'DescribeGroups' ? { groups: [groupId] } : { groupIds: [groupId] };
    // Apache Kafka knows the partition counts of a topology's topics only after the first heartbeat.
    const [{ topology: _, ...description }] = (await request(api, version, ids)).groups;
    assert.equal(description.errorCode, 0);
    const [{ topics }] = (await request('OffsetFetch', 9, { groups: [{ groupId, topics: null }] })).groups;
    all[groupId] = inOrder({ groupType, ...description, offsets: topics });
  }
  return all;
}

/** Sorts all arrays recursively, because Apache Kafka returns them in hash order. */
function inOrder(value) {
  if (Array.isArray(value)) return value.map(inOrder).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, inOrder(inner)]));
}
