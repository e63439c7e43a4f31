/**
 * No bug of payments.py hides behind an excuse of `samsa chaos`, or behind a line that it advises.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

/** Two of these arrive during an outage. */
const ORDERS = Array.from({ length: 8 }, (_, index) => ({
  value: { json: { id: `order-${index}`, cents: 450 + 110 * index } },
}));
const python = (code: string): string =>
  `python -c "import json, sqlite3, time; db = sqlite3.connect('shop.db', timeout=60); ${code}"`;
const rowsIn = (table: string): string =>
  python(`[print(*row, sep='|') for row in db.execute('SELECT * FROM ${table}')]`);
const RESET = `rm -f shop.db*; ${python("db.executescript('CREATE TABLE invoices (id, order_id UNIQUE); CREATE TABLE failed (payload); CREATE TABLE totals AS SELECT 0 AS cents')")}`;
/** Like Elasticsearch, this prints a number that differs each time. */
const SEARCH = python(
  "print(json.dumps({'took': 2000 + time.time_ns() // 1000 % 3000, 'hits': list(db.execute('SELECT * FROM invoices'))}))",
);
const HISTORY = python(
  "print(json.dumps({'customer-1': [id for id, in db.execute('SELECT order_id FROM invoices ORDER BY rowid')]}))",
);
const HISTORY_ROWS = python(
  "print(json.dumps({'history': [{'order': id} for id, in db.execute('SELECT order_id FROM invoices ORDER BY rowid')]}))",
);

interface Service {
  readonly config?: object;
  /** The fault that exposes the bug, and the problem that it causes. */
  readonly fault: string;
  readonly problem: string;
  readonly cause?: RegExp;
  /** The entry that the correct version needs, and the fault after which it is advised, if that is another one. */
  readonly advice?: { readonly option: string; readonly entry: string; readonly fault?: string };
}

const FAILED_CALL = 'fail-call:at-call:1';
const SERVICES: Record<string, Service> = {
  'bills-empty': { config: { strict: true }, fault: 'empty-object:mid-input:1', problem: 'bad-record' },
  'stale-put': { fault: FAILED_CALL, problem: 'stale' },
  'late-history': { config: { state: HISTORY }, fault: FAILED_CALL, problem: 'changed' },
  'swallows-error': {
    fault: 'lose-call-response:at-call:1',
    problem: 'lost',
    // The default plan responds with HTTP 500 first, which this service ignores too.
    cause: targeted ? /connection error may be swallowed/ : /HTTP error is taken for a success/,
  },
  cancels: { fault: FAILED_CALL, problem: 'changed' },
  compensates: {
    config: { 'dead-letters': ['POST /releases'] },
    fault: FAILED_CALL,
    problem: 'changed',
    cause: /taken for a final answer/,
  },
  'orphan-id': {
    config: { api: undefined, state: rowsIn('invoices') },
    fault: 'hold-output:before-produce:1',
    problem: 'changed',
  },
  token: {
    config: { 'exactly-once': true },
    fault: 'kill:before-commit:1',
    problem: 'repeated',
    advice: { option: 'accept', entry: 'repeated in POST /oauth/token' },
  },
  'best-effort': { config: { accept: ['lost in POST /analytics'] }, fault: 'fail-call:at-call:2', problem: 'lost' },
  'reports-retry': {
    fault: FAILED_CALL,
    problem: 'changed',
    advice: { option: 'accept', entry: 'unexpected in events' },
  },
  parked: {
    config: { state: { failed: rowsIn('failed') } },
    fault: 'dependency-down:mid-input:1',
    problem: 'lost',
    advice: { option: 'dead-letters', entry: 'state.failed', fault: FAILED_CALL },
  },
  'short-letter': {
    fault: 'dependency-down:mid-input:1',
    problem: 'lost',
    advice: { option: 'accept', entry: 'unmatched-letter in orders.dlq', fault: FAILED_CALL },
  },
  'skips-total': {
    config: { state: rowsIn('totals') },
    fault: 'kill:after-call:1',
    problem: 'changed',
    cause: /^The input is marked as done before|^A total lacks the effect/,
  },
  'doubles-total': {
    config: { api: undefined, state: rowsIn('totals') },
    fault: 'kill:before-commit:1',
    problem: 'changed',
    cause: /processing them twice/,
  },
  sink: {
    config: { api: undefined, state: SEARCH },
    fault: 'kill:after-commit:1',
    problem: 'lost',
    advice: { option: 'ignore', entry: 'state.took = 1000..10000' },
  },
};

async function projectOf(design: string, version: Version, options: object = {}, env = {}): Promise<Project> {
  const API_PORT = String(await freePort());
  const config = {
    command: ['python', folder(HERE, 'payments.py'), design, version],
    api: API_PORT,
    before: RESET,
    topics: [{ name: 'orders', records: ORDERS }, { name: 'events' }, { name: 'orders.dlq' }],
    ...options,
  };
  return new Project(config, { API_PORT, ...env });
}

async function judge(design: string, version: Version, fault: string, options?: object): Promise<Result> {
  return (await projectOf(design, version, options)).report(chaosWith(targeted ? fault : undefined));
}

// The scenarios spend most of their time waiting.
describe.concurrent('the service', () => {
  for (const [design, { config, fault, problem, cause, advice }] of Object.entries(SERVICES)) {
    const options = advice === undefined ? config : { ...config, [advice.option]: [advice.entry] };
    test(`${design} fails with its bug`, async () => {
      const result = await judge(design, 'buggy', fault, options);
      assertFails(result, problem, cause);
      if (cause !== undefined) assert.equal(result.runs.at(-1)?.advice, null);
    });
    test(`${design} passes without it`, async () => assertPasses(await judge(design, 'fixed', fault, options)));

    if (advice !== undefined) {
      test(`${design} gets the line that it needs`, async () => {
        const { error, runs, details } = await judge(design, 'fixed', advice.fault ?? fault, config);
        const text = error?.message ?? runs.at(-1)?.advice ?? '';
        assert.ok(text.includes(`\n${advice.option}: [${advice.entry}]`), details);
      });
    }
  }

  for (const [declared, tombstones, warnings] of [
    ['a tombstone', [{ key: 'order-0', value: null }], []],
    ['no tombstone', [], ['bad-record']],
  ] as const) {
    test(`indexer is ${warnings.length > 0 ? 'warned' : 'not warned'} about a deletion if its input has ${declared}`, async () => {
      const records = [...ORDERS.map((order) => ({ ...order, key: order.value.json.id })), ...tombstones];
      const skip = targeted
        ? ['kill', 'terminate', 'pause', 'hang-call', 'hold-call', 'dependency-down', 'broker-down', 'broker-late']
        : [];
      const project = await projectOf('indexer', 'fixed', { topics: [{ name: 'orders', records }], skip });
      const result = await project.report();
      assertPasses(result);
      assert.deepEqual(
        result.runs.flatMap(({ problem }) => problem ?? []),
        warnings,
        result.details,
      );
    });
  }

  for (const version of ['buggy', 'fixed'] as const) {
    test(`frozen is judged by a run in which the broker was responsive, if it is ${version}`, async () => {
      const project = await projectOf('frozen', version);
      const result = await project.report(
        `SAMSA_PID=$$ exec "$NODE" "$MAIN" chaos --json --replay ${FAILED_CALL} --runs 1`,
      );
      assert.match(result.details, /Repeating the run, because samsa chaos and its broker were unresponsive/);
      if (version === 'buggy') assertFails(result, 'lost');
      else assertPasses(result);
    });
  }

  for (const version of ['buggy', 'fixed'] as const) {
    test(`leases-total gets the whole timeout although its database is silent, if it is ${version}`, async (context) => {
      const database = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
      context.onTestFinished(() => void database.close());
      await once(database, 'listening');
      const DB_PORT = String(await freePort());
      const proxy = `${DB_PORT}:127.0.0.1:${(database.address() as AddressInfo).port}`;
      const project = await projectOf('leases-total', version, { proxy, state: rowsIn('totals') }, { DB_PORT });
      const result = await project.report(chaosWith('kill:after-call:1'));
      if (version === 'buggy') {
        assertFails(result, 'changed');
        assert.match(result.runs.at(-1)?.likelyMistake ?? '', /raise --timeout/);
      } else assertPasses(result);
    });
  }

  for (const version of ['buggy', 'fixed'] as const) {
    test(`jobs is judged by what its share group acknowledges, if it is ${version}`, async () => {
      const command = ['python', folder(HERE, 'jobs.py'), version];
      const project = new Project({ command, topics: [{ name: 'orders', records: ORDERS }] });
      const result = await project.report(chaosWith(targeted ? 'hold-output:before-produce:1' : undefined));
      if (version === 'buggy') assertFails(result, 'lost', /^The share consumer acknowledges records before/);
      else assertPasses(result);
    });
  }

  for (const version of ['buggy', 'fixed'] as const) {
    test(`late-history is judged by the order of one key's rows in a JSON list, if it is ${version}`, async () => {
      const topics = [{ name: 'orders', records: ORDERS.map((order) => ({ ...order, key: 'customer-1' })) }];
      const result = await judge('late-history', version, FAILED_CALL, { state: HISTORY_ROWS, topics });
      if (version === 'buggy') assertFails(result, 'stale');
      else assertPasses(result);
    });
  }

  test('bulk passes with 10,000 records and a dead-letter topic', async () => {
    const topics = [{ name: 'orders', recordsFile: 'orders.jsonl' }, { name: 'orders.dlq' }];
    const project = await projectOf('bulk', 'fixed', { api: undefined, state: 'cat rows', before: ': > rows', topics });
    const values = Array.from({ length: 10_000 }, (_, index) => JSON.stringify({ id: `order-${index}`, cents: index }));
    project.write('orders.jsonl', values.map((value) => JSON.stringify({ value })).join('\n'));
    assertPasses(await project.report(chaosWith(targeted ? 'backlog:whole-input:1' : undefined)));
  });
});
