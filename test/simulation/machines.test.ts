/** Tests clusters of several machines, each of which runs `samsa start --brokers N` (ADR 0061). */
import { expect, test } from 'vitest';
import { prepareVoterAddition, prepareVoterRemoval } from '../../src/admin/nodes/controllers.ts';
import { topicConfigs } from '../../src/client/resources/configs.ts';
import * as api from '../support/apis.ts';
import { Machines } from './machines.ts';
import { forSeeds, overSeeds } from './seeds.ts';

const LOST_MS = 15_000;
const set = [`samsa.auto.voters.lost.ms=${LOST_MS}`];
/** A period that is long enough for the cluster to adjust its set of voters. */
const WHILE_MS = 7000;

async function threeMachines(seed: number): Promise<Machines> {
  const world = new Machines(seed);
  await world.up('a', { brokers: 1, host: 'a', set });
  for (const name of ['b', 'c']) await world.up(name, { brokers: 1, join: 'a', set });
  await world.run(WHILE_MS);
  return world;
}

test('a cluster started on localhost grows to three machines, and spreads its voters and new replicas across them', async () => {
  const world = new Machines(1);
  await world.up('a', { brokers: 3 });
  world.launch('b', { brokers: 2, host: 'b', join: 'a' });
  await world.run(1000);
  expect(world.lines.join('\n')).toMatch(/cannot join the cluster at a:9093.* restarted with --host a\./);
  world.machine('a').kill();
  expect(await world.up('a', { brokers: 3, host: 'a' })).toEqual([1, 2, 3]);
  expect(await world.nodesOf('b')).toEqual([201, 202]);
  await world.run(WHILE_MS);
  expect(await world.voters('b')).toEqual(['a', 'a', 'a']);
  await world.create('b', 'early', [{ name: 'min.insync.replicas', value: '2' }]);
  expect(await world.findings('b')).toEqual(
    expect.arrayContaining([
      'losing machine a would stop the quorum: it has 3 of 3 voters',
      'losing machine a would stop 1 topic: early',
    ]),
  );

  expect(await world.up('c', { brokers: 1, join: 'b' })).toEqual([301]);
  await world.run(WHILE_MS);
  expect(await world.voters('c')).toEqual(['a', 'b', 'c']);
  expect(await world.create('c', 'late')).toEqual(['abc', 'abc', 'abc', 'abc']);
  expect((await world.findings('c')).filter((text) => !text.endsWith('1 topic: early'))).toEqual([]);
  world.machine('a').losePower();
  await world.run(WHILE_MS);
  expect(await world.create('b', 'without-a')).toHaveLength(4);
});

test('a three-machine cluster requires two in-sync replicas by default, and reports topics that require only one', async () => {
  const world = await threeMachines(9);
  await world.create('b', 'usual');
  await world.create('b', 'chosen', [{ name: 'min.insync.replicas', value: '1' }]);
  const minIsrs = await world.ask('b', async (cluster) => {
    const link = await cluster.any();
    await link.send(api.createTopics, { topics: [{ name: 'pair', numPartitions: 1, replicationFactor: 2 }] });
    const dryRun = { topics: [{ name: 'planned', numPartitions: 1, replicationFactor: -1 }], validateOnly: true };
    const { topics } = await link.send(api.createTopics, dryRun);
    expect(topics[0]!.configs).toContainEqual(expect.objectContaining({ name: 'min.insync.replicas', value: '2' }));
    // This request causes __consumer_offsets to be created.
    await link.send(api.findCoordinator, { coordinatorKeys: ['group'] });
    await world.sleep(1000);
    return topicConfigs(link, ['usual', 'chosen', 'pair', '__consumer_offsets'], 'min.insync.replicas');
  });
  expect(Object.fromEntries(minIsrs)).toEqual({ usual: '2', chosen: '1', pair: '1', __consumer_offsets: '2' });
  expect(await world.findings('b')).toEqual([
    'with min.insync.replicas=1, a single broker may acknowledge writes to 1 topic: chosen',
  ]);
});

test('machines that join concurrently get distinct node IDs, and keep those IDs when restarted without command-line options', async () => {
  const world = new Machines(2);
  await world.up('a', { brokers: 1, host: 'a' });
  const names = ['b', 'c', 'd'];
  for (const name of names) world.launch(name, { brokers: 1, join: 'a' });
  const ids: number[][] = [];
  for (const name of names) ids.push(await world.nodesOf(name));
  expect(ids.flat().sort()).toEqual([201, 301, 401]);
  for (const machine of world.machines) machine.losePower();
  world.launch('b', { brokers: 2 });
  for (const name of ['a', 'c', 'd']) world.launch(name);
  expect(await world.nodesOf('b')).toEqual([ids[0]![0], ids[0]![0]! + 1]);
  expect(await world.nodesOf('c')).toEqual(ids[1]);
});

test('a failed voter stays in the quorum until another machine can replace it, and becomes a standby controller if it returns later', async () => {
  const world = await threeMachines(3);
  world.machine('a').losePower();
  await world.run(LOST_MS + WHILE_MS);
  expect(await world.voters('b')).toEqual(['a', 'b', 'c']);
  await world.up('d', { brokers: 1, join: 'c', set });
  await world.run(WHILE_MS);
  expect(await world.voters('b')).toEqual(['b', 'c', 'd']);

  expect(await world.up('a')).toEqual([1]);
  world.machine('d').losePower();
  await world.run(LOST_MS / 2);
  expect(await world.voters('b')).toEqual(['b', 'c', 'd']);
  await world.run(LOST_MS + WHILE_MS);
  expect(await world.voters('b')).toEqual(['a', 'b', 'c']);
});

test('removing one of three machines shrinks the quorum to a single voter on a remaining machine', {
  tags: 'long',
}, async () => {
  const world = await threeMachines(6);
  world.machine('a').losePower();
  await world.run(LOST_MS);
  await world.remove('b', 1);
  await world.run(WHILE_MS);
  expect(await world.voters('b')).toHaveLength(1);
});

test('if the first machine loses its data and bootstraps a new cluster, both clusters log a warning, and the other machines can still restart', async () => {
  const world = await threeMachines(7);
  world.machine('a').kill();
  await world.up('a', { brokers: 1, host: 'a', set: ['log.dirs=/empty'] });
  await world.run(WHILE_MS);
  expect(world.lines.join('\n')).toContain("it is not in this node's cluster");
  expect(world.lines.join('\n')).toContain('it has mistakenly bootstrapped a second cluster');
  world.machine('b').kill();
  expect(await world.up('b')).toEqual([201]);
  expect(world.lines.join('\n')).toContain('This machine stays in its cluster');
  expect(await world.voters('b')).toEqual(['a', 'b', 'c']);

  world.machine('a').kill();
  expect(await world.up('a', { brokers: 1, host: 'a', join: 'b', set: [...set, 'log.dirs=/emptied'] })).toEqual([401]);
  await world.run(LOST_MS + WHILE_MS);
  await world.remove('b', 1);
  expect(await world.voters('b')).toEqual(['a', 'b', 'c']);
  expect(await world.findings('b')).toEqual([]);
});

test('manual voter changes are rejected while samsa.auto.voters is enabled, and a new machine does not reuse a broker ID', async () => {
  const world = new Machines(8);
  await world.up('a', { brokers: 3, host: 'a' });
  await world.up('b', { brokers: 2, join: 'a' });
  await world.run(WHILE_MS);
  const byHand = 'samsa.auto.voters=false';
  await expect(world.ask('a', (cluster) => prepareVoterAddition(cluster, 201, {}))).rejects.toThrow(byHand);
  await expect(world.ask('a', (cluster) => prepareVoterRemoval(cluster, 2))).rejects.toThrow(byHand);
  await expect(world.remove('a', 2)).rejects.toThrow('Add a third machine first');

  world.machine('b').kill();
  await world.run(2 * WHILE_MS);
  await world.remove('a', 201);
  expect(await world.up('c', { brokers: 2, join: 'a' })).toEqual([301, 302]);
});

const SEEDS = 3;

test('machines join despite crashes and network partitions, and three of them end up as voters', {
  ...forSeeds(SEEDS),
  tags: 'long',
}, async () => {
  await overSeeds(SEEDS, async (seed) => {
    const world = new Machines(seed, [1, 8000]);
    const hasty = ['samsa.auto.voters.lost.ms=2000'];
    const names = ['a', 'b', 'c', 'd', 'e'].slice(0, world.count(3, 5));
    await world.up('a', { brokers: world.pick([1, 3])!, host: 'a', set: hasty });
    for (const name of names.slice(1)) {
      world.time.after(world.between([0, 10_000]), () => world.launch(name, { brokers: 1, join: 'a', set: hasty }));
    }
    let isCalm = false;
    world.repeat([500, 6000], () => {
      if (!isCalm) world.trouble();
    });
    await world.run(30_000);
    isCalm = true;
    world.calm();
    const ids: number[] = [];
    // Retry, because `samsa start` fails if the cluster is unreachable for 30 s.
    for (const name of names) ids.push(...(await world.nodesOf(name).catch(() => world.up(name))));
    expect(new Set(ids).size).toBe(ids.length);
    await world.run(2 * WHILE_MS);
    const voters = await world.voters('a');
    expect([voters.length, new Set(voters).size]).toEqual([3, 3]);
    expect(await world.findings('a')).toEqual([]);
  });
});

test('a machine that cannot join the cluster reports how to fix the problem', async () => {
  const world = new Machines(4);
  await world.up('a', { brokers: 1, host: 'a' });
  await world.up('other', { brokers: 1, host: 'other' });
  world.machine('other').kill();
  await expect(world.up('other', { brokers: 1, join: 'a' })).rejects.toThrow(/cannot be merged.* empty directory/);
  const join = (more: object) => world.up('b', { brokers: 1, join: 'a', ...more });
  await expect(join({ join: 'a:9092' })).rejects.toThrow(/is a client listener.* --join a:9093$/);
  await expect(join({ join: 'a/b' })).rejects.toThrow('Expected --join HOST');
  await expect(join({ join: 'nowhere' })).rejects.toThrow(
    /cannot join the cluster at nowhere:9093.* Check the address/,
  );
  await expect(join({ host: 'localhost' })).rejects.toThrow('cannot reach the listener PLAINTEXT at localhost');
  await expect(join({ host: 'b', set: ['listeners=PLAINTEXT://127.0.0.1:9092'] })).rejects.toThrow('at 127.0.0.1');
  await expect(join({ host: '0.0.0.0' })).rejects.toThrow('--host 0.0.0.0 is not an address');
  expect(await join({})).toEqual([201]);
});

test('a machine can join by using the inter-node credentials, and brokers with security enabled cannot start if security is disabled on their controllers', async () => {
  const world = new Machines(5);
  const secured = (host: string, password: string, controller = `,CONTROLLER://${host}:9093`) => [
    `listeners=CLIENT://${host}:9092${controller}`,
    'listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    ...['sasl.enabled.mechanisms', 'sasl.mechanism.inter.broker.protocol', 'sasl.mechanism.controller.protocol'].map(
      (key) => `${key}=PLAIN`,
    ),
    ...['client', 'controller'].map(
      (name) =>
        `listener.name.${name}.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
        `username="node" password="${password}" user_node="secret";`,
    ),
  ];
  await expect(world.up('a', { brokers: 1, host: 'a', set: secured('a', 'secret', '') })).rejects.toThrow(
    'the controllers would be unsecured. Add CONTROLLER://a:9093',
  );
  await world.up('a', { brokers: 1, set: secured('a', 'secret') });
  await expect(world.up('b', { brokers: 1, join: 'a', set: secured('b', 'wrong') })).rejects.toThrow('TLS and SASL');
  expect(world.lines.join('\n')).toContain('Correct username and password');
  expect(await world.up('b', { brokers: 2, join: 'a', set: secured('b', 'secret') })).toEqual([201, 202]);
});
