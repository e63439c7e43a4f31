/**
 * Moves streams groups in every state from Apache Kafka to Samsa and back, each time after a kill. Members, epochs,
 * tasks and offsets must be preserved without a rebalance, and both brokers must write identical bytes for the same
 * heartbeats.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { batches, records } from 'samsa-kafka/protocol';
import { startBroker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { Raw, type Requester, type ResponseOf } from '../../harness/raw/connection.ts';
import {
  coordinatorReady,
  countingTopology,
  joining,
  type StreamsHeartbeat,
  StreamsMember,
  settle,
} from '../../harness/raw/streams-member.ts';

const settings = [
  'offsets.topic.num.partitions=1',
  'group.streams.num.standby.replicas=1',
  'group.streams.rack.aware.assignment.tags=zone',
  'group.streams.initial.rebalance.delay.ms=0',
  'group.streams.assignment.interval.ms=0',
  'group.streams.max.session.timeout.ms=600000',
  'group.streams.session.timeout.ms=600000',
];
const TOPOLOGY = countingTopology('app', 'lines');
const TOPICS = ['lines', 'app-counts-repartition', 'app-counts-changelog'];
const STATES = { stable: 'Stable', moving: 'Reconciling', away: 'Reconciling', unready: 'NotReady', empty: 'Empty' };
/**
 * The IDs of the first streams group record type and of the assignment record type. An assignment record ends with a
 * timestamp.
 */
const FIRST_OF_STREAMS = 17;
const ASSIGNMENT = 20;

export async function streamsGroupsThereAndBack(home: string) {
  const data = join(home, 'data');
  let raw: Raw;
  const request: Requester = (...asked) => raw.request(...asked);
  const on = async <T>(kind: Kind, work: () => Promise<T>) => {
    const broker = await startBroker({ kind, logDirs: [data], settings });
    try {
      raw = await Raw.connect(broker.address);
      await coordinatorReady(request, 'any');
      return await work();
    } finally {
      raw?.close();
      await broker.kill();
    }
  };

  const ofKafka = await on('kafka', async () => {
    const topics = TOPICS.map((name) => ({ name, numPartitions: 4, replicationFactor: 1 }));
    await request('CreateTopics', 7, { topics, timeoutMs: 10_000 });
    // The coordinator learns of new topics after a short delay.
    await settle(request, [new StreamsMember(request, joining('first', 'a', TOPOLOGY))]);
    return makeGroups(request, 'kafka');
  });
  const [ofSamsa, finished] = await on('samsa', async () => {
    const made = await makeGroups(request, 'samsa');
    const written = recordsIn(data, 'samsa');
    assert.deepEqual(written, recordsIn(data, 'kafka'), "Samsa's records");
    await takeOver(request, ofKafka);
    return [made, await view(request, 'kafka')] as const;
  });
  await on('kafka', async () => {
    assert.deepEqual(await view(request, 'kafka'), finished, 'groups that both brokers have changed');
    await takeOver(request, ofSamsa);
  });
}

/**
 * Creates one group in each of the states in `STATES`, and one more group that is then deleted. All group IDs start
 * with `maker`.
 */
async function makeGroups(request: Requester, maker: Kind) {
  const member = (name: string, memberId: string, more?: StreamsHeartbeat) =>
    new StreamsMember(request, { ...joining(`${maker}-${name}`, memberId, TOPOLOGY), ...more });
  const details = { rackId: 'west', userEndpoint: { host: 'a', port: 80 }, clientTags: [{ key: 'zone', value: '1' }] };
  const members = {
    stable: [member('stable', 'a', details), member('stable', 'b')],
    moving: [member('moving', 'a'), member('moving', 'b')],
    away: [member('away', 'a', { instanceId: 'one' })],
    unready: [member('unready', 'a', { topology: countingTopology('other', 'missing') })],
    empty: [member('empty', 'a')],
    deleted: [member('deleted', 'a')],
  };
  for (const each of Object.values(members).flat()) await each.beat();
  await settle(request, members.stable);
  await members.moving[0]!.beat();
  for (const [first] of Object.values(members)) {
    const { groupId, memberId, memberEpoch } = first!.next;
    const topics = [{ name: 'lines', partitions: [{ partitionIndex: 0, committedOffset: 7 }] }];
    await request('OffsetCommit', 9, { groupId, memberId, generationIdOrMemberEpoch: memberEpoch, topics });
  }
  await members.away[0]!.beat({ memberEpoch: -2 });
  for (const name of ['empty', 'deleted'] as const) await members[name][0]!.beat({ memberEpoch: -1 });
  await request('DeleteGroups', 2, { groupsNames: [`${maker}-deleted`] });
  const seen = await view(request, maker);
  assert.deepEqual(
    Object.fromEntries(Object.entries(seen).map(([name, { groupState }]) => [name, groupState])),
    STATES,
  );
  for (const { offsets } of Object.values(seen)) assert.equal(offsets[0]!.partitions[0]!.committedOffset, 7);
  return { maker, members, seen };
}

/** Asserts that the new broker reports the same groups, and that their members finish reconciling in the same epoch. */
async function takeOver(request: Requester, { maker, members, seen }: Awaited<ReturnType<typeof makeGroups>>) {
  assert.deepEqual(await view(request, maker), seen, `the groups of ${maker}`);
  const back = new StreamsMember(request, {
    ...joining(`${maker}-away`, 'b', TOPOLOGY),
    instanceId: 'one',
    processId: 'a',
  });
  for (const each of [members.stable, members.moving, [back]]) await settle(request, each);
  await members.unready[0]!.beat();
  for (const [name, { groupEpoch, members: now }] of Object.entries(await view(request, maker))) {
    assert.equal(groupEpoch, seen[name]!.groupEpoch, `the epoch of ${maker}-${name}`);

    assert.deepEqual(
      now.map(({ assignment }) => assignment),
      seen[name]!.members.map(({ targetAssignment }) => targetAssignment),
    );
  }
}

type GroupView = ResponseOf<'StreamsGroupDescribe'>['groups'][number] & {
  offsets: ResponseOf<'OffsetFetch'>['groups'][number]['topics'];
};

/** Returns the groups that the broker `maker` created, including their offsets, keyed by name. */
async function view(request: Requester, maker: Kind) {
  const seen: Record<string, GroupView> = {};
  const { groups } = await request('ListGroups', 5, {});
  for (const { groupId } of groups.filter((group) => group.groupId.startsWith(maker))) {
    const group = (await request('StreamsGroupDescribe', 1, { groupIds: [groupId] })).groups[0]!;
    group.members.sort((a, b) => a.memberId.localeCompare(b.memberId));
    // After a restart, Apache Kafka does not know the partition counts of these topics until a member has sent a
    // heartbeat.
    for (const { stateChangelogTopics, repartitionSourceTopics } of group.topology!.subtopologies!) {
      for (const topic of [...stateChangelogTopics, ...repartitionSourceTopics]) topic.partitions = 0;
    }
    const fetched = await request('OffsetFetch', 9, { groups: [{ groupId, topics: null }] });
    seen[groupId.slice(maker.length + 1)] = { ...group, offsets: fetched.groups[0]!.topics };
  }
  return seen;
}

/**
 * The records of the groups created by `maker`, as hex and with the maker's name removed. Sorted by key, because Kafka
 * writes target assignments in hash order.
 */
function recordsIn(data: string, maker: Kind) {
  const log = readFileSync(join(data, '__consumer_offsets-0', `${'0'.repeat(20)}.log`));
  return [...batches(log)]
    .flatMap((batch) => [...records(batch)])
    .filter(({ key }) => key!.readInt16BE(0) >= FIRST_OF_STREAMS && key!.includes(maker))
    .map(({ key, value }) => {
      const type = key!.readInt16BE(0);
      const steady = type === ASSIGNMENT && value !== null && value.length > 8 ? value.subarray(0, -8) : value;
      return { key: `${type} ${key!.toString('latin1', 2).replace(maker, '')}`, value: steady?.toString('hex') };
    })
    .sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
}
