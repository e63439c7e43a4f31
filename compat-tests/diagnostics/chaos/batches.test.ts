/**
 * `samsa chaos` stops the services of batches.py in the middle of a batch, whatever their effect, and tells apart the
 * ways in which they commit an unfinished record. Each run injects only the fault that exposes the bug.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, HERE, Project, type Result } from './support.ts';

/** With only three records, `samsa chaos` must release two at once to form a batch. */
const ORDERS = ['ada', 'ada', 'bob'].map((key, index) => ({ key, value: { json: { id: `order-${index}` } } }));
const ROWS = { before: 'rm -f row*; : > rows', state: 'cat row*' };
const ABANDONED = /^After SIGTERM, .* the application commits records that it has not finished/;

interface Bug {
  readonly dependency?: 'api' | 'proxy';
  readonly config?: object;
  readonly fault: string;
  /** More than one if no request marks the moment, so that the signal races with the application. */
  readonly runs?: number;
  readonly cause: RegExp;
}

const BUGS: Record<string, Bug> = {
  'stops-in-call': { dependency: 'api', fault: 'terminate:at-call:1', cause: ABANDONED },
  'stops-in-query': { dependency: 'proxy', config: ROWS, fault: 'terminate:at-call:1', cause: ABANDONED },
  'stops-in-produce': { fault: 'terminate:before-produce:1', cause: ABANDONED },
  'stops-in-embedded': { config: ROWS, fault: 'terminate:after-fetch:1', runs: 3, cause: ABANDONED },
  'commits-on-close': { dependency: 'api', fault: 'fail-call:at-call:1', cause: /commits its record as it exits/ },
  'retries-later': { dependency: 'api', config: ROWS, fault: 'fail-call:at-call:1', cause: /still waits for a retry/ },
};

async function judge(design: string, version: Version): Promise<Result> {
  const { dependency, config, fault, runs = 1 } = BUGS[design]!;
  const database = createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end('ok')));
  await once(database.listen(0, '127.0.0.1'), 'listening');

  const PORT = String(await freePort());
  const ports = { api: PORT, proxy: `${PORT}:127.0.0.1:${Object(database.address()).port}` };
  const options = {
    command: ['python', folder(HERE, 'batches.py'), design, version],
    topics: [{ name: 'orders', records: ORDERS }, { name: 'shipments' }],
    timeout: '20s',
    ...(dependency && { [dependency]: ports[dependency] }),
    ...config,
  };
  return new Project(options, { PORT })
    .report(`samsa chaos --replay ${fault} --runs ${runs}`)
    .finally(() => database.close());
}

// The scenarios spend most of their time waiting.
describe.concurrent('the service', () => {
  for (const [design, { cause }] of Object.entries(BUGS)) {
    test(`${design} fails with its bug`, async () => assertFails(await judge(design, 'buggy'), 'lost', cause));

    test(`${design} passes without it`, async () => {
      const result = await judge(design, 'fixed');
      assertPasses(result);
      assert.equal(result.runs[0]?.status, 'passed', result.details);
    });
  }
});
