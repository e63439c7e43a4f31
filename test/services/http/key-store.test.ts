import { expect, test } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { KEY_HASH_BYTES, KeyStore } from '../../../src/services/http/idempotency/key-store.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

function hashOf(number: number): Buffer {
  const hash = Buffer.alloc(KEY_HASH_BYTES);
  hash.writeInt32BE(number);
  return hash;
}

async function start() {
  const { broker } = await startTestBroker();
  await broker.idempotencyTopic.createIfMissing();
  return (maxKeys = 100_000) =>
    new KeyStore<string>(broker.idempotencyTopic, { maxBytes: maxKeys * 160, keepMs: NEVER_MS }, new SystemClock());
}

test('of two writers that replace the same record, one wins, and every reader agrees', async () => {
  const open = await start();
  const stores = [open(), open()];

  const versions = await Promise.all(stores.map((store, at) => store.set(hashOf(1), `${at}`, undefined, true)));

  const winner = versions.findIndex((version) => version !== undefined);
  expect(versions[1 - winner]).toBeUndefined();
  for (const store of [...stores, open()]) {
    expect(await store.get(hashOf(1))).toEqual({ version: versions[winner], value: `${winner}` });
  }
});

test('a key outlasts many others, and a broker that cannot hold them all fails instead of forgetting it', async () => {
  const open = await start();
  const large = open();
  const numKeys = 20_000;
  await Promise.all(Array.from({ length: numKeys }, (_, at) => large.set(hashOf(at), `${at}`, undefined, true)));

  expect(await open().get(hashOf(0))).toMatchObject({ value: '0' });
  const small = open(10);
  await expect(small.get(hashOf(0))).rejects.toMatchObject({ error: 'BROKER_NOT_AVAILABLE' });
  expect(small.usage.used).toBeLessThan(numKeys);
});
