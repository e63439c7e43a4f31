import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { valueOnAnyBroker } from '../../../src/admin/excluded-brokers.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { LAST_BACKUP } from '../../../src/common/config/backup-keys.ts';
import { filesIn, startNode, temporaryDirectory } from './support.ts';

const avro = (name: string, type: unknown = 'string') => ({ type: 'record', name, fields: [{ name: 'f', type }] });

/** The content of all files, with the metadata decompressed. */
function contentOf(directory: string): string {
  const paths = filesIn(directory, '').map((path) => join(directory, path));
  const files = paths.filter((path) => statSync(path).isFile());
  return files.map((path) => (path.endsWith('.gz') ? gunzipSync(readFileSync(path)) : readFileSync(path))).join('\n');
}

async function restored(directory: string) {
  const node = await startNode();
  const { warnings } = await node.json('restore', '--from', directory, '-c', 'retention.ms=-1');
  expect(warnings).toEqual([]);
  return node;
}

describe('a slice', () => {
  test('has the selected records, groups and schemas, and no byte of any other', async () => {
    const { broker, cluster, json } = await startNode({
      topics: { orders: 1, 'SECRET-topic': 1, prices: { configs: { 'cleanup.policy': 'compact' } } },
      init: {
        schemas: [
          { subject: 'SECRET-topic-value', schema: avro('SECRET_Schema') },
          { subject: 'money', schema: avro('Money') },
          {
            subject: 'orders-value',
            schema: avro('Order', 'Money'),
            references: [{ name: 'Money', subject: 'money', version: 1 }],
          },
          {
            subject: 'SECRET-twin-value',
            schema: avro('Order', 'Money'),
            references: [{ name: 'Money', subject: 'money', version: 1 }],
          },
          { subject: 'SECRET.Unused', schema: avro('SECRET_Unused') },
        ],
      },
    });
    const orders = ['SECRET-0', 'SECRET-1', 'two', 'three'].map((f) => ({ value: { f: { f } } }));
    await broker.produce('orders', orders, { valueSchema: {} });
    const aborted = broker.transaction(async (tx) => {
      await tx.send('orders', { value: 'SECRET-aborted' });
      throw new Error('abort');
    });
    await expect(aborted).rejects.toThrow('abort');
    await broker.transaction((tx) => tx.send('orders', { value: 'committed' }));
    await broker.waitForRecords('orders', 5);
    await broker.produce(
      'prices',
      ['1', '2', '3', '4'].map((key) => ({ key, value: key })),
    );
    await broker.produce('SECRET-topic', { value: 'SECRET-record' });
    const commit = (group: string, topic: string, offset: number) =>
      commitOffsets(cluster, group, [{ topic, partition: 0, offset }]);
    await commit('behind', 'orders', 1);
    await commit('billing', 'orders', 3);
    await commit('billing', 'SECRET-topic', 1);
    await commit('SECRET-group', 'SECRET-topic', 1);

    const slice = temporaryDirectory();
    const { warnings } = await json('backup', '--topics', 'orders,prices', '--last', '3', '--to', slice);
    expect(warnings).toEqual([expect.stringContaining('not masked')]);
    expect(contentOf(slice)).toContain('committed');
    expect(contentOf(slice)).not.toContain('SECRET');
    await json('backup', 'verify', slice);

    const copy = (await restored(slice)).broker;
    const original = await broker.records('orders', { decode: true });
    expect(await copy.records('orders', { decode: true })).toEqual(original.slice(2));
    expect(original.slice(2).map(({ offset }) => offset)).toEqual([2, 3, 6]);
    expect(original[2]).toMatchObject({ value: { f: { f: 'two' } }, valueSchema: { id: 3 } });
    expect(await copy.records('prices')).toHaveLength(4);
    expect(await copy.committedOffsets('behind')).toMatchObject([{ offset: 2 }]);
    expect(await copy.committedOffsets('billing')).toMatchObject([{ topic: 'orders', offset: 3 }]);

    // The IDs of the schemas that were left out are not issued again.
    await copy.produce('new', { value: { f: '' } }, { valueSchema: { schema: avro('New') } });
    expect(await copy.records('new', { decode: true })).toMatchObject([{ valueSchema: { id: 5 } }]);
  });

  test('--since cuts a compressed batch, and leaves out an open transaction', async () => {
    const { broker, json } = await startNode({ topics: { orders: 2 } });
    const nowMs = Date.now();
    const aged = (value: string, hours: number, partition = 0) => ({
      value,
      partition,
      timestamp: nowMs - hours * 3_600_000,
    });
    await broker.produce('orders', [aged('old', 3), aged('new', 1), aged('idle', 3, 1)], { compression: 'gzip' });

    const slice = temporaryDirectory();
    await broker.transaction(async (tx) => {
      await tx.send('orders', { value: 'SECRET-open', partition: 0 });
      await json('backup', '--since', '2h', '--to', slice);
    });

    expect(contentOf(slice)).not.toContain('SECRET');
    const copy = await restored(slice);
    expect(await copy.read('orders')).toEqual(['0:1:new']);
    expect(await copy.broker.produce('orders', { value: 'next', partition: 1 })).toMatchObject({ offset: 1 });
  });

  test('does not take a 64-bit integer for the ID of an unrelated schema', async () => {
    const { broker, json } = await startNode({
      init: {
        schemas: [
          { subject: 'SECRET-topic-value', schema: avro('SECRET_Schema') },
          { subject: 'orders-value', schema: avro('Order') },
        ],
      },
    });
    // The key starts like schema ID 1, and the value has eight bytes too.
    const key = Buffer.alloc(8);
    key.writeBigInt64BE(20_000_000n);
    await broker.produce('orders', { key, value: { f: 'ab' } }, { valueSchema: {} });
    const slice = temporaryDirectory();
    await json('backup', '--last', '1', '--to', slice);

    expect(contentOf(slice)).not.toContain('SECRET');
    const copy = await restored(slice);
    expect(await copy.broker.records('orders', { decode: true })).toMatchObject([{ key, value: { f: 'ab' } }]);
  });

  test("has a topic's plain schema", async () => {
    const topic = { name: 'orders', valueSchema: { subject: 'order', plain: true } };
    const { json } = await startNode({
      init: {
        schemas: [{ subject: 'order', schema: avro('Order') }],
        topics: [{ ...topic, records: [{ value: { json: { f: 'tea' } } }] }],
      },
    });
    const slice = temporaryDirectory();
    await json('backup', '--last', '1', '--to', slice);

    const copy = await restored(slice);
    expect(await copy.broker.records('orders', { decode: true })).toMatchObject([{ value: { f: 'tea' } }]);
  });

  test('shares its location with no backup, and does not count as one', async () => {
    const { broker, cluster, json, run } = await startNode();
    await broker.produce('orders', { value: 'tea' });
    const slice = temporaryDirectory();
    await json('backup', '--last', '1', '--dry-run', '--to', slice);
    expect(filesIn(slice, '')).toEqual([]);

    await json('backup', '--last', '1', '--to', slice);
    expect(await valueOnAnyBroker(cluster, LAST_BACKUP)).toBeFalsy();
    expect((await run('backup', '--to', slice)).stderr).toContain('holds a slice');

    const archive = temporaryDirectory();
    await json('backup', '--to', archive);
    expect(await valueOnAnyBroker(cluster, LAST_BACKUP)).toBeTruthy();
    expect((await run('backup', '--last', '1', '--to', archive)).stderr).toContain('needs an empty location');
    expect((await run('backup', '--last', '0', '--to', archive)).stderr).toContain('at least 1');
  });
});
