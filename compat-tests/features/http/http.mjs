/**
 * `npm run test:compat -- http --full`: end-to-end HTTP tests against the built broker. Runs the curl commands of
 * docs/http.md and README.md verbatim, and a bounded load: batches from autocannon, and single records at a steady
 * rate.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import autocannon from 'autocannon';
import { root } from '../../../scripts/project.mjs';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { paced } from './paced.mjs';

const batch = 100;
const valueBytes = 100;
const loadS = Number(process.env.LOAD_SECONDS ?? 8);

let [passed, failed] = [0, 0];

const broker = await startSamsaWithHttp();
const { url } = broker;
try {
  for (const document of ['docs/http.md', 'README.md']) {
    for (const line of curlLines(document)) {
      const command = line.replace(/localhost:8082/, new URL(url).host).replace(/^curl/, 'curl -sS --fail-with-body');
      const done = spawnSync('bash', ['-c', command], { encoding: 'utf8', timeout: 60_000 });
      check(`${document}: ${line}: ${done.stderr}${done.stdout.slice(0, 60)}`, done.status === 0);
    }
  }

  const records = Array.from({ length: batch }, (_, i) => ({ key: `k${i}`, value: 'v'.repeat(valueBytes) }));
  const many = await autocannon({
    url: `${url}/produce`,
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'batches', records }),
    connections: 8,
    duration: loadS,
  });
  check(`batches of ${batch}: all ${many.requests.total} succeed`, many.non2xx + many.errors + many.timeouts === 0);

  const body = JSON.stringify({ topic: 'singles', key: 'k', value: 'v'.repeat(valueBytes) });
  const singles = { port: new URL(url).port, path: '/produce', body, perSecond: 500 };
  const one = await paced({ ...singles, seconds: loadS });
  check(`single records: all ${one.count + one.failed} are written`, one.failed === 0);
} finally {
  await broker.stop();
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

function curlLines(document) {
  const blocks = readFileSync(join(root, document), 'utf8').matchAll(/```sh\n(.*?)```/gs);
  return [...blocks].flatMap(([, block]) => block.split('\n').filter((line) => line.startsWith('curl ')));
}

function check(what, holds) {
  console.log(`${holds ? 'ok' : 'not ok'} - ${what}`);
  if (holds) passed++;
  else failed++;
}
