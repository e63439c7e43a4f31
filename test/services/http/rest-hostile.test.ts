import { request as httpRequest } from 'node:http';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import { ConsumerInstance } from '../../../src/services/http/rest-proxy/v2/consumer-instance.ts';
import { Admission, type Reservation } from '../../../src/services/http/server/admission.ts';
import { eventually } from '../../support/eventually.ts';
import { sharedHttp } from './support.ts';

const startHttp = sharedHttp();

const V2 = 'application/vnd.kafka.v2+json';
const JSON_V2 = 'application/vnd.kafka.json.v2+json';
/** JSON that is nested deeply enough to overflow the call stack. */
const DEEP = `${'['.repeat(50_000)}${']'.repeat(50_000)}`;

describe('REST Proxy: hostile requests', () => {
  test.each([
    ['POST', '/topics/t', JSON_V2, '{"records":[null]}', 422],
    ['POST', '/topics/t', JSON_V2, '{"records":[{"value":1,"partition":1000000000000000}]}', 422],
    ['POST', '/topics/t', JSON_V2, `{"records":[{"value":${DEEP}}]}`, 422],
    ['POST', '/consumers/g', V2, '{"name":{"toString":1}}', 422],
    ['POST', '/consumers/g/instances/i/assignments', V2, '{"partitions":[{"topic":"t","partition":1e15}]}', 422],
    [
      'POST',
      '/consumers/g/instances/i/assignments',
      V2,
      JSON.stringify({ partitions: Array.from({ length: 2000 }, (_, partition) => ({ topic: 't', partition })) }),
      422,
    ],
    ['POST', '/consumers/g/instances/i/subscription', V2, '{"topic_pattern":"("}', 422],
    ['POST', '/consumers/g/instances/i/subscription', V2, `{"topic_pattern":"(?:${'a'.repeat(139)}){1000}"}`, 422],
    ['POST', '/consumers/g/instances/i/subscription', V2, '{"topic_pattern":"(?!b)(a+)+"}', 422],
    [
      'POST',
      '/consumers/g/instances/i/offsets',
      V2,
      '{"offsets":[{"topic":"t","partition":0,"offset":9007199254740993}]}',
      422,
    ],
    ['POST', '/consumers/g/instances/i/offsets', V2, '{"offsets":[{"topic":"t","partition":1e15,"offset":1}]}', 404],
  ])('v2 › %s %s is rejected, case %#', async (method, path, type, body, status) => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    await send(http.url, 'POST', '/consumers/g', V2, '{"name":"i"}');
    const response = await send(http.url, method, path, type, body);
    expect(response).toMatchObject({ status, body: { error_code: expect.any(Number) } });
  });

  test.each([
    ['POST', '/topics', '{"topic_name":"x","configs":[null]}', 400],
    ['POST', '/topics', '{"topic_name":"x","configs":[{"name":"a","value":{"toString":1}}]}', 400],
    ['POST', '/topics', '{"topic_name":"x","partitions_count":1000000000000000}', 400],
    ['PATCH', '/topics/t', '{"partitions_count":1000000000000000}', 400],
    ['POST', '/topics/t/configs:alter', '{"data":[null]}', 400],
    ['PUT', '/topics/t/configs/cleanup.policy', '{"value":{"toString":1}}', 400],
    ['GET', '/acls?resource_type=TOPIC&resource_type=GROUP', undefined, 400],
    ['GET', '/acls?principal=User:a&principal=User:b', undefined, 400],
    ['POST', '/topics/t/records', `{"value":{"type":"JSON","data":${DEEP}}}`, 400],
    ['POST', '/topics/t/records', '{"value":{"type":{"toString":1},"data":"x"}}', 400],
    ['POST', '/topics/t/records', '{"value":"text"}', 400],
    // Half of a surrogate pair, which UTF-8 cannot represent.
    ['POST', '/topics/t/records', '{"value":{"type":"STRING","data":"\\ud800"}}', 400],
    ['POST', '/topics/t/records', '{"headers":[{"name":"\\ud800","value":null}]}', 400],
    ['POST', '/topics/t/records', '{"partition_id":1000000000000000,"value":{"type":"STRING","data":"x"}}', 400],
    ['POST', '/topics/t/records', '{"timestamp":-9007199254740991,"value":{"type":"STRING","data":"x"}}', 400],
    ['POST', '/topics/t/records:batch', '{"entries":[null]}', 207],
    ['POST', '/topics/t/records:batch', '{"entries":[{"id":{"toString":1}}]}', 207],
  ])('v3 › %s %s is rejected, case %#', async (method, path, body, status) => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    const cluster = (await http.call('GET', '/v3/clusters')).body.data[0].cluster_id;
    const response = await send(http.url, method, `/v3/clusters/${cluster}${path}`, 'application/json', body);
    expect(response.status).toBe(status);
  });

  test.each(['text/plain', ''])('a cross-origin page cannot stream records with content type %j', async (type) => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    const cluster = (await http.call('GET', '/v3/clusters')).body.data[0].cluster_id;
    // Send the body as a buffer, because a buffer gets no default content type, just like a `Blob` sent by a web page.
    const body = Buffer.from('{"value":{"type":"STRING","data":"x"}}');
    const headers: Record<string, string> = type === '' ? {} : { 'content-type': type };
    const url = `${http.url}/v3/clusters/${cluster}/topics/t/records`;
    expect((await fetch(url, { method: 'POST', headers, body })).status).toBe(415);
    expect((await http.call('GET', '/topics/t')).body.partitions[0].latest).toBe(0);
  });

  test.each(['/brokers', '/v3/clusters'])(
    '%s returns 503 when the server is at capacity, and logs nothing',
    async (path) => {
      const lines: string[] = [];
      const add = (_fields: object, line: string): void => void lines.push(line);
      const logger: Logger = { debug: () => {}, info: add, warn: add, error: add, child: () => logger };
      const http = await startHttp({ 'http.max.in.flight.requests': '1' }, { logger });
      const options = { method: 'POST', headers: { 'content-type': JSON_V2, 'content-length': 100 }, agent: false };
      const held = httpRequest(`${http.url}/topics/t`, options).on('error', () => {});
      held.flushHeaders();
      await eventually(async () => {
        const { status, body } = await send(http.url, 'GET', path, JSON_V2, undefined);
        expect([status, body.error_code]).toEqual([503, 503]);
      });
      held.destroy();
      expect(lines).toEqual([]);
    },
  );
});

async function send(url: string, method: string, path: string, type: string, body: string | undefined) {
  const given = body === undefined ? {} : { headers: { 'content-type': type }, body };
  const response = await fetch(`${url}${path}`, { method, ...given });
  const text = await response.text();
  return { status: response.status, body: text === '' ? undefined : JSON.parse(text.split('\r\n')[0]!) };
}

test("a request that waits for its consumer instance stays charged after its client's disconnect", async () => {
  const http = await startHttp();
  await send(http.url, 'POST', '/consumers/waits', V2, '{"name":"i"}');
  const admit = vi.spyOn(Admission.prototype, 'admit');
  let finish = (): void => {};
  const assign = vi.spyOn(ConsumerInstance.prototype, 'assign').mockReturnValue(
    new Promise((resolve) => {
      finish = resolve;
    }),
  );
  onTestFinished(() => void vi.restoreAllMocks());
  const url = `${http.url}/consumers/waits/instances/i/assignments`;
  const request = httpRequest(url, { method: 'POST', headers: { 'content-type': V2 } }).on('error', () => {});
  request.end('{"partitions":[]}');
  await expect.poll(() => assign.mock.calls.length > 0).toBe(true);
  const admission = admit.mock.contexts[0] as Admission;
  const share: Reservation = admit.mock.results[0]!.value;
  request.destroy();
  // This is what the server does once it notices the disconnect.
  share.release();
  expect(admission.requests).toBe(1);
  finish();
  await expect.poll(() => admission.requests === 0).toBe(true);
});
