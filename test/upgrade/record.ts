/** Makes a recording of this version. When Samsa stores something new, add it here and to `releases.test.ts`. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Reject } from '../../src/client/queue/index.ts';
import { type EmbeddedBroker, startBroker } from '../../src/index.ts';
import { cli } from '../cli/commands/support.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';
import { sendWithKey } from './http.ts';
import { capture, DAY_MS, machineIn, type Recording, segmentOf, settingsFor, unpack } from './recording.ts';

const ONE_RECORD_PER_SEGMENT = { 'internal.segment.bytes': 100 };
const DURABLE = { 'flush.messages': 1 };

/** @param sourcePort the port of the mirror's source, to which a broker on the recording keeps connecting */
export async function record(sourcePort: number): Promise<Recording> {
  const root = mkdtempSync(join(tmpdir(), 'samsa-record-'));
  try {
    return await recordIn(root, sourcePort);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function recordIn(root: string, sourcePort: number): Promise<Recording> {
  await machineIn(root, 'one.example');

  // The first crash damages two logs, so that the second run writes the files of recovery.
  const first = await runUntilPowerFails(root, async (broker) => {
    await addApplicationData(broker);
    await samsa(broker, 'backup', '--to', join(root, 'backup'));
    await addMirror(broker, sourcePort);
    await addTopic(broker, 'segments', ONE_RECORD_PER_SEGMENT);
    await addTopic(broker, 'hole', ONE_RECORD_PER_SEGMENT);
    const tiered = { 'remote.storage.enable': true, 'local.retention.bytes': 1 };
    await addTopic(broker, 'tiered', { ...ONE_RECORD_PER_SEGMENT, ...tiered });
    await broker.produce('large', [{ value: 'a'.repeat(600_000) }]);
    await broker.produce('large', [{ value: 'b'.repeat(600_000) }]);
    await broker.waitFor(() => assert.ok(!existsSync(join(root, segmentOf('tiered', 1)))));
    await addTopic(broker, 'salvaged', DURABLE);
  });
  delete first.files[segmentOf('hole', 1)];
  // The journal never overwrites other valid batches. It saves its own in a salvage file, and reports them as lost.
  first.files[segmentOf('salvaged', 0)] = first.files[segmentOf('mirrored', 0)]!;
  rmSync(root, { recursive: true });
  unpack(first, root);

  const second = await runUntilPowerFails(root, async (broker) => {
    const hasLoss = readdirSync(join(root, 'data')).some((name) => name.endsWith('.lost.log.salvage'));
    assert.ok(hasLoss, 'recovery did not report the staged loss');
    await broker.clock.advance(120_000);
    for (const path of ['.samsa-clock', 'large-0/.samsa-checkpoint']) {
      await broker.waitFor(() => assert.ok(existsSync(join(root, 'data', path)), path));
    }
    await addKeyedRequests(broker);
    await addTopic(broker, 'durable', DURABLE);
  });
  // A segment is flushed for its first batch. Remove the others, so that only the journal has them.
  const durable = Buffer.from(second.files[segmentOf('durable', 0)]!, 'base64');
  second.files[segmentOf('durable', 0)] = durable.toString('base64', 0, durable.indexOf('one') + 'one\0'.length);
  return second;
}

async function runUntilPowerFails(root: string, work: (broker: EmbeddedBroker) => Promise<void>): Promise<Recording> {
  mkdirSync(join(root, 'remote'), { recursive: true });
  const configs = {
    ...settingsFor(root),
    'samsa.clock.jump.grace.ms': DAY_MS,
    'log.retention.check.interval.ms': 1000,
    'http.listeners': 'http://127.0.0.1:0',
  };
  const broker = await startBroker({ storage: { directory: join(root, 'data') }, configs });
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  await work(broker);
  const recording = capture(root, broker.clock.now());
  for (const path of Object.keys(recording.files)) {
    if (path.endsWith('.disk-session')) recording.files[path] = btoa('an earlier boot');
  }
  await broker.close();
  return recording;
}

async function addApplicationData(broker: EmbeddedBroker): Promise<void> {
  await broker.createTopic('orders', { numPartitions: 1, configs: { 'retention.ms': 90 * DAY_MS } });
  await broker.transaction(async (transaction) => {
    await transaction.send('orders', { key: 'ada', value: 'tea', headers: { source: 'shop' } });
    await transaction.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }]);
  });
  const aborted = broker.transaction(async (transaction) => {
    await transaction.send('orders', { value: 'aborted' });
    throw new Error('abort');
  });
  await assert.rejects(aborted, /abort/);
  await broker.produce('orders', { key: 'bob', value: 'milk' });

  const schema = { type: 'record', name: 'Price', fields: [{ name: 'cents', type: 'int' }] };
  await broker.produce('prices', { value: { cents: 250 } }, { valueSchema: { schema } });

  const reminders = broker.queue('reminders');
  await reminders.add('delivered', { delayMs: 100 });
  await broker.waitForRecords('reminders');
  const { id } = await reminders.add('canceled', { delayMs: DAY_MS / 4 });
  assert.ok(await reminders.cancel(id!));
  await reminders.add('pending', { delayMs: DAY_MS / 2 });
  await reminders.close();

  const emails = broker.queue('emails', { deadLetterTopic: 'dlq.emails' });
  await emails.add('to nobody');
  emails.process(() => Promise.reject(new Reject('no such address'))).on('failed', () => {});
  await broker.waitForQueue('emails');
  await broker.waitForRecords('dlq.emails');
  await emails.close();
}

/** Leaves one idempotency key with its response, and one with a plan. */
async function addKeyedRequests(broker: EmbeddedBroker): Promise<void> {
  await broker.createTopic('keyed', { numPartitions: 1 });
  assert.equal(await sendWithKey(broker.httpUrl, 'keyed', 'complete'), 200);
  broker.faults.inject({ api: 'Produce', topic: 'keyed', error: 'REQUEST_TIMED_OUT', after: true, count: 1 });
  assert.equal(await sendWithKey(broker.httpUrl, 'keyed', 'unknown'), 504);
}

async function addMirror(broker: EmbeddedBroker, sourcePort: number): Promise<void> {
  const source = await startBroker({ port: sourcePort });
  await addTopic(source, 'mirrored', {});
  await samsa(broker, 'mirror', 'start', 'old', '--from', source.bootstrapServers);
  await broker.waitForRecords('mirrored', 3);
  await source.close();
}

async function addTopic(
  broker: EmbeddedBroker,
  topic: string,
  configs: Record<string, number | boolean>,
): Promise<void> {
  await broker.createTopic(topic, { numPartitions: 1, configs });
  for (const value of ['one', 'two', 'three']) await broker.produce(topic, { value });
}

async function samsa({ port }: EmbeddedBroker, ...args: string[]): Promise<void> {
  const { code, stderr } = await cli(port, args);
  assert.equal(code, 0, stderr);
}
