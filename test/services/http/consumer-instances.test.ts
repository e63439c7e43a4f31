import { request } from 'node:http';
import { expect, test } from 'vitest';
import { ALICE, BOB, startSasl } from './logins.ts';
import { startHttp, type TestHttp } from './support.ts';

/**
 * The number of consumer instances that one client can create, which is half of the 1,000 slots. A client can add an
 * instance only while it has fewer instances than there are free slots.
 */
const HALF = 500;

/** Creates a consumer instance. Returns the status and the REST Proxy error code. */
function make({ httpPort }: TestHttp, options: { readonly localAddress?: string; readonly authorization?: string }) {
  const { localAddress, authorization } = options;
  return new Promise<readonly [number | undefined, unknown]>((resolve, reject) => {
    const asked = request(
      {
        host: '127.0.0.1',
        port: httpPort,
        method: 'POST',
        path: '/consumers/g',
        agent: false,
        ...(localAddress === undefined ? {} : { localAddress }),
        headers: {
          'content-type': 'application/vnd.kafka.v2+json',
          ...(authorization === undefined ? {} : { authorization }),
        },
      },
      async (response) => {
        let text = '';
        for await (const chunk of response) text += chunk;
        resolve([response.statusCode, JSON.parse(text).error_code]);
      },
    );
    asked.on('error', reject);
    asked.end('{}');
  });
}

test('one user can create at most half of the consumer instances', { tags: 'long' }, async () => {
  const http = await startSasl();
  for (let made = 0; made < HALF; made++) expect(await make(http, { authorization: ALICE })).toEqual([200, undefined]);
  expect(await make(http, { authorization: ALICE })).toEqual([429, 42_901]);
  expect(await make(http, { authorization: BOB })).toEqual([200, undefined]);
});

// This test runs only on Linux, because other operating systems have only one loopback address, 127.0.0.1.
test.runIf(process.platform === 'linux')(
  'without authentication, one address can create at most half of the consumer instances',
  { tags: 'long' },
  async () => {
    const http = await startHttp();
    for (let made = 0; made < HALF; made++) expect(await make(http, {})).toEqual([200, undefined]);
    expect(await make(http, {})).toEqual([429, 42_901]);
    expect(await make(http, { localAddress: '127.0.0.2' })).toEqual([200, undefined]);
  },
);
