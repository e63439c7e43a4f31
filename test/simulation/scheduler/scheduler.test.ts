/**
 * Runs randomized simulations of delayed messages. Use `npm run test:simulation -- scheduler --seeds 500` to check that
 * many seeds.
 */
import { expect, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedSchedulerBugs, runScheduler } from './run-scheduler.ts';

const SEEDS = seeds(2, 12);
const PLANTED_SEEDS = 3;

it('delayed messages are delivered once and never early, whichever random seed is used', {
  ...forSeeds(SEEDS),
  tags: 'both',
}, async () => {
  for (const { messages } of await overSeeds(SEEDS, runScheduler)) expect(messages).toBeGreaterThan(0);
});

it.each(Object.entries(plantedSchedulerBugs))(
  'the simulation detects the deliberately injected bug: %s',
  forSeeds(PLANTED_SEEDS),
  async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  },
);
