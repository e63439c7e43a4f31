import { expect, onTestFinished, test, vi } from 'vitest';
import { LocalClient } from '../../../src/client/local/local-client.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { inTurn, type UnpackingTurn } from '../../../src/common/records/unpacker.ts';
import { Pacing } from '../../../src/services/http/server/pacing.ts';
import { EventReader } from './event-reader.ts';
import { startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

/** A `Pacing` whose turns and time advance only when the test says so. */
function manual() {
  const due: (() => void)[] = [];
  let [nowMs, ran] = [0, ''];
  const pacing = new Pacing({ monotonic: () => nowMs, nextTurn: (callback) => void due.push(callback) } as Clock);
  const run = (client: string, names: string, tookMs: number): void => {
    for (const name of names) {
      pacing.run(client, () => {
        nowMs += tookMs;
        ran += name;
      });
    }
  };
  const turn = (): string => {
    for (const callback of due.splice(0)) callback();
    return ran;
  };
  return { pacing, run, turn, due, ran: () => ran };
}

test("a client's requests start in order for a millisecond per turn, and do not delay other clients", () => {
  const { run, turn, due, ran } = manual();
  run('greedy', 'abcde', 0.5);
  run('modest', 'x', 0.5);
  expect([ran(), turn(), turn(), turn()]).toEqual(['abx', 'abxcd', 'abxcde', 'abxcde']);
  expect(due).toEqual([]);
});

test("a client's requests wait while it opens streams, but not indefinitely", () => {
  const { pacing, run, turn, ran } = manual();
  pacing.hold('greedy');
  run('greedy', 'abcd', 1);
  run('modest', 'x', 1);
  for (let opened = 0; opened < 70; opened++) {
    turn();
    pacing.hold('greedy');
  }
  expect([ran(), turn(), turn(), turn(), turn()]).toEqual(['xab', 'xab', 'xab', 'xabc', 'xabcd']);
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
  'queue workers': async (url, index) => {
    const worker = await Client.consume(`${url}/queues/q${index}/ws?topic=jobs`);
    worker.send({ type: 'permit', count: 2 });
    return () => worker.until(({ type }) => type === 'message');
  },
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
