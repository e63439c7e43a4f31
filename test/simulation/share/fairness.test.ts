/** Use `npm run test:simulation -- fairness` to check new seeds. */
import { it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedFairnessBugs, runFairness } from './run-fairness.ts';

const SEEDS = seeds(10, 50);

it('every share partition with a backlog is served', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  await overSeeds(SEEDS, runFairness);
});

it.each(Object.entries(plantedFairnessBugs))('the simulation detects that %s', forSeeds(10), async (_, bug) => {
  await catchBug(bug, 10);
});
