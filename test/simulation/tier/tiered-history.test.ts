/** `npm run test:simulation -- tiered --seeds 10000` checks more histories. */
import { describe, it } from 'vitest';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedTierBugs, runTieredCluster } from './run-tiered-cluster.ts';

const SEEDS = 2;
/** In so many a planted bug has to show. */
const PLANTED_SEEDS = 40;

it('a cluster with tiered topics keeps its guarantees', { ...forSeeds(SEEDS), tags: 'long' }, async () => {
  await overSeeds(SEEDS, (seed) => runTieredCluster(seed));
});

describe.skipIf(process.env.SEED !== undefined)('a tiered cluster is found out if', { tags: 'long' }, () => {
  it.each(Object.entries(plantedTierBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  });
});
