import { describe, expect, test } from 'vitest';
import { DiskWrites } from '../../../src/broker/log/appends/disk-writes.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const MB = 1_000_000;

test('writes of up to 1 MB run on the event loop, and larger writes run in the thread pool', () => {
  const writes = new DiskWrites(new SimulatedClock());
  expect([100, MB, 10 * MB].map((bytes) => writes.mayBlock(bytes))).toEqual([true, true, false]);
});

test('after a slow write, subsequent writes go to the thread pool for a period ten times as long as the slow write; a fast write has no such effect', async () => {
  const clock = new SimulatedClock();
  const writes = new DiskWrites(clock);
  await writes.timed(() => clock.advance(1));
  expect(writes.mayBlock(100)).toBe(true);
  await writes.timed(() => clock.advance(30));
  await clock.advance(299);
  expect(writes.mayBlock(100)).toBe(false);
  await clock.advance(1);
  expect(writes.mayBlock(100)).toBe(true);
});

describe('large writes from several logs in one event loop iteration', () => {
  /** Simulates one write of `bytes` per log in a single event loop iteration, and returns where each write ran. */
  async function placesOf(logs: number, bytes: number): Promise<string[]> {
    const clock = new SimulatedClock();
    const writes = new DiskWrites(clock);
    const places: string[] = [];
    for (let log = 0; log < logs; log++) {
      writes.schedule(() => {
        const isBlocking = writes.mayBlock(bytes);
        places.push(isBlocking ? 'event loop' : 'thread pool');
        if (!isBlocking) void writes.inParallel(() => new Promise(() => {}));
      });
    }
    await clock.advance(0);
    return places;
  }

  test('use at most two threads of the thread pool at a time, and the remaining writes run on the event loop', async () => {
    expect(await placesOf(4, 64 * 1024)).toEqual(['thread pool', 'thread pool', 'event loop', 'event loop']);
    expect(await placesOf(2, 64 * 1024)).toEqual(['thread pool', 'event loop']);
  });

  test('run on the event loop if there is only one log or the writes are small', async () => {
    expect(await placesOf(1, 64 * 1024)).toEqual(['event loop']);
    expect(await placesOf(3, 1024)).toEqual(['event loop', 'event loop', 'event loop']);
  });
});
