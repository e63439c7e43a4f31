/**
 * Runs a real partition leader and controller, while the test itself acts as the follower. The follower, broker 2,
 * exists only in the metadata.
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import type { MetricFamily } from '../../../src/common/metrics/metric-family.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { registerSecondBroker, SECOND, UUIDS } from '../../support/second-broker.ts';
import { startTestBrokerOn, WITH_CONTROLLER } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { batch, NOW, produced as sequenced } from '../log/fixture.ts';

const PREFERRED = 0;
const SHORT_LAG = { 'replica.lag.time.max.ms': '300', 'replica.fetch.wait.max.ms': '300' };
const SHORT_TIMEOUT_MS = 20;
const LATEST = -1;
const EARLIEST = -2;

async function withFollower(settings: Record<string, string> = {}, configs: Record<string, string> = {}) {
  const clock = new StoppedClock();
  const samsa = await startTestBrokerOn(clock, {
    ...WITH_CONTROLLER,
    'broker.session.timeout.ms': '3600000',
    ...settings,
  });
  const controller = await samsa.connect('CONTROLLER');
  const brokerEpoch = await registerSecondBroker(controller, samsa.broker.clusterId);
  // Report a metadata offset far ahead of the log; otherwise shutdown would wait for this broker to catch up.
  const heartbeat = { brokerId: SECOND, brokerEpoch, currentMetadataOffset: 1_000_000 };
  expect(await controller.request(api.brokerHeartbeat, 1, heartbeat)).toMatchObject({ isFenced: false });
  const client = await samsa.connect();
  const follower = await samsa.connect();
  const { topics } = await client.request(api.createTopics, 7, {
    topics: [
      {
        name: 'orders',
        numPartitions: -1,
        replicationFactor: -1,
        assignments: [0, 1].map((partitionIndex) => ({ partitionIndex, brokerIds: [1, SECOND] })),
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      },
    ],
  });
  expect(topics[0]!.errorCode).toBe(ErrorCode.NONE);
  const { topicId } = topics[0]!;
  const produceTo = async (partitions: readonly number[], timeoutMs: number) => {
    const { responses } = await client.request(api.produce, 9, {
      acks: -1,
      timeoutMs,
      topicData: [{ name: 'orders', partitionData: partitions.map((index) => ({ index, records: batch(['v']) })) }],
    });
    return responses[0]!.partitionResponses;
  };
  const produce = async (timeoutMs = 30_000) => (await produceTo([0], timeoutMs))[0]!;
  /** Fetches as a follower that has all records before `fetchOffset`. */
  const follow = async (fetchOffset: number, logStartOffset = 0, followed = topicId) => {
    const wanted = { partition: 0, fetchOffset, logStartOffset, partitionMaxBytes: 1 << 20 };
    const { responses } = await follower.request(api.fetch, 17, {
      maxWaitMs: 0,
      minBytes: 1,
      sessionEpoch: -1,
      replicaState: { replicaId: SECOND, replicaEpoch: brokerEpoch },
      topics: [{ topicId: followed, partitions: [wanted] }],
    });
    return responses[0]!.partitions[0]!;
  };
  const reassign = async (...replicas: number[]) => {
    const { errorCode } = await controller.request(api.alterPartitionReassignments, 0, {
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas }] }],
    });
    expect(errorCode).toBe(ErrorCode.NONE);
  };
  /**
   * Waits until the request is blocked on the follower, then advances the clock by `SHORT_TIMEOUT_MS` so that the
   * request times out.
   */
  const timingOut = async <T>(request: Promise<T>): Promise<T> => {
    const isParked = async () => (await samsa.broker.metrics()).some(hasParked);
    await expect.poll(isParked, { interval: 5 }).toBe(true);
    await clock.advance(SHORT_TIMEOUT_MS);
    return request;
  };
  /** Makes one of the two brokers the preferred leader, and elects it. */
  const elect = async (first: number, second: number) => {
    await reassign(first, second);
    const elected = await controller.request(api.electLeaders, 2, {
      electionType: PREFERRED,
      topicPartitions: [{ topic: 'orders', partitions: [0] }],
    });
    expect(elected.replicaElectionResults[0]!.partitionResult[0]!.errorCode).toBe(ErrorCode.NONE);
  };
  return { samsa, client, follower, clock, timingOut, produce, produceTo, follow, reassign, elect };
}

function hasParked({ name, samples }: MetricFamily): boolean {
  return name.endsWith('purgatorysize') && [...samples].some(({ value }) => value > 0);
}

async function topicIdOf(client: RawClient): Promise<string> {
  return (await client.request(api.metadata, 12, { topics: [{ name: 'orders' }] })).topics[0]!.topicId;
}

describe('an idempotent producer with three requests in flight', () => {
  it.each([
    { software: 'samsa', baseOffsets: [0, 1, 2], outcome: 'has all of them appended if the follower is Samsa' },
    // Apache Kafka's replica fetcher does not identify itself.
    { software: undefined, baseOffsets: [0, -1, -1], outcome: 'leaves one batch for Apache Kafka to deduplicate' },
  ])('$outcome', async ({ software, baseOffsets }) => {
    const { client, follower, follow, elect } = await withFollower();
    if (software !== undefined) {
      await follower.request(api.apiVersions, 3, { clientSoftwareName: software, clientSoftwareVersion: '1' });
    }
    await follow(0);
    const responses = [0, 1, 2].map(async (sequence) => {
      const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: sequenced(7, sequence, ['v']) }] }];
      const response = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
      return response.responses[0]!.partitionResponses[0]!;
    });
    const appendedCount = async () => [...batches((await follow(0)).records ?? Buffer.alloc(0))].length;
    await expect.poll(appendedCount).toBeGreaterThan(Math.max(...baseOffsets));
    await elect(SECOND, 1);
    expect(await Promise.all(responses)).toMatchObject(
      baseOffsets.map((baseOffset) => ({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, baseOffset })),
    );
  });
});

it("a broker's delivery does not wait for an earlier one to a partition whose follower has stalled", async () => {
  const { client, follow, timingOut } = await withFollower();
  const responses = [1, 0].map((index) => {
    const topicData = [{ name: 'orders', partitionData: [{ index, records: sequenced(7 + index, 0, ['v']) }] }];
    const request = { transactionalId: UUIDS.incarnation, acks: -1, timeoutMs: SHORT_TIMEOUT_MS, topicData };
    return client.request(api.produce, 9, request, `broker-${SECOND}`);
  });
  await expect.poll(async () => (await follow(0)).records?.length).toBeGreaterThan(0);
  await follow(1);
  const results = await timingOut(Promise.all(responses));
  expect(results.map((result) => result.responses[0]!.partitionResponses[0]!.errorCode)).toEqual([
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NONE,
  ]);
});

describe('a partition with a follower', () => {
  it('acknowledges acks=all writes and exposes records to consumers only after the follower has replicated them', async () => {
    const { samsa, produce, follow } = await withFollower();
    const consumer = await samsa.connect();
    const consume = async () => {
      const { responses } = await consumer.request(api.fetch, 12, {
        maxWaitMs: 0,
        sessionEpoch: -1,
        topics: [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }],
      });
      const { highWatermark, records } = responses[0]!.partitions[0]!;
      return [highWatermark, [...batches(records ?? Buffer.alloc(0))].length];
    };
    const produced = produce();
    await expect.poll(async () => (await follow(0)).records?.length).toBeGreaterThan(0);
    expect(await consume()).toEqual([0, 0]);
    await follow(1);
    expect(await produced).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 0 });
    expect(await consume()).toEqual([1, 1]);
  });

  it('reports the base offset of the appended records even if the Produce request fails with REQUEST_TIMED_OUT', async () => {
    const { produce, timingOut } = await withFollower();
    for (const baseOffset of [0, 1]) {
      expect(await timingOut(produce(SHORT_TIMEOUT_MS))).toMatchObject({
        errorCode: ErrorCode.REQUEST_TIMED_OUT,
        baseOffset,
        logStartOffset: 0,
      });
    }
  });

  it("fails a Produce request with REQUEST_TIMED_OUT if the request's timeout is 0", async () => {
    const { produceTo } = await withFollower();
    const errors = (await produceTo([0, 1], 0)).map(({ errorCode }) => errorCode);
    expect(errors).toEqual([ErrorCode.REQUEST_TIMED_OUT, ErrorCode.REQUEST_TIMED_OUT]);
  });

  it('rejects acks=all while the ISR is smaller than min.insync.replicas', async () => {
    const { client, clock, produce, follow, timingOut } = await withFollower(SHORT_LAG, { 'min.insync.replicas': '2' });
    const isr = async () => {
      const { topics } = await client.request(api.metadata, 12, { topics: [{ name: 'orders' }] });
      return topics[0]!.partitions[0]!.isrNodes;
    };
    // The follower does not replicate the write, and drops out of the ISR.
    expect((await timingOut(produce(SHORT_TIMEOUT_MS))).errorCode).toBe(ErrorCode.REQUEST_TIMED_OUT);
    await clock.advance(600);
    await expect.poll(isr).toEqual([1]);
    expect((await produce()).errorCode).toBe(ErrorCode.NOT_ENOUGH_REPLICAS);
    await follow(1);
    await expect.poll(isr).toEqual([1, SECOND]);
    const produced = produce();
    await expect.poll(async () => (await follow(1)).records?.length).toBeGreaterThan(0);
    await follow(2);
    expect(await produced).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 1 });
  });

  it('rejects transaction state changes while the ISR is smaller than min.insync.replicas', async () => {
    const { samsa, client, clock, follow } = await withFollower({
      ...SHORT_LAG,
      'transaction.state.log.replication.factor': '2',
    });
    const topic = {
      name: '__transaction_state',
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: [1, SECOND] }],
      configs: [{ name: 'min.insync.replicas', value: '2' }],
    };
    const { topics } = await client.request(api.createTopics, 7, { topics: [topic] });
    await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['payments'] });
    const init = { transactionalId: 'payments', transactionTimeoutMs: 60_000 };
    // The follower does not replicate the write, and drops out of the ISR.
    const waiting = (await samsa.connect()).request(api.initProducerId, 5, init);
    await expect.poll(async () => (await follow(0, 0, topics[0]!.topicId)).records?.length).toBeGreaterThan(0);
    await clock.advance(600);
    await expect
      .poll(
        async () => (await client.request(api.metadata, 12, { topics: [topic] })).topics[0]!.partitions[0]!.isrNodes,
      )
      .toEqual([1]);
    const refused = await client.request(api.initProducerId, 5, init);
    expect(refused.errorCode).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    await follow(1, 0, topics[0]!.topicId);
    expect(await waiting).toMatchObject({ errorCode: ErrorCode.NONE, producerEpoch: 0 });
  });

  it('completes DeleteRecords only after the follower has deleted the records', async () => {
    const { client, produce, follow, timingOut } = await withFollower();
    const produced = produce();
    await expect.poll(async () => (await follow(0)).records?.length).toBeGreaterThan(0);
    await follow(1);
    await produced;
    const deleteAll = async (timeoutMs: number) => {
      const { topics } = await client.request(api.deleteRecords, 2, {
        topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: -1 }] }],
        timeoutMs,
      });
      return topics[0]!.partitions[0]!;
    };
    expect(await timingOut(deleteAll(SHORT_TIMEOUT_MS))).toMatchObject({
      errorCode: ErrorCode.REQUEST_TIMED_OUT,
      lowWatermark: 0,
    });
    const deleted = deleteAll(30_000);
    expect((await follow(1)).logStartOffset).toBe(1);
    await follow(1, 1);
    expect(await deleted).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 1 });
  });

  it("returns OFFSET_NOT_AVAILABLE for offset lookups after a leader change, until the new leader's records are committed (MonotonicOffsetsAfterLeaderChange)", async () => {
    const { samsa, produce, follow, elect } = await withFollower();
    const client = await samsa.connect();
    const offsetOf = async (timestamp: number, replicaId = -1, version = 11) => {
      const { topics } = await client.request(api.listOffsets, version, {
        replicaId,
        topics: [
          { name: 'orders', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: BigInt(timestamp) }] },
        ],
      });
      const { errorCode, offset } = topics[0]!.partitions[0]!;
      return errorCode === ErrorCode.NONE ? offset : errorCode;
    };
    const produced = produce();
    await expect.poll(async () => (await follow(0)).records?.length).toBeGreaterThan(0);
    expect(await offsetOf(LATEST)).toBe(0);
    await elect(SECOND, 1);
    expect((await produced).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await offsetOf(LATEST)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await elect(1, SECOND);
    await expect.poll(() => offsetOf(LATEST)).toBe(ErrorCode.OFFSET_NOT_AVAILABLE);
    expect(await offsetOf(LATEST, -1, 4)).toBe(ErrorCode.LEADER_NOT_AVAILABLE);
    expect(await offsetOf(NOW)).toBe(ErrorCode.OFFSET_NOT_AVAILABLE);
    expect(await offsetOf(EARLIEST)).toBe(0);
    expect(await offsetOf(LATEST, SECOND)).toBe(1);
    await follow(1);
    expect([await offsetOf(LATEST), await offsetOf(NOW)]).toEqual([1, 0]);
  });

  it('is removed from a broker after being reassigned away from it, and that broker can still tell clients who the leader is', async () => {
    const { samsa, client, follow, reassign } = await withFollower();
    const consumer = await samsa.connect();
    const waiting = consumer.request(api.fetch, 16, {
      maxWaitMs: NEVER_MS,
      minBytes: 1,
      sessionEpoch: -1,
      topics: [{ topicId: await topicIdOf(client), partitions: [{ partition: 0, partitionMaxBytes: 1000 }] }],
    });
    await follow(0);
    await reassign(SECOND);
    // The leader details in the response come from broker 2's registration.
    const leader = { currentLeader: { leaderId: SECOND, leaderEpoch: 1 }, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    const endpoints = [{ nodeId: SECOND, host: 'two', port: 9092 }];
    const fetched = await waiting;
    expect([fetched.responses[0]!.partitions[0], fetched.nodeEndpoints]).toMatchObject([leader, endpoints]);
    const { responses, nodeEndpoints } = await client.request(api.produce, 10, {
      acks: 1,
      timeoutMs: NEVER_MS,
      topicData: [{ name: 'orders', partitionData: [{ index: 0, records: batch(['v']) }] }],
    });
    expect([responses[0]!.partitionResponses[0], nodeEndpoints]).toMatchObject([leader, endpoints]);
    const logs = async () => {
      const { results } = await client.request(api.describeLogDirs, 4, { topics: null });
      return results[0]!.topics.flatMap(({ partitions }) => partitions.map(({ partitionIndex }) => partitionIndex));
    };
    await expect.poll(logs).toEqual([1]);
  });

  it('completes delayed requests immediately when the broker shuts down', async () => {
    const { samsa, produce, follow } = await withFollower();
    const produced = produce();
    await expect.poll(async () => (await follow(0)).records?.length).toBeGreaterThan(0);
    const stopped = samsa.broker.stop();
    expect((await produced).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await stopped;
  });
});
