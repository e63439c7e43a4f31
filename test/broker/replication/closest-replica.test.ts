/** Tests replica selection against the rules of Apache Kafka's `RackAwareReplicaSelector`. */
import { expect, it } from 'vitest';
import { closestReplica } from '../../../src/broker/replication/closest-replica.ts';
import { values } from '../log/fixture.ts';
import { Replicas } from './replicas.ts';

const PLACE = { rack: 'here', listenerName: 'CLIENTS' };

/**
 * Creates a partition with ten records on its leader, broker 1. The followers, brokers 2, 3 and 4, have replicated 5, 7
 * and 7 of those records, respectively.
 */
async function followers(racks: readonly string[]): Promise<Replicas> {
  const replicas = await Replicas.open(4);
  const endpoints = [{ name: PLACE.listenerName, host: 'a', port: 1, securityProtocol: 0 }];
  racks.forEach((rack, index) => void replicas.broker(index + 1, { rack, endpoints }));
  for (const value of values('v', 10)) await replicas.append(value);
  for (const [id, fetchOffset] of [
    [2, 5],
    [3, 7],
    [4, 7],
  ] as const) {
    await replicas.fetch(id, { fetchOffset });
  }
  return replicas;
}

const closest = ({ leader, brokers }: Replicas, offset = 0) => closestReplica(leader, offset, PLACE, brokers);

it('a consumer reads from the leader if the leader is in its rack, or if its rack has no replica', async () => {
  expect(closest(await followers(['here', 'here', 'here', 'here']))).toBeUndefined();
  expect(closest(await followers(['there', 'there', 'there', 'there']))).toBeUndefined();
});

it('a consumer reads from the most up-to-date replica in its rack', async () => {
  const replicas = await followers(['there', 'here', 'here', 'there']);
  expect(closest(replicas)).toBe(3);
  expect(closest(await followers(['there', 'here', 'here', 'here']))).toBe(4);
});

it('a consumer is not redirected to a replica that does not have the requested offset, is out of sync, or is unreachable', async () => {
  const replicas = await followers(['there', 'here', 'there', 'there']);
  expect([closest(replicas, 5), closest(replicas, 6)]).toEqual([2, undefined]);
  replicas.broker(2, { fenced: true });
  expect(closest(replicas)).toBeUndefined();
  replicas.broker(2, { fenced: false, endpoints: [] });
  expect(closest(replicas)).toBeUndefined();
  const behind = await followers(['there', 'here', 'there', 'there']);
  behind.update({ isr: [1, 3, 4] });
  expect(closest(behind)).toBeUndefined();
});
