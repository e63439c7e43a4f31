/**
 * Runs Apache Kafka's replica tools against a controller and three more brokers: kafka-topics output during broker
 * failures, kafka-leader-election, kafka-reassign-partitions, and internal topics that grow with the cluster. `npm run
 * test:compat -- cluster-tools`.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { Broker } from '../harness/broker.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { runTool, tool } from '../harness/java/run-tool.ts';
import { freePort } from '../harness/ports.ts';
import { step } from '../harness/suite.ts';
import { HANG_MS } from '../harness/wait.ts';

const controller = `127.0.0.1:${await freePort()}`;
const files = temporaryDirectory('admin-tools');
/** Keyed by node ID. Node 1 is the controller and is never stopped. */
const nodes = new Map<number, Broker>();
const node = (id: number) => nodes.get(id)!;
const server = () => ['--bootstrap-server', node(1).address];
const topics = (...args: string[]) => runTool(tool.topics, [...server(), ...args]);
const describe = (...args: string[]) => topics('--describe', ...args);
const elect = (type: string, ...args: string[]) =>
  runTool(tool.leaderElection, [...server(), '--election-type', type, ...args]);
const reassign = (...args: string[]) => runTool(tool.reassign, [...server(), ...args]);

beforeAll(() => start(1));

step('an internal topic is created on a single broker', async () => {
  await topics('--create', '--topic', 'groups', '--partitions', '1');
  await runTool(tool.consoleProducer, [...server(), '--topic', 'groups'], { input: 'first\n' });
  const first = ['--from-beginning', '--max-messages', '1'];
  await runTool(tool.consoleConsumer, [...server(), '--topic', 'groups', '--group', 'readers', ...first]);
  assert.match(await describe('--topic', '__consumer_offsets'), /ReplicationFactor: 1/);
});

step("the internal topic's replication factor increases to three once the cluster has enough brokers", async () => {
  for (const id of [2, 3, 4]) await start(id);
  await topics(
    '--create',
    '--topic',
    'foo',
    '--replica-assignment',
    '2:3:4,3:4:2',
    '--config',
    'min.insync.replicas=2',
  );
  const lines = await eventually(
    async () => (await describe('--topic', '__consumer_offsets')).split('\n'),
    (all) => all.filter((line) => /Isr: \d,\d,\d\s/.test(line)).length === 50,
  );
  assert.match(lines[0]!, /ReplicationFactor: 3/);
});

const states = ['under-replicated', 'at-min-isr', 'under-min-isr', 'unavailable'];
const partitionsIn = async (state: string) =>
  [...(await describe('--topic', 'foo', `--${state}-partitions`)).matchAll(/Partition: (\d)/g)].length;
for (const [id, expected] of [
  [4, [2, 2, 0, 0]],
  [3, [2, 0, 2, 0]],
  [2, [2, 0, 2, 2]],
] as const) {
  step(
    `kafka-topics counts ${states.map((name, i) => `${expected[i]} ${name}`).join(', ')} after killing broker ${id}`,
    async () => {
      await node(id).kill();
      const isGone = (text: string) => text.match(/Isr: [\d,]*/g)!.every((isr) => !isr.includes(String(id)));
      await eventually(() => describe('--topic', 'foo'), isGone);
      for (const [i, state] of states.entries()) assert.equal(await partitionsIn(state), expected[i], state);
    },
  );
}

step('kafka-leader-election restores the preferred leaders', async () => {
  for (const id of [2, 3, 4]) await start(id);
  const isWhole = (text: string) => text.match(/Isr: \d,\d,\d\s/g)?.length === 2;
  const before = await eventually(() => describe('--topic', 'foo'), isWhole);
  // After all replicas have failed, only the replica that was last in the ISR is eligible to become leader.
  assert.deepEqual(before.match(/Leader: \w+/g), ['Leader: 2', 'Leader: 2']);
  assert.match(await elect('preferred', '--topic', 'foo', '--partition', '1'), /Successfully completed.*foo-1/);
  assert.deepEqual((await describe('--topic', 'foo')).match(/Leader: \w+/g), ['Leader: 2', 'Leader: 3']);
});

step('kafka-reassign-partitions moves a partition', async () => {
  const plan = planFile('move.json', [1, 2]);
  await reassign('--execute', '--reassignment-json-file', plan);
  const isDone = (text: string) => text.includes('Reassignment of partition foo-0 is completed.');
  await eventually(() => reassign('--verify', '--reassignment-json-file', plan), isDone);
  assert.match(await describe('--topic', 'foo'), /Partition: 0\s+Leader: 2\s+Replicas: 1,2\s+Isr: 2,1\s/);
});

step('kafka-reassign-partitions cancels a reassignment to an unresponsive broker', async () => {
  node(4).signal('SIGSTOP');
  const plan = planFile('cancelled.json', [1, 2, 4]);
  await reassign('--execute', '--reassignment-json-file', plan);
  assert.match(await reassign('--list'), /foo-0: replicas: 1,2,4\. adding: 4\./);
  // Without `--preserve-throttles`, the tool would query the broker for its throttles.
  assert.match(
    await reassign('--cancel', '--preserve-throttles', '--reassignment-json-file', plan),
    /Successfully cancelled.*foo-0/,
  );
  await node(4).kill();
  assert.match(await describe('--topic', 'foo'), /Partition: 0\s+Leader: 2\s+Replicas: 1,2\s+Isr: 2,1\s/);
});

async function start(id: number) {
  const broker = nodes.get(id) ?? (await Broker.create());
  const own =
    id === 1
      ? ['process.roles=broker,controller', `listeners=PLAINTEXT://${broker.address},CONTROLLER://${controller}`]
      : ['process.roles=broker'];
  const all = [
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${controller}`,
    // A killed broker is fenced immediately, regardless of this timeout. The timeout is long so that a paused broker's
    // session does not expire while the tools run.
    'broker.session.timeout.ms=120000',
    // On a slow machine, the periodic election would restore the preferred leaders before the tool does.
    'auto.leader.rebalance.enable=false',
  ];
  broker.settings = [`node.id=${id}`, ...all, ...own];
  nodes.set(id, broker);
  await broker.start();
}

/** Writes a reassignment plan for partition 0 of the topic `foo` to a JSON file. */
function planFile(name: string, replicas: number[]) {
  const path = join(files, name);
  writeFileSync(path, JSON.stringify({ version: 1, partitions: [{ topic: 'foo', partition: 0, replicas }] }));
  return path;
}

/** Calls `read` until `accept` returns true for its result. */
async function eventually<T>(read: () => Promise<T>, accept: (result: T) => boolean) {
  const startedAt = performance.now();
  for (;;) {
    const result = await read();
    if (accept(result)) return result;
    assert.ok(performance.now() - startedAt < HANG_MS, `timed out after ${HANG_MS} ms; last result: ${result}`);
  }
}
