/**
 * Simulates a self-balancing cluster: brokers join, one node crashes during the reassignments, and one is lost
 * permanently.
 */
import { ClusterHistory } from '../../../src/broker/balancing/cluster-history.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { Timeout } from '../world.ts';
import { TIMEOUT_MS, threeNodes } from './growing-cluster.ts';
import { plantedBugs } from './planted-bugs.ts';

/** Bugs that are deliberately injected to verify that `runBalancing` detects them. */
export const plantedBalancingBugs = {
  'a new replica is in sync before it has the records': {
    run: runBalancing,
    violation: /lost write/,
    plant: plantedBugs['the high watermark is ahead of the in-sync replicas'].plant,
  },

  'a lost broker is not replaced': {
    run: runBalancing,
    violation: /the lost broker \d still has replicas/,
    plant: () => replace(ClusterHistory.prototype, 'downMs', () => () => new Map()),
  },
} satisfies PlantedBugs;

/** Runs the balancing simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runBalancing(seed: number): Promise<void> {
  const world = await threeNodes(seed, 8, {
    'samsa.auto.balance.bytes.per.second': '20000',
    'samsa.auto.balance.rest.ms': '3000',
  });
  const check = world.load();
  // Only one node fails at a time, so every partition must always have at least two in-sync replicas.
  world.always(() => {
    const short = world.partitions.find(({ isr }) => isr.length < 2);
    if (short !== undefined) throw new Violation(`partition ${short.partition} has only ${short.isr} in sync`);
  });
  /** Picks the node to fail. Half of the time it picks the active controller, because that node runs the balancer. */
  const victim = (ids: readonly number[]): number => {
    const { controllerId } = world.image!;
    return ids.includes(controllerId) && world.chance(0.5) ? controllerId : world.pick(ids)!;
  };
  const ids = [1, 2, 3, 4, 5];
  world.join(4);
  await world.run(world.between([0, 3000]));
  world.join(5);
  await world.serves(...ids);
  await world.until('moves begin', () => world.isMoving || world.replicasOn(5) > 0, TIMEOUT_MS);
  await world.run(world.between([0, 500]));
  const crashed = victim(ids);
  world.crash(world.machine(crashed));
  await world.serves(...ids);
  await world.evenOn(...ids);

  const lost = victim(ids);
  world.tell(`node${lost} is lost`);
  world.machine(lost).losePower();
  await world
    .until('its replicas move', () => world.replicasOn(lost) === 0, TIMEOUT_MS)
    .catch((failure) => {
      throw failure instanceof Timeout ? new Violation(`the lost broker ${lost} still has replicas`) : failure;
    });
  await world.evenOn(...ids.filter((id) => id !== lost));
  // Ignore the permanently failed broker, because a broker's configs can be changed only while it is running.
  // The balancer must remember its rate for as long as it has one.
  const isOnLost = (each: string): boolean => each.startsWith(`4:${lost} `);
  const isRemembered = (each: string): boolean => each.includes('balance.rates') && world.leftovers.some(isOnLost);
  const leftovers = (): string[] => world.leftovers.filter((each) => !isOnLost(each) && !isRemembered(each));
  await world
    .until('the throttles are removed', () => leftovers().length === 0, TIMEOUT_MS)
    .catch(() => {
      throw new Violation(`left behind: ${leftovers().join(', ')}`);
    });
  await check();
}
