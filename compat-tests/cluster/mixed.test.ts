/**
 * Mixed clusters of Samsa and Apache Kafka: `npm run test:compat -- mixed --full`. Apache Kafka's tools reassign
 * partitions between them while a producer and a consumer run, and the controller fails over between the two kinds.
 *
 * Clients get the addresses of new nodes before a migration, because a Java client that knows only a removed node does
 * not find the others. Apache Kafka's controllers consider a killed broker alive for nine seconds, and may create
 * partitions on it meanwhile.
 *
 *   --kafka          every node is Apache Kafka, to validate the scenarios
 *   --short          only the first cluster, without transactions or the last reassignment
 *   --static         a static quorum (controller.quorum.voters)
 *   --logs DIR       copies the logs of the nodes and the client there
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe } from 'vitest';
import { runClient } from '../clients/clients.ts';
import { CODECS } from '../clients/records.ts';
import type { Kind } from '../harness/broker-process.ts';
import { Cluster, type ClusterNode, type ClusterOptions, type NodeDescription } from '../harness/cluster.ts';
import { outputOf, typescript } from '../harness/commands.ts';
import { folder } from '../harness/install.ts';
import { startToolbox, type Toolbox } from '../harness/java/toolbox.ts';
import { Raw } from '../harness/raw/connection.ts';
import type { Service } from '../harness/service.ts';
import { isShort, step, suiteOptions } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { compareReplicas } from './replicas.ts';
import { copyLogs, loggingTo, toolOutput } from './support.ts';
import { fromLevel, settings as guarded, upgradeSteps } from './upgrade.ts';
import { startWriter } from './writer.ts';

const options = suiteOptions({
  kafka: { type: 'boolean', default: false },
  static: { type: 'boolean', default: false },
  logs: { type: 'string' },
});
/** Settings for clusters that start with one or two brokers. */
const fewBrokers = [
  'offsets.topic.replication.factor=1',
  'offsets.topic.num.partitions=4',
  'transaction.state.log.replication.factor=1',
  'transaction.state.log.min.isr=1',
  'transaction.state.log.num.partitions=4',
  'share.coordinator.state.topic.replication.factor=1',
];
const everyMs = 5;

let tools: Toolbox;
let cluster: Cluster;
let writer: Service;
const ask = (line: string) => writer.ask(line);
const tool = (line: string) => toolOutput(tools, line);

beforeAll(() => {
  tools = startToolbox();
});
afterAll(() => tools.end());

describeCluster('a Samsa broker joins Apache Kafka', ['kafka', 'samsa:broker'], moveBothWays);
if (!isShort) {
  describeCluster('an Apache Kafka broker joins Samsa', ['samsa', 'kafka:broker'], moveBothWays);
  describeCluster('a mixed quorum', ['samsa', 'kafka', 'samsa'], takeOver);
  describeCluster('from Apache Kafka to Samsa', ['kafka'], () => migrate('samsa'), { knownAhead: 1 });
  describeCluster('from Samsa to Apache Kafka', ['samsa'], () => migrate('kafka'), { knownAhead: 1 });
  describeCluster('brokers swap addresses', ['samsa', 'kafka'], exchange, { mayMislead: true });
  describeCluster('leaders change under load', ['kafka', 'samsa', 'samsa'], shuffleLeaders);
  for (const [other, active] of [
    ['kafka', 'samsa'],
    ['samsa', 'kafka'],
  ] as const) {
    describeCluster(
      `4.3 to 4.4, led by ${active}`,
      // Samsa has the lowest ID, and so wins after a graceful shutdown. After a kill, Apache Kafka usually wins.
      ['samsa', 'kafka-4.3.1', 'kafka', 'kafka-4.3.1:broker'],
      () => upgradeSteps(() => ({ cluster, tools, ask }), { newer: { 2: other, 4: active }, active }),
      { release: fromLevel, settings: guarded },
    );
  }
}

/**
 * Runs steps while a producer writes to a topic and a consumer group reads it, then verifies that no record is
 * missing.
 * @param mayMislead whether stale metadata may send clients to the wrong broker, which makes them bootstrap again
 * (KIP-1242)
 */
function describeCluster(
  title: string,
  descriptions: NodeDescription[],
  declareSteps: () => void,
  { mayMislead = false, ...how }: ClusterOptions & { mayMislead?: boolean } = {},
) {
  const clientLog = () => join(cluster.folder, 'client.log');
  describe(title, () => {
    beforeAll(() => {
      const settings = descriptions.length < 3 ? fewBrokers : [];
      cluster = new Cluster({ tools, settings, hasStaticVoters: options.static, ...how });
    });
    afterAll(async () => {
      if (options.logs !== undefined) {
        copyLogs(cluster, join(options.logs, title));
        if (existsSync(clientLog())) copyFileSync(clientLog(), join(options.logs, title, 'client.log'));
      }
      writer?.kill();
      await cluster.end();
    });

    step('the nodes form a cluster', async () => {
      await cluster.start(...descriptions.map(ofKind));
      tools.connect({ address: cluster.address });
    });

    step('a producer writes and a consumer group reads', async () => {
      // On REBOOTSTRAP_REQUIRED, the Java client keeps its coordinator connection. A consumer that has not joined yet
      // then waits for `connections.max.idle.ms`, nine minutes by default.
      const idle = mayMislead ? ['-DconsumerIdleMs=30000'] : [];
      writer = startWriter(cluster.address, { java: [...loggingTo(clientLog()), ...idle] });
      await ask(`create load 4 ${cluster.nodes.length}`);
      await ask(`write load ${everyMs}`);
      await ask('follow');
      await ask(`settle ${cluster.nodes.length}`);
    });
    declareSteps();
    step('all records were consumed, and are stored once, in order, at their acknowledged offsets', () => ask('check'));
    if (!mayMislead) {
      step('no client had to reset its state', () => {
        assert.doesNotMatch(readFileSync(clientLog(), 'utf8'), /Rebootstrap requested by server/);
      });
    }
    step('the replicas are identical', () => compareReplicas(cluster.nodes.filter(({ isRunning }) => isRunning)));
  });
}

function ofKind(description: NodeDescription): NodeDescription {
  if (!options.kafka || !description.startsWith('samsa')) return description;
  return description.endsWith(':broker') ? 'kafka:broker' : 'kafka';
}

/** Reassigns all partitions to each of the two brokers in turn. Initially, each broker leads half of the partitions. */
function moveBothWays() {
  const topics = CODECS.map((codec) => `moved.${codec}`);
  step('a Java client writes records with every compression codec', () => client('produce', topics));
  for (const id of isShort ? [2, 1] : [2, 1, 2]) {
    step(`all partitions move to node ${id}`, async () => {
      await move([...topics, 'load'], [id]);
      await client('consume', topics);
    });
  }
  step('every partition has a replica on both brokers', async () => {
    await move([...topics, 'load', '__consumer_offsets'], [1, 2]);
    await ask('settle 2');
  });
  if (!isShort) {
    step('transactions work with the Java and librdkafka clients', () =>
      outputOf(
        typescript(
          folder('harness/vitest/run.ts'),
          'transactions',
          '--',
          `--against=${cluster.node(1).address}`,
          '--clients=java,librdkafka',
        ),
      ),
    );
  }
  step('each broker takes over leadership when the other is stopped', async () => {
    const first = cluster.node(1);
    const second = cluster.node(2);
    await second.stop();
    if (second.kind === 'kafka') assert.match(second.log, /The controller has asked us to exit controlled shutdown/);
    await ask('resume 1');
    await second.start();
    await ask('settle 2');
    await move(['load'], [2, 1]);
    await ask('settle 2');
    assert.ok(first.isRunning);
  });
}

/** Kills the active controller repeatedly, until both a Samsa node and an Apache Kafka node have held that role. */
function takeOver() {
  step('an active controller of each kind is killed', async () => {
    const seen = new Set<Kind>();
    const kinds = new Set(cluster.nodes.map(({ kind }) => kind));
    for (let time = 1; seen.size < kinds.size; time++) {
      const active = cluster.node(Number(await ask('controller')));
      seen.add(active.kind);
      console.log(`killing ${active.name}`);
      assert.ok(time <= 20, 'the same implementation won every election');
      await active.kill();
      await ask(`create made-after-${time} 1 2`);
      await ask('resume 2');
      await active.start();
      await ask('settle 3');
    }
  });
}

/**
 * Replaces every broker and controller with a node of another kind (Samsa or Apache Kafka), without clients noticing.
 */
function migrate(kind: Kind) {
  let added: ClusterNode;
  step('a new node joins the cluster', async () => {
    added = await cluster.add(ofKind(kind));
    tools.connect({ address: added.address });
    await ask('settle 2');
  });

  step('all partitions are reassigned to the new node', async () => {
    const topics = (await tool('kafka-topics --list')).trim().split('\n');
    await move(topics, [added.id]);
  });

  step('the new node becomes a controller, and the old one is removed', async () => {
    await tool(`kafka-metadata-quorum --command-config ${added.properties} add-controller`);
    const described = await tool('kafka-metadata-quorum describe --replication');
    const [, directoryId] = /^1\s+(\S+)/m.exec(described) ?? assert.fail(described);
    await tool(`kafka-metadata-quorum remove-controller --controller-id 1 --controller-directory-id ${directoryId}`);
  });

  step('the old node is stopped', async () => {
    await cluster.node(1).stop();
    await ask('resume 1');
  });
}

/** Swaps the brokers' client addresses. Controller addresses are unchanged. */
function exchange() {
  step("both nodes are killed and then restart with each other's addresses", async () => {
    const { nodes } = cluster;
    for (const node of nodes) await node.kill();
    const addresses = nodes.map(({ address }) => address).reverse();
    for (const [at, node] of nodes.entries()) {
      const settings = readFileSync(node.properties, 'utf8').replace(node.address, addresses[at]!);
      writeFileSync(node.properties, settings);
      node.address = addresses[at]!;
    }
    await Promise.all(nodes.map((node) => node.start()));
    await ask('resume 2');
    await ask('settle 2');
  });
}

/** Elects random leaders while the nodes stall briefly, so that the producer's retries arrive late (ADR 0112). */
function shuffleLeaders() {
  step('the producer continues through 200 rounds of elections', async () => {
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
    try {
      for (let round = 0; round < 200; round++) {
        const partitions = [0, 1, 2, 3].map((partitionIndex) => {
          const first = randomInt(ids.length);
          return { partitionIndex, replicas: [...ids.slice(first), ...ids.slice(0, first)] };
        });
        await raw.request('AlterPartitionReassignments', 0, { topics: [{ name: 'load', partitions }] });
        await ask('settle 3');
        await ask('resume 3');
      }
    } finally {
      isDone = true;
      raw.close();
      await Promise.all(stalls);
    }
  });
}

/** Reassigns all partitions of the topics to these replicas, and waits for completion. */
async function move(topics: string[], replicas: number[]) {
  const described = await tool('kafka-topics --describe');
  const partitions = Array.from(described.matchAll(/Topic: (\S+)\s+Partition: (\d+)/g), ([, topic, partition]) => ({
    topic,
    partition: Number(partition),
    replicas,
  }));
  const file = join(cluster.folder, 'assignment.json');
  writeFileSync(
    file,
    JSON.stringify({ version: 1, partitions: partitions.filter(({ topic }) => topics.includes(topic!)) }),
  );
  await tool(`kafka-reassign-partitions --reassignment-json-file ${file} --execute`);
  await until(`partitions to move to ${replicas}`, async () => {
    const state = await tool(`kafka-reassign-partitions --reassignment-json-file ${file} --verify`);
    return !state.includes('still in progress');
  });
}

function client(command: 'produce' | 'consume', topics: string[]) {
  return runClient('java', cluster.address, ...topics.map((topic) => `${command} ${topic}`));
}
