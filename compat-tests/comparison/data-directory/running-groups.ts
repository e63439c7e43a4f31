/**
 * Stops the first broker while groups of all types have members and one group is rebalancing. The second broker,
 * started on the same directory, must report the same members, epochs and offsets, and the members must be able to
 * continue. Finally, the first broker is started on the directory again.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { makeSampleGroups, sampleSettings } from '../../features/groups/sample-groups.ts';
import { startBroker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { type ApiName, Raw, type Requester } from '../../harness/raw/connection.ts';
import { coordinatorReady } from '../../harness/raw/streams-member.ts';

/** The describe API and version for each group type. */
const DESCRIBE: Record<string, [Extract<ApiName, 'DescribeGroups' | `${string}GroupDescribe`>, number]> = {
  classic: ['DescribeGroups', 6],
  consumer: ['ConsumerGroupDescribe', 1],
  streams: ['StreamsGroupDescribe', 0],
  share: ['ShareGroupDescribe', 1],
};

/**
 * `maker` is the broker that writes the directory, and `heir` is the broker that is started on it afterwards. Each is
 * either `samsa` or `kafka`.
 */
export async function runningGroups(home: string, maker: Kind, heir: Kind) {
  let raw: Raw;
  const request: Requester = (...asked) => raw.request(...asked);
  const on = async (kind: Kind, work: () => Promise<void>) => {
    const broker = await startBroker({ kind, logDirs: [join(home, 'data')], settings: sampleSettings });
    try {
      raw = await Raw.connect(broker.address);
      await coordinatorReady(request, 'moving');
      await work();
      return await describeAll(request);
    } finally {
      raw?.close();
      await broker.stop();
    }
  };

  let members!: Awaited<ReturnType<typeof makeSampleGroups>>;
  const made = await on(maker, async () => {
    members = await makeSampleGroups(request);
  });
  const { first, second, counter } = members;
  assert.deepEqual([made.moving?.groupState, first.numPartitions, second.numPartitions], ['Reconciling', 2, 0]);
  const continued = await on(heir, async () => {
    assert.deepEqual(await describeAll(request), made);
    await second.report();
    assert.equal(second.numPartitions, 0, 'the first member has not revoked its partitions yet');
    for (const member of [first, second]) await member.report();
    await counter.beat();
  });
  assert.deepEqual([continued.moving?.groupState, first.numPartitions, second.numPartitions], ['Stable', 2, 2]);
  await on(maker, async () => {
    assert.deepEqual(await describeAll(request), continued);
    for (const member of [first, second]) await member.report();
    await counter.beat();
  });
}

/** Each group's description and offsets, by group ID. */
async function describeAll(request: Requester) {
  const all: Record<string, { groupState: string; details: unknown }> = {};
  for (const { groupId, groupType } of (await request('ListGroups', 5, {})).groups) {
    const [api, version] = DESCRIBE[groupType.toLowerCase()]!;
    const ids = api === 'DescribeGroups' ? { groups: [groupId] } : { groupIds: [groupId] };
    const description = (await request(api, version, ids)).groups[0]!;
    assert.equal(description.errorCode, 0);
    const { topics } = (await request('OffsetFetch', 9, { groups: [{ groupId, topics: null }] })).groups[0]!;
    // Apache Kafka knows the partition counts of a topology's topics only after the first heartbeat.
    const details = inOrder({ groupType, ...description, topology: undefined, offsets: topics });
    all[groupId] = { groupState: description.groupState, details };
  }
  return all;
}

/** Sorts all arrays recursively, because Apache Kafka returns them in hash order. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, inOrder(inner)]));
}
