/** Tests `samsa start --test` through its sockets only, as a program in another language would use it. */
import { EventEmitter, once } from 'node:events';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../src/cli/start.ts';
// `start` imports this module lazily, which is slow when each module must be compiled first.
import '../../src/cli/for-tests.ts';
import type { Logger } from '../../src/common/platform/logging/logger.ts';

const LOG_DIR = join(tmpdir(), `samsa-is-not-there-${process.pid}`);

/** Starts the test broker on free ports and returns a function that calls its HTTP API. */
async function startForTests() {
  const signals = Object.assign(new EventEmitter(), { exit: () => {} });
  const log = (fields: object, message: string): void => {
    if (message.includes('HTTP API on')) signals.emit('http', 'listeners' in fields ? fields.listeners : []);
  };
  const logger: Logger = { debug: () => {}, info: log, warn: log, error: log, child: () => logger };
  const exitCode = start({
    ...{ env: {}, startedMs: 0, stdout: {}, stderr: process.stderr, signals, isForTests: true },
    set: ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listeners=http://127.0.0.1:0', `log.dirs=${LOG_DIR}`],
    createLogger: async () => logger,
  });
  const [[url]] = (await once(signals, 'http')) as [[string]];
  onTestFinished(async () => {
    signals.emit('SIGTERM');
    expect(await exitCode).toBe(0);
  });
  return async (method: string, path: string, body?: object) => {
    const json = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(`${url}${path}`, { method, ...(body === undefined ? {} : json) });
    const text = await response.text();
    return { status: response.status, body: text === '' ? undefined : JSON.parse(text) };
  };
}

const HELLO = { topic: 'greetings', value: 'Hello' };

test('a reset removes all data, and nothing is written to disk', async () => {
  const call = await startForTests();
  expect((await call('POST', '/produce', HELLO)).status).toBe(200);
  expect(existsSync(LOG_DIR)).toBe(false);
  expect((await call('POST', '/test/reset')).status).toBe(204);
  expect((await call('GET', '/topics')).body.topics).toEqual([]);
  expect((await call('POST', '/produce', HELLO)).body.offsets).toMatchObject([{ offset: 0 }]);
});

test('an injected fault fires the given number of times, and a reset removes it', async () => {
  const call = await startForTests();
  const fault = { api: 'Produce', topic: 'greetings', error: 'TOPIC_AUTHORIZATION_FAILED', count: 1 };
  const { status, body } = await call('POST', '/test/faults', fault);
  expect({ status, body }).toEqual({ status: 201, body: { id: 1, fired: 0, fault } });
  expect(await call('POST', '/produce', HELLO)).toMatchObject({
    status: 403,
    body: { error: 'TOPIC_AUTHORIZATION_FAILED' },
  });
  expect((await call('GET', '/test/faults/1')).body.fired).toBe(1);
  expect((await call('POST', '/produce', HELLO)).status).toBe(200);

  await call('POST', '/test/faults', { api: 'Produce', disconnect: true });
  await call('POST', '/test/reset');
  expect((await call('POST', '/produce', HELLO)).status).toBe(200);
  expect((await call('GET', '/test/faults/1')).status).toBe(404);
});

test('requests held by a barrier resume when it is removed', async () => {
  const call = await startForTests();
  const { id } = (await call('POST', '/test/faults', { api: 'Produce', barrier: true })).body;
  const produced = call('POST', '/produce', HELLO);
  await expect.poll(async () => (await call('GET', `/test/faults/${id}`)).body.fired).toBe(1);
  expect((await call('GET', '/consume?topic=greetings')).body.messages).toEqual([]);
  expect((await call('DELETE', `/test/faults/${id}`)).status).toBe(204);
  expect((await produced).status).toBe(200);
});

test('an invalid fault is rejected with an explanation', async () => {
  const call = await startForTests();
  const { status, body } = await call('POST', '/test/faults', { api: 'Prodcue', error: 'NOT_LEADER_OR_FOLLOWER' });
  expect({ status, error: body.error }).toEqual({ status: 400, error: 'INVALID_REQUEST' });
  expect(body.detail).toMatch(/Prodcue.*Did you mean Produce/);
});

test('the broker clock can be advanced', async () => {
  const call = await startForTests();
  const { now } = (await call('POST', '/test/clock', { advanceMs: 3_600_000 })).body;
  expect(now).toBeGreaterThanOrEqual(Date.now() + 3_599_000);
});
