/**
 * Earlier builds gave each batch of a request with an `Idempotency-Key` its own producer ID. The recording has 250 such
 * requests: 200 in a producer snapshot, and 50 that were written before a crash and must be replayed.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { temporaryDirectory } from '../admin/backup/support.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { sendWithKey, withHttp } from './http.ts';
import { type Recording, unpack } from './recording.ts';

test('records with one producer ID each open whole, and their IDs take no memory', async () => {
  const file = join(import.meta.dirname, '../golden/keyed-requests.json.gz');
  const recording: Recording = JSON.parse(String(gunzipSync(readFileSync(file))));
  const root = temporaryDirectory();
  unpack(recording, root);
  const shiftMs = recording.timeMs - Date.now();
  const clock = Object.assign(new SystemClock(), { now: () => Date.now() + shiftMs });

  const { broker } = await startTestBroker({}, join(root, 'data'), undefined, { clock });

  expect(broker.replicas.get({ topic: 'orders', partition: 0 }).log.producers.size).toBe(0);
  await withHttp(broker, clock, async (url) => {
    for (let attempt = 0; attempt < 2; attempt++) await sendWithKey(url, 'orders', '250');
    const { messages } = JSON.parse(await (await fetch(`${url}/consume?topic=orders&max=1000`)).text());
    expect(messages).toMatchObject(Array.from({ length: 251 }, (_, offset) => ({ offset, value: String(offset) })));
  });
});
