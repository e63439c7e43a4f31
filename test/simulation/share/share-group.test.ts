/** Histories of share groups in clusters. `npm run test:simulation -- queues --seeds 5000` checks so many. */
import { describe, expect, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedShareBugs } from './planted-bugs.ts';
import { runShareGroup } from './run-share-group.ts';

const SEEDS = seeds(1, 6);
/** In so many a planted bug has to show. */
const PLANTED_SEEDS = 60;

it('a share group keeps its promises with every seed', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  for (const { records } of await overSeeds(SEEDS, (seed) => runShareGroup(seed))) expect(records).toBeGreaterThan(0);
});

describe.skipIf(process.env.SEED !== undefined)('a share group is found out if', { tags: 'long' }, () => {
  it.each(Object.entries(plantedShareBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  });
});
