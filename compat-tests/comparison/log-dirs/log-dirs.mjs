/**
 * Moves a replica between two log directories, using Apache Kafka's tools. First Samsa does the move. Then Apache Kafka
 * is killed during a move, and Samsa resumes it. `npm run test:compat -- log-dirs`.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { isShort } from '../../harness/wait.ts';

const topic = 'moved';
const count = 20_000;
/** A low throttle rate for moving the 10 MB replica, so that the tools have time to observe the move in progress. */
const slow = 100_000;
const fast = 1_000_000_000;
const tries = 12;

const home = mkdtempSync(join(tmpdir(), 'log-dirs-'));
const dirs = [join(home, 'a'), join(home, 'b')];
const plan = join(home, 'plan.json');
let broker;
try {
  const onSamsa = () => startSamsa({ home: { data: dirs[0] }, settings: [`log.dirs=${dirs}`] });
  broker = await onSamsa();
  await fill(broker.address);
  const { logs } = await places(broker.address);
  const from = logs[0].dir;
  const to = dirs.find((dir) => dir !== from);

  await scenario('kafka-reassign-partitions --execute starts a move that the tools show as in progress', () =>
    begin(broker.address, from, to),
  );
  await scenario('kafka-reassign-partitions --verify reports completion and removes the throttle', () =>
    finish(broker.address, to),
  );
  await broker.stop({ keepData: true });
  if (!isShort) await handOver(onSamsa, from, to);
} finally {
  await broker?.kill();
  rmSync(home, { recursive: true, force: true });
}

async function handOver(onSamsa, from, to) {
  broker = await startKafka({ logDirs: dirs });
  await scenario('Apache Kafka finds the complete replica in the log directory that Samsa moved it to', () =>
    isWholeIn(broker.address, to),
  );
  await scenario(
    'Apache Kafka is killed while it is moving the replica back to the original log directory',
    async () => {
      await begin(broker.address, to, from);
      await broker.kill();
      assert.deepEqual(future(from).length, 1, 'the future replica exists');
    },
  );

  broker = await onSamsa();
  await scenario('Samsa resumes the move that Apache Kafka started', async () => {
    const { logs, futures } = await places(broker.address);
    assert.deepEqual([logs.map(({ dir }) => dir), futures.map(({ dir }) => dir)], [[to], [from]]);
    await finish(broker.address, from);
    assert.deepEqual(future(from), []);
  });
  await broker.stop({ keepData: true });
}

async function scenario(what, work) {
  try {
    await work();
    console.log(`ok ${what}`);
  } catch (error) {
    console.log(`not ok ${what}: ${error?.stack ?? error}`);
    throw error;
  }
}

async function fill(address) {
  const server = ['--bootstrap-server', address];
  await runTool(tool.topics, [...server, '--create', '--topic', topic, '--partitions', '1']);
  await runTool(tool.producerPerformance, [
    ...['--topic', topic, '--num-records', `${count}`, '--record-size', '500', '--throughput', '-1'],
    ...['--command-property', `bootstrap.servers=${address}`],
  ]);
}

/** Returns the log directories in which `kafka-log-dirs` reports the current replica and the future replica. */
async function places(address) {
  const out = await runTool(tool.logDirs, ['--bootstrap-server', address, '--describe', '--topic-list', topic]);
  const { brokers } = JSON.parse(out.trim().split('\n').at(-1));
  const found = brokers.flatMap(({ logDirs }) =>
    logDirs.flatMap(({ logDir, error, partitions }) => {
      assert.equal(error, null);
      return partitions.map((partition) => ({ dir: logDir, ...partition }));
    }),
  );
  return { logs: found.filter(({ isFuture }) => !isFuture), futures: found.filter(({ isFuture }) => isFuture) };
}

async function reassign(address, ...args) {
  return runTool(tool.reassign, ['--bootstrap-server', address, '--reassignment-json-file', plan, ...args]);
}

async function begin(address, from, to) {
  const partition = { topic, partition: 0, replicas: [1], log_dirs: [to] };
  writeFileSync(plan, JSON.stringify({ version: 1, partitions: [partition] }));
  const begun = await reassign(address, '--execute', '--replica-alter-log-dirs-throttle', `${slow}`);
  assert.match(begun, /Successfully started moving log directory/);
  const { logs, futures } = await places(address);
  assert.deepEqual([logs.map(({ dir }) => dir), futures.map(({ dir }) => dir)], [[from], [to]]);
  assert.ok(futures[0].offsetLag > 0 && futures[0].offsetLag <= count, `it lags ${futures[0].offsetLag} behind`);
  assert.equal(logs[0].offsetLag, 0);
  assert.match(await reassign(address, '--verify'), /is still in progress/);
}

async function finish(address, to) {
  await reassign(address, '--execute', '--additional', '--replica-alter-log-dirs-throttle', `${fast}`);
  let verified = '';
  for (let i = 0; i < tries && !/completed successfully/.test(verified); i++)
    verified = await reassign(address, '--verify');
  assert.match(verified, /Reassignment of replica moved-0-1 completed successfully/);
  assert.match(verified, /Clearing broker-level throttles/);
  await isWholeIn(address, to);
}

async function isWholeIn(address, to) {
  const { logs, futures } = await places(address);
  assert.deepEqual([logs.map(({ dir }) => dir), futures], [[to], []]);
  const consumed = await runTool(tool.consumerPerformance, [
    ...['--bootstrap-server', address, '--topic', topic, '--num-records', `${count}`, '--timeout', '30000'],
  ]);
  assert.equal(Number(consumed.trim().split('\n').at(-1).split(',')[4]), count);
}

function future(dir) {
  return readdirSync(dir).filter((name) => name.endsWith('-future'));
}
