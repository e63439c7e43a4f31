/** Tests the consumer's KIP-848 support and its protocol selection. */
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { leaveGroupRequest, leaveGroupResponse } from '../../protocol/schema/13-leave-group.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { GroupConsumer } from '../../src/client/groups/group-consumer.ts';
import { GroupMember } from '../../src/client/groups/group-member.ts';
import { findGroup } from '../../src/client/groups/groups.ts';
import { systemRandom } from '../../src/common/platform/random.ts';
import { eventually } from '../support/eventually.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { type Before, watchedClient } from '../support/watched-client.ts';
import { FastClock, member, newcomer, nextIteration, read } from './group-consumers.ts';

const HEARTBEAT = 'ConsumerGroupHeartbeatRequest';
const TOPICS = ['t'];

/** Starts a broker with a two-partition topic, and returns a factory for members of group `g`. */
async function twoPartitions(settings: Record<string, string> = {}) {
  const { broker, port } = await startTestBroker({ 'num.partitions': '2', ...settings });
  const client = broker.localClient();
  for (const partition of [0, 1]) await client.produce('t', [{ partition, value: 'a' }]);
  const newMember = (cluster: Cluster): GroupMember => {
    const made = new GroupMember(cluster, { groupId: 'g', topics: async () => TOPICS });
    onTestFinished(() => {
      made.stop();
      cluster.close();
    });
    return made;
  };
  const watched = (before: Before = () => undefined) =>
    watchedClient(broker.localClient(), before).cluster.createChild({ clock: new FastClock() });
  const withProtocol = (protocol: string): Cluster => {
    const properties = { 'bootstrap.servers': `127.0.0.1:${port}`, 'group.protocol': protocol };
    const config = clientConfig(new Map(Object.entries({ ...properties, 'heartbeat.interval.ms': '20' })), () => '');
    return new Cluster(config, { clock: new FastClock(), random: systemRandom });
  };
  return { client, newMember, watched, withProtocol };
}

/** Resolves with the member's partitions after its next assignment change. */
async function rebalance(each: GroupMember): Promise<number[]> {
  await expect.poll(() => each.isJoinDue(), { interval: 5 }).toBe(true);
  each.beginJoin();
  return (await each.join()).map(({ partition }) => partition);
}

test('a partition is assigned to another member only after its current owner has stopped consuming it', async () => {
  const { newMember, watched } = await twoPartitions();
  let beats = 0;
  const first = newMember(watched());
  const second = newMember(watched((request) => void (request === HEARTBEAT && beats++)));
  expect(await rebalance(first)).toEqual([0, 1]);
  expect(await rebalance(second)).toEqual([]);
  await expect.poll(() => first.isJoinDue(), { interval: 5 }).toBe(true);
  expect(first.beginJoin()).toEqual([{ topic: 't', partition: 0 }]);
  beats = 0;
  await expect.poll(() => beats, { interval: 5 }).toBeGreaterThan(2);
  expect(await second.isJoinDue()).toBe(false);
  await first.join();
  expect(await rebalance(second)).toEqual([1]);
});

test('heartbeats report a newly assigned partition as owned even before the application starts consuming it', async () => {
  const { newMember, watched } = await twoPartitions();
  const bodies: object[] = [];
  const first = newMember(watched());
  const second = newMember(watched((request, body) => void (request === HEARTBEAT && bodies.push(body))));
  await rebalance(first);
  await rebalance(second);
  await rebalance(first);
  await expect.poll(() => bodies.at(-1), { interval: 5 }).toMatchObject({ topicPartitions: [{ partitions: [1] }] });
  expect(second.beginJoin()).toEqual([]);
});

test('a consumer keeps its position in partitions that stay assigned to it, even without commits', async () => {
  const { client, newMember, watched } = await twoPartitions();
  const cluster = watched();
  const options = { groupId: 'g', topics: TOPICS, offsetReset: 'earliest', autoCommit: false } as const;
  const consumer = new GroupConsumer(cluster, options);
  expect(await read(consumer)).toHaveLength(2);
  await rebalance(newMember(watched()));
  const values: string[] = [];
  while (consumer.assignment().length > 1) {
    await client.produce('t', [{ partition: 0, value: 'b' }]);
    values.push(...(await read(consumer)).map(({ value }) => String(value)));
  }
  expect(new Set(values)).toEqual(new Set(['b']));
  await consumer.close();
  cluster.close();
});

test('a member that was removed from the group commits nothing, and resumes from the committed offsets after it rejoins', async () => {
  const { consumer, cluster, client } = await member('consumer', () => undefined);
  const members = (await findGroup(cluster, 'g')).members.map(({ memberId }) => ({ memberId }));
  await client.request([leaveGroupRequest, leaveGroupResponse], 5, { groupId: 'g', members });
  await expect(consumer.commit()).rejects.toMatchObject({ error: 'UNKNOWN_MEMBER_ID' });
  expect(await read(consumer)).toMatchObject([{ offset: 0 }]);
  await consumer.close();
  expect((await findGroup(cluster, 'g')).members).toEqual([]);
  cluster.close();
});

test('a commit with a stale epoch is retried with the new epoch (Apache Kafka before KIP-1251)', async () => {
  const { client, newMember, watched } = await twoPartitions();
  const epochs: unknown[] = [];
  const other = newMember(watched());
  const first = newMember(
    watched(async (request, body) => {
      if (request !== 'OffsetCommitRequest' || epochs.push(Reflect.get(body, 'generationIdOrMemberEpoch')) > 1) return;
      await rebalance(other);
      await rebalance(first);
      const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.STALE_MEMBER_EPOCH }];
      return { topics: [{ name: 't', partitions }] };
    }),
  );
  await rebalance(first);
  await first.commit([{ topic: 't', partition: 0, offset: 1 }]);
  expect(epochs).toEqual([2, 3]);
  expect((await committedOffsets(client.cluster, 'g', null)).get('t-0')?.offset).toBe(1);
});

test("a late offset commit does not overwrite the commit from the partition's next owner", async () => {
  const { client, newMember, watched } = await twoPartitions();
  let commits = 0;
  const other = newMember(watched());
  const first = newMember(
    watched(async (request) => {
      if (request !== 'OffsetCommitRequest' || commits++ > 0) return undefined;
      await rebalance(other);
      await rebalance(first);
      await rebalance(other);
      await other.commit([{ topic: 't', partition: 1, offset: 9 }]);
      return undefined;
    }),
  );
  await rebalance(first);
  const late = first.commit([{ topic: 't', partition: 1, offset: 1 }]);
  await expect(late).rejects.toMatchObject({ error: 'STALE_MEMBER_EPOCH' });
  expect((await committedOffsets(client.cluster, 'g', null)).get('t-1')?.offset).toBe(9);
});

test('heartbeats resume after a coordinator outage, and stop on a fatal error', async () => {
  const errors: number[] = [];
  const { consumer, cluster } = await member('consumer', (request) =>
    request === HEARTBEAT && errors.length > 0 ? Promise.resolve({ errorCode: errors.shift() }) : undefined,
  );
  errors.push(ErrorCode.NOT_COORDINATOR, ErrorCode.GROUP_AUTHORIZATION_FAILED);
  await eventually(() => expect(consumer.poll()).rejects.toMatchObject({ error: 'GROUP_AUTHORIZATION_FAILED' }));
  await consumer.close();
  cluster.close();
});

test('close() leaves no group member or timer behind, even if it is called while the join response is in flight', async () => {
  let response: ((nothing: undefined) => void) | undefined;
  let isJoining = false;
  // The first response contains a topic ID, which the member must resolve with a metadata request.
  const { consumer, cluster, clock } = await newcomer('consumer', (request) => {
    isJoining ||= request === 'ConsumerGroupHeartbeatRequest';
    return isJoining && request === 'MetadataRequest' && response === undefined
      ? new Promise((resolve) => (response = resolve))
      : undefined;
  });
  while (response === undefined) await consumer.poll();
  await consumer.close();
  response(undefined);
  await expect.poll(() => clock.waiting.size).toBe(0);
  expect((await findGroup(cluster, 'g')).members).toEqual([]);
  await nextIteration();
  expect(clock.waiting.size).toBe(0);
  cluster.close();
});

test('a member does not change the protocol of a group with active classic members', async () => {
  const { client, newMember, watched, withProtocol } = await twoPartitions();
  const classic = newMember(withProtocol('classic'));
  const ours = newMember(watched());
  await rebalance(classic);
  expect((await Promise.all([rebalance(ours), rebalance(classic)])).flat().sort()).toEqual([0, 1]);
  expect(await findGroup(client.cluster, 'g')).toMatchObject({ type: 'classic', assignor: 'range' });
});

test('a consumer with group.protocol=consumer converts a classic group to the consumer protocol, and fails if the broker does not support that protocol', async () => {
  const { client, newMember, withProtocol } = await twoPartitions();
  await rebalance(newMember(withProtocol('classic')));
  await rebalance(newMember(withProtocol('consumer')));
  expect(await findGroup(client.cluster, 'g')).toMatchObject({ type: 'consumer', members: [{}, {}] });
  const old = await twoPartitions({ 'group.coordinator.rebalance.protocols': 'classic' });
  const refused = rebalance(old.newMember(old.withProtocol('consumer')));
  await expect(refused).rejects.toMatchObject({ error: 'UNSUPPORTED_VERSION' });
  expect(() => withProtocol('eager')).toThrow('group.protocol=eager is not one of classic, consumer');
});
