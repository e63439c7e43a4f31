/**
 * Moves a replica between two log directories, using Apache Kafka's tools. First Samsa does the move. Then Apache Kafka
 * is killed during a move, and Samsa resumes it. `npm run test:compat -- log-dirs`.
 */
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { isShort, step, useBroker } from '../../harness/suite.ts';

const topic = 'moved';
const count = 20_000;
/** A low throttle rate for moving the 10 MB replica, so that the tools have time to observe the move in progress. */
const slow = 100_000;
const fast = 1_000_000_000;
const tries = 12;

const home = temporaryDirectory('log-dirs');
const dirs = [join(home, 'a'), join(home, 'b')];
const plan = join(home, 'plan.json');
const broker = await useBroker({ logDirs: dirs });
let from: string;
let to: string;

beforeAll(async () => {
  await fill();
  from = (await places()).logs[0]!.dir;
  to = dirs.find((dir) => dir !== from)!;
});

step('kafka-reassign-partitions --execute starts a move that the tools show as in progress', () => begin(from, to));
step('kafka-reassign-partitions --verify reports completion and removes the throttle', () => finish(to));

if (!isShort) {
  step('Apache Kafka finds the complete replica in the log directory that Samsa moved it to', async () => {
    await broker.stop();
    broker.kind = 'kafka';
    await broker.start();
    await isWholeIn(to);
  });

  step('Apache Kafka is killed while it is moving the replica back to the original log directory', async () => {
    await begin(to, from);
    await broker.kill();
    assert.equal(future(from).length, 1, 'the future replica exists');
  });

  step('Samsa resumes the move that Apache Kafka started', async () => {
    broker.kind = 'samsa';
    await broker.start();
    const { logs, futures } = await places();
    assert.deepEqual([logs.map(({ dir }) => dir), futures.map(({ dir }) => dir)], [[to], [from]]);
    await finish(from);
    assert.deepEqual(future(from), []);
  });
}

async function fill() {
  const server = ['--bootstrap-server', broker.address];
  await runTool(tool.topics, [...server, '--create', '--topic', topic, '--partitions', '1']);
  await runTool(tool.producerPerformance, [
    '--topic',
    topic,
    '--num-records',
    `${count}`,
    '--record-size',
    '500',
    '--throughput',
    '-1',
    '--command-property',
    `bootstrap.servers=${broker.address}`,
  ]);
}

interface LogDirReport {
  readonly logDir: string;
  readonly error: string | null;
  readonly partitions: { isFuture: boolean; offsetLag: number }[];
}

/** Returns the log directories in which `kafka-log-dirs` reports the current replica and the future replica. */
async function places() {
  const out = await runTool(tool.logDirs, ['--bootstrap-server', broker.address, '--describe', '--topic-list', topic]);
  const { brokers }: { brokers: { logDirs: LogDirReport[] }[] } = JSON.parse(out.trim().split('\n').at(-1)!);
  const found = brokers.flatMap(({ logDirs }) =>
    logDirs.flatMap(({ logDir, error, partitions }) => {
      assert.equal(error, null);
      return partitions.map((partition) => ({ dir: logDir, ...partition }));
    }),
  );
  return { logs: found.filter(({ isFuture }) => !isFuture), futures: found.filter(({ isFuture }) => isFuture) };
}

async function reassign(...args: string[]) {
  return runTool(tool.reassign, ['--bootstrap-server', broker.address, '--reassignment-json-file', plan, ...args]);
}

async function begin(from: string, to: string) {
  const partition = { topic, partition: 0, replicas: [1], log_dirs: [to] };
  writeFileSync(plan, JSON.stringify({ version: 1, partitions: [partition] }));
  const begun = await reassign('--execute', '--replica-alter-log-dirs-throttle', `${slow}`);
  assert.match(begun, /Successfully started moving log directory/);
  const { logs, futures } = await places();
  assert.deepEqual([logs.map(({ dir }) => dir), futures.map(({ dir }) => dir)], [[from], [to]]);
  assert.ok(futures[0]!.offsetLag > 0 && futures[0]!.offsetLag <= count, `it lags ${futures[0]!.offsetLag} behind`);
  assert.equal(logs[0]!.offsetLag, 0);
  assert.match(await reassign('--verify'), /is still in progress/);
}

async function finish(to: string) {
  await reassign('--execute', '--additional', '--replica-alter-log-dirs-throttle', `${fast}`);
  let verified = '';
  for (let i = 0; i < tries && !/completed successfully/.test(verified); i++) verified = await reassign('--verify');
  assert.match(verified, /Reassignment of replica moved-0-1 completed successfully/);
  assert.match(verified, /Clearing broker-level throttles/);
  await isWholeIn(to);
}

async function isWholeIn(to: string) {
  const { logs, futures } = await places();
  assert.deepEqual([logs.map(({ dir }) => dir), futures], [[to], []]);
  const consumed = await runTool(tool.consumerPerformance, [
    '--bootstrap-server',
    broker.address,
    '--topic',
    topic,
    '--num-records',
    `${count}`,
    '--timeout',
    '30000',
  ]);
  assert.equal(Number(consumed.trim().split('\n').at(-1)!.split(',')[4]), count);
}

function future(dir: string) {
  return readdirSync(dir).filter((name) => name.endsWith('-future'));
}
