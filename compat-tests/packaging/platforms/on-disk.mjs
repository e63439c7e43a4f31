/**
 * `node compat-tests/packaging/platforms/on-disk.mjs`: runs the built broker on this machine's own disk. CI runs it on macOS and
 * Windows, and `platforms.mjs` on what Linux can imitate.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ensureBuilt, root } from '../../../scripts/project.mjs';
import { freePort } from '../../harness/ports.ts';
import { leave, step, until } from '../../harness/wait.ts';
import { brokerArguments, Workload } from './workload.mjs';

const LIMIT_MS = 300_000;

// The arguments, if any, replace the `samsa` command.
const [command, ...first] =
  process.argv.length > 2 ? process.argv.slice(2) : [process.execPath, join(root, 'dist', 'cli', 'main.js')];
const directory = mkdtempSync(join(tmpdir(), 'samsa-on-disk-'));
const port = await freePort();
const brokers = [];

async function launch(listenOn) {
  const child = spawn(command, [...first, ...brokerArguments(directory, listenOn)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const broker = { log: '', hasExited: false, kill: () => child.kill('SIGKILL') && exited };
  const exited = new Promise((resolve) => child.once('close', resolve)).then(() => (broker.hasExited = true));
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (broker.log += chunk));
  brokers.push(broker);
  await until('the broker', () => broker.hasExited || /ready after/.test(broker.log), LIMIT_MS);
  return broker;
}

try {
  let broker = await launch(port);
  assert.ok(!broker.hasExited, broker.log);
  const workload = await Workload.start(port);

  await step('segments are compacted and expire, and a topic is deleted and created again', async () => {
    const isDone = async () => {
      for (let round = 0; round < 30; round++) await Promise.all([workload.write(), setTimeout(100)]);
      await workload.recreate();
      const { compacted, expired } = await workload.check();
      return compacted > 0 && expired > 0;
    };
    await until('compaction and retention', isDone, LIMIT_MS);
  });

  await step('a second broker on the same directory refuses to start', async () => {
    assert.match((await launch(await freePort())).log, /is in use by another broker/);
  });

  const ignoresCase = existsSync(join(directory, 'META.PROPERTIES'));
  await step(`a topic that differs only in case is ${ignoresCase ? 'refused' : 'created'}`, async () => {
    const created = workload.admin.createTopics({ topics: [{ topic: 'Kept', numPartitions: 1 }] });
    if (ignoresCase) await assert.rejects(created, ({ errors }) => errors[0].type === 'INVALID_TOPIC_EXCEPTION');
    else assert.ok(await created);
  });

  await step('every acknowledged record is accounted for after a kill, with 300 more partitions', async () => {
    assert.ok(
      await workload.admin.createTopics({ topics: [{ topic: 'wide', numPartitions: 300 }], timeout: LIMIT_MS }),
    );
    assert.ok(!broker.hasExited, broker.log);
    await broker.kill();
    broker = await launch(port);
    await workload.write();
    console.log(`# ${JSON.stringify(await workload.check())}`);
  });

  await step('no error was logged, except by the second broker', () => {
    assert.doesNotMatch(brokers[0].log + broker.log, /"level":"(error|fatal)".*/);
  });
  await workload.close();
} catch (failure) {
  console.error(failure, brokers.at(-1)?.log.slice(-3000));
  process.exitCode = 1;
}
for (const broker of brokers) await broker.kill();
rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
leave();
