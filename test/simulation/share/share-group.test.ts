/**
 * Runs randomized simulations of share groups. Use `npm run test:simulation -- queues --seeds 5000` to check that many
 * seeds.
 */
import { describe, expect, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedShareBugs } from './planted-bugs.ts';
import { runShareGroup } from './run-share-group.ts';

const SEEDS = seeds(1, 6);
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const PLANTED_SEEDS = 60;

it('a share group upholds its guarantees with every random seed', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  for (const { records } of await overSeeds(SEEDS, (seed) => runShareGroup(seed))) expect(records).toBeGreaterThan(0);
});

describe.skipIf(process.env.SEED !== undefined)(
  'the share group simulation detects the planted bug:',
  { tags: 'long' },
  () => {
    it.each(Object.entries(plantedShareBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
      await catchBug(bug, PLANTED_SEEDS);
    });
  },
);
