/**
 * Runs randomized simulations of whole clusters. Use `npm run test:simulation -- --seeds 10000` to check that many
 * seeds, `-- --seed 7` to replay one seed and print its events, and `-- planted` to verify that deliberately injected
 * bugs are detected.
 */
import { describe, expect, it } from 'vitest';
import { isLong, seeds } from '../../support/long.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { runFencedCoordinator } from './fenced-coordinator.ts';
import { plantedBugs, plantedFlushBugs } from './planted-bugs.ts';
import { type ClusterRun, runCluster, runDurableCluster, runUnflushedCluster } from './run-cluster.ts';
import { runPlannedOperations } from './run-planned.ts';
import { runStraddlingAppend } from './straddling-append.ts';

const SEEDS = seeds(1, 20);
const PLANNED_SEEDS = seeds(5, 20);
/** In `npm test`, faults are injected for a shorter time, so that each simulation finishes sooner. */
const TROUBLE_MS = isLong ? undefined : 1000;
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const PLANTED_SEEDS = 40;

/** Only some seeds reach a handover, so a run with few seeds may have none. */
function expectStallHandover(runs: readonly ClusterRun[]): void {
  if (runs.length >= 15) expect(runs.some(({ stallHandovers }) => stallHandovers > 0)).toBe(true);
}

describe('a cluster on simulated machines', () => {
  it('upholds its guarantees for every seed', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
    const runs = await overSeeds(SEEDS, (seed) => runCluster(seed, TROUBLE_MS));
    for (const { outcomes } of runs) expect(outcomes.committed).toBeGreaterThan(0);
    expectStallHandover(runs);
  });

  it('loses no committed record when all machines lose power', {
    ...forSeeds(SEEDS),
    tags: 'both',
  }, async () => {
    expectStallHandover(await overSeeds(SEEDS, (seed) => runDurableCluster(seed, TROUBLE_MS)));
  });

  it('loses records only if that is unavoidable, if its brokers do not flush', {
    ...forSeeds(SEEDS),
    tags: 'both',
  }, async () => {
    expectStallHandover(await overSeeds(SEEDS, (seed) => runUnflushedCluster(seed, TROUBLE_MS)));
  });

  it('shows its clients only retriable errors during planned operations', {
    ...forSeeds(PLANNED_SEEDS),
    tags: 'both',
  }, async () => {
    const runs = await overSeeds(PLANNED_SEEDS, runPlannedOperations);
    for (const { committed } of runs) expect(committed).toBeGreaterThan(0);
  });

  it('is deterministic for a given seed', { tags: 'long' }, async () => {
    expect(await runCluster(1)).toEqual(await runCluster(1));
  });

  it('does not let a fenced coordinator end a transaction', { tags: 'long' }, async () => {
    await runFencedCoordinator(1);
  });

  it('rejects an append that was queued in an earlier leader epoch', async () => {
    await runStraddlingAppend(1);
  });
});

describe.skipIf(process.env.SEED !== undefined)(
  'the cluster simulation detects the planted bug:',
  { tags: 'long' },
  () => {
    it.each(Object.entries(plantedBugs))('%s', forSeeds(PLANTED_SEEDS), async (_, bug) => {
      await catchBug(bug, PLANTED_SEEDS);
    });
  },
);

describe.skipIf(process.env.SEED !== undefined)('the first seed detects the planted bug:', () => {
  it.each(Object.entries(plantedFlushBugs))('%s', forSeeds(1), async (_, bug) => {
    await catchBug({ ...bug, run: (seed) => bug.run(seed, TROUBLE_MS) }, 1);
  });
});
