/**
 * Exercises the Samsa library on whichever JavaScript runtime executes this file. The process exits on its own only if
 * `close` releases every handle.
 */
import assert from 'node:assert/strict';
import { startBroker } from '../../../dist/index.js';

const broker = await startBroker({ storage: 'temporary', configs: { 'http.listeners': 'http://127.0.0.1:0' } });
for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
  await broker.createTopic(codec, { configs: { 'compression.type': codec } });
  await broker.produce(codec, { value: 'tea' });
  assert.equal(String((await broker.records(codec))[0].value), 'tea');
}
assert.equal((await (await fetch(`${broker.httpUrl}/topics/zstd`)).json()).partitions.length, 1);
await broker.reset();
assert.equal((await fetch(`${broker.httpUrl}/topics/zstd`)).status, 404);
await broker.close();
