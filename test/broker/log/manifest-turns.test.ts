import { expect, it } from 'vitest';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { openLog } from './fixture.ts';

it('yields between slow checks of an unchanged manifest, which need no I/O', async () => {
  let nowMs = 0;
  let turns = 0;
  const clock = Object.assign(new SimulatedClock(), {
    monotonic: () => (nowMs += 10),
    nextIteration: (run: () => void) =>
      setImmediate(() => {
        turns++;
        run();
      }),
  });
  const { log } = await openLog({}, { timeBudget: new TimeBudget(clock) });
  await Promise.all(Array.from({ length: 10 }, () => log.saveManifest()));
  expect(turns).toBeGreaterThanOrEqual(9);
});
