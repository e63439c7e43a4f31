/**
 * `samsa chaos` reaches every API call of the services in checkout.py: each bug is reported with its cause, and its
 * corrected twin passes.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

const ORDERS = ['ada', 'bob', 'eve', 'joe'].map((key, index) => ({ key, value: { json: { id: `order-${index}` } } }));

interface Bug {
  readonly design: string;
  readonly accept?: readonly string[];
  readonly fault: string;
  readonly problem: string;
  readonly cause: RegExp;
}

const BUGS: Record<string, Bug> = {
  'generates an idempotency key for each charge': {
    design: 'generated-key',
    fault: 'kill:after-call:2',
    problem: 'repeated',
    cause: /derived from the event/,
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
    cause: /^The input is marked as done before its effect(?!.*timeout)/,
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

/** Like Elasticsearch, this mock refuses to create a document twice. */
async function startMock(): Promise<Server> {
  const documents = new Set<string | undefined>();
  const mock = createServer(({ method, url }, response) => {
    response.writeHead(documents.has(url) ? 409 : 200).end('{}');
    if (method === 'PUT') {
      documents.add(url);
    } else if (url === '/reset') {
      documents.clear();
    }
  });

  await once(mock.listen(0, '127.0.0.1'), 'listening');
  return mock;
}

async function judge({ design, accept, fault }: Bug, version: Version): Promise<Result> {
  const mock = await startMock();
  const mockAddress = `127.0.0.1:${Object(mock.address()).port}`;
  const API_PORT = String(await freePort());
  const config = {
    command: ['python', folder(HERE, 'checkout.py'), design, version],
    api: `${API_PORT}:${mockAddress}`,
    before: `rm -rf done && mkdir done && curl -fsS ${mockAddress}/reset`,
    strict: true,
    accept,
    topics: [{ name: 'orders', records: ORDERS }],
  };

  return new Project(config, { API_PORT }).report(chaosWith(targeted ? fault : undefined)).finally(() => mock.close());
}

// The scenarios spend most of their time waiting.
describe.concurrent('a service', () => {
  for (const [name, bug] of Object.entries(BUGS)) {
    test(`that ${name} fails`, async () => assertFails(await judge(bug, 'buggy'), bug.problem, bug.cause));
    test(`that no longer ${name} passes`, async () => assertPasses(await judge(bug, 'fixed')));
  }
});
