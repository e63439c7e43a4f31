import { describe, expect, test } from 'vitest';
import { fromBase64 } from '../../../src/common/text/base64.ts';
import { startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

describe('base64', () => {
  test.each(['', 'AA==', 'AA', 'AAA=', 'AAA', 'AAAA', 'AP8+/w=='])('%j is accepted', (text) => {
    expect(fromBase64(text)).toEqual(Buffer.from(text, 'base64'));
  });

  test.each(['A', 'AAAAA', 'AA=', 'AAA==', 'AAAA=', '=', 'A-_A', 'AA==AA==', ' AAA', 'AAAA\n', 'é'])(
    '%j is rejected',
    (text) => {
      expect(fromBase64(text)).toBeNull();
    },
  );

  test('a 24 MB value can be written without making the broker unresponsive', { tags: 'long' }, async () => {
    const { call, url } = await startHttp({
      'http.request.max.bytes': '33554432',
      'message.max.bytes': '33554432',
      'http.consume.max.bytes': '33554432',
    });
    await call('POST', '/topics', { name: 't' });
    const client = await Client.open(`${url}/topics/t/produce/ws`);
    client.send({ id: 1, value: { base64: 'AAAA'.repeat(6_000_000) } });
    expect((await client.next())[0]).toMatchObject({ id: 1, offset: 0 });
  });
});
