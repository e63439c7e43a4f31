/** Tests the embedded broker, including its worker threads, when it is imported as an ES module under node:test. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { startBroker } from 'samsa-kafka';

const broker = await startBroker();
beforeEach(() => broker.reset());
after(() => broker.close());

test('records that were produced can be read back', async () => {
  const { offset } = await broker.produce('t', { key: 'k', value: 'v', headers: { h: ['1', '2'] } });
  assert.equal(offset, 0);
  const [record] = await broker.records('t');
  assert.deepEqual(record.headers, { h: [Buffer.from('1'), Buffer.from('2')] });
});

test('no data remains from the previous test', async () => {
  assert.deepEqual(await broker.topics(), []);
});

test('the installed package runs compaction in a worker thread', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-worker-'));
  const configs = { 'log.cleaner.backoff.ms': 50 };
  const onDisk = await startBroker({ storage: { directory }, configs });
  try {
    await onDisk.createTopic('t', {
      configs: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'segment.ms': '1000' },
    });
    for (let i = 0; i < 50; i++) await onDisk.produce('t', { key: 'same', value: String(i) });
    // The first record appended after the roll time triggers a segment roll.
    await onDisk.clock.advance(2_000);
    await onDisk.produce('t', { key: 'other', value: 'last' });
    await onDisk.waitFor(async () => (await onDisk.records('t')).length === 2, { timeout: 20_000 });
    assert.deepEqual(
      (await onDisk.records('t')).map(({ offset, value }) => [offset, String(value)]),
      [
        [49, '49'],
        [50, 'last'],
      ],
    );
    assert.ok(process.report.getReport().workers.length > 0, 'no worker thread runs');
  } finally {
    await onDisk.close();
    await rm(directory, { recursive: true, force: true });
  }
});
