/** These test cases come from Apache Kafka's `AlterPartitionManagerTest`. */
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { AlteredTopic, PartitionAlterations } from '../../../src/broker/metadata/control/alter-partition.ts';
import { IsrChanges } from '../../../src/broker/replication/isr-changes.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const TOPIC = '7FPpPkkETgKu4FkSwtEJ3g';

function bench() {
  const clock = new SimulatedClock();
  const lines: string[] = [];
  const requests: {
    request: PartitionAlterations;
    response: (topics: AlteredTopic[]) => void;
    fail: (e: Error) => void;
  }[] = [];
  const changes = new IsrChanges({
    clock,
    logger: linesLogger(lines),
    brokerId: 1,
    brokerEpoch: () => 101,
    alterPartitions: (request) => new Promise((response, fail) => requests.push({ request, response, fail })),
  });
  const change = (partitionIndex: number) => ({
    topicId: TOPIC,
    partitionIndex,
    leaderEpoch: 1,
    partitionEpoch: 3,
    newIsr: [{ brokerId: 1, brokerEpoch: 101 }],
    name: `t-${partitionIndex}`,
    before: [1, 2],
  });
  /** Returns the partition numbers in each request that has been sent so far. */
  const sent = () =>
    requests.map(({ request }) => request.topics.flatMap(({ partitions }) => partitions.map((p) => p.partitionIndex)));
  return { clock, changes, change, requests, sent, lines };
}

function responseTo({ topics }: PartitionAlterations, error: ErrorName = 'NONE'): AlteredTopic[] {
  return topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map(({ partitionIndex, leaderEpoch, partitionEpoch, newIsr }) => {
      const isr = newIsr.map(({ brokerId }) => brokerId);
      const partition = {
        partition: partitionIndex,
        replicas: [1, 2],
        isr,
        leader: 1,
        leaderEpoch,
        partitionEpoch: partitionEpoch + 1,
        removingReplicas: [],
        addingReplicas: [],
        directories: [],
        leaderRecoveryState: 0,
        elr: [],
        lastKnownElr: [],
        formerReplicas: [],
        lossEpoch: -1,
      };
      return { partitionIndex, error, partition: error === 'NONE' ? partition : null };
    }),
  }));
}

describe('ISR changes', () => {
  it('are sent to the controller with one request in flight at a time', async () => {
    const { changes, change, requests, sent, lines } = bench();
    const altered = [0, 1, 2].map((index) => changes.alter(change(index)));
    expect(sent()).toEqual([[0]]);
    expect(requests[0]!.request).toMatchObject({ brokerId: 1, brokerEpoch: 101, topics: [{ topicId: TOPIC }] });
    requests[0]!.response(responseTo(requests[0]!.request));
    expect(await altered[0]).toMatchObject({ leaderEpoch: 1, partitionEpoch: 4, isr: [1] });
    await expect.poll(sent).toEqual([[0], [1, 2]]);
    requests[1]!.response(responseTo(requests[1]!.request));
    expect(await Promise.all(altered)).toHaveLength(3);
    expect(lines).toEqual([
      'broker 2 left the in-sync replicas of t-0',
      'broker 2 left the in-sync replicas of 2 partitions',
    ]);
  });

  it.each([
    ['INELIGIBLE_REPLICA', true],
    ['INVALID_UPDATE_VERSION', true],
    ['NOT_CONTROLLER', false],
    ['UNKNOWN_SERVER_ERROR', false],
  ] as const)(
    'that fail with %s are either retried or abandoned, depending on the error (fatal: %s)',
    async (error, isFinal) => {
      const { clock, changes, change, requests, sent } = bench();
      const altered = changes.alter(change(0));
      requests[0]!.response(responseTo(requests[0]!.request, error));
      if (isFinal) {
        await expect(altered).rejects.toMatchObject({ error });
        return;
      }
      await turn();
      await clock.advance(49);
      expect(sent()).toEqual([[0]]);
      await clock.advance(1);
      expect(sent()).toEqual([[0], [0]]);
      requests[1]!.response(responseTo(requests[1]!.request));
      await altered;
    },
  );

  it('are retried after 50 ms when the whole request fails, together with newly queued changes', async () => {
    const { clock, changes, change, requests, sent } = bench();
    void changes.alter(change(0));
    requests[0]!.fail(new KafkaError('STALE_BROKER_EPOCH', 'no'));
    await turn();
    await clock.advance(49);
    void changes.alter(change(1));
    expect(sent()).toEqual([[0]]);
    await clock.advance(1);
    expect(sent()).toEqual([[0], [0, 1]]);
  });

  it('are retried with increasing backoff while requests fail, and the backoff resets after a success', async () => {
    const { clock, changes, change, requests } = bench();
    const altered = changes.alter(change(0));
    const refusal = new KafkaError('CLUSTER_AUTHORIZATION_FAILED', 'no CLUSTER_ACTION');
    const refuseFor = async (ms: number) => {
      for (let i = 0; i < ms / 50; i++) {
        requests.at(-1)!.fail(refusal);
        await turn();
        await clock.advance(50);
      }
    };
    await refuseFor(60_000);
    expect(requests.length).toBeLessThan(15);
    await refuseFor(60_000);
    // The backoff is capped at ten seconds.
    expect(requests.length).toBeGreaterThan(15);
    expect(requests.length).toBeLessThan(21);
    await clock.advance(10_000);
    requests.at(-1)!.response(responseTo(requests.at(-1)!.request));
    await altered;
    const before = requests.length;
    void changes.alter(change(0));
    await expect.poll(() => requests.length).toBe(before + 1);
    requests.at(-1)!.fail(refusal);
    await turn();
    await clock.advance(50);
    expect(requests).toHaveLength(before + 2);
  });

  it('are not retried after stop()', async () => {
    const { clock, changes, change, requests, sent } = bench();
    void changes.alter(change(0));
    changes.stop();
    requests[0]!.fail(new KafkaError('NOT_CONTROLLER', 'no'));
    await turn();
    await clock.advance(1000);
    expect(sent()).toEqual([[0]]);
  });
});
