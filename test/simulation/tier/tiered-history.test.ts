/**
 * Runs randomized simulations of a cluster with tiered topics. Use `npm run test:simulation -- tiered --seeds 10000` to
 * check more seeds.
 */
import { describe, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedTierBugs, runTieredCluster } from './run-tiered-cluster.ts';

const SEEDS = seeds(1, 2);
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const PLANTED_SEEDS = 40;

it('a cluster with tiered topics upholds its guarantees', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  await overSeeds(SEEDS, (seed) => runTieredCluster(seed));
});

describe.skipIf(process.env.SEED !== undefined)(
  'the tiered cluster simulation detects the planted bug:',
  { tags: 'long' },
  () => {
    it.each(Object.entries(plantedTierBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
      await catchBug(bug, PLANTED_SEEDS);
    });
  },
);
