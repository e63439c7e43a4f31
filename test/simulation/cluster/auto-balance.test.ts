/**
 * Tests `samsa.auto.balance` and reassignments while failures occur. To run more random scenarios, use `npm run
 * test:simulation -- balancing --seeds 100`.
 */

import { expect, test } from 'vitest';
import { balanceCluster } from '../../../src/admin/balance.ts';
import type { RunEvent } from '../../../src/admin/changes/change.ts';
import { prepareCancellation } from '../../../src/admin/manual-reassignments.ts';
import { removeNode } from '../../../src/admin/nodes/removal.ts';
import { planReplacement, replaceNode } from '../../../src/admin/nodes/replacement.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { applied } from '../../support/changes.ts';
import { reassign } from '../../support/reassign.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import {
  GrowingCluster,
  INTERVAL_MS,
  LOST_MS,
  loginOf,
  ORDERS,
  SECURED,
  TIMEOUT_MS,
  threeNodes,
} from './growing-cluster.ts';
import { runBalancing } from './run-balancing.ts';

const long = { tags: 'long' };
const OFF = { 'samsa.auto.balance': 'false' };
const SLOW = { 'samsa.auto.balance.bytes.per.second': '1' };
const assignment = (world: GrowingCluster): string[] => world.partitions.map(({ replicas }) => replicas.join());
const sorted = (ids: string): string => ids.split(',').sort().join();

/** Creates the options for a command, and collects the findings that the command reports. */
function command(bytesPerSecond: number) {
  const told: string[] = [];
  const onEvent = (event: RunEvent): void => void (event.type === 'finding' && told.push(event.finding.text));
  return { told, bytesPerSecond, signal: new AbortController().signal, onEvent, sampleMs: 0 };
}

test(
  'new brokers receive their share of the replicas, and a permanently failed broker is replaced',
  forSeeds(1),
  async () => {
    await overSeeds(1, runBalancing);
  },
);

test('once enabled, balancing works with SASL, ACLs and a controller-only node', long, async () => {
  const world = new GrowingCluster(1, [9], { ...OFF, ...SECURED }, loginOf('node'));
  world.join(9, 'controller');
  for (const id of [1, 2, 3]) world.join(id);
  await world.serves(1, 2, 3);
  await world.createOrders(4);
  world.join(4);
  await world.run(5 * INTERVAL_MS);
  expect(world.replicasOn(4)).toBe(0);
  expect(await world.status()).toEqual([]);
  await world.configure('samsa.auto.balance', 'true');
  await world.evenOn(1, 2, 3, 4);
  await world.run(3 * INTERVAL_MS);
  expect(await world.status()).toEqual(['automatic balancing has nothing to move']);
  expect(world.lines).toContain('automatic balancing has 3 reassignments remaining: uneven replicas');
});

test('a new controller resumes the reassignments, and cancels them when balancing is disabled', long, async () => {
  const world = await threeNodes(1, 4, SLOW);
  const before = assignment(world);
  // Balancing does not change a throttle rate that an operator has set.
  await world.configure('leader.replication.throttled.rate', '2', 1);
  world.join(4);
  await world.until('moves begin', () => world.isMoving, TIMEOUT_MS);
  const { controllerId } = world.image!;
  await world.stop(controllerId);
  world.start(world.machine(controllerId));
  await world.serves(controllerId);
  await world.run(INTERVAL_MS);
  expect(await world.status()).toEqual(['automatic balancing is resuming 3 reassignments']);
  await world.configure('samsa.auto.balance', 'false');
  await world.run(2 * INTERVAL_MS);
  expect(assignment(world).map(sorted)).toEqual(before.map(sorted));
  expect(world.leftovers).toEqual(['4:1 leader.replication.throttled.rate=2']);
});

test.for(['keep running', 'restart'])(
  'a broker that was down when its reassignments completed has its throttle removed when it returns, if the others %s',
  long,
  async (others) => {
    const world = await threeNodes(1, 4, { ...SLOW, 'samsa.auto.balance.lost.broker.ms': '-1' });
    world.join(4);
    await world.until('moves begin', () => world.isMoving, TIMEOUT_MS);
    await world.stop(4);
    await world.until('the moves are given up', () => !world.isMoving, TIMEOUT_MS);
    await world.configure('samsa.balance.excluded.brokers', '4');
    await world.run(2 * INTERVAL_MS);
    expect(world.leftovers.map((each) => each.slice(0, 3)).sort()).toEqual(['4: ', '4:4', '4:4']);
    // A later batch with the same rate would remove the throttle as its own.
    await world.configure('samsa.auto.balance.bytes.per.second', '20000');
    for (const id of others === 'restart' ? [1, 2, 3] : []) {
      await world.stop(id);
      world.start(world.machine(id));
      await world.serves(id);
    }
    world.start(world.machine(4));
    await world.until('the rate is removed', () => world.leftovers.length === 0, 10 * INTERVAL_MS);
  },
);

test(
  'balancing pauses while a broker is down, and does not interfere with cordoned brokers or manual reassignments',
  long,
  async () => {
    const world = await threeNodes(1, 4);
    const before = assignment(world);
    await world.stop(3);
    world.join(4);
    await world.run(LOST_MS / 2);
    expect(await world.status()).toEqual([expect.stringContaining('is waiting until broker 3 is back')]);
    await world.configure('cordoned.log.dirs', '/data', 4);
    world.start(world.machine(3));
    await world.serves(3);
    await world.run(4 * INTERVAL_MS);
    expect(assignment(world)).toEqual(before);
    expect(await world.status()).toEqual(['automatic balancing has nothing to move']);

    const lopsided = world.partitions.map(({ partition, replicas }) => ({
      partitionIndex: partition,
      replicas: [2, ...replicas.filter((id) => id !== 2).reverse()],
    }));
    await world.finish(reassign(world.client, ORDERS, lopsided));
    await world.run(4 * INTERVAL_MS);
    expect(assignment(world)).toEqual(lopsided.map(({ replicas }) => replicas.join()));
    await world.configure('samsa.auto.balance.rest.ms', '0');
    const preferred = () => new Set(world.partitions.map(({ replicas }) => replicas[0]));
    await world.until('the leaders are spread', () => preferred().size === 3, TIMEOUT_MS);
  },
);

test('balancing assigns no replicas to a broker that is being removed', long, async () => {
  const world = await threeNodes(1, 4, { 'samsa.auto.balance.rest.ms': '0' });
  world.join(4);
  await world.evenOn(1, 2, 3, 4);
  expect(await world.finish(removeNode(world.client, 4, { ...command(1e6), wait: false }))).toBe('empty');
  await world.run(4 * INTERVAL_MS);
  expect(world.replicasOn(4)).toBe(0);
  expect(await world.status()).toContain('these brokers are excluded from balancing: 4');
  await world.stop(4);
  await world.finish(removeNode(world.client, 4, { ...command(1e6), wait: false }));
  expect(await world.status()).toEqual([expect.stringMatching(/^automatic/)]);
});

test.for(['dies', 'fills up'])('manual balancing cancels reassignments to a broker that %s', long, async (trouble) => {
  const world = await threeNodes(1, 4, OFF);
  const machine = world.join(4);
  machine.disk.capacityBytes = 2 ** 30;
  await world.serves(4);
  const options = command(1);
  const balancing = balanceCluster(world.client, options);
  await world.until('moves begin', () => world.isMoving, TIMEOUT_MS);
  await world.run(INTERVAL_MS);
  if (trouble === 'dies') machine.kill();
  else {
    const { totalBytes, usableBytes } = await world.finish(machine.disk.space('/data'));
    machine.disk.capacityBytes = Math.round(1.07 * (totalBytes - usableBytes));
  }
  await world.finish(balancing);
  const why = trouble === 'dies' ? 'broker 4 is down' : 'the disk of broker 4 is full';
  expect(options.told).toEqual([expect.stringContaining(`was not moved: ${why}`)]);
  await world.evenOn(1, 2, 3);
  expect(world.leftovers.filter((each) => !each.startsWith('4:4 '))).toEqual([]);
});

test('a reassignment is not cancelled if the partition depends on the newly added replica', long, async () => {
  const world = await threeNodes(1, 1, OFF);
  for (const id of [4, 5]) world.join(id);
  await world.serves(4, 5);
  await world.stop(5);
  await world.finish(reassign(world.client, ORDERS, [{ partitionIndex: 0, replicas: [1, 4, 5] }]));
  await world.until('broker 4 is in sync', () => world.partitions[0]!.isr.includes(4), TIMEOUT_MS);
  await world.stop(3);
  const cancel = () => world.finish(applied(world.client, prepareCancellation(world.client, { topics: [] })));
  expect(await cancel()).toMatchObject({ moves: [], spared: [{}] });
  world.start(world.machine(3));
  await world.until('broker 3 is in sync', () => world.partitions[0]!.isr.includes(3), TIMEOUT_MS);
  await world.run(INTERVAL_MS);
  expect(await cancel()).toMatchObject({ moves: [{}], spared: [] });
});

test('a voter that lost its disk rejoins the quorum and gets its replicas back', long, async () => {
  const world = await threeNodes(1, 4, OFF);
  const check = world.load();
  await expect(world.finish(planReplacement(world.client, 7))).rejects.toThrow('the cluster has no node 7');
  await world.stop(3);
  world.machine(3).disk.copyFrom(new MemoryFileSystem({ random: world.random }));
  const plan = () => world.finish(planReplacement(world.client, 3));
  expect(await plan()).toMatchObject({ isRunning: false, needsVote: true, replicas: 4 });
  const replacing = replaceNode(world.client, 3, command(1e6));
  world.start(world.machine(3));
  await world.finish(replacing);
  expect(await plan()).toMatchObject({ isRunning: true, needsVote: false, replicas: 0 });
  expect(world.leftovers).toEqual([]);
  // Stop node 1, so that the quorum needs the new voter to form a majority and acks=all writes depend on the new
  // replicas.
  await world.stop(1);
  await world.configure('samsa.auto.balance', 'false');
  await check();
});
