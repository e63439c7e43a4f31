/**
 * Runs the curl commands of docs/guides/developing/http.md and README.md verbatim, and two loads of `--seconds N` each:
 * batches from autocannon, and single records at a steady rate.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import autocannon from 'autocannon';
import { test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { outputOf } from '../../harness/commands.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';
import { HANG_MS } from '../../harness/wait.ts';
import { paced } from './paced.ts';

const batch = 100;
const valueBytes = 100;
const loadS = Number(suiteOptions({ seconds: { type: 'string', default: '8' } }).seconds);

const broker = await useBroker({ http: true });
const { url } = broker;

for (const document of ['docs/guides/developing/http.md', 'README.md']) {
  for (const line of curlLines(document)) {
    test(`${document}: ${line}`, async () => {
      const command = line.replace(/localhost:8082/, new URL(url).host).replace(/^curl/, 'curl -sS --fail-with-body');
      await outputOf(['bash', '-c', command], { timeoutMs: HANG_MS });
    });
  }
}

test(`batches of ${batch}: all succeed`, async () => {
  const records = Array.from({ length: batch }, (_, i) => ({ key: `k${i}`, value: 'v'.repeat(valueBytes) }));
  const many = await autocannon({
    url: `${url}/produce`,
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'batches', records }),
    connections: 8,
    duration: loadS,
  });
  assert.ok(many.requests.total > 0);
  assert.deepEqual([many.non2xx, many.errors, many.timeouts], [0, 0, 0]);
});

test('single records: all are written', async () => {
  const body = JSON.stringify({ topic: 'singles', key: 'k', value: 'v'.repeat(valueBytes) });
  const singles = { port: Number(new URL(url).port), path: '/produce', body, perSecond: 500 };
  const one = await paced({ ...singles, seconds: loadS });
  assert.equal(one.failed, 0);
});

function curlLines(document: string) {
  const blocks = readFileSync(join(root, document), 'utf8').matchAll(/```sh\n(.*?)```/gs);
  return [...blocks].flatMap(([, block]) => block!.split('\n').filter((line) => line.startsWith('curl ')));
}
