/** Tests the single executable in a root directory that contains only the C library. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, inject, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { type Command, outputOf } from '../../harness/commands.ts';
import { run } from '../../harness/install.ts';
import { startSeaweedFs } from '../../harness/seaweedfs.ts';
import { assertSandboxed, fullTest } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { CODEC_TOPICS, checkConsole, kafkajs, type StartedProgram, started } from '../support.ts';

const CONSOLE = /console and HTTP API on/;
/** Make the broker recompress batches, because it loads the lz4 library only when it has to compress. */
const RECOMPRESS = ['--set', 'compression.type=lz4'];
const USER = 4321;
/**
 * Prints the outcome of `require` and `import` of the package `planted`, first in the main thread and then in a worker.
 */
const LOADS_PLANTED = `
  import { writeSync } from 'node:fs';
  import { createRequire } from 'node:module';
  import { isMainThread, Worker } from 'node:worker_threads';
  for (const load of [async () => createRequire(import.meta.url)('planted'), () => import('planted')]) {
    writeSync(1, await load().then(() => 'loaded ', ({ code }) => code + ' '));
  }
  if (isMainThread) new Worker(new URL(import.meta.url), { execArgv: [] });
`;

const { home, out } = inject('containers');
const system = join(home, 'system');
const chroot = run('sh', ['-c', 'command -v chroot']).trim();
const inSystem = [chroot, `--userspec=${USER}:${USER}`, system, '/samsa'];
// The executable runs without a home directory or any environment variables.
const samsa = (...args: string[]): Command => ['env', '-i', ...inSystem, ...args];
const start = (data: string, ...args: string[]) => samsa('--set', `log.dirs=/tmp/${data}`, ...args);
const cache = join(system, 'tmp', `samsa-${USER}`);

beforeAll(createBareSystem);

test('single file: all codecs, worker threads and the console work without Node installed', async () => {
  const broker = await started(start('one', ...RECOMPRESS), CONSOLE);
  try {
    await serves(broker);
    const threads = readdirSync(`/proc/${broker.pid}/task`);
    const names = threads.map((thread) => readFileSync(`/proc/${broker.pid}/task/${thread}/comm`, 'utf8'));
    assert.ok(names.includes('samsa-worker\n'), names.join());
  } finally {
    assert.equal(await broker.stop(), 0);
  }
  console.log(`${(statSync(join(system, 'samsa')).size / 1e6).toFixed(0)} MB`);
});

test('single file: starts a three-node cluster even if its unpacked files are corrupt', async () => {
  const unpacked = join(cache, readdirSync(cache)[0]!);
  truncateSync(join(unpacked, 'dist', 'cli', 'start.cjs'));
  rmSync(join(unpacked, 'dist', 'chunks'), { recursive: true });
  const cluster = await started(start('three', '--brokers', '3'), /all 3 nodes are ready/);
  try {
    await outputOf(samsa('produce', 'orders'), { input: 'tea\n' });
    assert.equal(await outputOf(samsa('consume', 'orders', '-e', '-f', '%s', '-b', 'localhost:9112')), 'tea');
    assert.match(await outputOf(samsa('topic', 'describe', 'orders')), /\b\d,\d,\d\b/);
  } finally {
    assert.equal(await cluster.stop(), 0);
  }
});

test('single file: old segments move to S3, and are read from there', async () => {
  const s3 = await startSeaweedFs();
  const settings = [...s3.settings('one'), 'log.segment.bytes=1048576', 'log.local.retention.bytes=1'];
  let broker: StartedProgram | undefined;
  try {
    broker = await started(start('tiered', ...settings.flatMap((each) => ['--set', each])), CONSOLE);
    const input = Array.from({ length: 300 }, (_, at) => `${String(at).padEnd(10_000, '.')}\n`).join('');
    await outputOf(samsa('produce', 'archive'), { input });
    const describe = async (): Promise<{ tiers: { partitions: [{ localStart: number }] } }> =>
      JSON.parse(await outputOf(samsa('topic', 'describe', 'archive', '--json')))[0];
    await until(
      'segments to leave the disk',
      async () => (await describe()).tiers.partitions[0].localStart > 0,
      120_000,
    );
    assert.ok((await s3.keys('one/archive-')).length >= 3);
    assert.ok((await outputOf(samsa('consume', 'archive', '-e', '-f', '%s\\n'))) === input);
  } finally {
    await broker?.stop();
    await s3.stop();
  }
});

test('single file: starts successfully (the test prints the startup time)', async () => {
  const timed = async (data: string) => {
    const startedAt = performance.now();
    const broker = await started(start(data), /ready after/);
    const ms = performance.now() - startedAt;
    assert.equal(await broker.stop(), 0);
    return Math.round(ms);
  };
  rmSync(cache, { recursive: true });
  console.log(`ready after ${await timed('first')} ms with unpacking, then ${await timed('second')} ms`);
});

test('single file: no thread loads packages from /tmp/node_modules', async () => {
  mkdirSync(join(system, 'tmp', 'node_modules', 'planted'), { recursive: true });
  writeFileSync(join(system, 'tmp', 'node_modules', 'planted', 'index.js'), '');
  const script = join('tmp', `samsa-${USER}`, readdirSync(cache)[0]!, 'loads-planted.mjs');
  writeFileSync(join(system, script), LOADS_PLANTED);
  assert.equal(await outputOf(samsa(`/${script}`)), 'MODULE_NOT_FOUND '.repeat(4));
});

test('single file: does not run code from a directory that other users can write to', async () => {
  chmodSync(cache, 0o777);
  await assert.rejects(outputOf(samsa('--version')), /other users can write to .*Set SAMSA_CACHE_DIR/);
  // Starts several processes concurrently on an empty cache.
  const chosen: Command = ['env', '-i', 'SAMSA_CACHE_DIR=/tmp/chosen', ...inSystem, '--version'];
  const versions = await Promise.all([1, 2, 3].map(() => outputOf(chosen)));
  assert.deepEqual(new Set(versions), new Set([`${version}\n`]));
});

// Linux on arm64 runs in an emulator. The release workflow runs the other platforms natively.
fullTest('single file: the linux-arm64 build runs under QEMU', async () => {
  const command = ['qemu-aarch64', '-L', '/usr/aarch64-linux-gnu', join(out, 'samsa-linux-arm64')];
  const env = { SAMSA_CACHE_DIR: join(home, 'arm64') };
  const tried = await outputOf([process.execPath, join(root, 'scripts', 'release', 'try.mjs'), ...command], { env });
  assert.match(tried, /it works/);
});

for (const [target, magic, native] of [
  ['macos-arm64', 'cffaedfe0c000001', 'snappy.darwin-arm64.node'],
  ['windows-x64', '4d5a', 'snappy.win32-x64-msvc.node'],
] as const) {
  fullTest(`single file: the ${target} build has the right format, program and native libraries`, () => {
    const file = readFileSync(join(out, fileNameOf(target)));
    assert.ok(file.subarray(0, 8).toString('hex').startsWith(magic));
    for (const text of ['NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2:1', 'dist/samsa-worker.js', native]) {
      assert.ok(file.includes(text), text);
    }
    assert.ok(!file.includes('snappy.linux'));
  });
}

async function serves(broker: StartedProgram): Promise<void> {
  await kafkajs('produce', 'localhost:9092', CODEC_TOPICS);
  await kafkajs('consume', 'localhost:9092', CODEC_TOPICS);
  await checkConsole('http://localhost:8082/');
  // The broker falls back to slower code if a native library is missing, so check that all are loaded.
  const maps = readFileSync(`/proc/${broker.pid}/maps`, 'utf8');
  for (const name of ['koffi', 'crc32', 'snappy', 'lz4']) assert.ok(new RegExp(`${name}[^/]*\\.node`).test(maps), name);
  assert.doesNotMatch(broker.log(), /"level":"error"|is missing|Warning/);
}

function createBareSystem(): void {
  assertSandboxed();
  cpSync(join(out, 'image-root', 'system'), system, { recursive: true, filter: (path) => !path.endsWith('/bin') });
  cpSync(join(out, fileNameOf(ownTarget())), join(system, 'samsa'));
  cpSync('/etc/hosts', join(system, 'etc', 'hosts'));
  for (const name of ['tmp', 'proc', 'dev']) mkdirSync(join(system, name));
  chmodSync(join(system, 'tmp'), 0o1777);
  // These mounts need no cleanup, because they are removed when the namespace is destroyed.
  run('mount', ['-t', 'proc', 'none', join(system, 'proc')]);
  run('mount', ['--bind', '/dev', join(system, 'dev')]);
  assert.ok(!existsSync(join(system, 'bin')));
}
