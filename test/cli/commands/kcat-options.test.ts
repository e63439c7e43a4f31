/** The options that `samsa consume` shares with kcat. */
import { afterAll, expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

const NOW = Date.now();
const at = (seconds: number): number => NOW - 3_600_000 + seconds * 1000;

const broker = await startBroker({ topics: { orders: 2 } });
afterAll(() => broker.close());
const times = [
  [10, 20, 30, 15, 40],
  [12, 35],
];
for (const [partition, seconds] of times.entries()) {
  await broker.produce(
    'orders',
    seconds.map((each) => ({ partition, value: String(each), timestamp: at(each) })),
  );
}
await broker.produce('nulls', [{ value: 'tea' }, { key: '', value: '' }, { key: 'ada' }]);

const consume = (line: string) => cli(broker.port, ['consume', ...line.split(' ')]);

test.each([
  ['ends each partition before its first later message', `-o e@${at(30)}`, '10 12 20'],
  ['follows a start', `-o s@${at(11)} -o e@${at(31)}`, '12 15 20 30'],
  ['precedes a start', `-o e@${at(31)} -o 1 -p 0`, '15 20 30'],
  ['takes a date', `-o e@${new Date(at(11)).toISOString()}`, '10'],
  ['takes a relative time', '-o e@2h', ''],
  ['is reached by a search that matches nothing after it', `-o e@${at(30)} --search 20`, '20'],
  ['needs -e if a partition has no later message', `-o e@${at(36)} -e`, '10 12 15 20 30 35'],
])('-o e@TIME %s', async (_, options, expected) => {
  const { code, stdout } = await consume(`orders ${options}`);
  expect([code, stdout.trim().split('\n').sort().join(' ')]).toEqual([0, expected]);
});

test.each([
  ['-o e@noon', "'e@noon' is not a valid end"],
  ['-o e@5m -G billing', 'cannot be used with --group'],
])('%s is refused', async (options, message) => {
  expect(await consume(`orders ${options}`)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

test('-Z tells a missing key from an empty one', async () => {
  expect((await consume('nulls -e -Z -f %k=%s;')).stdout).toBe('NULL=tea;=;ada=NULL;');
  expect((await consume('nulls -e -f %k=%s;')).stdout).toBe('=tea;=;ada=NULL;');
});
