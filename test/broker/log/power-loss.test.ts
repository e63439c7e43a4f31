import { describe, expect, it } from 'vitest';
import { isTried } from '../../support/long.ts';
import { type Crash, History, lives, STEPS } from './power-loss.ts';

/**
 * The number of random operation sequences to run. `npm run test:compat -- crash --full` runs several, and injects a
 * crash at every step of each one.
 */
const HISTORIES = Number(process.env.POWER_LOSS_HISTORIES ?? 1);
const TAKES_ALL = process.env.POWER_LOSS_HISTORIES !== undefined;
const STRIDE = TAKES_ALL ? 1 : 4;
const FIRST_SEED = Number(process.env.SEED ?? 1);
const NEVER = Number.MAX_SAFE_INTEGER;
const DURABLE: Crash = { losesPower: true, flushMessages: 1 };
const UNFLUSHED: Crash = { losesPower: true, flushMessages: NEVER };

describe('a crash at any disk operation during rolls, retention, compaction or truncation', () => {
  it.each<[string, Crash]>([
    ['loses no acknowledged records when the process is killed', { losesPower: false, flushMessages: NEVER }],
    ['loses no acknowledged records in a power failure with flush.messages=1', DURABLE],
    ['loses no flushed records in a power failure', UNFLUSHED],
  ])('%s', { timeout: 1_800_000, tags: 'both' }, async (_, crash) => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + HISTORIES; seed++) {
      const whole = new History(seed, 1, crash);
      await whole.begin();
      const from = whole.fs.mutations;
      await whole.run(STEPS);
      const steps = whole.fs.mutations - from;
      await whole.end();
      expect(steps).toBeGreaterThan(100);
      for (let step = 1; step <= steps; step += STRIDE) {
        if (!TAKES_ALL && !isTried((step - 1) / STRIDE, 50)) continue;
        await lives(seed, step, crash).catch((cause) => {
          throw new Error(`seed ${seed}, step ${step} of ${steps}: ${cause.message}`, { cause });
        });
      }
    }
  });
});

describe('crash recovery (data loss regressions)', () => {
  it.each<[string, number, number, Crash]>([
    ['does not trust the stale indexes of a sealed segment', 2000, 68, DURABLE],
    ['does not give a re-created topic the records of its predecessor', 2006, 246, UNFLUSHED],
  ])('%s', (_, seed, step, crash) => lives(seed, step, crash));
});
