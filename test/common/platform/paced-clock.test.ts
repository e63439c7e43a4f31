import { expect, test } from 'vitest';
import { PacedClock } from '../../../src/common/platform/paced-clock.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

/** A clock whose `block` method advances time without firing timers. */
class BlockedClock extends SimulatedClock {
  #blockedMs = 0;

  block(ms: number): void {
    this.#blockedMs += ms;
  }

  override now(): number {
    return super.now() + this.#blockedMs;
  }

  override monotonic(): number {
    return super.monotonic() + this.#blockedMs;
  }
}

function clocks(...delaysMs: number[]) {
  const inner = new BlockedClock();
  const paced = new PacedClock(inner);
  const firedMs: number[] = [];
  const timers = delaysMs.map((ms) => paced.after(ms, () => firedMs.push(paced.monotonic())));
  return { inner, paced, firedMs, timers };
}

test('the paced clock follows the clock that it wraps while the event loop is running', async () => {
  const { inner, paced, firedMs, timers } = clocks(103, 7, 50, 1000);
  timers[2]!.cancel();
  await inner.advance(200);
  expect(firedMs).toEqual([7, 103]);
  expect([paced.now(), paced.monotonic()]).toEqual([inner.now(), 200]);
});

test('the paced clock stops while the event loop is blocked, and then catches up in steps so that no timer is skipped', async () => {
  const { inner, paced, firedMs } = clocks(750, 500, 60_000);
  const startMs = paced.now();
  inner.block(3000);
  expect([paced.now() - startMs, paced.monotonic()]).toEqual([25, 25]);
  await inner.advance(100);
  expect(firedMs).toEqual([]);
  await inner.advance(2900);
  expect(firedMs).toEqual([500, 750]);
  expect([paced.now(), paced.monotonic()]).toEqual([inner.now(), 6000]);
});

test('the paced clock does not fall behind the clock that it wraps when no timer is pending', () => {
  const { inner, paced, timers } = clocks(750);
  timers[0]!.cancel();
  inner.block(3000);
  expect(paced.monotonic()).toBe(3000);
});
