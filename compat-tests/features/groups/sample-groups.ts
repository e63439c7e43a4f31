/**
 * Uses raw requests to create sample groups of every type, with members and committed offsets. The members do not send
 * heartbeats in the background.
 */
import assert from 'node:assert/strict';
import { buildBatch } from 'samsa-kafka/protocol';
import type { Requester, RequestOf } from '../../harness/raw/connection.ts';
import {
  coordinatorReady,
  countingTopology,
  joining,
  StreamsMember,
  settle,
} from '../../harness/raw/streams-member.ts';
import { until } from '../../harness/wait.ts';
import { RawMember } from './raw-member.ts';

const SESSION_MS = 900_000;
/** The timestamp of each partition's first record. Later records are one hour apart. */
const FIRST_TIMESTAMP = Date.UTC(2024, 0, 1);

/**
 * Broker settings that keep these groups' sessions from expiring and make Apache Kafka assign partitions immediately.
 */
export const sampleSettings = [
  ...['consumer', 'streams', 'share'].flatMap((type) => [
    `group.${type}.session.timeout.ms=${SESSION_MS}`,
    `group.${type}.max.session.timeout.ms=${SESSION_MS}`,
    `group.${type}.assignment.interval.ms=0`,
    `group.${type}.assignor.offload.enable=false`,
  ]),
  'group.streams.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=1',
  'share.coordinator.state.topic.num.partitions=1',
];

/**
 * Creates the topics `orders` (four partitions) and `bills` (one), with ten records per partition, and these groups:
 *
 * - `moving`: a consumer group whose first member has yet to revoke two partitions for the second
 * - `static`: a consumer group with the range assignor and a static member that has left temporarily
 * - `pattern`: a consumer group with a regex subscription
 * - `idle`: an empty consumer group
 * - `old`, `counts`, `workers`: a classic, a streams and a share group with one member each
 *
 * @returns the members of `moving` and `counts`
 */
export async function makeSampleGroups(request: Requester) {
  await fill(request, { orders: 4, bills: 1 });
  await coordinatorReady(request, 'moving');
  const commit = async (
    groupId: string,
    memberId: string,
    generationIdOrMemberEpoch: number,
    name: string,
    offsets: number[],
  ) => {
    const partitions = offsets.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset }));
    const body = { groupId, memberId, generationIdOrMemberEpoch, topics: [{ name, partitions }] };
    const { topics } = await request('OffsetCommit', 9, body);
    assert.deepEqual(new Set(topics[0]!.partitions.map(({ errorCode }) => errorCode)), new Set([0]));
  };
  const join = async (
    identity: RequestOf<'ConsumerGroupHeartbeat'>,
    subscription: typeof identity = { subscribedTopicNames: ['orders'] },
  ) => {
    const member = new RawMember(identity, request);
    await member.join(subscription);
    return member;
  };

  const first = await join({ groupId: 'moving', memberId: 'first', rackId: 'east' });
  await commit('moving', 'first', first.epoch, 'orders', [1, 2, 3, 4]);
  const second = await join({ groupId: 'moving', memberId: 'second' });
  await first.report();

  const ranged = { subscribedTopicNames: ['bills'], serverAssignor: 'range' };
  await (await join({ groupId: 'static', memberId: 'away', instanceId: 'one' }, ranged)).beat({ memberEpoch: -2 });

  const matcher = await join({ groupId: 'pattern', memberId: 'matcher' }, { subscribedTopicRegex: 'bil+s' });
  await until('the topics of the expression', async () => (await matcher.report()) && matcher.numPartitions === 1);

  const gone = await join({ groupId: 'idle', memberId: 'gone' }, { subscribedTopicNames: ['orders', 'bills'] });
  await commit('idle', 'gone', gone.epoch, 'orders', [5, 6, 7, 8]);
  await commit('idle', 'gone', gone.epoch, 'bills', [9]);
  await gone.beat({ memberEpoch: -1 });

  const classic = await joinClassic(request, 'old');
  await commit('old', classic.memberId, classic.generationId, 'bills', [2]);

  const counter = new StreamsMember(request, joining('counts', 'counter', countingTopology('counts', 'bills')));
  await settle(request, [counter]);
  await commit('counts', 'counter', counter.next.memberEpoch!, 'bills', [3]);

  let worker: RequestOf<'ShareGroupHeartbeat'> = { memberEpoch: 0, subscribedTopicNames: ['bills'] };
  await until('the partition of the share group', async () => {
    const response = await request('ShareGroupHeartbeat', 1, { groupId: 'workers', memberId: 'worker', ...worker });
    assert.equal(response.errorCode, 0);
    worker = { memberEpoch: response.memberEpoch };
    return response.assignment?.topicPartitions.length === 1;
  });
  return { first, second, counter };
}

async function fill(request: Requester, partitionCounts: Record<string, number>) {
  const records = buildBatch(
    Array.from({ length: 10 }, (_, at) => ({
      timestamp: FIRST_TIMESTAMP + at * 3_600_000,
      key: null,
      value: Buffer.from(`${at}`),
    })),
  );
  for (const [name, numPartitions] of Object.entries(partitionCounts)) {
    await request('CreateTopics', 7, { topics: [{ name, numPartitions, replicationFactor: 1 }], timeoutMs: 30_000 });
    for (let index = 0; index < numPartitions; index++) {
      const body = {
        acks: -1,
        timeoutMs: 30_000,
        transactionalId: null,
        topicData: [{ name, partitionData: [{ index, records }] }],
      };
      await until(`a leader of ${name}`, async () => {
        const { responses } = await request('Produce', 12, body);
        return responses[0]!.partitionResponses[0]!.errorCode === 0;
      });
    }
  }
}

async function joinClassic(request: Requester, groupId: string) {
  // ConsumerProtocol v0: a subscription to `bills` and an assignment of its partition 0, without user data.
  const metadata = Buffer.from('0000' + '00000001000562696c6c73' + 'ffffffff', 'hex');
  const assignment = Buffer.from('0000' + '00000001000562696c6c73' + '0000000100000000' + 'ffffffff', 'hex');
  const { memberId, generationId } = await request('JoinGroup', 3, {
    groupId,
    memberId: '',
    sessionTimeoutMs: SESSION_MS,
    rebalanceTimeoutMs: SESSION_MS,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata }],
  });
  await request('SyncGroup', 3, { groupId, memberId, generationId, assignments: [{ memberId, assignment }] });
  return { memberId, generationId };
}
