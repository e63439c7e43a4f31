import { expect, test } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { startHttp } from './support.ts';

test('a record that is too large when decompressed is rejected with its offset, and adjacent records remain readable', async () => {
  const http = await startHttp({ 'http.consume.max.record.bytes': '100000' });
  await http.call('POST', '/topics', { name: 't', partitions: 1 });
  const values = [Buffer.from('before'), Buffer.alloc(2_000_000), Buffer.from('after')];
  const records = buildBatch(
    values.map((value) => ({ timestamp: Date.now(), key: null, value })),
    { compression: 'gzip' },
  );
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  await (await http.connect()).request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  const read = (offset: number) => http.call('GET', `/consume?topic=t&offset=${offset}`);
  expect((await read(0)).body).toMatchObject({ messages: [{ value: 'before' }], more: true });
  expect(await read(1)).toMatchObject({
    status: 413,
    body: { detail: expect.stringMatching(/offset 1 .*http\.consume\.max\.record\.bytes/) },
  });
  expect((await read(2)).body.messages).toMatchObject([{ value: 'after' }]);
});
