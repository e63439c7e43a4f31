/**
 * Randomly kills queue workers and the cluster's three brokers with SIGKILL.
 * Each record must be accepted at least once, never be held by two workers at the same time, and never be
 * redelivered after its acknowledgement was confirmed.
 *
 *   --seconds S    duration of the kill phase (600)
 *   --workers N    worker processes (20)
 *   --kind KIND    `samsa`, `kafka`, or one for each node: `samsa,kafka,samsa`
 *   --seed N       determines which process is killed, and when (1)
 */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Queue, queue } from 'samsa-kafka/queue';
import { afterAll, beforeEach, test } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import { TYPESCRIPT } from '../../harness/commands.ts';
import { randomFrom } from '../../harness/random.ts';
import { suiteOptions, useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import type { WorkerEvent } from './killed-worker.ts';

/** One delivery of a record to a worker, with the time of each of its events. */
type Hold = Omit<WorkerEvent, 'event' | 'atMs'> & Partial<Record<WorkerEvent['event'], number>> & { began: number };

const options = suiteOptions({
  seconds: { type: 'string', default: '600' },
  workers: { type: 'string', default: '20' },
  kind: { type: 'string', default: 'samsa' },
  seed: { type: 'string', default: '1' },
});
const NAME = 'jobs';
const LOCK_MS = 5000;
const TIMEOUT_MS = 120_000;
const troubleMs = Number(options.seconds) * 1000;
const random = randomFrom(Number(options.seed));
/** A monotonic clock shared by all processes on this machine. */
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

const kinds = options.kind.split(',').map(kindOf);
const nodes = [0, 1, 2].map((at) => kinds[at % kinds.length]!);
const cluster = useCluster(nodes, {
  settings: [
    'num.partitions=6',
    'default.replication.factor=3',
    'min.insync.replicas=2',
    'offsets.topic.num.partitions=3',
    'share.coordinator.state.topic.num.partitions=3',
    `group.share.min.record.lock.duration.ms=${LOCK_MS}`,
    // Disable automatic leader changes. A leader change releases all record locks, but workers notice this immediately
    // only if the old leader has died.
    'auto.leader.rebalance.enable=false',
  ],
});
const file = join(cluster.folder, 'events.jsonl');
/** The values of the produced records, keyed by `partition:offset`. */
const produced = new Map<string, string>();
/** The time of each kill, by process ID. */
const workerKills = new Map<number, number>();
const brokerKills: number[] = [];
const workers: ChildProcess[] = [];
const unexpectedExits: unknown[] = [];
let jobs: Queue;
let history: Map<string, Hold[]>;

beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    cpSync(cluster.folder, `${cluster.folder}-failed`, { recursive: true });
    console.log(`the events, and the nodes' logs and data, are in ${cluster.folder}-failed`);
  });
});

afterAll(async () => {
  for (const worker of workers) worker.kill('SIGKILL');
  await jobs?.close({ force: true });
});

test('workers and brokers are killed, and no worker exits by itself', async () => {
  writeFileSync(file, '');
  jobs = queue(NAME, { brokers: cluster.address.split(',') });
  await until('the topic', () => produce().then(() => produced.size > 0), TIMEOUT_MS);
  while (workers.length < Number(options.workers)) workers.push(startWorker());
  await until('the first confirmation', () => readFileSync(file, 'utf8').includes('confirmed'), TIMEOUT_MS);
  const endMs = nowMs() + troubleMs;
  const repeat = async (meanMs: number, work: () => unknown) => {
    for (let pauseMs = 0; nowMs() + pauseMs < endMs; pauseMs = 2 * random() * meanMs) await sleep(pauseMs).then(work);
  };
  await Promise.all([
    repeat(100, produce),
    repeat(3000, killWorker),
    repeat(Math.min(15_000, troubleMs / 6), killBrokers),
  ]);
  const isDone = () => sleep(1000).then(() => unaccepted(holdsByRecord()).length === 0);
  await until('all records to be accepted', isDone, TIMEOUT_MS).catch(() => {});
  // Restart the whole cluster. If the brokers had lost an acknowledgement that they confirmed, they would redeliver its
  // record after this restart.
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  brokerKills.push(nowMs());
  await Promise.all(cluster.nodes.map((node) => node.start()));
  for (let partition = 0; partition < 6; partition++) {
    await until('a last record', () => produce(partition), TIMEOUT_MS);
  }
  await until('the last records to be accepted', isDone, TIMEOUT_MS).catch(() => {});
  history = holdsByRecord();
  printCounts();
  assert.deepEqual(unexpectedExits, []);
});

test('each record is accepted at least once', () => {
  assert.deepEqual(unaccepted(history), []);
});

test('no record is held by two workers at the same time', () => {
  assert.deepEqual(
    pairsOfHolds().filter(([one, other]) => other.began < Math.min(endOf(one), endOf(other))),
    [],
  );
});

test('no record is redelivered after its confirmation', () => {
  assert.deepEqual(
    pairsOfHolds().filter(([one, other]) => other.began > (one.confirmed ?? Infinity)),
    [],
  );
});

/** Produces a few records to a partition, and resolves with whether the broker acknowledged them. */
async function produce(partition = Math.floor(random() * 6)) {
  const messages = Array.from({ length: 1 + Math.floor(random() * 6) }, () => ({ partition, value: `${random()}` }));
  const sent = await jobs.send(messages).catch(() => []);
  for (const [at, { offset }] of sent.entries()) produced.set(`${partition}:${offset}`, messages[at]!.value);
  return sent.length > 0;
}

function startWorker() {
  const args = [
    ...TYPESCRIPT,
    join(import.meta.dirname, 'killed-worker.ts'),
    cluster.address,
    NAME,
    file,
    `${LOCK_MS}`,
  ];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'inherit', 'inherit'] });
  child.once('exit', (code, signal) => {
    if (signal !== 'SIGKILL') unexpectedExits.push(code ?? signal);
  });
  return child;
}

function killWorker() {
  const at = Math.floor(random() * workers.length);
  workerKills.set(workers[at]!.pid!, nowMs());
  workers[at]!.kill('SIGKILL');
  workers[at] = startWorker();
}

/** Kills one broker, or occasionally two. */
async function killBrokers() {
  const pick = () => cluster.nodes[Math.floor(random() * 3)]!;
  const victims = [...new Set(random() < 0.25 ? [pick(), pick()] : [pick()])];
  brokerKills.push(...victims.map(nowMs));
  await Promise.all(victims.map((node) => node.kill()));
  await sleep(random() * 2000);
  await Promise.all(victims.map((node) => node.start()));
}

function holdsByRecord() {
  const holds = new Map<string, Hold>();
  // The last line may be incomplete.
  for (const line of readFileSync(file, 'utf8').split('\n').slice(0, -1)) {
    const { event, atMs, ...hold }: WorkerEvent = JSON.parse(line);
    holds.set(hold.hold, { ...hold, began: atMs, ...holds.get(hold.hold), [event]: atMs });
  }
  const byRecord = new Map<string, Hold[]>();
  for (const hold of holds.values()) byRecord.set(hold.record, [...(byRecord.get(hold.record) ?? []), hold]);
  return byRecord;
}

function unaccepted(byRecord: Map<string, Hold[]>) {
  const isAccepted = ([record, value]: [string, string]) =>
    byRecord
      .get(record)
      ?.some((hold) => hold.accepted && (hold.aborted ?? Infinity) >= hold.accepted && hold.value === value);
  return [...produced].filter((each) => !isAccepted(each)).map(([record]) => record);
}

/** A worker holds a record until its handler returns, the worker dies, or its abort signal reports a lost lock. */
function endOf({ pid, began, accepted, released, aborted, lost }: Hold) {
  const ends = [accepted, released, aborted, workerKills.get(pid)];
  // A busy worker may be slow to notice that the partition leader has died.
  if (aborted ?? lost) ends.push(brokerKills.find((atMs) => atMs > began - 1000));
  return Math.min(...ends.filter((atMs) => atMs !== undefined));
}

/** Every two holds of the same record, the earlier one first. */
function pairsOfHolds() {
  return [...history.values()].flatMap((holds) =>
    holds.flatMap((one) =>
      holds.filter((other) => other !== one && other.began >= one.began).map((other) => [one, other] as const),
    ),
  );
}

function printCounts(): void {
  const all = [...history.values()].flat();
  const counts = {
    records: produced.size,
    deliveries: all.length,
    confirmed: all.filter(({ confirmed }) => confirmed).length,
    lostLocks: all.filter(({ lost }) => lost).length,
    workerKills: workerKills.size,
    brokerKills: brokerKills.length,
  };
  console.log(counts);
}
