/**
 * Opens the data directory and the backup that each release has written, as docs/reference/versions.md promises. A
 * recording is named after its release or its commit. If a test here fails, users could not upgrade: change the code,
 * and not the recording. A fresh recording passes the same tests, so that the next release can be recorded.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { temporaryDirectory } from '../admin/backup/support.ts';
import { cli } from '../cli/commands/support.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { sendWithKey, withHttp } from './http.ts';
import { record } from './record.ts';
import {
  DAY_MS,
  load,
  machineIn,
  RECORDINGS,
  RELEASE_SOURCE_PORT,
  type Recording,
  segmentOf,
  settingsFor,
  unpack,
} from './recording.ts';

/** Starts a broker whose clock begins at `timeMs`, so that nothing depends on today's date. */
async function start(root: string, timeMs: number) {
  const shiftMs = timeMs - Date.now();
  const clock = Object.assign(new SystemClock(), { now: () => Date.now() + shiftMs });
  const log: string[] = [];
  // The CLI stamps its records with today's date, which is in this broker's future.
  const settings = { ...settingsFor(root), 'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER) };
  const { broker, port, stop } = await startTestBroker(settings, join(root, 'data'), log, { clock });
  const samsa = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await cli(port, args);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const read = (topic: string, format = '%o:%s ') =>
    samsa('consume', topic, '--isolation', 'read_committed', '-e', '-f', format);
  const health = async () => (await cli(port, ['cluster'])).stdout;
  return { broker, clock, root, timeMs, port, stop, log, samsa, read, health };
}

async function expectApplicationData(broker: Awaited<ReturnType<typeof start>>): Promise<void> {
  const { port, samsa, read } = broker;
  await cli(port, ['produce', 'orders', '-K', ':'], { stdin: 'eve:rice\n' });
  // Offsets 1 to 3 hold a commit marker, an aborted record and its marker.
  expect(await read('orders', '%o:%k=%s(%h) ')).toBe('0:ada=tea(source=shop) 4:bob=milk() 5:eve=rice() ');
  expect(await samsa('topic', 'describe', 'orders', '--json')).toContain('7776000000');
  expect(await samsa('group', 'describe', 'billing')).toMatch(/orders +0 +1 +6 /);
  expect(await read('prices')).toBe('0:{"cents":250} ');
  expect(await samsa('schema', 'show', 'prices-value@1')).toContain('"Price"');
  expect(await samsa('queue', 'dead-letters', 'emails')).toContain('no such address');

  expect(await read('reminders')).toBe('0:"delivered" ');
  await broker.stop();
  const later = await start(broker.root, broker.timeMs + DAY_MS / 2);
  await expect.poll(() => later.read('reminders')).toBe('0:"delivered" 1:"pending" ');
}

const FRESH = 'a fresh recording';

describe.each([...readdirSync(RECORDINGS), FRESH])('%s', (name) => {
  let sourcePort: number;
  let recording: Recording;
  beforeAll(async () => {
    sourcePort = name === FRESH ? await freePort() : RELEASE_SOURCE_PORT;
    recording = name === FRESH ? await record(sourcePort) : load(name);
  });

  const unpacked = (...without: string[]): string => {
    const root = temporaryDirectory();
    unpack(recording, root);
    for (const path of without) rmSync(join(root, path), { recursive: true });
    return root;
  };

  test('the data directory keeps its records, offsets, schemas, delayed messages, mirror and losses', async () => {
    const broker = await start(unpacked(), recording.timeMs);
    for (const topic of ['durable', 'segments', 'tiered', 'mirrored']) {
      expect(await broker.read(topic), topic).toBe('0:one 1:two 2:three ');
    }
    expect(await broker.read('large', '%S ')).toBe('600000 600000 ');
    expect((await cli(broker.port, ['mirror', 'status', 'old'])).stdout).toContain(`127.0.0.1:${sourcePort}`);
    const health = await broker.health();
    expect(health).toMatch(/✗.*hole-0/);
    expect(health).toMatch(/✗.*salvaged-0/);
    expect(health).not.toMatch(/segments-0|prices-0|durable-0/);
    await expectApplicationData(broker);
  });

  test('the manifest, the inventory and the saved time reveal what happened while the broker was down', async () => {
    const root = unpacked(segmentOf('segments', 1), 'data/prices-0');
    const broker = await start(root, recording.timeMs + 30 * DAY_MS);
    const health = await broker.health();
    expect(health).toMatch(/✗.*segments-0/);
    expect(health).toMatch(/✗.*prices-0/);
    expect(broker.log.join('\n')).toMatch(/advanced since this broker last ran by 720\.\d hours/);
  });

  // The first recording is older than __idempotency_keys.
  test.skipIf(name === '0.1.0.json.gz')('repeated HTTP requests are recognized', async () => {
    const { broker, clock, read } = await start(unpacked(), recording.timeMs);
    await withHttp(broker, clock, async (url) => {
      for (const value of ['complete', 'unknown']) expect(await sendWithKey(url, 'keyed', value)).toBe(200);
    });
    expect(await read('keyed')).toBe('0:complete 1:unknown ');
  });

  test('the backup is restored to an empty broker', async () => {
    const root = unpacked('data');
    const broker = await start(root, recording.timeMs);
    await broker.samsa('backup', 'verify', join(root, 'backup'));
    // The recorded backup gets older than the retention of its topics.
    await broker.samsa('restore', '--from', join(root, 'backup'), '--allow-expired');
    await expectApplicationData(broker);
  });

  test('a machine remembers its address', async () => {
    expect(await machineIn(unpacked())).toMatchObject({ number: 1, host: 'one.example' });
  });
});
