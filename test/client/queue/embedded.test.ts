/**
 * Tests workers on an embedded broker. `compat-tests/features/queue/` covers behaviour common to all brokers, including Apache
 * Kafka.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { describeConfigsRequest, describeConfigsResponse } from '../../../protocol/schema/32-describe-configs.ts';
import { CONFIG_OF } from '../../../src/client/share/queue-settings.ts';
import { type EmbeddedBroker, type QueueMessage, Reject, startBroker, type Worker } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

/** A handler that blocks until the test releases it. */
function heldHandler() {
  const running: { message: QueueMessage; end(): void }[] = [];
  const handle = (message: QueueMessage) => new Promise<void>((end) => running.push({ message, end }));
  const nth = async (index: number) => {
    await broker.waitFor(() => running.length > index, POLL_TIMEOUT_MS);
    return running[index]!;
  };
  return { running, handle, nth };
}

function next(worker: Worker, event: 'completed' | 'failed' | 'lost') {
  return new Promise<{ message: QueueMessage; detail: unknown }>((resolve) => {
    worker.once(event, (message: QueueMessage, detail: unknown) => resolve({ message, detail }));
  });
}

test("message values are typed by the queue's type parameter, and concurrent add() calls keep their order", async () => {
  const jobs = broker.queue<{ n: number }>('jobs');
  const sent = await Promise.all([0, 1, 2, 3].map((n) => jobs.add({ n })));
  expect(sent.map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
  const seen: number[] = [];
  jobs.process((message) => {
    expectTypeOf(message.json()).toEqualTypeOf<{ n: number }>();
    seen.push(message.json().n);
  });
  await expect.poll(() => seen).toEqual([0, 1, 2, 3]);
});

test('a long-running handler keeps its message locked for much longer than the lock duration', async () => {
  const jobs = broker.queue('jobs');
  const { running, handle, nth } = heldHandler();
  const worker = jobs.process(handle, { concurrency: 2 });
  await jobs.add(1);
  const { message, end } = await nth(0);
  await broker.clock.advance(120_000);
  expect([running.length, message.signal.aborted]).toEqual([1, false]);
  end();
  await next(worker, 'completed');
});

test('an idle worker sends few requests over a simulated week, and still works afterwards', async () => {
  const jobs = broker.queue('jobs');
  const warnings: Error[] = [];
  const worker = jobs.process(() => {}).on('warning', (warning) => warnings.push(warning));
  await worker.ready();
  const requests = broker.faults.inject({ clientId: 'samsa-queue', delayMs: 0, optional: true });
  await broker.clock.advance(7 * 86_400_000);
  // Without timer coalescing, the worker would send 10,000 requests.
  expect(requests.fired).toBeLessThan(2000);
  await Promise.all([next(worker, 'completed'), jobs.add(1)]);
  expect(warnings).toEqual([]);
});

test("timeoutMs and retryDelayMs use the broker's clock", async () => {
  const jobs = broker.queue('jobs', { retryDelayMs: 50_000 });
  const { running, handle, nth } = heldHandler();
  const worker = jobs.process(handle, { timeoutMs: 100_000 });
  await jobs.add(1);
  const { message } = await nth(0);
  const [{ detail }] = await Promise.all([next(worker, 'failed'), broker.clock.advance(100_000)]);
  expect([detail, message.signal.aborted]).toMatchObject([{ error: 'REQUEST_TIMED_OUT' }, true]);
  await broker.clock.advance(10_000);
  expect(running).toHaveLength(1);
  await broker.clock.advance(50_000);
  expect((await nth(1)).message.deliveryCount).toBe(2);
});

test('a worker whose lock renewals never reach the broker loses its message to another worker', async () => {
  const { handle, nth } = heldHandler();
  const cutOff = broker.queue('jobs', { clientId: 'cut-off' }).process(handle);
  await broker.produce('jobs', { value: 'v' });
  const { message, end } = await nth(0);
  broker.faults.inject({ api: 'ShareAcknowledge', clientId: 'cut-off', blackHole: true });
  const other = broker.queue('jobs').process(() => {});
  await other.ready();
  const [completed] = await Promise.all([next(other, 'completed'), broker.clock.advance(30_000)]);
  expect([completed.message.deliveryCount, message.signal.reason?.message]).toEqual([
    2,
    'the lock on offset 0 of jobs-0 was lost: it expired after 30000 ms. The message can be delivered again',
  ]);
  end();
  expect((await next(cutOff, 'lost')).detail).toBe(message.signal.reason);
});

test("a worker emits the 'lost' event if it is disconnected during an acknowledgement, and the message is redelivered", async () => {
  const jobs = broker.queue('jobs');
  broker.faults.inject({ api: 'ShareAcknowledge', disconnect: true, count: 1 });
  const worker = jobs.process(() => {});
  const [lost, completed] = await Promise.all([next(worker, 'lost'), next(worker, 'completed'), jobs.add(1)]);
  expect([lost.message.deliveryCount, lost.detail, completed.message.deliveryCount]).toMatchObject([
    1,
    { error: 'NETWORK_EXCEPTION' },
    2,
  ]);
});

/** Adds one batch with the values 0 to `count` - 1. */
async function backlogOf(count: number) {
  const jobs = broker.queue<number>('jobs');
  const values = Array.from({ length: count }, (_, value) => value);
  await jobs.send(values.map((value) => ({ value: `${value}` })));
  return { jobs, values };
}

test('while a worker drains a backlog, it piggybacks acknowledgements on fetches and completes each message before starting the next', async () => {
  const { jobs, values } = await backlogOf(20);
  const separate = broker.faults.inject({ api: 'ShareAcknowledge', delayMs: 0, optional: true });
  const events: string[] = [];
  jobs
    .process((message) => events.push(`start ${message.json()}`))
    .on('completed', (message) => events.push(`completed ${message.json()}`));
  await expect.poll(() => events).toEqual(values.flatMap((value) => [`start ${value}`, `completed ${value}`]));
  expect(separate.fired).toBeLessThan(5);
  expect(await jobs.counts()).toMatchObject({ waiting: 0, active: 0 });
});

test('a message is not reported as completed if the fetch that carries its acknowledgement fails', async () => {
  const { jobs } = await backlogOf(5);
  const events: string[] = [];
  const worker = jobs.process((message) => {
    if (message.json() === 3 && message.deliveryCount === 1) {
      broker.faults.inject({ api: 'ShareFetch', disconnect: true, count: 1 });
    }
  });
  for (const event of ['completed', 'lost'] as const) {
    worker.on(event, (message: QueueMessage<number>, _outcome?: unknown) => events.push(`${event} ${message.json()}`));
  }
  await expect.poll(() => events).toHaveLength(6);
  expect(events.sort()).toEqual([...[0, 1, 2, 3, 4].map((value) => `completed ${value}`), 'lost 3']);
});

test('close() waits for the last acknowledgement and acquires no more messages, even if the queue has a backlog', async () => {
  const { jobs } = await backlogOf(6);
  const completed: number[] = [];
  const worker: Worker<number> = jobs.process((message) => void (message.json() === 3 && worker.close()));
  worker.on('completed', (message) => completed.push(message.json()));
  await once(worker, 'closed');
  expect(completed).toEqual([0, 1, 2, 3]);
  const { message } = await next(jobs.process(() => {}) as Worker, 'completed');
  expect([message.json(), message.deliveryCount]).toEqual([4, 1]);
});

test.each([
  { api: 'ShareFetch', error: 'SHARE_SESSION_NOT_FOUND' },
  { api: 'ShareFetch', error: 'NOT_LEADER_OR_FOLLOWER' },
  { api: 'ShareFetch', disconnect: true },
  { api: 'ShareGroupHeartbeat', error: 'NOT_COORDINATOR' },
  { api: 'ShareGroupHeartbeat', disconnect: true, after: true },
] as const)('a worker recovers from the injected fault %j', async (fault) => {
  const injected = broker.faults.inject({ ...fault, count: 2 });
  const jobs = broker.queue('jobs');
  await Promise.all([
    next(
      jobs.process(() => {}),
      'completed',
    ),
    jobs.add(1),
  ]);
  expect(injected.fired).toBe(2);
});

test('a worker keeps consuming a topic that is deleted and recreated', async () => {
  const jobs = broker.queue('jobs');
  const worker = jobs.process((message) => message.text());
  await Promise.all([next(worker, 'completed'), broker.produce('jobs', { value: 'old' })]);
  await broker.deleteTopic('jobs');
  const [{ detail }] = await Promise.all([next(worker, 'completed'), broker.produce('jobs', { value: 'new' })]);
  expect(detail).toBe('new');
});

test('add() recreates a topic that was deleted just after the previous add()', async () => {
  const jobs = broker.queue('jobs');
  await jobs.add(1);
  await broker.deleteTopic('jobs');
  expect(await jobs.add(2)).toMatchObject({ offset: 0 });
});

test('when a worker is closed forcibly, its message is immediately redelivered to another worker', async () => {
  const jobs = broker.queue('jobs');
  const { handle, nth } = heldHandler();
  const first = jobs.process(handle);
  await jobs.add(1);
  const { message } = await nth(0);
  const closing = first.close();
  await Promise.all([closing, first.close({ force: true })]);
  expect(message.signal.reason).toMatchObject({ message: 'the worker was force-closed' });
  jobs.process(handle);
  expect((await nth(1)).message.deliveryCount).toBe(2);
});

test('a broker reset closes all workers, and a new queue with the same name starts out empty', async () => {
  const { handle, nth } = heldHandler();
  const before = broker.queue('jobs', { attempts: 2 });
  const closed = once(before.process(handle), 'closed');
  await before.add('old');
  const { message } = await nth(0);
  await broker.reset();
  await closed;
  expect(message.signal.aborted).toBe(true);
  await expect(before.add('late')).rejects.toThrow('queue jobs is closed');
  const after = broker.queue('jobs', { retryDelayMs: 0 });
  await after.add('new');
  const worker = after.process(({ deliveryCount }) => {
    throw deliveryCount < 3 ? new Error('again') : new Reject();
  });
  worker.on('failed', () => {});
  const [letter] = await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
  expect([`${letter!.value}`, `${letter!.headers['__dlq.errors.delivery.count']}`]).toEqual(['"new"', '3']);
});

test("handler failures are logged as a single warning if nothing listens for the 'failed' event", async () => {
  const warnings: string[] = [];
  const jobs = broker.queue('jobs');
  const worker = jobs.process(({ deliveryCount }) => {
    if (deliveryCount < 3) throw 'no Error';
  });
  worker.on('warning', ({ message }) => warnings.push(message));
  await Promise.all([next(worker, 'completed'), jobs.add(1)]);
  expect(warnings).toEqual([expect.stringMatching(/^a handler failed; worker.on\('failed', …\).*no Error/)]);
});

test('docs/reference/queues.md lists the config key and the actual default of each queue setting', async () => {
  const text = readFileSync(new URL('../../../docs/reference/queues.md', import.meta.url), 'utf8');
  const rows = [...text.matchAll(/^\| `(\w+)` \| `?([\w.<>]+)`? \| `([\w.]+)` \|/gm)];
  expect(Object.fromEntries(rows.map(([, setting, , config]) => [setting, config]))).toEqual(CONFIG_OF);
  await broker
    .queue('jobs')
    .process(() => {})
    .ready();
  const resources = [{ resourceType: 32, resourceName: 'jobs', configurationKeys: null }];
  const { results } = await broker.client.request([describeConfigsRequest, describeConfigsResponse], 4, { resources });
  const told = new Map(results[0]!.configs.map(({ name, value }) => [name, value || 'none']));
  // DescribeConfigs omits the retry delay configs, since Apache Kafka does not have them.
  const shown = rows.filter(([, setting]) => !setting!.endsWith('DelayMs'));
  expect(shown.map(([, , , config]) => told.get(config!))).toEqual(
    shown.map(([, , value]) => value!.replace('<queue>', 'jobs')),
  );
});

test('invalid arguments produce descriptive errors', async () => {
  const misspelt: object = { topic: 'orders' };
  expect(() => broker.queue('jobs', misspelt)).toThrow(/no option topic;.*Did you mean topics\?/);
  expect(() => broker.queue('')).toThrow('a queue needs a name');
  const jobs = broker.queue('jobs', { topics: ['a', 'b'] });
  expect(() => jobs.process(() => {}, { concurrency: 0 })).toThrow('concurrency must be an integer from 1');
  await expect(jobs.add(1)).rejects.toThrow('a topic of queue jobs: a or b');
  await expect(jobs.add(undefined, { topic: 'a' })).rejects.toThrow('a value that JSON can represent');
  const invalid = broker.queue('two words').process(() => {});
  await expect(invalid.ready()).rejects.toMatchObject({ error: 'INVALID_TOPIC_EXCEPTION' });
});
