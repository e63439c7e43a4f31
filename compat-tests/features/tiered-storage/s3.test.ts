/**
 * Java clients write far more than the local retention to a topic that is tiered to SeaweedFS, and read all of it back.
 *
 *   --megabytes N   total data written (20000); local retention is a twentieth of it. Below 10000, the cache and
 *                   the disk reserve alone exceed the disk limit.
 *   --rate N        write rate in MB/s (50). Like Kafka, Samsa does not throttle producers for uploads.
 *   --megabits N    limits the store's outbound Mbit/s, as a network would. Run the suite under `unshare --net`.
 *   --apart         gives the store and the consumer the lowest CPU priority and the measured producer the
 *                   highest, as if on other machines
 *   --short         skips the warm-up, the disk limit and the store's contract tests
 *
 * Throughput and latency are only reported, unless a producer stalls.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { type Broker, startBroker } from '../../harness/broker.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { type SeaweedFs, startSeaweedFs } from '../../harness/seaweedfs.ts';
import type { Service } from '../../harness/service.ts';
import { fullTest, isShort, step, suiteOptions } from '../../harness/suite.ts';
import { STALL_MS, until } from '../../harness/wait.ts';
import { assertDone, createTopic, listOffset, MARKS } from './requests.ts';

interface Tiers {
  readonly remoteBytes: number | null;
  readonly partitions: [{ localStart: number; remoteEnd: number }];
}

const options = suiteOptions({
  megabytes: { type: 'string', default: '20000' },
  rate: { type: 'string', default: '50' },
  megabits: { type: 'string' },
  apart: { type: 'boolean', default: false },
});
const megabytes = Number(options.megabytes);
const MB = 1e6;
/** This value must match the record size in Archive.java. */
const RECORD_BYTES = 10_000;
const count = (megabytes * MB) / RECORD_BYTES;
const localBytes = (megabytes * MB) / 20;
const segmentBytes = Math.max(2 ** 20, localBytes / 10);
const limitMs = 120_000;

let s3: SeaweedFs;
let broker: Broker;
let raw: Raw;
let java: Service;
let pinger: Service;
let diskWatch: NodeJS.Timeout;
let peakBytes = 0;
let localStart: number;
let p99: Awaited<ReturnType<typeof measure>>;

beforeAll(async () => {
  const classPath = compileJava('features/tiered-storage', ['Archive']);
  if (options.megabits !== undefined) {
    assert.deepEqual(Object.keys(networkInterfaces()), [], '--megabits needs a new network namespace');
    execFileSync('ip', ['link', 'set', 'lo', 'up']);
  }
  s3 = await startSeaweedFs();
  if (options.megabits !== undefined) limitPort(new URL(s3.endpoint).port, options.megabits);
  const cache = `samsa.remote.storage.cache.bytes=${Math.max(localBytes / 4, 2 ** 26)}`;
  broker = await startBroker({
    settings: [
      ...s3.settings('tier'),
      cache,
      'log.retention.check.interval.ms=1000',
      ...(isShort ? ['remote.log.manager.task.interval.ms=500'] : []),
    ],
  });
  const compilers = isShort ? [] : ['-XX:TieredStopAtLevel=4', '-Xmn256m'];
  // The producer whose latency is measured runs in its own JVM, so that the consumer's garbage collection does not
  // pause it.
  pinger = startJavaService(classPath, 'Archive', compilers, [broker.address]);
  java = startJavaService(classPath, 'Archive', compilers, [broker.address]);
  raw = await Raw.connect(broker.address, { responseTimeoutMs: limitMs });
  diskWatch = setInterval(() => (peakBytes = Math.max(peakBytes, bytesIn(broker.data))), 100);
});

afterAll(() => s3?.stop());
afterAll(() => {
  clearInterval(diskWatch);
  for (const client of [java, pinger]) client?.kill();
  return broker?.close();
});

step(`${megabytes} MB are written to a topic that retains only ${localBytes / MB} MB locally`, async () => {
  const configs = { 'segment.bytes': segmentBytes, 'local.retention.bytes': localBytes, 'file.delete.delay.ms': 0 };
  assertDone(await createTopic(raw, 'archive', configs));
  assertDone(
    await createTopic(raw, 'live', {
      'remote.storage.enable': false,
      'segment.bytes': 2 ** 23,
      'retention.bytes': 0,
      'file.delete.delay.ms': 0,
    }),
  );
  await java.ask(`write ${count} ${Number(options.rate) * MB}`);
  const isTiered = async () => {
    localStart = (await listOffset(raw, 'archive', 0, MARKS.earliestLocal)).offset;
    return (count - localStart) * RECORD_BYTES <= localBytes + segmentBytes;
  };
  await until('the local retention', isTiered, limitMs);
  await until(
    'the files to be deleted',
    () => bytesIn(join(broker.data, 'archive-0')) < localBytes + 2 * segmentBytes,
    limitMs,
  );
});

step('records can be looked up by timestamp', () =>
  java.ask(`search ${count} ${Math.max(10, Math.floor(megabytes / 10))}`),
);

step('a consumer reads back every record while a producer keeps writing', async () => {
  await pinger.ask('ping');
  if (options.apart) {
    for (const each of [s3, java, process]) schedule(each, '--idle', 0);
    schedule(pinger, '--fifo', 1);
  }
  p99 = await measure();
  await java.ask(`read ${localStart} ${count}`);
  clearInterval(diskWatch);
});

step('samsa topic describe shows local and remote storage', async () => {
  // A busy broker may take a while to report the sizes.
  const { partitions, remoteBytes } = await until(
    'the sizes',
    async () => {
      const described = await outputOf(samsaCommand('topic', 'describe', 'archive', '--json', '-b', broker.address));
      const [{ tiers }]: [{ tiers: Tiers }] = JSON.parse(described);
      return tiers.remoteBytes !== null && { ...tiers, remoteBytes: tiers.remoteBytes };
    },
    limitMs,
  );
  assert.ok(partitions[0].localStart >= localStart && partitions[0].remoteEnd >= partitions[0].localStart);
  assert.ok(remoteBytes >= localStart * RECORD_BYTES && remoteBytes < 1.01 * count * RECORD_BYTES, String(remoteBytes));
});

fullTest('local disk usage peaks below 1.5 times the local retention', () => {
  console.log(`${(peakBytes / MB).toFixed(0)} MB`);
  assert.ok(peakBytes < 1.5 * localBytes);
});

test.each([
  ["Kafka's defaults", 'usual'],
  ['linger.ms=0', 'eager'],
] as const)('a producer with %s does not stall', (_, producer) => {
  const [alone, besideBroker, besideStore] = [p99.alone, p99.besideBroker, p99.besideStore].map((each) =>
    each[producer].toFixed(1),
  );
  console.log(
    `its p99 went from ${alone} to ${besideBroker} ms, and to ${besideStore} ms while the store was read without the broker`,
  );
  assert.ok(p99.besideBroker[producer] < STALL_MS);
});

test("deleting a topic deletes its remote objects, and the broker's log contains no credentials", async () => {
  const configs = [{ name: 'samsa.remote.storage.delete.grace.ms', configOperation: 0, value: '0' }];
  await raw.request('IncrementalAlterConfigs', 1, { resources: [{ resourceType: 4, resourceName: '', configs }] });
  await raw.request('DeleteTopics', 5, { topicNames: ['archive'], timeoutMs: 30_000 });
  await until('an empty bucket', async () => (await s3.keys('tier/')).length === 0, limitMs);
  assert.doesNotMatch(broker.log, /very-secret/);
});

fullTest("the remote store's contract tests pass against SeaweedFS", () => {
  const args = [join(root, 'scripts', 'test.mjs'), 'test/broker/tier/stores.test.ts', '-t', 'S3'];
  return outputOf([process.execPath, ...args], { cwd: root, env: { S3_ENDPOINT: s3.endpoint } });
});

/**
 * Measures throughput and latency. As a baseline for the store's throughput, a single connection downloads and discards
 * the same objects one after another.
 */
async function measure() {
  const p99After = async (work: () => Promise<void>) => {
    await pinger.ask('p99');
    await work();
    const [eager, usual] = (await pinger.ask('p99')).split(' ').map(Number);
    return { eager: eager!, usual: usual! };
  };
  const quietMs = isShort ? 100 : 15_000;
  // Wait for the JIT to warm up.
  await sleep(quietMs);
  const alone = await p99After(() => sleep(quietMs));
  const besideStore = await p99After(async () => {
    const logs = (await s3.keys('tier/')).filter((key) => key.endsWith('.log'));
    const startedAt = performance.now();
    let bytes = 0;
    for (const key of logs) bytes += await s3.download(key);
    console.log(`the store delivers ${((1000 * bytes) / MB / (performance.now() - startedAt)).toFixed(0)} MB/s`);
  });
  const besideBroker = await p99After(async () => {
    const speed = Number(await java.ask(`read 0 ${localStart}`));
    console.log(`old records were read at ${(speed / MB).toFixed(0)} MB/s`);
  });
  return { alone, besideStore, besideBroker };
}

/**
 * Sets the CPU scheduling policy of a process. With `--idle`, the process runs only when a core is otherwise idle. With
 * `--fifo`, it never has to wait for a core.
 */
function schedule({ pid }: { pid: number }, policy: string, priority: number) {
  execFileSync('chrt', ['--all-tasks', policy, '--pid', String(priority), String(pid)]);
}

/** Limits the bandwidth of packets sent from `port`. Other traffic is not throttled. */
function limitPort(port: string, megabits: string) {
  for (const command of [
    'qdisc add dev lo root handle 1: htb',
    `class add dev lo parent 1: classid 1:1 htb rate ${megabits}mbit burst 256k cburst 256k quantum 65536`,
    `filter add dev lo parent 1: protocol ip u32 match ip sport ${port} 0xffff flowid 1:1`,
  ]) {
    execFileSync('tc', command.split(' '));
  }
}

/** The disk space used by the files under a directory. Files may be deleted concurrently. */
function bytesIn(directory: string) {
  const blocks = (name: string) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return (
    512 * readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce((sum, name) => sum + blocks(name), 0)
  );
}
