import { expect, onTestFinished, test, vi } from 'vitest';
import { LocalClient } from '../../../src/client/local/local-client.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { nextTurn } from '../../../src/common/platform/real-time.ts';
import { inTurn, type UnpackingTurn } from '../../../src/common/records/unpacker.ts';
import { Pacing } from '../../../src/services/http/server/pacing.ts';
import { EventReader } from './event-reader.ts';
import { startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

/** A `Pacing` whose turns and time advance only when the test says so. Steps take their time in a microtask. */
function manual() {
  const due: (() => void)[] = [];
  let [nowMs, ran] = [0, ''];
  const pacing = new Pacing({ monotonic: () => nowMs, nextTurn: (callback) => void due.push(callback) } as Clock);
  const run = async (client: string, names: string, tookMs: number): Promise<string> => {
    for (const name of names) {
      pacing.run(client, async () => {
        ran += name;
        await Promise.resolve();
        nowMs += tookMs;
      });
    }
    await nextTurn();
    return ran;
  };
  const turn = async (): Promise<string> => {
    for (const callback of due.splice(0)) callback();
    await nextTurn();
    return ran;
  };
  return { pacing, run, turn, due };
}

test("a client's requests run in order for a millisecond per turn, and do not delay other clients", async () => {
  const { run, turn, due } = manual();
  await run('greedy', 'abcde', 0.5);
  expect(await run('modest', 'x', 0.5)).toBe('abx');
  for (const expected of ['abxcd', 'abxcde', 'abxcde']) expect(await turn()).toBe(expected);
  expect(due).toEqual([]);
});

test("a client's requests wait while it opens streams, but not indefinitely", async () => {
  const { pacing, run, turn } = manual();
  pacing.hold('greedy');
  await run('greedy', 'abcd', 1);
  expect(await run('modest', 'x', 1)).toBe('x');
  for (let opened = 0; opened < 70; opened++) {
    await turn();
    pacing.hold('greedy');
  }
  for (const expected of ['xab', 'xab', 'xabc', 'xabcd']) expect(await turn()).toBe(expected);
});

test('a response with many partitions waits for its unpacking turn, even if they are empty', async () => {
  let turns = 0;
  const turn: UnpackingTurn = (_bytes, work) => {
    turns++;
    return work();
  };
  for (const length of [1, 100]) await inTurn(turn, new Array(length).fill(Buffer.alloc(0)), async () => {});
  expect(turns).toBe(1);
});

const COUNT = 80;

/** Each opens a reader of the topic `jobs`, and returns a function that waits for its first message. */
const READERS: Record<string, (url: string, index: number) => Promise<() => Promise<unknown>>> = {
  'WebSocket consumers': async (url) => {
    const consumer = await Client.consume(`${url}/topics/jobs/consume/ws`);
    consumer.send({ type: 'permit', count: 2 });
    return () => consumer.until(({ type }) => type === 'message');
  },
  'event streams': async (url) => {
    const stream = await EventReader.open(`${url}/topics/jobs/stream`);
    return async () => {
      while ((await stream.next())!.data === undefined);
    };
  },
};

test.each(Object.entries(READERS))('only a few of the %s of one client run in each turn', async (_, open) => {
  const { url, call } = await startHttp();
  await call('POST', '/topics', { name: 'jobs', partitions: 1 });
  const readers = await Promise.all(Array.from({ length: COUNT }, (_, index) => open(url, index)));
  let [inThisTurn, most] = [0, 0];
  const { request } = LocalClient.prototype;
  const spy = vi.spyOn(LocalClient.prototype, 'request').mockImplementation(async function (
    this: LocalClient,
    ...sent
  ) {
    const response = await request.apply(this, sent);
    if (inThisTurn++ === 0) setImmediate(() => (inThisTurn = 0));
    most = Math.max(most, inThisTurn);
    return response;
  });
  onTestFinished(() => spy.mockRestore());
  // The second round starts with fetches that were sent after the spy was installed.
  for (const value of ['a', 'b']) {
    await call('POST', '/produce', { topic: 'jobs', value });
    await Promise.all(readers.map((received) => received()));
  }
  expect(most).toBeLessThanOrEqual(40);
});

// Counting per turn would prove nothing here, because share fetches also have a turn budget of their own.
test('every request of a queue worker is paced', async () => {
  const { url, call } = await startHttp();
  await call('POST', '/topics', { name: 'jobs', partitions: 1 });
  await call('POST', '/produce', { topic: 'jobs', value: 'a' });
  const requests = vi.spyOn(LocalClient.prototype, 'request');
  const steps = vi.spyOn(Pacing.prototype, 'run');
  onTestFinished(() => void vi.restoreAllMocks());
  const worker = await Client.consume(`${url}/queues/jobs/ws`);
  worker.send({ type: 'permit', count: 1 });
  await worker.until(({ type }) => type === 'message');
  expect(requests).toHaveBeenCalled();
  expect(steps.mock.calls.length).toBeGreaterThanOrEqual(requests.mock.calls.length);
});
