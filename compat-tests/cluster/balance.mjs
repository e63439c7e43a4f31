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
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../scripts/project.mjs';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath } from '../harness/install.ts';
import { startJavaService } from '../harness/java/jvm.ts';
import { startToolbox } from '../harness/java/toolbox.ts';
import { step, until } from '../harness/wait.ts';

const { values: options } = parseArgs({
  options: { kinds: { type: 'string', default: 'samsa,kafka' }, short: { type: 'boolean', default: false } },
});
const limitMs = 180_000;
const partitions = 20;

const classPath = clusterClassPath();
for (const kind of options.kinds.split(',')) await run(kind);

async function run(kind) {
  const cluster = new Cluster({ settings: ['offsets.topic.num.partitions=5'] });
  let writer;
  let tools;
  try {
    await cluster.start(kind, kind, kind, ...(options.short ? [`${kind}:broker`, `${kind}:broker`] : []));
    const address = [1, 2].map((id) => cluster.node(id).address).join();
    writer = startJavaService(classPath, 'Writer', [], [address]);
    tools = startToolbox({});
    tools.connect({ address: cluster.node(1).address, settles() {} });
    const on = { cluster, writer, tools, samsa: (line, onOutput) => samsa(`${line} -b ${address}`, onOutput) };
    await writer.ask(`settle ${cluster.nodes.length}`);
    await writer.ask(`create orders ${partitions} 3 min.insync.replicas=2`);
    await writer.ask('write orders 10');
    await writer.ask(`resume ${cluster.nodes.length}`);
    await writer.ask('follow');
    if (!options.short) {
      await step(`${kind}: replicas spread to two new brokers`, () => balance(on, kind));
      await step(`${kind}: a voter that lost its disk is replaced`, () => replace(on, 2));
    }
    await step(`${kind}: a broker is removed`, () => remove(on, 5));
    await step(`${kind}: a voter is removed`, () => remove(on, 3));
    await step(`${kind}: Apache Kafka's tools no longer list the removed nodes`, () =>
      expectOnly(on, { brokers: [1, 2, 4], voters: [1, 2] }),
    );
    await step(`${kind}: each acknowledged record is stored exactly once`, async () => {
      await writer.ask('resume 3');
      console.log(`# ${await writer.ask('check')} records`);
    });
  } catch (error) {
    process.exitCode = 1;
    console.log(`not ok ${kind}: ${error.message}`);
    for (const node of cluster.nodes) console.log(`# the log of node ${node.id}:\n${node.log.slice(-1500)}`);
  } finally {
    writer?.kill();
    tools?.end();
    await cluster.end();
  }
}

async function balance(on, kind) {
  const { cluster, writer, samsa } = on;
  for (const _ of [4, 5]) await cluster.add(`${kind}:broker`);
  await writer.ask('settle 5');
  const before = await replicas(on);
  assert.match(await samsa('cluster balance --dry-run --sample 1s'), /uneven replicas.*BYTES\/S/s);
  assert.deepEqual(await replicas(on), before);
  await samsa('cluster balance --sample 1s');
  await until('even replicas', async () => {
    const all = (await replicas(on)).flat();
    const counts = cluster.nodes.map(({ id }) => all.filter((each) => each === id).length);
    return Math.max(...counts) - Math.min(...counts) <= 1;
  });
}

async function replace(on, id) {
  const { cluster, samsa } = on;
  const earlier = await directoryOfVoter(on, id);
  await cluster.node(id).kill();
  await until(
    'a dry run',
    async () => /started with an empty disk.*rejoin the quorum/s.test(await samsa(`cluster replace ${id} --dry-run`)),
    limitMs,
  );
  let started;
  const output = await samsa(`cluster replace ${id}`, (text) => {
    if (text.includes('with an empty disk now')) started ??= cluster.replaceDisk(cluster.node(id));
  });
  await started;
  assert.match(output, /is a voter again/);
  assert.notEqual(await directoryOfVoter(on, id), earlier);
  await until(
    'all replicas in sync',
    async () => (await tool(on, 'kafka-topics --describe --under-replicated-partitions')).trim() === '',
  );
}

async function remove(on, id) {
  let stopped;
  const output = await on.samsa(`cluster remove ${id}`, (text) => {
    if (text.includes('can be shut down')) stopped ??= on.cluster.node(id).stop();
  });
  await stopped;
  assert.match(output, new RegExp(`its broker is leaving.*can be shut down.*node ${id} is removed`, 's'));
}

async function expectOnly(on, { brokers, voters }) {
  const ids = (text, pattern) => [...text.matchAll(pattern)].map(([, id]) => Number(id)).sort();
  const controller = `--bootstrap-controller ${on.cluster.node(1).controllerAddress}`;
  const registered = await tool(on, 'kafka-cluster list-endpoints --include-fenced-brokers');
  assert.deepEqual(ids(registered, /^(\d+) /gm), brokers, registered);
  const controllers = await tool(on, `kafka-cluster list-endpoints ${controller}`);
  assert.deepEqual(ids(controllers, /^(\d+) /gm), voters, controllers);
  const quorum = await tool(on, 'kafka-metadata-quorum describe --replication');
  assert.deepEqual(ids(quorum, /^(\d+)\s.*(?:Leader|Follower)\s*$/gm), voters, quorum);
  for (const each of await replicas(on)) assert.deepEqual(each.toSorted(), brokers);
  for (const type of ['topics', 'brokers']) {
    assert.doesNotMatch(await tool(on, `kafka-configs --describe --entity-type ${type}`), /throttled|excluded/);
  }
  assert.doesNotMatch(await tool(on, 'kafka-configs --describe --entity-type brokers --entity-default'), /excluded/);
  const { nodes } = JSON.parse(await on.samsa('cluster --json'));
  assert.deepEqual(
    nodes.map(({ node }) => node),
    brokers,
  );
}

/** The replica IDs of each partition. */
async function replicas(on) {
  const found = [...(await tool(on, 'kafka-topics --describe')).matchAll(/Replicas: ([\d,]+)/g)];
  assert.ok(found.length >= partitions);
  return found.map(([, ids]) => ids.split(',').map(Number));
}

async function directoryOfVoter(on, id) {
  const quorum = await tool(on, 'kafka-metadata-quorum describe --replication');
  const [, directory] =
    new RegExp(`^${id}\\s+(\\S+)\\s.*(?:Leader|Follower)\\s*$`, 'm').exec(quorum) ?? assert.fail(quorum);
  return directory;
}

/** Runs one of Apache Kafka's command-line tools and returns its output. */
async function tool({ tools }, line) {
  const { code, out, err } = await tools.run(line, { isPrivate: true });
  assert.equal(code, 0, `${line}: ${out}${err}`);
  return out;
}

/** Resolves with the output of a successful command. `onOutput` receives the accumulated output whenever it grows. */
function samsa(line, onOutput = () => {}) {
  const child = spawn(process.execPath, [join(root, 'dist', 'cli', 'main.js'), ...line.split(' ')], {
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
