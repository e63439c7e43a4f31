/**
 * No bug of payments.py hides behind an excuse of `samsa chaos`, or behind a line that it advises.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import assert from 'node:assert/strict';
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
  `python -c "import json, sqlite3, time; db = sqlite3.connect('shop.db', 60); ${code}"`;
const rowsIn = (table: string): string =>
  python(`[print(*row, sep='|') for row in db.execute('SELECT * FROM ${table}')]`);
const RESET = `rm -f shop.db*; ${python("db.executescript('CREATE TABLE invoices (id, order_id UNIQUE); CREATE TABLE failed (payload)')")}`;
/** Like Elasticsearch, this prints a number that differs each time. */
const SEARCH = python(
  "print(json.dumps({'took': time.time_ns() % 10**9, 'hits': list(db.execute('SELECT * FROM invoices'))}))",
);

interface Service {
  readonly config?: object;
  /** The fault that exposes the bug, and the problem that it causes. */
  readonly fault: string;
  readonly problem: string;
  /** The entry that the correct version needs, and the fault after which it is advised, if that is another one. */
  readonly advice?: { readonly option: string; readonly entry: string; readonly fault?: string };
}

const FAILED_CALL = 'fail-call:at-call:1';
const SERVICES: Record<string, Service> = {
  'bills-empty': { config: { strict: true }, fault: 'empty-object:mid-input:1', problem: 'bad-record' },
  'stale-put': { fault: FAILED_CALL, problem: 'stale' },
  cancels: { fault: FAILED_CALL, problem: 'changed' },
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
  'best-effort': {
    fault: 'fail-call:at-call:2',
    problem: 'lost',
    advice: { option: 'accept', entry: 'lost in POST /analytics', fault: FAILED_CALL },
  },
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
  sink: {
    config: { api: undefined, state: SEARCH },
    fault: 'kill:after-commit:1',
    problem: 'lost',
    advice: { option: 'ignore', entry: 'state.took' },
  },
};

async function judge(design: string, version: Version, fault: string, options: object = {}): Promise<Result> {
  const API_PORT = String(await freePort());
  const config = {
    command: ['python', folder(HERE, 'payments.py'), design, version],
    api: API_PORT,
    before: RESET,
    topics: [{ name: 'orders', records: ORDERS }, { name: 'events' }, { name: 'orders.dlq' }],
    ...options,
  };
  return new Project(config, { API_PORT }).report(chaosWith(targeted ? fault : undefined));
}

// The scenarios spend most of their time waiting.
describe.concurrent('the service', () => {
  for (const [design, { config, fault, problem, advice }] of Object.entries(SERVICES)) {
    const options = advice === undefined ? config : { ...config, [advice.option]: [advice.entry] };
    test(`${design} fails with its bug`, async () =>
      assertFails(await judge(design, 'buggy', fault, options), problem));
    test(`${design} passes without it`, async () => assertPasses(await judge(design, 'fixed', fault, options)));

    if (advice !== undefined) {
      test(`${design} gets the line that it needs`, async () => {
        const { error, runs, details } = await judge(design, 'fixed', advice.fault ?? fault, config);
        const text = error?.message ?? runs.at(-1)?.advice ?? '';
        assert.ok(text.includes(`\n${advice.option}: [${advice.entry}]`), details);
      });
    }
  }
});
