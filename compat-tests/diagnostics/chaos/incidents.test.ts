/**
 * The faults behind real incidents: `samsa chaos` reports each one-line bug of orders.py, and nothing in the correct service.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { fullTest, isShort, suiteOptions } from '../../harness/suite.ts';
import { assertPasses, chaosWith, HERE, LOSS_TIMEOUT, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

const ORDERS = Array.from({ length: 200 }, (_, index) => {
  const id = `order-${index}`;
  return JSON.stringify({ key: id, value: JSON.stringify({ id, cents: 500 }) });
});

async function judge(bug: string, line: string): Promise<Result> {
  // The database is a file behind a socket.
  const database = createServer((socket) => {
    socket
      .on('error', () => {})
      .once('data', (statement) => {
        const [verb, id] = String(statement).split(' ');
        const rows = join(project.directory, 'rows');
        if (verb === 'append' || !readFileSync(rows, 'utf8').includes(`${id}\n`)) appendFileSync(rows, `${id}\n`);
        socket.end('ok');
      });
  });
  await once(database.listen(0, '127.0.0.1'), 'listening');
  const API_PORT = String(await freePort());
  const DATABASE_PORT = String(await freePort());
  const config = {
    command: ['python', folder(HERE, 'orders.py'), bug],
    ...(bug === 'ignores-status' && LOSS_TIMEOUT),
    api: API_PORT,
    proxy: `${DATABASE_PORT}:127.0.0.1:${Object(database.address()).port}`,
    before: ': > rows',
    state: { orders: 'cat rows' },
    topics: [{ name: 'orders', recordsFile: 'orders.jsonl' }, { name: 'invoices' }, { name: 'orders.dlq' }],
  };
  const project: Project = new Project(config, { API_PORT, DATABASE_PORT });
  project.write('orders.jsonl', ORDERS.join('\n'));
  return project.report(line).finally(() => database.close());
}

const BUGS = [
  ['ignores-status', 'fail-call:at-call:1', 'failed lost', /HTTP error is taken for a success/],
  ['no-key', 'lose-call-response:at-call:1:$API_PORT', 'warning repeated', /Idempotency-Key/],
  [
    'plain-insert',
    'lose-call-response:at-call:1:$DATABASE_PORT',
    'warning repeated',
    /retried although it was applied/,
  ],
  ['worker-pool', 'hold-call:at-call:1:$API_PORT', 'failed lost', /workers are still busy/],
  ['no-timeout', 'hang-call:at-call:1', 'warning no-timeout', /Set a timeout/],
  ['gives-up-on-api', 'dependency-down:mid-input:1:$API_PORT', 'failed lost', /dependency is unreachable/],
  ['gives-up-on-database', 'dependency-down:mid-input:1:$DATABASE_PORT', 'failed lost', /dependency is unreachable/],
  ['offset-as-key', 'repeat-input:mid-input:1', 'warning duplicate-input', /not by its offset/],
  ['trusts-fields', 'empty-object:mid-input:1', 'warning bad-record', /lacks its fields/],
  ['bounded-queue', 'backlog:whole-input:1', 'failed lost', /bounded queue/],
  ['large-batch', 'backlog:whole-input:1', 'failed stuck', /max\.poll\.interval\.ms/],
  ['commits-on-revoke', 'busy-rebalance:whole-input:1', 'failed lost', /revoked/],
] as const;

// The scenarios spend most of their time waiting.
describe.concurrent('an order service', () => {
  test('that is correct passes without a warning', async () => {
    const result = await judge('', isShort ? 'samsa chaos --runs 5' : 'samsa chaos');
    assertPasses(result);
    assert.deepEqual([...result.warnings, ...result.runs.filter(({ status }) => status === 'warning')], []);

    const gaps = result.notTested.join('\n');
    assert.match(gaps, /^faults at writes to orders\.dlq, which the reference never makes \(add input/m);
    assert.match(gaps, /the 192 records after each topic's first 8/);
  });

  // The default plan leaves these faults out.
  for (const fault of ['rebalance:mid-batch:1', 'kill-in-rebalance:mid-batch:1']) {
    fullTest(`that is correct passes the fault ${fault}`, async () => assertPasses(await judge('', chaosWith(fault))));
  }

  for (const [bug, fault, verdict, cause] of BUGS) {
    (['ignores-status', 'no-key', 'offset-as-key'].includes(bug) ? test : fullTest)(
      `with the bug ${bug} is reported`,
      async () => {
        const { code, runs, details } = await judge(bug, chaosWith(targeted ? fault : undefined));
        const mistakes = runs.flatMap((run) => (`${run.status} ${run.problem}` === verdict ? run.likelyMistake : []));
        assert.match(mistakes.join('\n'), cause, details);
        assert.equal(code, verdict.startsWith('failed') ? 1 : 0, details);
      },
    );
  }

  for (const [bug, text] of [
    ['acks-1', /acks=1/],
    ['producer-per-order', /new connection for each write/],
  ] as const) {
    fullTest(`with the bug ${bug} gets a warning without any fault`, async () => {
      const { warnings, details } = await judge(bug, 'samsa chaos --runs 1');
      assert.match(warnings[0]?.text ?? '', text, details);
    });
  }
});
