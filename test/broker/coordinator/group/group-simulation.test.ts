/** Runs randomized simulations of groups. Use `npm run test:simulation -- groups` to try new seeds. */
import { describe, it } from 'vitest';
import { catchBug } from '../../../simulation/planted-bug.ts';
import { findViolation } from '../../../simulation/seeds.ts';
import { seeds } from '../../../support/long.ts';
import { runGroup } from '../support/group-simulation.ts';
import { plantedGroupBugs } from '../support/planted-group-bugs.ts';
import { consumerProtocol, streamsProtocol } from '../support/simulated-protocols.ts';

/** The simulation must detect each planted bug within this number of seeds. */
const PLANTED_SEEDS = 200;

describe.each([
  ['consumer', consumerProtocol, seeds(40, 300)],
  ['streams', streamsProtocol, seeds(10, 100)],
])('simulated %s groups', (_type, protocol, tried) => {
  it.each(tried)('converge, and never give a partition two owners: seed %i', { tags: 'both' }, (seed) =>
    runGroup(protocol(), seed),
  );

  it('fail the ownership check if an injected bug makes members keep reading revoked partitions', async () => {
    const run = (seed: number) => runGroup(protocol(), seed, { keepsPartitions: true });
    await findViolation(PLANTED_SEEDS, run, /belongs to c\d+ and c\d+/);
  });
});

it.each(Object.entries(plantedGroupBugs))('the group simulation detects the planted bug: %s', async (_, bug) => {
  await catchBug(bug, PLANTED_SEEDS);
});
