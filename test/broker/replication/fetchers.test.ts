/** Tests how partitions are assigned to fetcher connections. */
import { expect, it } from 'vitest';
import { Fetchers } from '../../../src/broker/replication/fetching/fetchers.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { Replicas, throttle } from './replicas.ts';

it('a lagging replica uses a separate connection until it is in sync', async () => {
  const replicas = await Replicas.open(2, { isr: [1] });
  const follower = replicas.get(2);
  let assigned: (partition: Partition) => void = () => {};
  const requests: string[] = [];
  new Fetchers({
    replicas: {
      all: function* () {
        yield follower;
      },
      onAssignment: (listener) => {
        assigned = listener;
      },
      throttles: {
        leader: throttle(replicas, 'leader', 2, () => Number.POSITIVE_INFINITY),
        follower: throttle(replicas, 'follower', 2, () => Number.POSITIVE_INFINITY),
      },
    },
    limits: {
      replicaFetchWaitMaxMs: 500,
      replicaFetchMinBytes: 1,
      replicaFetchResponseMaxBytes: 10_000,
      replicaFetchMaxBytes: 1000,
      replicaFetchBackoffMs: 1000,
    },
    localBrokerId: 2,
    brokerEpoch: () => 102,
    clock: replicas.clock,
    logger: silentLogger,
    release: () => {},
    fetchersPerLeader: () => 1,
    connect: (leaderId, fetcher) => ({
      fetch: () => {
        requests.push(`${leaderId}: ${fetcher}`);
        return new Promise(() => {});
      },
      tieredLeader: () => Promise.reject(new Error('no topic is tiered')),
      leaderLog: () => Promise.reject(new Error('nobody asked for it')),
    }),
  });
  const turn = async () => {
    for (let turns = 0; turns < 10; turns++) await replicas.clock.advance(0);
  };
  await turn();
  expect(requests).toEqual(['1: 0 (behind)']);
  replicas.update({ isr: [1, 2] });
  assigned(follower);
  await turn();
  expect(requests).toEqual(['1: 0 (behind)', '1: 0']);
  assigned(follower);
  await turn();
  expect(requests).toHaveLength(2);
});
