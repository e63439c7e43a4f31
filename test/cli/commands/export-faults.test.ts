/** Tests that commands that print records report success only if they have printed all that was requested. */
import { afterAll, afterEach, expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

const broker = await startBroker();
afterEach(() => broker.reset());
afterAll(() => broker.close());

/** Interrupts a command as soon as it prints something. Each record fills a fetch response. */
async function interrupted(line: string, records: number) {
  for (let count = 0; count < records; count++) {
    await broker.produce('t', { value: 'x'.repeat(700_000) });
  }
  const stop = new AbortController();
  return cli(broker.port, [...line.split(' '), '-f', '%o'], { signal: stop.signal, onOutput: () => stop.abort() });
}

test.each(['consume t -e', 'consume t -c 2', 'consume t -e -G g', 'consume t -c 2 -G g', 'tail t --no-follow'])(
  '%s fails if a signal cuts it short',
  async (line) => {
    expect(await interrupted(line, 2)).toEqual({ code: 1, stdout: '0', stderr: expect.stringContaining('incomplete') });
  },
);

test.each([
  { line: 'consume t', records: 2 },
  { line: 'consume t -G g', records: 2 },
  { line: 'tail t', records: 2 },
  { line: 'consume t -e', records: 1 },
  { line: 'consume t -c 1 -G g', records: 2 },
])('$line succeeds after a signal, if it is endless or complete', async ({ line, records }) => {
  expect(await interrupted(line, records)).toEqual({ code: 0, stdout: '0', stderr: '' });
});

test.each([
  { args: ['trace'], code: 0 },
  { args: ['trace', '--count', '1'], code: 1 },
])('$args exits with $code after a signal', async ({ args, code }) => {
  expect((await cli(broker.port, args, { signal: AbortSignal.abort() })).code).toBe(code);
});

test.each(['classic', 'consumer'])('consume -G -e fails if a %s group refuses its last commit', async (protocol) => {
  await broker.produce('t', { value: 'a' });
  broker.faults.inject({ api: 'OffsetCommit', error: 'UNKNOWN_MEMBER_ID' });

  const result = await cli(broker.port, ['consume', 't', '-e', '-G', 'g', '-X', `group.protocol=${protocol}`]);

  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('the last commit was refused') });
});
