/**
 * `samsa chaos` reaches every API call of the services in checkout.py: each bug is reported with its cause, and its
 * corrected twin passes.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

const orderOf = (key: string, index: number) => ({ key, value: { json: { id: `order-${index}` } } });
const ORDERS = ['ada', 'bob', 'eve', 'joe'].map(orderOf);

interface Bug {
  readonly design: string;
  readonly records?: typeof ORDERS;
  /** False if the bug must fail without `strict`. */
  readonly strict?: boolean;
  readonly accept?: readonly string[];
  readonly fault: string;
  readonly problem: string;
  readonly cause: RegExp;
}

const BUGS: Record<string, Bug> = {
  'generates an idempotency key for each charge': {
    design: 'generated-key',
    strict: false,
    fault: 'kill:after-call:2',
    problem: 'repeated',
    cause: /sends a new idempotency key.*derived from the event/,
  },
  'buys a label with a new key after any error': {
    design: 'labels',
    strict: false,
    fault: 'lose-call-response:at-call:1',
    problem: 'repeated',
    cause: /sends a new idempotency key/,
  },
  'generates an idempotency key for each payment, of which the first is declined': {
    design: 'declined-card',
    strict: false,
    fault: 'kill:after-call:1',
    problem: 'repeated',
    cause: /derived from the event/,
  },
  'takes a cancelled write for a success': {
    design: 'cancelled-write',
    fault: 'terminate-in-outage:mid-input:1',
    problem: 'lost',
    cause: /^A write fails or is cancelled/,
  },
  'drops a batch when its queue is full': {
    design: 'batch-queue',
    records: Array.from({ length: 100 }, (_, index) => orderOf(`customer-${index}`, index)),
    fault: 'backlog:in-waves:1',
    problem: 'lost',
    cause: /bounded queue/,
  },
  'reads without a timeout after its write': {
    design: 'last-call-hangs',
    fault: 'hang-call:at-call:2',
    problem: 'no-timeout',
    cause: /Set a timeout/,
  },
  'marks an order as done before charging it': {
    design: 'marks-first',
    fault: 'fail-call:at-call:1',
    problem: 'lost',
    cause: /^The input is marked as done before its effect.* If a job or a retry corrects this .* raise --timeout\.$/,
  },
  'repeats its whole handler after HTTP 409': {
    design: 'indexer',
    accept: ['repeated'],
    fault: 'kill:before-commit:1',
    problem: 'stuck',
    cause: /retried forever/,
  },
  'retries HTTP 409 in the background': {
    design: 'background-indexer',
    fault: 'kill:before-commit:1',
    problem: 'stuck',
    cause: /retried forever/,
  },
};

/** Like Elasticsearch, this mock refuses to create a document twice. It also declines the first order's payment. */
async function startMock(): Promise<Server> {
  const documents = new Set<string | undefined>();
  const mock = createServer(({ method, url }, response) => {
    const status = url === '/orders/order-0/payments' ? 402 : 200;
    response.writeHead(documents.has(url) ? 409 : status).end('{}');
    if (method === 'PUT') {
      documents.add(url);
    } else if (url === '/reset') {
      documents.clear();
    }
  });

  await once(mock.listen(0, '127.0.0.1'), 'listening');
  return mock;
}

type Service = Omit<Bug, 'problem' | 'cause'>;

async function judge(service: Service, version: Version, isTargeted = targeted): Promise<Result> {
  const { design, records = ORDERS, strict = true, accept, fault } = service;
  const mock = await startMock();
  const mockAddress = `127.0.0.1:${Object(mock.address()).port}`;
  const API_PORT = String(await freePort());
  const config = {
    command: ['python', folder(HERE, 'checkout.py'), design, version],
    api: `${API_PORT}:${mockAddress}`,
    before: `rm -rf done && mkdir done && curl -fsS ${mockAddress}/reset`,
    // A corrected twin must not even get a warning.
    strict: strict || version === 'fixed',
    accept,
    topics: [{ name: 'orders', records }],
  };

  return new Project(config, { API_PORT })
    .report(chaosWith(isTargeted ? fault : undefined))
    .finally(() => mock.close());
}

// The scenarios spend most of their time waiting.
describe.concurrent('a service', () => {
  for (const [name, bug] of Object.entries(BUGS)) {
    test(`that ${name} fails`, async () => assertFails(await judge(bug, 'buggy'), bug.problem, bug.cause));
    test(`that no longer ${name} passes`, async () => assertPasses(await judge(bug, 'fixed')));
  }

  test('that cannot join its group is told why, and not to add records', async () => {
    const command = ['python', folder(HERE, 'checkout.py'), 'labels', 'fixed'];
    const config = { command, timeout: '10s', topics: [{ name: 'orders', records: ORDERS }] };
    const { code, error, details } = await new Project(config, { SESSION_TIMEOUT_MS: '4000' }).report();
    const message = error?.message ?? '';

    assert.equal(code, 2, details);
    assert.match(message, /^the application read none of the records declared for orders/);
    assert.match(message, /^ {2}JoinGroup \(INVALID_SESSION_TIMEOUT\)$/m);
    assert.match(message, /\[request-failed]/);
    assert.doesNotMatch(message, /records:/);
  });

  test('that is still retrying when an outage ends is advised a longer one', async () => {
    const result = await judge({ design: 'cancelled-write', fault: 'dependency-down:mid-input:1' }, 'fixed', true);
    assertPasses(result);
    assert.match(result.notTested.join('\n'), /^a longer outage of a dependency .*--outage 6m/m);
  });
});
