import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const SETTINGS = { attempts: 2, deadLetterTopic: 'dlq.jobs' };

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

test("a dead letter has the handler's last error, and the headers and timestamp of the original", async () => {
  const jobs = broker.queue('jobs', SETTINGS);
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
  [{ attempts: 0 }, /^attempts must|for attempts:/],
  [{ lockMs: 1 }, /^lockMs must be in the range 15000 to 60000|for lockMs:/],
  [{ lockMs: 16_000.5 }, /for lockMs:/],
  [{ retryDelayMs: -1 }, /retryDelayMs/],
  [{ maxRetryDelayMs: -1 }, /maxRetryDelayMs/],
  [{ startAt: 'first' }, /for startAt/],
  [{ isolation: 'serializable' }, /for isolation/],
  [{ deadLetterTopic: 'dead' }, /^deadLetterTopic must start with dlq\./],
  [{ deadLetterTopic: 'dlq.no spaces' }, /^deadLetterTopic /],
])('the error for %o names the option and no config key', async (settings, expected) => {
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
