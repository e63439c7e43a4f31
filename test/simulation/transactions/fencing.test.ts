/** Use `npm run test:simulation -- fencing` to check new seeds. */
import { describe, expect, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedFencingBugs } from './planted-bugs.ts';
import { runFencing } from './run-fencing.ts';

const SEEDS = seeds(4, 30);
/** The search ends at the first seed that exposes the bug, which is usually among the first ten. */
const PLANTED_SEEDS = 100;

it('only a fenced producer gets a fatal error, and is told why', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  for (const { outcomes } of await overSeeds(SEEDS, runFencing)) expect(outcomes.committed).toBeGreaterThan(0);
});

describe.skipIf(process.env.SEED !== undefined)('the simulation detects that', () => {
  it.each(Object.entries(plantedFencingBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  });
});
