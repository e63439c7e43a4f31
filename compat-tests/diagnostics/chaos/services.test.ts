/**
 * The verdicts of `samsa chaos` on the services of shop.py: each bug is reported with its cause, and its corrected twin
 * passes.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of all
 */
import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { freePort } from '../../harness/ports.ts';
import { fullTest, isShort, suiteOptions } from '../../harness/suite.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

function ordersWith(...updates: string[]) {
  const orders = updates.map((update) => update.split(' '));
  return { name: 'orders', records: orders.map(([id, status]) => ({ key: id, value: { json: { id, status } } })) };
}

const ORDERS = ordersWith('ada created', 'ada shipped', 'bob created', 'eve created');
const COMPACTED = { configs: { 'cleanup.policy': 'compact' } };
const CUSTOMERS = ['ada', 'bob', 'eve'].map((key, index) => ({ key, value: String(index + 1) }));
const sql = (statement: string): string =>
  `python -c "import sqlite3; print(*sqlite3.connect('shop.db', timeout=60, isolation_level=None).execute('${statement}'), sep='\\n')"`;
const DATABASE = { before: `rm -f shop.db*; ${sql('CREATE TABLE orders (id, status, UNIQUE (id, status))')}` };
const STATE = { ...DATABASE, state: sql('SELECT * FROM orders') };
const API = { topics: [], drive: `curl -fsS localhost:$PORT -d '{"item":"tea-'$CHAOS_REQUEST'"}'` };
const RELAY = {
  topics: [],
  before: `rm -f shop.db*; ${sql('CREATE TABLE outbox AS SELECT hex(column1) AS id, 0 AS leased_until FROM (VALUES (1), (2))')}`,
};

interface Service {
  /** The designs of its processes in shop.py. */
  readonly designs: readonly string[];
  readonly config?: object;
  readonly fault: string;
}

interface Bug extends Service {
  readonly problem: string;
  readonly cause: RegExp;
}

const BUGS: Record<string, Bug> = {
  'logs a failed send to a topic': {
    designs: ['logged-error'],
    config: { 'dead-letters': ['unbilled'] },
    fault: 'refuse-once:before-produce:1',
    problem: 'lost',
    cause: /failed send is ignored/,
  },
  'commits first, after a copy to a topic that is not compared': {
    designs: ['audited'],
    config: { output: ['invoices'] },
    fault: 'kill:after-commit:1',
    problem: 'lost',
    cause: /committed before the work/,
  },
  'commits first, after a copy to payment-deadlines': {
    designs: ['deadlines'],
    fault: 'kill:after-commit:1',
    problem: 'lost',
    cause: /committed before the work/,
  },
  'forgets the customer IDs 1, 2 and 3 when it restarts': {
    designs: ['cached-lookup'],
    config: { topics: [ORDERS, { name: 'customers', ...COMPACTED, records: CUSTOMERS }] },
    fault: 'kill:after-commit:1',
    problem: 'changed',
    cause: /lost in a restart/,
  },
  'writes one failure event for the rest of a batch': {
    designs: ['failure-event'],
    fault: 'malformed:mid-input:1',
    problem: 'lost',
    cause: /together with a bad one/,
  },
  'numbers its invoices from a counter in memory': {
    designs: ['numbered'],
    config: DATABASE,
    fault: 'kill:before-commit:2',
    problem: 'changed',
    cause: /lost in a restart/,
  },
  'has a dual write next to a running total': {
    designs: ['running-total'],
    config: {
      ...DATABASE,
      ...API,
      strict: true,
      state: `${sql('SELECT id FROM orders')}; ${sql('SELECT count(*) FROM orders')}`,
    },
    fault: 'kill:before-produce:1',
    problem: 'partial',
    cause: /^A dual write/,
  },
  'lets a retry overtake one of four updates of a key': {
    designs: ['late-retry'],
    config: {
      topics: [ordersWith('ada created', 'ada paid', 'ada packed', 'ada shipped'), { name: 'invoices', ...COMPACTED }],
    },
    fault: 'refuse-once:before-produce:1',
    problem: 'stale',
    cause: /retried after later records/,
  },
  'passes its check of the rows, and ignores a failed send': {
    designs: ['row-and-send'],
    config: { ...DATABASE, check: `test $(${sql('SELECT * FROM orders')} | wc -l) = 4` },
    fault: 'refuse-once:before-produce:1',
    problem: 'lost',
    cause: /failed send is ignored/,
  },
  'has no group, and starts at the latest offset': {
    designs: ['no-group'],
    fault: 'kill:after-produce:1',
    problem: 'lost',
    cause: /latest offset/,
  },
  'outlives its consumer thread, unnoticed by its liveness probe': {
    designs: ['dead-thread'],
    config: { liveness: 'curl -fsS localhost:$PORT' },
    fault: 'refuse-once:before-produce:1',
    problem: 'stuck',
    cause: /no supervisor would restart it/,
  },
  'retries created after shipped on a compacted topic': {
    designs: ['late-retry'],
    config: { topics: [ORDERS, { name: 'invoices', ...COMPACTED }] },
    fault: 'refuse-once:before-produce:1',
    problem: 'stale',
    cause: /retried after later records/,
  },
  'loses events in the second step of a saga': {
    designs: ['saga-payments', 'saga-billing'],
    config: { topics: [ORDERS, { name: 'payments' }] },
    fault: 'refuse-writes:before-produce:1:invoices',
    problem: 'lost',
    cause: /failed send is ignored/,
  },
  'responds with 200 before its send is acknowledged': {
    designs: ['api'],
    config: API,
    fault: 'hold-output:before-produce:1',
    problem: 'lost',
    cause: /acknowledged before its effect/,
  },
  'skips the send if its row exists': {
    designs: ['dual-write'],
    config: STATE,
    fault: 'kill:before-produce:1',
    problem: 'lost',
    cause: /^The input is marked as done before/,
  },
  'drops a record when its retries run out': {
    designs: ['gives-up'],
    fault: 'broker-down:mid-batch:1',
    problem: 'lost',
    cause: /failed send is ignored/,
  },
  'tries to connect only once': {
    designs: ['connects-once'],
    fault: 'broker-late:at-start:1',
    problem: 'stuck',
    cause: /no supervisor would restart it/,
  },
  'drops the batch of a malformed record': {
    designs: ['drops-batch'],
    fault: 'malformed:mid-input:1',
    problem: 'lost',
    cause: /together with a bad one/,
  },
  'crashes on a tombstone': {
    designs: ['strict-parser'],
    config: { strict: true },
    fault: 'tombstone:mid-input:1',
    problem: 'bad-record',
    cause: /cannot parse/,
  },
};

async function judge({ designs, config, fault }: Service, version: Version, env = {}): Promise<Result> {
  const commands = designs.map((design) => `python "$SHOP" ${design} ${version}`);
  const project = new Project({ commands, topics: [ORDERS], ...config }, { PORT: String(await freePort()), ...env });
  return project.report(chaosWith(targeted ? fault : undefined));
}

// The scenarios spend most of their time waiting.
describe.concurrent('a service', () => {
  for (const [name, bug] of Object.entries(BUGS)) {
    const scenario = ['api', 'no-group'].includes(bug.designs.join()) ? test : fullTest;
    scenario(`that ${name} fails`, async () => assertFails(await judge(bug, 'buggy'), bug.problem, bug.cause));
    scenario(`that no longer ${name} passes`, async () => assertPasses(await judge(bug, 'fixed')));
  }

  fullTest('that keeps a failed record in an undeclared topic is asked about it', async () => {
    const { code, error } = await judge({ designs: ['logged-error'], fault: 'refuse-once:before-produce:1' }, 'fixed');
    assert.equal(code, 2);
    assert.match(error?.message ?? '', /^dead-letters: \[unbilled]$/m);
  });

  fullTest('that stores a request and then fails to publish it gets a warning', async () => {
    const service = {
      designs: ['store-and-publish'],
      config: { ...STATE, ...API },
      fault: 'refuse-once:before-produce:1',
    };
    const result = await judge(service, 'buggy');
    assertPasses(result);
    assert.match(result.runs.find(({ problem }) => problem === 'partial')?.likelyMistake ?? '', /^A dual write/);
  });

  for (const [what, design, config, line] of [
    ['records', 'logged-error', { topics: [] }, /^topics:\n {2}- name: orders$/m],
    ['requests', 'api', { topics: [] }, /^drive: curl -fsS localhost:\d+\//m],
  ] as const) {
    fullTest(`that waits for ${what} gets the lines to add, without a timeout`, async () => {
      const service = { designs: [design], config: { ...config, timeout: '24h' }, fault: 'kill:after-produce:1' };
      const { code, error } = await judge(service, 'fixed');
      assert.equal(code, 2);
      assert.match(error?.message ?? '', line);
    });
  }

  const relay = { designs: ['leasing-relay'], config: RELAY, fault: 'kill:before-produce:1' };

  fullTest('that leases its outbox rows for 3 minutes is undecided', async () => {
    const { code, error, details } = await judge(relay, 'fixed');
    assert.equal(code, 2, details);
    assert.match(error?.message ?? '', /^2 records not sent within .*To decide/s);
  });

  fullTest('whose lease is shorter than the timeout passes', async () => {
    assertPasses(await judge(relay, 'fixed', { LEASE_SECONDS: '20' }));
  });

  fullTest('that is slow to start passes although its rows are inserted at once', async () => {
    const drive = sql('INSERT INTO outbox VALUES (hex(10$CHAOS_REQUEST), 0)');
    const config = { ...RELAY, drive, commands: ['sleep 15; python "$SHOP" leasing-relay fixed'] };
    assertPasses(await judge({ ...relay, config }, 'fixed', { LEASE_SECONDS: '5' }));
  });

  fullTest('that finishes without its leased rows fails', async () => assertFails(await judge(relay, 'buggy'), 'lost'));
});
