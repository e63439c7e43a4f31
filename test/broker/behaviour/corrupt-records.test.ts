/** A value that has changed on disk is never delivered as valid, by any of Samsa's own readers (ADR 0087). */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const SEGMENT = '00000000000000000000.log';
const ERROR = 'corrupt record batch in orders-0 at offset 1';

async function change(path: string, edit: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(path);
  edit(bytes);
  await writeFile(path, bytes);
}

const pay900 = (bytes: Buffer) => void bytes.write('pay 900', bytes.indexOf('pay 100'));

/** A broker with three batches of equal size in `orders`, which were edited after a clean shutdown. */
async function corrupted(edit: (bytes: Buffer) => void = pay900) {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  const configs = { 'http.listeners': 'http://127.0.0.1:0' };
  const first = await startBroker({ storage: { directory }, topics: { orders: 1 }, configs });
  for (const value of ['pay 001', 'pay 100', 'pay 002']) await first.produce('orders', { value });
  await first.close();
  await change(join(directory, 'orders-0', SEGMENT), edit);
  const broker = await startBroker({ storage: { directory }, configs });
  onTestFinished(async () => {
    await broker.close();
    await rm(directory, { recursive: true, force: true });
  });
  return broker;
}

test('samsa consume prints the records before a corrupt batch, fails at it, and can resume after it', async () => {
  const { port } = await corrupted();
  for (const more of [[], ['--group', 'billing']]) {
    const { stdout, stderr, code } = await cli(port, [
      'consume',
      'orders',
      '--offset',
      'earliest',
      '--count',
      '3',
      ...more,
    ]);
    expect({ stdout, code }).toEqual({ stdout: 'pay 001\n', code: 1 });
    expect(stderr).toContain(ERROR);
  }
  const after = await cli(port, ['consume', 'orders', '--partition', '0', '--offset', '2', '--count', '1']);
  expect(after.stdout).toBe('pay 002\n');
});

test('HTTP and the embedded API report a corrupt batch', async () => {
  const broker = await corrupted();
  await expect(broker.records('orders')).rejects.toThrow(ERROR);
  const response = await fetch(`${broker.httpUrl}/consume?topic=orders&offset=1`);
  expect(await response.json()).toMatchObject({ error: 'CORRUPT_MESSAGE', detail: expect.stringContaining(ERROR) });
});

test('a corrupt base offset, which the checksum does not cover, is reported', async () => {
  const broker = await corrupted((bytes) => bytes.writeBigInt64BE(2n, bytes.length / 3));
  await expect(broker.records('orders')).rejects.toThrow(ERROR);
});

test('a queue delivers the other messages, and dead-letters the corrupt one without its value', async () => {
  const broker = await corrupted();
  const queue = broker.queue('orders', { startAt: 'earliest', attempts: 2, deadLetterTopic: 'dlq.orders' });
  const [handled, warnings]: [string[], string[]] = [[], []];
  queue.process((message) => handled.push(message.text())).on('warning', ({ message }) => warnings.push(message));
  await eventually(() => expect(handled.toSorted()).toEqual(['pay 001', 'pay 002']));
  await eventually(async () => expect(await broker.records('dlq.orders')).toMatchObject([{ value: null }]));
  expect(warnings.join()).toContain(ERROR);
});

test('a coordinator does not load a corrupt batch', async () => {
  const settings = { 'offsets.topic.num.partitions': '1' };
  const { broker, directory, stop } = await startTestBroker(settings);
  const client = broker.localClient();
  await client.produce('orders', [{ value: 'a' }]);
  await commitOffsets(client.cluster, 'pay 100', [{ topic: 'orders', partition: 0, offset: 1 }]);
  await stop();
  await change(join(directory, '__consumer_offsets-0', SEGMENT), pay900);
  const lines: string[] = [];
  await startTestBroker(settings, directory, lines);
  await eventually(() => expect(lines.join()).toContain('failed to load a coordinator partition'));
});
