/**
 * Histories of whole clusters. `npm run test:simulation -- --seeds 10000` checks so many, `-- --seed 7` repeats one and tells
 * its story, `-- planted` shows that planted bugs are found.
 */
import { describe, expect, it } from 'vitest';
import { isLong, seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { runFencedCoordinator } from './fenced-coordinator.ts';
import { plantedBugs } from './planted-bugs.ts';
import { runCluster } from './run-cluster.ts';
import { runStraddlingAppend } from './straddling-append.ts';

const SEEDS = seeds(1, 20);
/** Shorter histories for `npm test`. */
const TROUBLE_MS = isLong ? undefined : 1000;
/** In so many a planted bug has to show. */
const PLANTED_SEEDS = 40;

describe('a cluster on simulated machines', () => {
  it('keeps its guarantees with every seed', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
    const runs = await overSeeds(SEEDS, (seed) => runCluster(seed, TROUBLE_MS));
    for (const { outcomes } of runs) expect(outcomes.committed).toBeGreaterThan(0);
  });

  it('does the same again for the same seed', { tags: 'long' }, async () => {
    expect(await runCluster(1)).toEqual(await runCluster(1));
  });

  it('has no transaction ended by a fenced coordinator', { tags: 'long' }, async () => {
    await runFencedCoordinator(1);
  });

  it('refuses an append that was queued in an earlier leader epoch', async () => {
    await runStraddlingAppend(1);
  });
});

describe.skipIf(process.env.SEED !== undefined)('a cluster is found out if', { tags: 'long' }, () => {
  it.each(Object.entries(plantedBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  });
});
