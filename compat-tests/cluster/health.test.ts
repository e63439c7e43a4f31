/**
 * Compares `samsa cluster` with Apache Kafka's tools on clusters that are broken in various ways. The command must
 * never report a healthy cluster when the tools find a problem. `npm run test:compat -- cluster-health`.
 *
 * Nodes 1 and 2 are combined brokers and controllers, node 3 is a controller, and node 4 is a broker. Some cases have a
 * single node.
 *
 *   --kind kafka    runs `samsa cluster` against Apache Kafka nodes
 */
import assert from 'node:assert/strict';
import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, onTestFinished, test } from 'vitest';
import { type Kind, kindOf } from '../harness/broker-process.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { Cluster, type NodeDescription } from '../harness/cluster.ts';
import { exec, samsaCommand } from '../harness/commands.ts';
import { startToolbox, type Toolbox } from '../harness/java/toolbox.ts';
import { Raw } from '../harness/raw/connection.ts';
import { transactionCoordinator } from '../harness/raw/producer.ts';
import { isShort, suiteOptions } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { toolOutput } from './support.ts';

const kind = kindOf(suiteOptions({ kind: { type: 'string', default: 'samsa' } }).kind);
const fourNodes: NodeDescription[] = [kind, kind, `${kind}:controller`, `${kind}:broker`];
const singleNode = { nodes: [kind], replicas: '1' };
/**
 * This timeout allows for several attempts, even though Apache Kafka's tools take almost a minute when they query a
 * hung broker.
 */
const limitMs = 180_000;
/**
 * A follower is considered to be lagging if it has not caught up within this time. Healthy followers fetch twice per
 * second.
 */
const mostLagMs = 5000;

interface Case {
  /** Restricts the case to these kinds of node. */
  readonly kinds?: Kind[];
  readonly nodes?: NodeDescription[];
  readonly settings?: string[];
  /** The assignment of the topic `orders`. */
  readonly replicas?: string;
  /** The problem that Apache Kafka's tools must report. Default: none. */
  readonly kafka?: RegExp;
  /** The problem that `samsa cluster` must report. Default: none. */
  readonly samsa?: RegExp;
  breaks(cluster: Cluster, topics: (args: string) => Promise<string>): unknown;
}

type Complaints = Record<'kafka' | 'samsa', string[]>;

const cases: Record<string, Case> = {
  'a voter has lost its disk': {
    kafka: /voter 2 is behind/,
    samsa: /controller 2 is no longer a voter/,
    async breaks(cluster) {
      await cluster.node(2).kill();
      await cluster.replaceDisk(cluster.node(2));
    },
  },
  'a broker is dead': {
    kafka: /under-replicated: orders-0/,
    samsa: /broker 4 is down, and has 1 replica/,
    breaks: (cluster) => cluster.node(4).kill(),
  },
  'a voter is cut off': {
    kafka: /voter 3 is behind/,
    samsa: /1 of 3 controllers are out of sync with the active controller: 3/,
    breaks: (cluster) => cluster.node(3).silence(),
  },
  'a follower lags': {
    settings: ['broker.session.timeout.ms=600000', 'replica.lag.time.max.ms=2000'],
    kafka: /under-replicated: orders-0/,
    samsa: /broker 4 is lagging on 1 replica/,
    async breaks(cluster) {
      cluster.node(4).silence();
      // A caught-up follower stays in the ISR even if it stops fetching, so write one more record.
      await tools.run('kafka-console-producer --topic orders --request-required-acks 1', {
        input: 'one more\n',
        isPrivate: true,
      });
    },
  },
  'a log directory is offline': {
    // This case runs only on Samsa nodes, because Apache Kafka recreates the replicas in the remaining log directory.
    kinds: ['samsa'],
    kafka: /under-replicated: .*spread/,
    samsa: /log directory \S+ on broker 4 is offline/,
    async breaks(cluster, topics) {
      const node = cluster.node(4);
      const second = `${node.data}-2`;
      await node.stop();
      appendFileSync(node.properties, `log.dirs=${node.data},${second}\n`);
      await node.start();
      await topics(`--create --topic spread --replica-assignment ${Array(6).fill('1:4').join()}`);
      await node.stop();
      rmSync(second, { recursive: true });
      writeFileSync(second, 'no directory');
      await node.start();
    },
  },
  'a partition has no leader': {
    kafka: /unavailable: lonely-0/,
    samsa: /1 partition without a leader: lonely-0/,
    async breaks(cluster, topics) {
      await topics('--create --topic lonely --replica-assignment 4');
      await cluster.node(4).kill();
    },
  },
  'a partition is below min.insync.replicas': {
    kafka: /under-min-isr: strict-0/,
    samsa: /1 partition rejects acks=all.*: strict-0/,
    async breaks(cluster, topics) {
      await topics('--create --topic strict --replica-assignment 1:2:4 --config min.insync.replicas=3');
      await cluster.node(4).kill();
    },
  },
  'a broker without replicas is fenced': {
    settings: ['broker.session.timeout.ms=3000'],
    replicas: '1:2',
    samsa: /broker 4 is down/,
    breaks: (cluster) => cluster.node(4).silence(),
  },
  'the quorum cannot lose another voter': {
    kafka: /voter 3 is behind/,
    samsa: /controllers are out of sync with the active controller: 3.*If another one stops, no topic can be created/s,
    breaks: (cluster) => cluster.node(3).kill(),
  },
  'the quorum has lost its majority': {
    kafka: /the quorum does not respond/,
    samsa: /cannot describe the controller quorum/,
    async breaks(cluster) {
      await cluster.node(3).kill();
      await cluster.node(2).kill();
    },
  },
  'a controller is not a voter': {
    samsa: /node 5 is a controller but not a voter/,
    breaks: (cluster) => cluster.add(kind),
  },
  'a topic has one replica': {
    samsa: /the loss of one broker would stop 1 topic: single/,
    breaks: (_, topics) => topics('--create --topic single --replication-factor 1 --partitions 1'),
  },
  'a single broker runs transactions': {
    ...singleNode,
    // In this state Apache Kafka has no replicas for the coordinator's topic, so transactions are unavailable.
    kinds: ['samsa'],
    breaks: beginTransactions,
  },
  'a single broker lowers only the transaction log replication factor': {
    ...singleNode,
    settings: ['transaction.state.log.replication.factor=1'],
    kafka: /under-min-isr: __transaction_state-0/,
    samsa: /the replication factor is below min.insync.replicas for 1 topic: __transaction_state/,
    breaks: beginTransactions,
  },
};

const files = temporaryDirectory('health');
const adminProperties = join(files, 'admin.properties');
// Shorten the timeouts of the tools. They may query any broker, including a hung one, and would wait for a minute when
// no controller is available.
writeFileSync(adminProperties, 'request.timeout.ms=4000\ndefault.api.timeout.ms=16000\n');

let tools: Toolbox;
beforeAll(() => {
  tools = startToolbox({ home: files });
});
afterAll(() => tools.end());

for (const [name, each] of Object.entries(cases)) {
  if (isShort && !/dead|offline|leader|single/.test(name)) continue;
  if (each.kinds?.includes(kind) ?? true) test(name, () => examine(each));
}

async function examine({ nodes = fourNodes, settings = [], replicas = '1:2:4', kafka, samsa, breaks }: Case) {
  const cluster = new Cluster({ tools, settings });
  onTestFinished(() => cluster.end());
  await cluster.start(...nodes);
  tools.connect({ address: cluster.node(1).address });
  const topics = (args: string) => toolOutput(tools, `kafka-topics ${args}`);
  // With three replicas, `samsa cluster` rightly warns if one of them may acknowledge writes alone.
  const minIsr = replicas.split(':').length > 2 ? 2 : 1;
  await topics(`--create --topic orders --replica-assignment ${replicas} --config min.insync.replicas=${minIsr}`);
  // First check that no problems are reported for the healthy cluster. Otherwise, a command that always reports
  // problems would pass this test.
  await said(cluster, (found) => found.kafka.length === 0 && found.samsa.length === 0);
  await breaks(cluster, topics);
  const isSaid = (wanted: RegExp | undefined, said: string[]) =>
    wanted === undefined ? said.length === 0 : said.some((each) => wanted.test(each));
  const found = await said(cluster, (last) => isSaid(kafka, last.kafka) && isSaid(samsa, last.samsa));
  const texts = found.samsa.map((each) => each.split('\n')[0]!);
  const short = (said: string[]) => said.map((each) => each.slice(0, 200)).join('; ') || 'nothing';
  console.log(`Apache Kafka's tools: ${short(found.kafka)}\nsamsa cluster: ${short(texts)}`);
}

/** Creates `__transaction_state`. */
async function beginTransactions(cluster: Cluster) {
  const client = await Raw.connect(cluster.node(1).address);
  await transactionCoordinator(client.request, 'payments');
  client.close();
}

/**
 * Waits until the expected problems are reported. Fails if, in two consecutive checks, Apache Kafka's tools report a
 * problem and `samsa cluster` reports none.
 */
async function said(cluster: Cluster, isWanted: (found: Complaints) => boolean) {
  let last: Complaints | undefined;
  let silent = 0;
  try {
    return await until(
      'the complaints',
      async () => {
        last = await complaints(cluster);
        // Tolerate a single disagreement, because the cluster may have recovered after Apache Kafka's tools ran and
        // before `samsa cluster` did.
        silent = last.kafka.length > 0 && last.samsa.length === 0 ? silent + 1 : 0;
        assert.ok(silent < 2, 'samsa cluster reports a healthy cluster');
        return isWanted(last) && last;
      },
      limitMs,
    );
  } catch (cause) {
    throw new Error(`${cause}; at last: ${JSON.stringify(last)}`, { cause });
  }
}

/**
 * The problems that Apache Kafka's tools and `samsa cluster` report. Kafka's tools run first, so Samsa never sees an
 * older state.
 */
async function complaints(cluster: Cluster) {
  const kafka = [...(await lateVoters(cluster)), ...(await lackingPartitions())];
  // The command prints its findings and exits with 1 if the cluster is unhealthy.
  const { out, err } = await exec(samsaCommand('cluster', '--json', '-b', cluster.node(1).address));
  assert.notEqual(out, '', err);
  const report: { findings: { status: string; text: string; advice?: string }[] } = JSON.parse(out);
  const findings = report.findings.filter(({ status }) => status !== 'ok');
  return { kafka, samsa: findings.map(({ text, advice }) => `${text}\n${advice}`) };
}

async function lateVoters({ nodes }: Cluster) {
  const status = await run('kafka-metadata-quorum describe --status');
  const replication = await run('kafka-metadata-quorum describe --replication');
  if (status.code !== 0 || replication.code !== 0) return ['the quorum does not respond'];
  const rows = replication.out
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , , , , , role]) => role === 'Leader' || role === 'Follower')
    .map(([id, , , , , caughtUpMs, role]) => ({ id, caughtUpMs: Number(caughtUpMs), role }));
  const leader = rows.find(({ role }) => role === 'Leader');
  assert.ok(leader !== undefined && (rows.length > 1 || nodes.length === 1), replication.out);
  const late = rows.filter(({ caughtUpMs }) => leader.caughtUpMs - caughtUpMs > mostLagMs);
  const longestMs = Number(status.out.match(/MaxFollowerLagTimeMs:\s+(-?\d+)/)![1]);
  if (late.length === 0 && longestMs > mostLagMs) return ['a voter is behind'];
  return late.map(({ id }) => `voter ${id} is behind`);
}

async function lackingPartitions() {
  const found = [];
  for (const state of ['under-replicated', 'under-min-isr', 'unavailable']) {
    const { code, out, err } = await run(`kafka-topics --describe --${state}-partitions`);
    if (code !== 0) found.push(`kafka-topics failed: ${err}`);
    const names = [...out.matchAll(/Topic: (\S+)\s+Partition: (\d+)/g)].map(
      ([, topic, partition]) => `${topic}-${partition}`,
    );
    if (names.length > 0) found.push(`${state}: ${names.join(', ')}`);
  }
  return found;
}

function run(line: string) {
  const [script, ...args] = line.split(' ');
  return tools.run([script, '--command-config', adminProperties, ...args].join(' '), { isPrivate: true });
}
