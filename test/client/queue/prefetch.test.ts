/** Tests prefetching (ADR 0053) in virtual time, where a handler takes no time unless it sleeps. */
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { PacedLink } from '../../../src/client/connection/paced-link.ts';
import { Prefetch } from '../../../src/client/queue/prefetch.ts';
import { Queue, type QueueOptions } from '../../../src/client/queue/queue.ts';
import type { QueueMessage } from '../../../src/client/queue/queue-message.ts';
import type { Worker, WorkerOptions } from '../../../src/client/queue/worker.ts';
import { GROUP, Scene, TOPIC } from '../../broker/share/scene.ts';

const RECORD_LIMIT = 1;
const JOBS = 200;
/** The position of a message that is far enough into the backlog for the worker to be prefetching by then. */
const MIDDLE = 120;
const OPTIONS = { broker: { 'offsets.topic.num.partitions': '1' } };
const offsetsFrom = (first: number) => Array.from({ length: JOBS - first }, (_, at) => first + at);

function open(scene: Scene, settings: QueueOptions = {}) {
  return new Queue(GROUP, { topics: [TOPIC], ...settings }, { cluster: scene.world.newClient(), ownOptions: [] });
}

function completed(worker: Worker, count: number): Promise<QueueMessage[]> {
  const messages: QueueMessage[] = [];
  return new Promise((resolve) => worker.on('completed', (each) => messages.push(each) === count && resolve(messages)));
}

/** Returns a function that counts the requests of one API from now on. */
function requestCounter(): (api: string) => number {
  const spy = vi.spyOn(PacedLink.prototype, 'send');
  onTestFinished(() => spy.mockRestore());
  return (api) => spy.mock.calls.filter(([[request]]) => request.name === `${api}Request`).length;
}

/** Processes a backlog, and returns the number of fetches that it took. */
async function fetchesFor(scene: Scene, settings: QueueOptions, options: WorkerOptions, handler = (): unknown => 0) {
  await scene.produce(JOBS);
  const count = requestCounter();
  const jobs = open(scene, settings);
  const messages = await completed(jobs.process(handler, options), JOBS);
  expect(messages.map(({ offset }) => offset)).toEqual(offsetsFrom(0));
  await jobs.close();
  return count('ShareFetch');
}

test('a fast handler gets many messages per fetch', () =>
  Scene.of(OPTIONS, async (scene) => expect(await fetchesFor(scene, {}, {})).toBeLessThan(JOBS / 3)));

test('prefetching continues after one slow handler call, but stops after three slow calls in a row', () => {
  const prefetch = new Prefetch(true);
  for (let count = 0; count < 100; count++) prefetch.handled(0);
  const isPrefetching = [1000, 1000, 1000].map((durationMs) => {
    prefetch.handled(durationMs);
    return prefetch.count > 0;
  });
  expect(isPrefetching).toEqual([true, true, false]);
});

test.each([
  ['with prefetch: false', {}, { prefetch: false }, 0],
  ['for a slow handler', {}, {}, 2],
  ['if a crash would use up the only attempt', { attempts: 1 }, {}, 0],
])('nothing is prefetched %s', (_, settings, options, handlerMs) =>
  Scene.of(OPTIONS, async (scene) => {
    const handler = () => handlerMs > 0 && scene.world.sleep(handlerMs);
    expect(await fetchesFor(scene, settings, options, handler)).toBeGreaterThanOrEqual(JOBS);
  }),
);

test.each(['hangs', 'closes'])(
  'if a worker %s, its prefetched messages go to other workers without using up a delivery attempt',
  (what) =>
    Scene.of(OPTIONS, async (scene) => {
      await scene.produce(JOBS);
      const jobs = open(scene, { retryDelayMs: 60_000 });
      const first: Worker = jobs.process(({ offset }) => {
        if (offset !== MIDDLE) return;
        return what === 'hangs' ? new Promise(() => {}) : void first.close();
      });
      await (what === 'hangs' ? completed(first, MIDDLE) : once(first, 'closed'));
      const startedMs = scene.nowMs;
      const rest = await completed(
        jobs.process(() => {}),
        JOBS - MIDDLE - 1,
      );
      expect(rest.map(({ offset }) => offset).sort()).toEqual(offsetsFrom(MIDDLE + 1));
      expect(rest.filter(({ deliveryCount }) => deliveryCount !== 1)).toEqual([]);
      expect(scene.nowMs - startedMs).toBeLessThan(1000);
      await jobs.close({ force: true });
    }),
);

test('after a crash, the redelivered messages are not prefetched again', () =>
  Scene.of(OPTIONS, async (scene) => {
    await scene.produce(JOBS);
    const crashing = open(scene, { retryDelayMs: 0 });
    const member = await scene.member();
    await new Promise((crashed) => crashing.process(({ offset }) => offset === MIDDLE && new Promise(crashed)));
    await crashing.close({ force: true });
    await scene.world.sleep(1000);
    const taken = await member.take({ maxRecords: 1, shareAcquireMode: RECORD_LIMIT, prefetchRecords: 32 });
    expect(taken).toMatch(/^(\d+)-\1#2$/);
  }));

test('consecutive add() calls each need only one request', () =>
  Scene.of(OPTIONS, async (scene) => {
    const jobs = open(scene);
    await jobs.add(0);
    const count = requestCounter();
    for (const value of [1, 2, 3]) await jobs.add(value);
    expect([count('Produce'), count('Metadata')]).toEqual([3, 0]);
    await jobs.close();
  }));
