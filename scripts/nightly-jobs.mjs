/** The nightly tier: everything that `.ci/run` leaves out (ADR 0148). */
import { suites } from '../compat-tests/suites.mjs';
import { simulations } from './simulations.mjs';

/** The disk profiles (`test/support/disk-profiles/profiles.ts`), and the tests that run under each. */
const DISKS = ['windows', 'case-insensitive'];
const ON_DISKS = ['test/broker/', 'test/admin/backup/', 'test/simulation/'];

/** The jobs by name: `args` is the script and its arguments, and `needs` is as in `compat-tests/suites.mjs`. */
export const nightlyJobs = new Map([
  ['long', { args: ['scripts/test.mjs', '--long'] }],
  ['properties', { args: ['scripts/test.mjs', '--properties'] }],
  ['newest-node', { args: ['scripts/newest-node.mjs'] }],
  ['fuzz', { args: ['scripts/fuzz.mjs'] }],
  ...Object.entries(simulations).map(([name, { seeds }]) => [
    `simulation:${name}`,
    { args: ['scripts/simulation.mjs', name, '--seeds', String(seeds)] },
  ]),
  ...DISKS.flatMap((disk) => [
    [`disk:${disk}`, { args: ['scripts/test.mjs', '--disk', disk, ...ON_DISKS] }],
    [`simulation:cluster-${disk}`, { args: ['scripts/simulation.mjs', 'cluster', '--disk', disk, '--seeds', '500'] }],
  ]),
  ...Object.entries(suites)
    .filter(([, { tier, short }]) => tier === 'nightly' || short !== undefined)
    .map(([name, { needs }]) => [`compat:${name}`, { args: ['compat-tests/run.mjs', name, '--full'], needs }]),
]);

/**
 * Returns every COUNTth name, starting with the INDEXth, so that similar jobs are spread over the shards.
 *
 * @param shard `INDEX/COUNT`, where the first index is 1
 */
export function inShard(names, shard) {
  const [, index, count] = Array.from(/^(\d+)\/(\d+)$/.exec(shard) ?? [], Number);
  if (!(index >= 1 && index <= count)) throw new Error(`invalid shard ${shard}: expected INDEX/COUNT, such as 1/4`);
  return names.filter((_, at) => at % count === index - 1);
}
