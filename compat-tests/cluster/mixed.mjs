/**
 * Mixed clusters of Samsa and Apache Kafka: `npm run test:compat -- mixed --full`. Apache Kafka's tools reassign
 * partitions between them while a producer and a consumer run, and the controller fails over between the two kinds.
 *
 *   --only NAME,…    any of: brokers, controllers, quorum, migration, addresses, leaders, upgrade
 *   --kafka          every node is Apache Kafka, to validate the scenarios
 *   --short          brokers without transactions or the second reassignment; one upgrade of three nodes
 *   --static         a static quorum (controller.quorum.voters)
 *   --logs DIR       copies the logs of the nodes and the client there
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath, folder, javaClassPath } from '../harness/install.ts';
import { quickJvm, startJavaService } from '../harness/java/jvm.ts';
import { startToolbox } from '../harness/java/toolbox.ts';
import { Raw } from '../harness/raw/connection.ts';
import { step, until } from '../harness/wait.ts';
import { fromLevel, settings as guarded, upgrade } from './upgrade.mjs';

const scenarios = {
  brokers: () => withCluster('a Samsa broker joins Apache Kafka', ['kafka', 'samsa:broker'], moveBothWays),
  controllers: () => withCluster('an Apache Kafka broker joins Samsa', ['samsa', 'kafka:broker'], moveBothWays),
  quorum: () => withCluster('a mixed quorum', ['samsa', 'kafka', 'samsa'], takeOver),
  migration: async () => {
    const how = { knownAhead: 1 };
    await withCluster('from Apache Kafka to Samsa', ['kafka'], (run) => migrate(run, 'samsa'), how);
    await withCluster('from Samsa to Apache Kafka', ['samsa'], (run) => migrate(run, 'kafka'), how);
  },
  addresses: () => withCluster('brokers swap addresses', ['samsa', 'kafka'], exchange, { mayMislead: true }),
  leaders: () => withCluster('leaders change under load', ['kafka', 'samsa', 'samsa'], shuffleLeaders),
  upgrade: async () => {
    const old = 'kafka-4.3.1';
    const how = { release: fromLevel, settings: guarded };
    if (options.short) {
      const few = (run) => upgrade(run, { newer: ['kafka'], isShort: true });
      await withCluster('from 4.3 to 4.4', [old, 'samsa', 'samsa'], few, how);
      return;
    }
    for (const newer of [
      ['kafka', 'samsa'],
      ['samsa', 'kafka'],
    ]) {
      const [, active] = newer;
      // Samsa has the lowest ID, and so wins after a graceful shutdown. After a kill, Apache Kafka usually wins.
      const nodes = ['samsa', old, 'kafka', `${old}:broker`];
      await withCluster(`4.3 to 4.4, led by ${active}`, nodes, (run) => upgrade(run, { newer, active }), how);
    }
  },
};
const { values: options } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(scenarios).join() },
    kafka: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
    static: { type: 'boolean', default: false },
    logs: { type: 'string' },
  },
});
/** Settings for clusters that start with one or two brokers. */
const fewBrokers = [
  ...['offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=4'],
  ...['transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1'],
  'transaction.state.log.num.partitions=4',
  'share.coordinator.state.topic.replication.factor=1',
];
const everyMs = 5;
const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

const { compareReplicas } = await import('./replicas.mjs');
const tools = startToolbox({});
try {
  for (const name of options.only.split(',')) await scenarios[name]();
} catch {
  // The failed step has already printed the reason.
  process.exitCode = 1;
} finally {
  tools.end();
}

/**
 * Runs `work` while a producer writes to a topic and a consumer group reads it, then verifies that no record is
 * missing.
 * @param mayMislead whether stale metadata may send clients to the wrong broker, which makes them bootstrap again
 * (KIP-1242)
 */
async function withCluster(title, descriptions, work, { mayMislead = false, ...how } = {}) {
  const settings = descriptions.length < 3 ? fewBrokers : [];
  const cluster = new Cluster({ tools, settings, hasStaticVoters: options.static, ...how });
  const clientLog = join(cluster.folder, 'client.log');
  let writer;
  const run = {
    ...{ cluster, tools, tool },
    step: (what, check) => step(`${title}: ${what}`, check),
    ask: (line) => writer.ask(line),
  };
  try {
    await run.step('the nodes form a cluster', () => cluster.start(...descriptions.map(ofKind)));
    tools.connect({ address: cluster.address, settles() {} });
    const logging = [
      `-Dlog4j2.configurationFile=${folder('cluster', 'client.log4j2.properties')}`,
      `-DclientLog=${clientLog}`,
    ];
    // A misled consumer that has not joined yet waits until its coordinator connection is idle (see FINDINGS.md).
    const idle = mayMislead ? ['-DconsumerIdleMs=30000'] : [];
    writer = startJavaService(clusterClassPath(), 'Writer', [...logging, ...idle], [cluster.address]);
    await run.step('a producer writes and a consumer group reads', async () => {
      await writer.ask(`create load 4 ${cluster.nodes.length}`);
      await writer.ask(`write load ${everyMs}`);
      await writer.ask('follow');
      await writer.ask(`settle ${cluster.nodes.length}`);
    });
    await work(run);
    await run.step('all records were consumed, and are stored once, in order, at their acknowledged offsets', () =>
      writer.ask('check'),
    );
    if (!mayMislead) {
      await run.step('no client had to reset its state', () =>
        assert.doesNotMatch(readFileSync(clientLog, 'utf8'), /Rebootstrap requested by server/),
      );
    }
    await run.step('the replicas are identical', () =>
      compareReplicas(cluster.nodes.filter(({ isRunning }) => isRunning)),
    );
  } catch (error) {
    for (const { id, kind, log } of cluster.nodes)
      console.log(`# the log of node ${id} (${kind}) ends with\n${log.slice(-1500)}`);
    throw error;
  } finally {
    if (options.logs !== undefined) {
      mkdirSync(options.logs, { recursive: true });
      for (const { id, logFile } of cluster.nodes) copyFileSync(logFile, join(options.logs, `${title} ${id}.log`));
      if (existsSync(clientLog)) copyFileSync(clientLog, join(options.logs, `${title} client.log`));
    }
    writer?.kill();
    await cluster.end();
  }
}

function ofKind(description) {
  return options.kafka ? description.replace('samsa', 'kafka') : description;
}

/** Reassigns all partitions to each of the two brokers in turn. Initially, each broker leads half of the partitions. */
async function moveBothWays({ cluster, step, ask }) {
  const topics = codecs.map((codec) => `moved.${codec}`);
  await step('a Java client writes records with every compression codec', () => client('produce', cluster, topics));
  for (const id of options.short ? [2, 1] : [2, 1, 2]) {
    await step(`all partitions move to node ${id} (${cluster.node(id).kind})`, async () => {
      await move(cluster, [...topics, 'load'], [id]);
      await client('consume', cluster, topics);
    });
  }
  await step('every partition has a replica on both brokers', async () => {
    await move(cluster, [...topics, 'load', '__consumer_offsets'], [1, 2]);
    await ask('settle 2');
  });
  if (!options.short) {
    await step('transactions work with the Java and librdkafka clients', () =>
      node('transactions', 'clients.mjs', '--against', cluster.node(1).address, '--only', 'java,librdkafka'),
    );
  }
  await step('each broker takes over leadership when the other is stopped', async () => {
    const [first, second] = cluster.nodes;
    await second.stop();
    if (second.kind === 'kafka') assert.match(second.log, /The controller has asked us to exit controlled shutdown/);
    await ask('resume 1');
    await second.start();
    await ask('settle 2');
    await move(cluster, ['load'], [2, 1]);
    await ask('settle 2');
    assert.ok(first.isRunning);
  });
}

/** Kills the active controller repeatedly, until both a Samsa node and an Apache Kafka node have held that role. */
async function takeOver({ cluster, step, ask }) {
  const seen = new Set();
  const kinds = new Set(cluster.nodes.map(({ kind }) => kind));
  for (let time = 1; seen.size < kinds.size; time++) {
    const active = cluster.node(Number(await ask('controller')));
    seen.add(active.kind);
    await step(`the active controller, node ${active.id} (${active.kind}), is killed`, async () => {
      assert.ok(time <= 20, 'the same implementation won every election');
      await active.kill();
      await ask(`create made-after-${time} 1 2`);
      await ask('resume 2');
      await active.start();
      await ask('settle 3');
    });
  }
}

/**
 * Replaces every broker and controller with a node of another kind (Samsa or Apache Kafka), without clients noticing.
 */
async function migrate({ cluster, step, ask }, kind) {
  const [old] = cluster.nodes;
  let added;
  await step('a new node joins the cluster', async () => {
    added = await cluster.add(ofKind(kind));
    tools.connect({ address: added.address, settles() {} });
    await ask('settle 2');
  });
  await step('all partitions are reassigned to the new node', async () => {
    const topics = (await tool('kafka-topics --list')).trim().split('\n');
    await move(cluster, topics, [added.id]);
  });
  await step('the new node becomes a controller, and the old one is removed', async () => {
    await tool(`kafka-metadata-quorum --command-config ${added.properties} add-controller`);
    const described = await tool('kafka-metadata-quorum describe --replication');
    const [, directoryId] = new RegExp(`^${old.id}\\s+(\\S+)`, 'm').exec(described);
    await tool(
      `kafka-metadata-quorum remove-controller --controller-id ${old.id} --controller-directory-id ${directoryId}`,
    );
  });
  await step('the old node is stopped', async () => {
    await old.stop();
    await ask('resume 1');
  });
}

/** Swaps the brokers' client addresses. Controller addresses are unchanged. */
async function exchange({ cluster, step, ask }) {
  await step("both nodes are killed and then restart with each other's addresses", async () => {
    const { nodes } = cluster;
    for (const node of nodes) await node.kill();
    const addresses = nodes.map(({ address }) => address).reverse();
    for (const [at, node] of nodes.entries()) {
      const settings = readFileSync(node.properties, 'utf8').replace(node.address, addresses[at]);
      writeFileSync(node.properties, settings);
      node.address = addresses[at];
    }
    await Promise.all(nodes.map((node) => node.start()));
    await ask('resume 2');
    await ask('settle 2');
  });
}

/** Elects random leaders while the nodes stall briefly, so that the producer's retries arrive late (ADR 0112). */
async function shuffleLeaders({ cluster, step, ask }) {
  // A new leader that does not know the producer yet lets a later batch overtake its first one (KAFKA-15591).
  await ask('resume 3');
  const ids = cluster.nodes.map(({ id }) => id);
  const raw = await Raw.connect(cluster.node(1).address);
  let isDone = false;
  const stalls = cluster.nodes.map(async (node) => {
    while (!isDone) {
      await sleep(randomInt(150));
      node.silence();
      await sleep(randomInt(60));
      node.restore();
    }
  });
  await step('the producer continues through 200 rounds of elections', async () => {
    for (let round = 0; round < 200; round++) {
      const partitions = [0, 1, 2, 3].map((partitionIndex) => {
        const first = randomInt(ids.length);
        return { partitionIndex, replicas: [...ids.slice(first), ...ids.slice(0, first)] };
      });
      await raw.request('AlterPartitionReassignments', 0, { topics: [{ name: 'load', partitions }] });
      await ask('settle 3');
      await ask('resume 3');
    }
  }).finally(() => {
    isDone = true;
    raw.close();
    return Promise.all(stalls);
  });
}

/** Reassigns all partitions of the topics to these replicas, and waits for completion. */
async function move(cluster, topics, replicas) {
  const described = await tool('kafka-topics --describe');
  const partitions = Array.from(described.matchAll(/Topic: (\S+)\s+Partition: (\d+)/g), ([, topic, partition]) => ({
    topic,
    partition: Number(partition),
    replicas,
  }));
  const file = join(cluster.folder, 'assignment.json');
  writeFileSync(
    file,
    JSON.stringify({ version: 1, partitions: partitions.filter(({ topic }) => topics.includes(topic)) }),
  );
  await tool(`kafka-reassign-partitions --reassignment-json-file ${file} --execute`);
  await until(`partitions to move to ${replicas}`, async () => {
    const state = await tool(`kafka-reassign-partitions --reassignment-json-file ${file} --verify`);
    return !state.includes('still in progress');
  });
}

async function tool(line) {
  const { code, out, err } = await tools.run(line, { isPrivate: true });
  assert.equal(code, 0, `${line}:\n${out}${err}`);
  return out;
}

async function client(command, cluster, topics) {
  const args = [...quickJvm, '-cp', javaClassPath(), 'Client', command, cluster.address, ...topics];
  await promisify(execFile)('java', args).catch((error) => assert.fail(error.stdout));
}

async function node(...args) {
  const [directory, file, ...rest] = args;
  await promisify(execFile)(process.execPath, [folder(directory, file), ...rest]).catch((error) =>
    assert.fail(error.stdout),
  );
}
