/**
 * Runs Java, librdkafka and kafkajs clients against real brokers while faults are injected, in the manner of Jepsen's Kafka
 * workload: `npm run test:compat -- faults --full`. See ../README.md and docs/concepts/guarantees.md.
 *
 *   --kind KIND      `samsa`, `kafka`, or one per node: `samsa,kafka,samsa`
 *   --nodes N        3, or 1
 *   --no-durable     Samsa does not flush, like Apache Kafka, so only one node may lose power at a time
 *   --faults NAME,…  by default all that the setup promises to survive
 *   --minutes N      starts no new step this long after the first (5)
 *   --steps N        runs this many steps instead
 *   --seed N         determines the faults, their targets and their durations (1)
 *   --short          injects each fault once, briefly, into three nodes
 *   --expect-loss    passes only if the checker finds a lost write
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, onTestFailed, test } from 'vitest';
import { faultsOf } from '../../../test/simulation/transactions/check-history.ts';
import type { Read } from '../../../test/simulation/transactions/history.ts';
import { compareReplicas } from '../../cluster/replicas.ts';
import { kindsOf } from '../../cluster/support.ts';
import { Cluster } from '../../harness/cluster.ts';
import type { Command } from '../../harness/commands.ts';
import { run } from '../../harness/install.ts';
import { type Namespaces, namespaces } from '../../harness/namespaces.ts';
import { randomFrom } from '../../harness/random.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import { Clients } from './clients.ts';
import { summarize } from './history.ts';
import { Clock, cutPower, Disk, type Machine, prepareSandbox, scratch } from './machines.ts';
import { type Fault, Nemesis } from './nemesis.ts';
import { expectInSync } from './replication.ts';

/** Faults that destroy no data, and so may overlap with any other fault. */
const TRANSIENT: Fault[] = ['kill', 'pause', 'partition', 'clock'];
/** Faults that may destroy one copy of a record. They start only when all replicas are in sync. */
const DESTRUCTIVE: Fault[] = ['full-disk', 'bit-rot', 'power-cut'];
const SHORT_STEPS: [Fault, ...Fault[]][] = [
  ['full-disk', 'clock', 'pause'],
  ['bit-rot', 'partition'],
  ['power-cut', 'kill'],
];
const STEPS_PER_ROUND = 10;
/** This timeout only serves to detect a stuck cluster. Recovery normally takes seconds. */
const STALL_TIMEOUT_MS = 180_000;
/** What a resend by librdkafka's idempotent producer causes on Apache Kafka (librdkafka#4953). Samsa must prevent it. */
const KNOWN_ON_KAFKA = /^(moved write|duplicate|duplicate copy|reordering): librdkafka-produce\./;

const options = suiteOptions({
  kind: { type: 'string', default: 'samsa' },
  nodes: { type: 'string', default: '3' },
  'no-durable': { type: 'boolean', default: false },
  faults: { type: 'string' },
  minutes: { type: 'string', default: '5' },
  steps: { type: 'string' },
  seed: { type: 'string', default: '1' },
  'expect-loss': { type: 'boolean', default: false },
});
const size = Number(options.nodes);
const kinds = kindsOf(options.kind, size);
const isDurable = !options['no-durable'] && kinds.every((kind) => kind === 'samsa');
const survivable =
  size > 1
    ? [...TRANSIENT, ...DESTRUCTIVE]
    : ['kill', 'pause', 'clock', 'full-disk', ...(isDurable ? ['power-cut'] : [])];
const faults = (options.faults?.split(',') ?? survivable).map(
  (name) => [...TRANSIENT, ...DESTRUCTIVE].find((fault) => fault === name) ?? assert.fail(`unknown fault ${name}`),
);
const maxSteps = isShort ? SHORT_STEPS.length : Number(options.steps ?? Infinity);
const minInSync = Math.min(size, 2);
const brokerSettings = [
  ...['offsets.topic', 'transaction.state.log'].flatMap((topic) => [
    `${topic}.num.partitions=3`,
    `${topic}.replication.factor=${size}`,
  ]),
  `min.insync.replicas=${minInSync}`,
  `transaction.state.log.min.isr=${minInSync}`,
  'auto.create.topics.enable=false',
  // These timeouts are shorter than the longest faults, so that long faults cause elections, ISR changes and
  // rebalances.
  'broker.session.timeout.ms=4000',
  'broker.heartbeat.interval.ms=500',
  'replica.lag.time.max.ms=4000',
  'leader.imbalance.check.interval.seconds=10',
  'log.retention.check.interval.ms=2000',
  ...['', 'min.'].flatMap((min) => [
    `group.consumer.${min}session.timeout.ms=6000`,
    `group.consumer.${min}heartbeat.interval.ms=500`,
  ]),
  ...(options['no-durable'] ? ['samsa.durable=false'] : []),
];
const topicConfigs = [
  // Retention is seven days, so an eight-day forward clock jump exceeds it. The timestamp tolerance is large so that
  // records are not rejected after a backward jump.
  `retention.ms=${7 * 86_400_000}`,
  `message.timestamp.after.max.ms=${30 * 86_400_000}`,
  'segment.ms=20000',
];

const random = randomFrom(Number(options.seed));
const totals = { steps: 0, records: 0, reads: 0, committed: 0, aborted: 0, unknown: 0, offsetCommits: 0 };
const injected = Object.fromEntries(faults.map((fault) => [fault, 0]));
/** A hash of each topic's contents, taken at the end of the round that used the topic. */
const digests = new Map<string, string>();
let machines: Machine[];
const machineOf = (id: number) => machines[id - 1]!;
let network: Namespaces;
let cluster: Cluster;
let nemesis: Nemesis;
let clients: Clients;
/** The time at which the run ends. It is set at the first step, so that a slow startup does not shorten the run. */
let endMs: number | undefined;

beforeAll(() => {
  prepareSandbox();
  machines = Array.from({ length: size }, (_, at) => ({ disk: new Disk(at + 1), clock: new Clock(at + 1) }));
  network = namespaces();
  cluster = new Cluster({
    settings: brokerSettings,
    under: scratch,
    network: { ...network, command: (id, command) => network.command(id, machineOf(id).clock.command(command)) },
    dataOf: (id) => join(machineOf(id).disk.path, 'data'),
  });
  nemesis = new Nemesis({ nodes: cluster.nodes, network, machineOf, random, isDurable });
});
afterAll(() => cluster.end());

if (options['expect-loss']) {
  test('the checker detects the loss', async () => {
    const anomalies = await findAnomalies();
    log(summarize(anomalies));
    assert.ok(
      anomalies.some((each) => each.startsWith('lost write:')),
      'the checker found no lost write',
    );
  });
} else {
  test('nothing lost, duplicated, reordered or wrongly visible', async () => {
    const anomalies = await findAnomalies();
    assert.ok(anomalies.length === 0, summarize(anomalies));
  });
}

/** Runs rounds until the run is over, or one of them has anomalies. */
async function findAnomalies(): Promise<string[]> {
  onTestFailed(keepEvidence);
  checkPowerCutGuard();
  checkClock();
  await cluster.start(...kinds);
  if (size > 1) checkPartition();
  clients = new Clients(cluster.address, cluster.folder, { isAllSamsa: kinds.every((kind) => kind === 'samsa') });
  let anomalies: string[] = [];
  for (let round = 1; anomalies.length === 0 && !isOver(); round++) anomalies = await runRound(round);
  if (anomalies.length === 0) anomalies = await checkEarlierRounds();
  log(JSON.stringify({ ...injected, ...totals }));
  assert.ok(totals.steps > 0, 'no fault was injected');
  return anomalies;
}

async function keepEvidence() {
  log(`failed with seed ${options.seed} in step ${totals.steps}`);
  if (clients) log(`librdkafka is in ${await clients.blockedCalls().catch(({ message }) => message)}`);
  await Promise.all(cluster.nodes.map((node) => node.end()));
  const kept = mkdtempSync(join(tmpdir(), 'samsa-faults-'));
  cpSync(cluster.folder, kept, { recursive: true });
  for (const { id, data } of cluster.nodes) cpSync(data, join(kept, `${id}`, 'data'), { recursive: true });
  console.log(`the events, logs and data are in ${kept}`);
}

function isOver() {
  return totals.steps >= maxSteps || performance.now() > (endMs ?? Infinity);
}

/**
 * Tests the safety check that stops a simulated power cut from hitting the wrong disk. Both targets are inside the
 * sandbox, so no harm is done if the check is broken.
 */
function checkPowerCutGuard() {
  const { path, image } = machineOf(1).disk;
  for (const disk of [
    { path: scratch, image },
    { path, image: `${image}.other` },
  ]) {
    assert.throws(() => cutPower([{ pid: 'none', disk }]), /refusing to shut down/);
  }
}

/** Verifies that clock faults take effect. Otherwise the suite would pass without testing them. */
function checkClock() {
  const { clock } = machineOf(1);
  const [program, ...args] = clock.command([process.execPath, '-p', 'Date.now()']);
  clock.setOffset(86_400);
  assert.ok(Number(run(program, args)) > Date.now() + 43_200_000, 'the preloaded library did not shift the clock');
  clock.setOffset(0);
}

/** Verifies that network partitions drop packets. Otherwise the suite would pass without testing them. */
function checkPartition() {
  const from = cluster.node(1);
  const to = cluster.node(2);
  const connect = (...limit: Command | []) => {
    const command: Command = [...limit, 'bash', '-c', `: < /dev/tcp/${to.address.replace(':', '/')}`];
    const [program, ...args] = network.command(from.id, command);
    return spawnSync(program, args).status;
  };
  assert.equal(connect(), 0, 'the nodes cannot reach each other');
  const unblock = network.block(from, to, '9092');
  assert.equal(connect('timeout', '0.3'), 124, 'a connection across a partition did not time out');
  unblock();
}

/** Runs the workload on new topics while faults are injected, and returns the anomalies in its history. */
async function runRound(round: number) {
  const prefix = `round${round}-`;
  const input = `${prefix}input`;
  const output = `${prefix}output`;
  for (const topic of [input, output]) await eventually(() => clients.createTopic(topic, size, topicConfigs));
  await eventually(() => expectInSync(cluster.nodes));
  const groupProtocol = round % 2 === 0 ? 'consumer' : 'classic';
  await clients.start({ input, output, groupProtocol, seed: Math.floor(random() * 2 ** 31) });
  // Let the producers complete some writes first. A log accepts any sequence number from a producer that it does not
  // know yet, so a producer's first batches are not protected from reordering.
  await awaitRecovery(6);
  endMs ??= isShort || options.steps ? Infinity : performance.now() + Number(options.minutes) * 60_000;
  let isRecovered = true;
  for (let step = 0; step < STEPS_PER_ROUND && !isOver(); step++) {
    const [fault, ...overlapping] = nextFaults();
    // Do not always wait for recovery, so that some faults are injected while the cluster is still recovering from
    // earlier ones.
    const waits = random() < 0.6 || DESTRUCTIVE.includes(fault);
    if (!isRecovered && waits) await awaitRecovery();
    await sleep(random() * (isShort ? 200 : 1500));
    nemesis.supervise();
    for (const each of [fault, ...overlapping]) {
      log(await nemesis.inject(each, prefix));
      injected[each]! += 1;
    }
    await sleep(random() * (isShort ? 1000 : size > 1 ? nemesis.pick([500, 8000, 12_000]) : 1000));
    await nemesis.heal();
    log('healed');
    isRecovered = false;
    totals.steps += 1;
  }
  await awaitRecovery();
  return checkRound(prefix, input, output);
}

function nextFaults(): [Fault, ...Fault[]] {
  if (isShort) return SHORT_STEPS[totals.steps]!;
  const first = nemesis.pick(faults);
  const second = nemesis.pick(faults.filter((each) => each !== first && TRANSIENT.includes(each)));
  return random() < 0.4 && second !== undefined ? [first, second] : [first];
}

/** Waits until every worker has completed more operations, and all replicas are in sync. */
async function awaitRecovery(operations = 2) {
  const before = await clients.progress();
  await eventually(() => clients.expectProgress(before, operations));
  await eventually(() => expectInSync(cluster.nodes));
  nemesis.recovered();
}

async function checkRound(prefix: string, input: string, output: string) {
  await stopWorkers('produce', 'transact');
  const originals = await finalRead(input);
  await eventually(async () => {
    const offsets = await clients.committedOffsets(output);
    for (const { partition, next } of originals) {
      assert.ok(offsets.get(partition)! >= next, `${partition} is copied up to ${offsets.get(partition)} of ${next}`);
    }
  });
  await stopWorkers('copy', 'read');
  const copies = await finalRead(output);
  digests.set(input, digestOf(originals)).set(output, digestOf(copies));

  const { transactions, reads, commits } = clients.events(input);
  const finalReads = [...originals, ...copies];
  const copiedPartitions = originals.map(({ partition }) => partition);
  const found = faultsOf({ transactions, reads, finalReads, copiedPartitions });
  const known = options.kind === 'kafka' ? found.filter((each) => KNOWN_ON_KAFKA.test(each)) : [];
  if (known.length > 0) log(`known on Apache Kafka: ${summarize(known)}`);
  const anomalies = found.filter((each) => !known.includes(each));
  for (const { group, partition, offset } of commits) {
    const stored = (await eventually(() => clients.committedOffsets(group))).get(partition);
    if (stored !== offset) anomalies.push(`lost offset commit: ${group} committed ${offset}, and has ${stored}`);
  }
  if (anomalies.length === 0) await eventually(() => compareReplicas(cluster.nodes, prefix));

  for (const { outcome } of transactions) totals[outcome] += 1;
  for (const { messages } of finalReads) totals.records += messages.length;
  totals.reads += reads.length;
  totals.offsetCommits += commits.length;
  log(`checked ${prefix}*: ${anomalies.length} anomalies, ${JSON.stringify(totals)}`);
  return anomalies;
}

/** Reads a topic whose producers have stopped. */
async function finalRead(topic: string) {
  // A node that is not durable may keep a transaction's records and lose its coordinator state, so that the transaction
  // hangs until an operator aborts it. In every other setup, a hanging transaction fails the run.
  if (options['expect-loss']) await eventually(() => clients.abortOpenTransactions(topic));
  return eventually(() => clients.readAll(topic));
}

async function stopWorkers(...workers: string[]) {
  await clients.stop(workers);
  await eventually(async () => {
    const running = [...(await clients.progress()).keys()].filter((key) => workers.includes(key.split(' ').at(-1)!));
    assert.ok(running.length === 0, `still running: ${running.join(', ')}`);
  });
}

/** Checks that the topics of earlier rounds have not been changed by faults injected since then. */
async function checkEarlierRounds() {
  const anomalies = [];
  for (const [topic, digest] of [...digests].slice(0, -2)) {
    const now = digestOf(await eventually(() => clients.readAll(topic)));
    if (now !== digest) anomalies.push(`changed topic: ${topic} differs from what it was at the end of its round`);
  }
  return anomalies;
}

function digestOf(reads: Read[]) {
  return createHash('sha256').update(JSON.stringify(reads)).digest('hex');
}

/** Repeats `attempt` until it succeeds. No faults are active meanwhile, so a timeout is a liveness failure. */
async function eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + STALL_TIMEOUT_MS;
  for (let attempts = 1; ; attempts++) {
    nemesis.supervise();
    try {
      return await attempt();
    } catch (cause) {
      if (performance.now() > deadlineMs) throw new Error(`stalled for ${STALL_TIMEOUT_MS} ms: ${cause}`, { cause });
      if (attempts % 50 === 0) log(`waiting: ${String(cause).split('\n')[0]}`);
    }
    await sleep(200);
  }
}

function log(text: string) {
  console.log(`${new Date().toISOString().slice(11, 23)} ${text}`);
}
