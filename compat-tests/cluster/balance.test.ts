/**
 * Tests `samsa cluster balance`, `replace` and `remove` under load from a Java producer and consumer: `npm run
 * test:compat -- balance --full`. Two brokers join three voters. A voter loses its disk. Then a broker and a voter are
 * removed. Finally, each record must exist exactly once, and Apache Kafka's tools must find no trace of the removed
 * nodes.
 *
 *   --kinds KIND,…   the clusters: `samsa`, `kafka` (both)
 *   --short          only the removals
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { afterAll, beforeAll, describe } from 'vitest';
import { type Kind, kindOf } from '../harness/broker-process.ts';
import { Cluster, type NodeDescription } from '../harness/cluster.ts';
import { samsaScript } from '../harness/commands.ts';
import { startToolbox, type Toolbox } from '../harness/java/toolbox.ts';
import type { Service } from '../harness/service.ts';
import { isShort, step, suiteOptions } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { toolOutput } from './support.ts';
import { startWriter } from './writer.ts';

const options = suiteOptions({ kinds: { type: 'string', default: 'samsa,kafka' } });
const limitMs = 180_000;
const partitions = 20;

let cluster: Cluster;
let writer: Service;
let tools: Toolbox;
/** The addresses of the nodes that stay in the cluster. */
const bootstrap = () => [1, 2].map((id) => cluster.node(id).address).join();
const tool = (line: string) => toolOutput(tools, line);

describe.each(options.kinds.split(',').map(kindOf))('%s', (kind) => {
  beforeAll(async () => {
    tools = startToolbox();
    cluster = new Cluster({ tools, settings: ['offsets.topic.num.partitions=5'] });
    const brokers: NodeDescription[] = isShort ? [`${kind}:broker`, `${kind}:broker`] : [];
    await cluster.start(kind, kind, kind, ...brokers);
    writer = startWriter(bootstrap());
    tools.connect({ address: cluster.node(1).address });
    await writer.ask(`settle ${cluster.nodes.length}`);
    await writer.ask(`create orders ${partitions} 3 min.insync.replicas=2`);
    await writer.ask('write orders 10');
    await writer.ask(`resume ${cluster.nodes.length}`);
    await writer.ask('follow');
  });
  afterAll(async () => {
    writer?.kill();
    tools.end();
    await cluster.end();
  });

  if (!isShort) {
    step('replicas spread to two new brokers', () => balance(kind));
    step('a voter that lost its disk is replaced', () => replace(2));
  }
  step('a broker is removed', () => remove(5));
  step('a voter is removed', () => remove(3));
  step("Apache Kafka's tools no longer list the removed nodes", () =>
    expectOnly({ brokers: [1, 2, 4], voters: [1, 2] }),
  );
  step('each acknowledged record is stored exactly once', async () => {
    await writer.ask('resume 3');
    console.log(`${await writer.ask('check')} records`);
  });
});

async function balance(kind: Kind) {
  for (const _ of [4, 5]) await cluster.add(`${kind}:broker`);
  await writer.ask('settle 5');
  const before = await replicas();
  assert.match(await samsa('cluster balance --dry-run --sample 1s'), /per second.*uneven replicas/s);
  assert.deepEqual(await replicas(), before);
  await samsa('cluster balance --sample 1s');
  await until('even replicas', async () => {
    const all = (await replicas()).flat();
    const counts = cluster.nodes.map(({ id }) => all.filter((each) => each === id).length);
    return Math.max(...counts) - Math.min(...counts) <= 1;
  });
}

async function replace(id: number) {
  const earlier = await directoryOfVoter(id);
  await cluster.node(id).kill();
  await until(
    'a dry run',
    async () => /start with an empty disk.*becomes a voter again/s.test(await samsa(`cluster replace ${id} --dry-run`)),
    limitMs,
  );
  let started: Promise<void> | undefined;
  const output = await samsa(`cluster replace ${id}`, (text) => {
    if (text.includes('with an empty disk now')) started ??= cluster.replaceDisk(cluster.node(id));
  });
  await started;
  assert.match(output, /is a voter again/);
  assert.notEqual(await directoryOfVoter(id), earlier);
  await until(
    'all replicas in sync',
    async () => (await tool('kafka-topics --describe --under-replicated-partitions')).trim() === '',
  );
}

async function remove(id: number) {
  let stopped: Promise<void> | undefined;
  const output = await samsa(`cluster remove ${id}`, (text) => {
    if (text.includes('can be shut down')) stopped ??= cluster.node(id).stop();
  });
  await stopped;
  assert.match(output, new RegExp(`its broker is leaving.*can be shut down.*node ${id} is removed`, 's'));
}

async function expectOnly({ brokers, voters }: { brokers: number[]; voters: number[] }) {
  const ids = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, id]) => Number(id)).sort();
  const controller = `--bootstrap-controller ${cluster.node(1).controllerAddress}`;
  const registered = await tool('kafka-cluster list-endpoints --include-fenced-brokers');
  assert.deepEqual(ids(registered, /^(\d+) /gm), brokers, registered);
  const controllers = await tool(`kafka-cluster list-endpoints ${controller}`);
  assert.deepEqual(ids(controllers, /^(\d+) /gm), voters, controllers);
  const quorum = await tool('kafka-metadata-quorum describe --replication');
  assert.deepEqual(ids(quorum, /^(\d+)\s.*(?:Leader|Follower)\s*$/gm), voters, quorum);
  for (const each of await replicas()) assert.deepEqual(each.toSorted(), brokers);
  for (const type of ['topics', 'brokers']) {
    assert.doesNotMatch(await tool(`kafka-configs --describe --entity-type ${type}`), /throttled|excluded/);
  }
  assert.doesNotMatch(await tool('kafka-configs --describe --entity-type brokers --entity-default'), /excluded/);
  const { nodes }: { nodes: { node: number }[] } = JSON.parse(await samsa('cluster --json'));
  assert.deepEqual(
    nodes.map(({ node }) => node),
    brokers,
  );
}

/** The replica IDs of each partition. */
async function replicas() {
  const found = [...(await tool('kafka-topics --describe')).matchAll(/Replicas: ([\d,]+)/g)];
  assert.ok(found.length >= partitions);
  return found.map(([, ids]) => ids!.split(',').map(Number));
}

async function directoryOfVoter(id: number) {
  const quorum = await tool('kafka-metadata-quorum describe --replication');
  const [, directory] =
    new RegExp(`^${id}\\s+(\\S+)\\s.*(?:Leader|Follower)\\s*$`, 'm').exec(quorum) ?? assert.fail(quorum);
  return directory;
}

/** Resolves with the output of a successful command. `onOutput` receives the accumulated output whenever it grows. */
function samsa(line: string, onOutput: (output: string) => void = () => {}): Promise<string> {
  const child = spawn(process.execPath, [samsaScript(), ...line.split(' '), '-b', bootstrap()], {
    timeout: limitMs,
    killSignal: 'SIGKILL',
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data) => {
      output += data;
      onOutput(output);
    });
  }
  return new Promise((resolve, reject) => {
    child.once('close', (code) =>
      code === 0 ? resolve(output) : reject(new Error(`samsa ${line}: ${code}\n${output}`)),
    );
  });
}
