import { expect, it } from 'vitest';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

it('the scheduler runs one long work item per event loop iteration, in FIFO order', async () => {
  const timeBudget = new TimeBudget(new SystemClock());
  const ran: string[] = [];
  const work = (name: string, parts: number): void => {
    ran.push(name);
    if (parts > 1) timeBudget.wait('long', () => work(name, parts - 1));
  };
  timeBudget.wait('long', () => work('a', 3));
  timeBudget.wait('long', () => work('b', 2));
  for (const expected of ['a', 'ab', 'aba', 'abab', 'ababa', 'ababa']) {
    await new Promise(setImmediate);
    expect(ran.join('')).toBe(expected);
  }
});

it('the scheduler runs several short work items in the same event loop iteration as a long one, and runs the remaining items in order in later iterations', async () => {
  const timeBudget = new TimeBudget(new SystemClock());
  const ran: number[] = [];
  let longParts = 0;
  const long = (): void => {
    // Limit how often this item reschedules itself, or it would keep a CPU core busy during all later test files in
    // this process.
    if (++longParts < 10) timeBudget.wait('long', long);
  };
  timeBudget.wait('long', long);
  for (let i = 0; i < 120; i++) timeBudget.wait('members', () => ran.push(i));
  for (const [turn, expected] of [50, 100, 120].entries()) {
    await new Promise(setImmediate);
    expect([ran.length, longParts]).toEqual([expected, turn + 1]);
  }
  expect(ran).toEqual(Array.from({ length: 120 }, (_, i) => i));
});

it('a work item that throws does not block the remaining items', () => {
  const turns: (() => void)[] = [];
  const clock = Object.assign(new SimulatedClock(), { nextIteration: (turn: () => void) => void turns.push(turn) });
  const timeBudget = new TimeBudget(clock);
  let hasRun = false;
  timeBudget.wait('files', () => {
    throw new Error('planted');
  });
  timeBudget.wait('files', () => {
    hasRun = true;
  });
  expect(() => turns.shift()!()).toThrow('planted');
  turns.shift()!();
  expect([hasRun, turns.length]).toEqual([true, 0]);
});

it('a task that is split into steps keeps running until its time slice is used up', async () => {
  let nowMs = 0;
  const clock = Object.assign(new SimulatedClock(), { monotonic: () => nowMs });
  const timeBudget = new TimeBudget(clock);
  let others = 0;
  const other = (): void => {
    others++;
    timeBudget.wait('long', other);
  };
  timeBudget.wait('long', other);
  function* steps(): Generator<undefined, string> {
    for (let i = 0; i < 10; i++) {
      // Two steps fit into a slice of half a millisecond.
      nowMs += 0.25;
      yield;
    }
    return `others had ${others} turns`;
  }
  expect(await timeBudget.slices().run(steps())).toBe('others had 6 turns');
});

it("the time budget runs each client's steps in order, and serves clients round-robin", () => {
  const due: (() => void)[] = [];
  let nowMs = 0;
  let ran = '';
  const budget = new TimeBudget({
    monotonic: () => nowMs,
    nextIteration: (callback) => void due.push(callback),
  } as Clock);
  const steps = (name: string, count: number) => () => {
    nowMs += 5;
    ran += name;
    return --count > 0;
  };
  budget.run('greedy', steps('a', 5));
  budget.run('greedy', steps('b', 1));
  budget.run('modest', steps('x', 1));
  for (const expected of ['aa', 'aaax', 'aaaxaa', 'aaaxaab', 'aaaxaab']) {
    expect(ran).toBe(expected);
    for (const callback of due.splice(0)) callback();
  }
});
