/**
 * `npm run test:compat -- windows`: runs the Windows build under Wine, with clients on Linux. Needs root.
 *
 *   --minutes N   the length of the soak test (20)
 *
 * Unlike Windows, Wine can rename a directory that has open files. The `windows` disk profile covers that rule.
 */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeAll, beforeEach, test } from 'vitest';
import { nodeOf, programOf } from '../../../scripts/release/program.mjs';
import { buildSingleFile } from '../../../scripts/release/single-file.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { freePort, isUnused } from '../../harness/ports.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { CODEC_TOPICS, kafkajs } from '../support.ts';
import { packageFor } from './package-for.ts';
import { type WindowsProgram, Wine, windowsPath } from './wine.ts';
import { SETTINGS, Workload } from './workload.ts';

const options = suiteOptions({ minutes: { type: 'string', default: '20' } });
const PROBLEM = /"level":"(error|fatal)".*/;
const LOG_LINES = 30;
/** A KIP-848 consumer, which makes the broker compute a metadata hash. Arguments: the address and a topic. */
const NEW_CONSUMER = `import sys
from confluent_kafka import Consumer
consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'new', 'group.protocol': 'consumer', 'auto.offset.reset': 'earliest'})
consumer.subscribe([sys.argv[2]])
message = consumer.poll(120)
assert message is not None and message.error() is None, message and message.error()
consumer.close()`;

const home = temporaryDirectory('windows');
const node = join(home, 'node.exe');
const WINDOWS = ['--os=win32', '--cpu=x64'];
const programs: WindowsProgram[] = [];
let samsa: string[];
let wine: Wine;
/** Each scenario has its own data directory and port, and the arguments that start a broker there. */
let data: string;
let port: number;
let args: string[];

beforeAll(async () => {
  copyFileSync((await nodeOf('windows-x64')).binary, node);
  copyFileSync(folder('packaging/platforms', 'scanner.mjs'), join(home, 'scanner.mjs'));
  samsa = [node, windowsPath(await packageFor(WINDOWS, join(home, 'package')))];
  wine = new Wine(home);
});

beforeEach(async () => {
  data = windowsPath(mkdtempSync(join(home, 'data-')));
  port = await freePort();
  args = brokerArguments(data, port);
});

afterEach(async ({ task }) => {
  // The soak leaves dozens of killed brokers, of which only the most recent matter.
  if (task.result?.state === 'fail') programs.slice(-3).forEach(printEndOfLog);
  for (const program of programs.splice(0)) await program.stop('SIGKILL');
});

function brokerArguments(directory: string, port: number): string[] {
  const settings = [`log.dirs=${directory}`, `listeners=PLAINTEXT://127.0.0.1:${port}`, ...SETTINGS];
  return ['start', ...settings.flatMap((setting) => ['--set', setting])];
}

function start(command: string[]): WindowsProgram {
  programs.push(wine.start(command));
  return programs.at(-1)!;
}

async function ready(command: string[]) {
  const broker = start(command);
  await broker.printed(/ready after/);
  return broker;
}

function printEndOfLog(program: WindowsProgram): void {
  console.log(`${program.isRunning() ? 'running' : 'exited'}: ${program.command.join(' ')}`);
  console.log(program.log().trimEnd().split('\n').slice(-LOG_LINES).join('\n'));
}

/** Writes with each codec, has the broker recompress the batches, and reads them after a graceful restart. */
async function servesClients(command: string[]) {
  const address = `127.0.0.1:${port}`;
  for (const codec of ['lz4', 'snappy']) {
    const broker = await ready([...command, ...args, '--set', `compression.type=${codec}`]);
    const topics = CODEC_TOPICS.map((topic) => `${codec}.${topic}`);
    await kafkajs('produce', address, topics);
    await kafkajs('consume', address, [...new Set([...topics, ...CODEC_TOPICS.map((topic) => `lz4.${topic}`)])]);
    if (codec === 'lz4') await outputOf([pythonWith('clients/librdkafka'), '-c', NEW_CONSUMER, address, topics[0]!]);
    assert.equal(await broker.stop('SIGINT'), 0, broker.log());
    assert.doesNotMatch(broker.log(), PROBLEM);
  }
}

test('the npm package serves kafkajs and librdkafka', () => servesClients(samsa));

test('the package works without any native library', async () => {
  const main = await packageFor([...WINDOWS, '--omit=optional'], join(home, 'portable'));
  await servesClients([node, windowsPath(main)]);
});

test('the executable serves kafkajs and librdkafka', async () => {
  const executable = join(home, 'samsa.exe');
  await buildSingleFile('windows-x64', await programOf('windows-x64'), executable);
  await servesClients([executable]);
});

test('a second broker on the same directory refuses to start', async () => {
  const first = await ready([...samsa, ...args]);
  const second = start([...samsa, ...brokerArguments(data, await freePort())]);
  await second.printed(/is in use by another broker|ready after/);
  assert.match(second.log(), /is in use by another broker/);
  assert.notEqual(await second.exited, 0);
  await first.stop('SIGKILL');
  await ready([...samsa, ...args]);
});

test('a checkpoint that another program holds for 8 s is written afterwards', async () => {
  const broker = await ready([...samsa, ...args]);
  const workload = await Workload.start(port);
  const scanner = start([node, 'scanner.mjs', `${data}\\replication-offset-checkpoint`, '8000']);
  while (scanner.isRunning()) await Promise.all([workload.write(), setTimeout(200)]);
  assert.match(scanner.log(), /holding/);
  await workload.close();
  assert.equal(await broker.stop('SIGINT'), 0, broker.log());
  assert.doesNotMatch(broker.log(), PROBLEM);
});

test('Ctrl-C shuts down --brokers 3 gracefully', async () => {
  const listeners = `listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}`;
  const command = [...samsa, 'start', '--brokers', '3', '--set', listeners, '--data-dir', data];
  const cluster = start(command);
  await cluster.printed(/all 3 nodes are ready/);
  assert.equal(await cluster.stop('SIGINT'), 0, cluster.log());
  const script = `console.log(require('fs').readdirSync(process.argv[1], { recursive: true }).join('\\n'))`;
  const listing = start([node, '-e', script, data]);
  await listing.exited;
  assert.equal(listing.log().match(/\.kafka_cleanshutdown/g)?.length, 3, listing.log());
});

test('soak: retention, compaction, deletions, kills and a scanner', async () => {
  const endMs = Date.now() + Number(options.minutes) * 60_000;
  let broker = await ready([...samsa, ...args]);
  const scanner = start([node, 'scanner.mjs', data]);
  const workload = await Workload.start(port);
  let kills = 0;
  while (Date.now() < endMs) {
    for (let round = 1; round <= 100; round++) {
      await Promise.all([workload.write(), setTimeout(100)]);
      if (round % 40 === 0) await workload.recreate();
    }
    assert.ok(broker.isRunning(), broker.log());
    assert.doesNotMatch(broker.log(), PROBLEM);
    // Kill the broker during a write, which may then fail.
    const writing = workload.write().catch(() => {});
    await setTimeout(Math.random() * 20);
    await broker.stop('SIGKILL');
    kills++;
    // Windows resets the connections of a killed process, but Wine's server sometimes keeps one open, and kafkajs never
    // gives up on an open connection. Reset them once the listener is gone, and before the next broker can accept any.
    await until(`Wine to close port ${port}`, () => isUnused(port));
    workload.resetConnections();
    broker = await ready([...samsa, ...args]);
    await writing;
  }
  const counts = await workload.check();
  assert.doesNotMatch(broker.log(), PROBLEM);
  await workload.close();
  assert.ok(counts.compacted > 0 && counts.expired > 0, JSON.stringify(counts));
  console.log(
    `${kills} kills, ${scanner.log().match(/holding/g)!.length} files held, records: ${JSON.stringify(counts)}`,
  );
});
