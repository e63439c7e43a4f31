/** Test brokers that start from a backup, and return to it at each reset. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, test } from 'vitest';
import { Fetcher } from '../../src/client/consume/fetch.ts';
import { commitOffsets } from '../../src/client/groups/committed-offsets.ts';
import { startBroker, startCluster } from '../../src/index.ts';
import { startNode, temporaryDirectory } from '../admin/backup/support.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const YEAR_MS = 365 * 86_400_000;
const field = (name: string) => ({ name, type: 'string', default: '' });
const order = (...names: string[]) => ({ type: 'record', name: 'Order', fields: names.map(field) });
const offsetsOf = (records: readonly { offset: unknown }[]) => records.map(({ offset }) => Number(offset));

/** Offsets 5 to 9 of orders, written with version 2 of their schema. The group billing is at offset 7. */
async function takeSlice(): Promise<string> {
  const schemas = [order('id'), order('id', 'item')].map((schema) => ({ subject: 'orders-value', schema }));
  const { broker, cluster, json } = await startNode({
    topics: {
      orders: { configs: { 'retention.ms': 3_600_000 } },
      prices: { configs: { 'cleanup.policy': 'compact' } },
    },
    init: { schemas },
  });
  const orders = Array.from({ length: 10 }, (_, id) => ({ value: { id: String(id), item: 'tea' } }));
  await broker.produce('orders', orders, { valueSchema: {} });
  await broker.produce(
    'prices',
    ['1', '2'].map((value) => ({ key: 'tea', value })),
  );
  await commitOffsets(cluster, 'billing', [{ topic: 'orders', partition: 0, offset: 7 }]);

  const slice = temporaryDirectory();
  await json('backup', '--last', '5', '--to', slice);
  return slice;
}

describe('an init file with a backup', () => {
  test.each([
    ['a broker', (backup: string) => startBroker({ init: { backup } })],
    ['Kafka 3.7', (backup: string) => startBroker({ init: { backup }, kafkaVersion: '3.7' })],
    ['a cluster', (backup: string) => startCluster({ init: { backup } })],
  ])('gives the connected consumers of %s the same records in each test', async (_, start) => {
    await using target = await start(await takeSlice());
    target.waitTimeoutMs = POLL_TIMEOUT_MS;
    const seen = { billing: [] as number[], audit: [] as number[] };
    const consumers = [];
    for (const [groupId, offsets] of Object.entries(seen)) {
      const kafka = new Kafka({ clientId: groupId, brokers: target.addresses, logLevel: logLevel.NOTHING });
      const consumer = kafka.consumer({ groupId });
      consumers.push(consumer);
      await consumer.subscribe({ topic: 'orders', fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void offsets.push(Number(message.offset)) });
    }

    try {
      for (let round = 0; round < 3; round++) {
        if (round > 0) await target.reset();
        await target.produce('orders', { value: 'added' });
        await target.waitFor(() => Object.values(seen).every((offsets) => offsets.at(-1) === 10));
        expect(seen.billing.splice(0)).toEqual([7, 8, 9, 10]);
        expect(seen.audit.splice(0)).toEqual([5, 6, 7, 8, 9, 10]);
        expect((await target.records('orders', { decode: true }))[0]).toMatchObject({ value: { id: '5' } });
      }
    } finally {
      await Promise.all(consumers.map((consumer) => consumer.disconnect()));
    }
  });

  test('rewinds a consumer without a group', async () => {
    const { broker, cluster } = await startNode({ init: { backup: await takeSlice() } });
    const fetcher = new Fetcher(cluster);
    const fetchAt = async (offset: number) =>
      (await fetcher.fetch({ partitions: [{ topic: 'orders', partition: 0, offset }], maxMessages: 10 }))[0]!;
    await fetchAt(10);

    let isDone = false;
    const reset = broker.reset().finally(() => {
      isDone = true;
    });
    let error: string | undefined;
    while (!isDone && error !== 'OFFSET_OUT_OF_RANGE') error = (await fetchAt(10)).error?.error;
    expect(error).toBe('OFFSET_OUT_OF_RANGE');
    await fetchAt(0);
    await reset;
  });

  test('keeps its records, however old they get', async () => {
    await using broker = await startBroker({ init: { backup: await takeSlice() } });
    await broker.clock.advance(YEAR_MS / 12);
    await broker.produce('prices', { key: 'tea', value: '3' });
    await broker.clock.advance(600_000);
    expect(offsetsOf(await broker.records('orders'))).toEqual([5, 6, 7, 8, 9]);
    expect(offsetsOf(await broker.records('prices'))).toEqual([0, 1, 2]);
  });

  test('loads a full backup of records that are ten years old, without its ACLs', async () => {
    const configs = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    };
    const acl = { principal: 'User:ada', operations: ['READ'], resourceType: 'TOPIC', resourceName: 'orders' };
    const source = await startNode({ configs, topics: { orders: 1 }, init: { acls: [acl] } });
    await source.broker.produce('orders', { value: 'tea', timestamp: Date.now() - 10 * YEAR_MS });
    const backup = temporaryDirectory();
    expect(await source.json('backup', '--to', backup)).toMatchObject({ acls: 1 });

    const { broker, read, run } = await startNode({ configs, init: { backup } });
    await broker.clock.advance(600_000);
    expect(await read('orders')).toEqual(['0:0:tea']);
    const listed = await run('acl', 'list');
    expect(listed).toMatchObject({ code: 0, stdout: expect.not.stringContaining('ada') });
  });

  test('applies the rest of the file on top, and only once in a permanent directory', async () => {
    const versions = [order('id'), order('id', 'item'), order('id', 'item', 'note')];
    const init = {
      backup: await takeSlice(),
      schemas: versions.map((schema) => ({ subject: 'orders-value', schema })),
      topics: [
        { name: 'orders', valueSchema: { subject: 'orders-value' }, records: [{ value: { json: { id: 'own' } } }] },
      ],
    };
    const storage = { directory: temporaryDirectory() };
    for (const resets of [false, false, true]) {
      await using broker = await startBroker({ init, storage });
      if (resets) await broker.reset();
      const records = await broker.records('orders', { decode: true });
      expect(offsetsOf(records)).toEqual([5, 6, 7, 8, 9, 10]);
      expect(records.at(-1)).toMatchObject({ value: { id: 'own', note: '' }, valueSchema: { id: 3, version: 3 } });
    }
  });

  test('is refused with the reason if it cannot be used', async () => {
    const backup = await takeSlice();
    await expect(startBroker({ init: { backup: join(backup, 'typo') } })).rejects.toThrow(
      /backup: .*no complete backup/,
    );
    await expect(startBroker({ init: { backup, topics: [{ name: 'orders', partitions: 3 }] } })).rejects.toThrow(
      'the backup has 1 for orders',
    );
  });
});

describe('a records file', () => {
  async function load(value: Buffer, schemas: readonly object[]) {
    const recordsFile = join(temporaryDirectory(), 'orders.jsonl');
    writeFileSync(recordsFile, JSON.stringify({ value: { base64: value.toString('base64') } }));
    const declared = schemas.map((schema) => ({ subject: 'orders-value', schema }));
    await using broker = await startBroker({ init: { schemas: declared, topics: [{ name: 'orders', recordsFile }] } });
    return (await broker.records('orders'))[0]!.value;
  }

  test.each([
    ['a declared schema', Buffer.from([0, 0, 0, 0, 1, 2, 65]), [order('id')]],
    ['a declared schema, in eight bytes', Buffer.from([0, 0, 0, 0, 1, 4, 65, 65]), [order('id')]],
    ['a schema that the application registers', Buffer.from([0, 0, 0, 0, 2, 2, 65]), []],
  ])('is refused if its schema ID could go to %s', async (_, value, schemas) => {
    await expect(load(value, schemas)).rejects.toThrow(/line 1 has a value with schema ID \d.*with a slice/);
  });

  test.each([42n, 50_000_000n, 1_800_000_000_000n])('may have the 64-bit integer %d', async (number) => {
    const value = Buffer.alloc(8);
    value.writeBigInt64BE(number);
    expect(await load(value, [order('id')])).toEqual(value);
  });
});
