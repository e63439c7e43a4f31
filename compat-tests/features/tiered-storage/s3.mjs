/**
 * Java clients write far more than the local retention to a topic that is tiered to SeaweedFS, and read all of it back.
 *
 *   --megabytes N   total data written (20000); local retention is a twentieth of it. Below 10000, the cache and
 *                   the disk reserve alone exceed the disk limit.
 *   --rate N        write rate in MB/s (50). Like Kafka, Samsa does not throttle producers for uploads.
 *   --megabits N    limits the store's outbound Mbit/s, as a network would. Needs root, for a network namespace.
 *   --apart         gives the store and the consumer the lowest CPU priority and the measured producer the
 *                   highest, as if on other machines
 *   --short         skips the warm-up, the disk limit and the store's contract tests
 *
 * Throughput and latency are only reported, unless a producer stalls.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { startSamsa } from '../../harness/broker.ts';
import { tieredStorageClassPath } from '../../harness/install.ts';
import { startJavaService } from '../../harness/java/jvm.ts';
import { installProgram } from '../../harness/programs.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { startSeaweedFs } from '../../harness/seaweedfs.ts';
import { STALL_MS, step, until } from '../../harness/wait.ts';
import { assertDone, createTopic, listOffset, MARKS } from './requests.mjs';

const { values: options } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '20000' },
    rate: { type: 'string', default: '50' },
    megabits: { type: 'string' },
    apart: { type: 'boolean', default: false },
    inside: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  },
  strict: false,
});
const MB = 1e6;
/** This value must match the record size in Archive.java. */
const RECORD_BYTES = 10_000;
const count = (options.megabytes * MB) / RECORD_BYTES;
const localBytes = (options.megabytes * MB) / 20;
const segmentBytes = Math.max(2 ** 20, localBytes / 10);
const limitMs = 120_000;

const classPath = tieredStorageClassPath();
if (options.megabits !== undefined && !options.inside) {
  installProgram('weed');
  process.exit(spawnSync('unshare', ['--net', ...process.argv, '--inside'], { stdio: 'inherit' }).status ?? 1);
}
const ends = [];
try {
  if (options.inside) execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const s3 = await startSeaweedFs();
  ends.push(() => s3.stop());
  if (options.inside) limitPort(new URL(s3.endpoint).port, options.megabits);
  const cache = `samsa.remote.storage.cache.bytes=${Math.max(localBytes / 4, 2 ** 26)}`;
  const broker = await startSamsa({
    settings: [
      ...s3.settings('tier'),
      cache,
      'log.retention.check.interval.ms=1000',
      ...(options.short ? ['remote.log.manager.task.interval.ms=500'] : []),
    ],
  });
  ends.push(() => broker.stop());
  const compilers = options.short ? [] : ['-XX:TieredStopAtLevel=4', '-Xmn256m'];
  // The producer whose latency is measured runs in its own JVM, so that the consumer's garbage collection does not
  // pause it.
  const [java, pinger] = [0, 1].map(() => startJavaService(classPath, 'Archive', compilers, [broker.address]));
  const raw = await Raw.connect(broker.address, { responseTimeoutMs: limitMs });
  ends.push(
    () => java.kill(),
    () => pinger.kill(),
    () => raw.close(),
  );
  await scenarios({ s3, broker, java, pinger, raw });
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  for (const end of ends.reverse())
    await Promise.resolve(end()).catch((error) => console.log(`not ok the end: ${error}`));
}

async function scenarios({ s3, broker, java, pinger, raw }) {
  let peakBytes = 0;
  const watch = setInterval(() => (peakBytes = Math.max(peakBytes, bytesIn(broker.home.data))), 100);
  ends.push(() => clearInterval(watch));
  const samsa = (...args) =>
    promisify(execFile)(process.execPath, [join(root, 'dist', 'cli', 'main.js'), ...args, '-b', broker.address]);
  let localStart;

  await step(
    `${options.megabytes} MB are written to a topic that retains only ${localBytes / MB} MB locally`,
    async () => {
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
      await java.ask(`write ${count} ${options.rate * MB}`);
      const isTiered = async () => {
        localStart = (await listOffset(raw, 'archive', 0, MARKS.earliestLocal)).offset;
        return (count - localStart) * RECORD_BYTES <= localBytes + segmentBytes;
      };
      await until('the local retention', isTiered, limitMs);
      await until(
        'the files to be deleted',
        () => bytesIn(join(broker.home.data, 'archive-0')) < localBytes + 2 * segmentBytes,
        limitMs,
      );
    },
  );

  await step('records can be looked up by timestamp', () =>
    java.ask(`search ${count} ${Math.max(10, Math.floor(options.megabytes / 10))}`),
  );

  let speed;
  await step('a consumer reads back every record while a producer keeps writing', async () => {
    await pinger.ask('ping');
    if (options.apart) {
      for (const each of [s3, java, process]) schedule(each, '--idle', 0);
      schedule(pinger, '--fifo', 1);
    }
    speed = await measure(s3, java, pinger, localStart);
    await java.ask(`read ${localStart} ${count}`);
  });
  clearInterval(watch);

  await step('samsa topic describe shows local and remote storage', async () => {
    // A busy broker may take a while to report the sizes.
    const { partitions, remoteBytes } = await until(
      'the sizes',
      async () => {
        const [{ tiers }] = JSON.parse((await samsa('topic', 'describe', 'archive', '--json')).stdout);
        return tiers.remoteBytes !== null && tiers;
      },
      limitMs,
    );
    assert.ok(partitions[0].localStart >= localStart && partitions[0].remoteEnd >= partitions[0].localStart);
    assert.ok(
      remoteBytes >= localStart * RECORD_BYTES && remoteBytes < 1.01 * count * RECORD_BYTES,
      String(remoteBytes),
    );
  });

  const { brokerSpeed, storeSpeed, alone, besideStore, besideBroker } = speed;
  const peak = `local disk usage peaked at ${(peakBytes / MB).toFixed(0)} MB`;
  if (!options.short) judge(peak, peakBytes < 1.5 * localBytes);
  console.log(
    `# old records were read at ${(brokerSpeed / MB).toFixed(0)} MB/s, and the store delivers ${(storeSpeed / MB).toFixed(0)} MB/s`,
  );
  const p99 = (producer) =>
    `went from ${alone[producer].toFixed(1)} to ${besideBroker[producer].toFixed(1)} ms, and to ` +
    `${besideStore[producer].toFixed(1)} ms while the store was read without the broker`;
  judge(`the p99 of a producer with Kafka's defaults ${p99('usual')}`, besideBroker.usual < STALL_MS);
  judge(`the p99 of a producer with linger.ms=0 ${p99('eager')}`, besideBroker.eager < STALL_MS);

  await step("deleting a topic deletes its remote objects, and the broker's log contains no credentials", async () => {
    const configs = [{ name: 'samsa.remote.storage.delete.grace.ms', configOperation: 0, value: '0' }];
    await raw.request('IncrementalAlterConfigs', 1, { resources: [{ resourceType: 4, resourceName: '', configs }] });
    await raw.request('DeleteTopics', 5, { topicNames: ['archive'], timeoutMs: 30_000 });
    await until('an empty bucket', async () => (await s3.keys('tier/')).length === 0, limitMs);
    assert.doesNotMatch(broker.log(), /very-secret/);
  });

  if (options.short) return;
  await step("the remote store's contract tests pass against SeaweedFS", () => {
    const test = [join(root, 'scripts', 'test.mjs'), 'test/broker/tier/stores.test.ts', '-t', 'S3'];
    return promisify(execFile)(process.execPath, test, {
      cwd: root,
      env: { ...process.env, S3_ENDPOINT: s3.endpoint },
    });
  });
}

/**
 * Measures throughput and latency. As a baseline for the store's throughput, a single connection downloads and discards
 * the same objects one after another.
 */
async function measure(s3, java, pinger, localStart) {
  const p99After = async (work) => {
    await pinger.ask('p99');
    await work();
    const [eager, usual] = (await pinger.ask('p99')).split(' ').map(Number);
    return { eager, usual };
  };
  const quietMs = options.short ? 100 : 15_000;
  // Wait for the JIT to warm up.
  await sleep(quietMs);
  const speed = { alone: await p99After(() => sleep(quietMs)) };
  speed.besideStore = await p99After(async () => {
    const logs = (await s3.keys('tier/')).filter((key) => key.endsWith('.log'));
    const startedAt = performance.now();
    let bytes = 0;
    for (const key of logs) bytes += await s3.download(key);
    speed.storeSpeed = (1000 * bytes) / (performance.now() - startedAt);
  });
  speed.besideBroker = await p99After(async () => {
    speed.brokerSpeed = Number(await java.ask(`read 0 ${localStart}`));
  });
  return speed;
}

/**
 * Sets the CPU scheduling policy of a process. With `--idle`, the process runs only when a core is otherwise idle. With
 * `--fifo`, it never has to wait for a core.
 */
function schedule({ pid }, policy, priority) {
  execFileSync('chrt', ['--all-tasks', policy, '--pid', String(priority), String(pid)]);
}

/** Limits the bandwidth of packets sent from `port`. Other traffic is not throttled. */
function limitPort(port, megabits) {
  for (const command of [
    'qdisc add dev lo root handle 1: htb',
    `class add dev lo parent 1: classid 1:1 htb rate ${megabits}mbit burst 256k cburst 256k quantum 65536`,
    `filter add dev lo parent 1: protocol ip u32 match ip sport ${port} 0xffff flowid 1:1`,
  ]) {
    execFileSync('tc', command.split(' '));
  }
}

function judge(what, isMet) {
  console.log(`${isMet ? 'ok' : 'not ok'} ${what}`);
  if (!isMet) process.exitCode = 1;
}

/** The disk space used by the files under a directory. Files may be deleted concurrently. */
function bytesIn(directory) {
  const blocks = (name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return 512 * readdirSync(directory, { recursive: true }).reduce((sum, name) => sum + blocks(name), 0);
}
