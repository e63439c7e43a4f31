import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { Transaction } from '../../../src/client/transactions/transaction.ts';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const SETTINGS = { attempts: 2, deadLetterTopic: 'dlq.jobs' };

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

test("a dead letter contains the handler's last error, and the headers and timestamp of the original message", async () => {
  const jobs = broker.queue('jobs', { ...SETTINGS, retryDelayMs: 0 });
  const headers = { trace: 'a', '__dlq.errors.group': 'forged', 'samsa-dlq-error': 'forged' };
  await jobs.send(['failing', 'rejected', 'long'].map((value) => ({ value, headers, timestamp: 1_700_000_000_000 })));
  const handler = ({ text, deliveryCount }: { text(): string; deliveryCount: number }) => {
    if (text() === 'failing') throw new TypeError(`attempt ${deliveryCount}`);
    throw new Reject(text() === 'long' ? 'x'.repeat(50_000) : 'no address');
  };
  jobs.process(handler, { concurrency: 3 }).on('failed', () => {});
  const letters = await broker.waitForRecords('dlq.jobs', 3, POLL_TIMEOUT_MS);
  const keys = ['samsa-dlq-error', 'trace', '__dlq.errors.group', 'samsa-dlq-timestamp'];
  const seen = letters.map((letter) => [`${letter.value}`, keys.map((key) => `${letter.headers[key]}`)]);
  const shared = ['a', 'jobs', '1700000000000'];
  expect(Object.fromEntries(seen)).toEqual({
    failing: ['TypeError: attempt 2', ...shared],
    rejected: ['Reject: no address', ...shared],
    long: ['Reject: '.padEnd(1000, 'x'), ...shared],
  });
});

test.each([
  [{ attempts: 0 }, /^attempts must|^attempts=0 /],
  [{ lockMs: -1 }, /^lockMs must be in the range .*15000 to 60000/],
  [{ lockMs: 5 }, /^lockMs must be in the range .*15000 to 60000/],
  [{ lockMs: 1000 }, /^lockMs=1000 .*15000.*60000/],
  [{ lockMs: 16_000.5 }, /^lockMs=16000.5 /],
  [{ retryDelayMs: -1 }, /retryDelayMs/],
  [{ retryDelayMs: 1e15 }, /^retryDelayMs must be an integer from 0 to 999999999999999,/],
  [{ maxRetryDelayMs: -1 }, /maxRetryDelayMs/],
  [{ startAt: 'first' }, /^startAt=first /],
  [{ isolation: 'serializable' }, /^isolation=serializable /],
  [{ deadLetterTopic: 'dead' }, /^deadLetterTopic must start with dlq\./],
  [{ deadLetterTopic: 'dlq.no spaces' }, /^deadLetterTopic /],
])('the error for %o names the queue option instead of the underlying config key', async (settings, expected) => {
  const start = async () => {
    const [error] = await once(
      broker.queue('jobs', settings as object).process(() => {}),
      'error',
    );
    throw error;
  };
  const { message } = await start().catch((error) => error);
  expect(message).toMatch(expected);
  expect(message).not.toMatch(/share\.|samsa\.|errors\./);
});

/** Creates a queue that has one dead letter for each of `values`, and no running worker. */
async function withDeadLetters(values: readonly number[], name = 'jobs') {
  const jobs = broker.queue<number>(name, SETTINGS);
  for (const value of values) await jobs.add(value, { headers: { trace: 'a' } });
  const worker = jobs.process(() => Promise.reject(new Reject('no'))).on('failed', () => {});
  expect(await broker.waitForQueue(name, POLL_TIMEOUT_MS)).toMatchObject({ dead: values.length });
  await worker.close();
  return jobs;
}

/** Runs a worker until the queue is drained, and returns what it received. */
async function drain(name = 'jobs') {
  const seen: string[] = [];
  await broker
    .queue(name)
    .process((each) => seen.push(`${each.text()} ${each.headers.trace} ${each.deliveryCount}`))
    .ready();
  await broker.waitForQueue(name, POLL_TIMEOUT_MS);
  await broker.waitForConsumerGroup(name, POLL_TIMEOUT_MS);
  return seen.sort();
}

test('concurrent calls to retry the dead letters redeliver each dead letter only once, and only to its original queue', async () => {
  await withDeadLetters([9], 'other');
  const jobs = await withDeadLetters([1, 2, 3]);
  const [first, second] = await jobs.deadLetters({ limit: 2 });
  expect([first!.json(), first!.error, second!.json()]).toEqual([1, 'Reject: no', 2]);
  expect(await jobs.discardDeadLetters(second!.id)).toBe(1);
  const counts = await Promise.all([1, 2, 3].map(() => broker.queue('jobs').retryDeadLetters('all')));
  expect(counts.sort()).toEqual([0, 0, 2]);
  expect(await jobs.counts()).toEqual({ waiting: 2, active: 0, delayed: 0, dead: 0 });
  expect(await drain()).toEqual(['1 a 1', '3 a 1']);
  expect(await broker.records('jobs')).toHaveLength(3);
  expect((await broker.queue('other').counts()).dead).toBe(1);
});

test("a job is neither lost nor duplicated if the client crashes before it commits the job's retry", async () => {
  const crashing = await withDeadLetters([1]);
  const { finish } = Transaction.prototype;
  const spy = vi.spyOn(Transaction.prototype, 'finish').mockImplementationOnce(async function (this: Transaction) {
    await finish.call(this);
    await crashing.close({ force: true });
  });
  await expect(crashing.retryDeadLetters('all')).rejects.toThrow();
  spy.mockRestore();
  const jobs = broker.queue('jobs');
  expect(await jobs.deadLetters()).toHaveLength(1);
  expect(await jobs.retryDeadLetters('0:0')).toBe(1);
  expect(await drain()).toEqual(['1 a 1']);
});

test('retrying dead letters that do not include the original records loads only a few megabytes of those records at a time', async () => {
  const jobs = await withDeadLetters([0]);
  await jobs.discardDeadLetters('all');
  for (let offset = 1; offset <= 7; offset++) {
    await jobs.send({ value: Buffer.alloc(900_000) });
    const origin = { group: 'jobs', topic: 'jobs', partition: '0', offset: `${offset}` };
    const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
    await broker.produce('dlq.jobs', { headers });
  }
  const worker = jobs.process(() => {});
  await broker.waitForQueue('jobs', POLL_TIMEOUT_MS);
  await worker.close();
  expect(await jobs.retryDeadLetters('all')).toBe(7);
  expect(await broker.records('samsa.retry.jobs')).toHaveLength(7);
  // Each transaction writes one state record: one for the discard, one for the first 5 retries, and one for the
  // remaining 2.
  expect(await broker.records('dlq.jobs.resolved')).toHaveLength(3);
});

test('a scheduled message counts as delayed until it is cancelled or delivered', async () => {
  const jobs = broker.queue<number>('jobs');
  await jobs.process(() => {}).ready();
  const { id } = await jobs.add(1, { delayMs: 600_000 });
  await jobs.add(2, { delayMs: 600_000 });
  expect(await jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 2, dead: 0 });
  await jobs.cancel(id!);
  expect((await jobs.counts()).delayed).toBe(1);
  await broker.clock.advance(600_000);
  expect(await broker.waitForQueue('jobs', POLL_TIMEOUT_MS)).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 0 });
  expect(await broker.records('jobs')).toHaveLength(1);
});

test('counts() works before the first worker joins, and distinguishes active from delayed messages', async () => {
  const jobs = broker.queue<number>('jobs', { retryDelayMs: 60_000 });
  for (const value of [1, 2, 3]) await jobs.add(value);
  expect(await jobs.counts()).toEqual({ waiting: 3, active: 0, delayed: 0, dead: 0 });
  jobs
    .process((each) => (each.json() === 1 ? Promise.reject(new Error('no')) : new Promise(() => {})))
    .on('failed', () => {});
  await expect.poll(() => jobs.counts()).toEqual({ waiting: 1, active: 1, delayed: 1, dead: 0 });
});
