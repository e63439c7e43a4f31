/** The jobs of `npm run test:release` and `npm run test:nightly` (ADR 0148). */
import { suites } from '../../compat-tests/suites.ts';
import { simulations } from '../simulation/catalogue.mjs';

/** @typedef {{ name: string, command: string, needs: string | undefined, isAlone: boolean }} Job */

/** The disk profiles (`test/support/disk-profiles/profiles.ts`). */
const DISKS = ['windows', 'case-insensitive'];
/** `npm test` and `npm test -- --long` use lower seeds. */
const FIRST_SEED = 1_000_000;

const COMPAT = 'scripts/run.mjs compat-tests/harness/vitest/run.ts';

/**
 * A job that keeps all cores busy, or needs the machine to itself.
 * @type {(name: string, command: string, needs?: string) => Job}
 */
const alone = (name, command, needs) => ({ name, command, needs, isAlone: true });
/** @type {(name: string, args: string) => Job} */
const simulation = (name, args) => alone(`simulation:${name}`, `scripts/simulation.mjs ${args}`);

/**
 * A job's `command` has environment variables, a script and its arguments. `needs` and `isAlone` are as in
 * `compat-tests/suites.ts`. A job that takes longer than `limitMinutes` counts as hung.
 */
export const tiers = {
  /** Every suite and simulation in a short form, with fixed seeds. */
  release: {
    limitMinutes: 45,
    isResumable: true,
    jobs: [
      alone('gate:check', 'scripts/check.mjs'),
      alone('gate:test', 'scripts/test.mjs'),
      alone('gate:slow', 'scripts/test.mjs --slow'),
      alone('gate:compat', COMPAT),
      alone('long', 'scripts/test.mjs --long'),
      alone('shipped-node', 'scripts/shipped-node.mjs'),
      alone('fuzz', `FUZZ_SEED=${FIRST_SEED} FUZZ_SECONDS=3 scripts/fuzz.mjs`),
      ...Object.entries(simulations).map(([name, { short }]) =>
        simulation(name, `${name} --first ${FIRST_SEED} ${short}`),
      ),
      ...DISKS.flatMap((disk) => [
        alone(`disk:${disk}`, `scripts/test.mjs --disk ${disk} test/broker/log/ test/admin/backup/`),
        simulation(`cluster-${disk}`, `cluster --disk ${disk} --first ${FIRST_SEED} --seeds 10`),
      ]),
      ...Object.entries(suites)
        .filter(([, { tier }]) => tier === 'nightly')
        .map(([name, { needs, isAlone = false }]) => ({
          name: `compat:${name}`,
          command: `${COMPAT} ${name} --short`,
          needs,
          isAlone,
        })),
    ],
  },
  /** Everything that `.ci/run` leaves out, in full and with new seeds. */
  nightly: {
    limitMinutes: 180,
    isResumable: false,
    jobs: [
      alone('long', 'scripts/test.mjs --long'),
      alone('properties', 'scripts/test.mjs --properties'),
      alone('fuzz', 'scripts/fuzz.mjs'),
      ...Object.entries(simulations).map(([name, { seeds }]) => simulation(name, `${name} --seeds ${seeds}`)),
      ...DISKS.flatMap((disk) => [
        alone(`disk:${disk}`, `scripts/test.mjs --disk ${disk} test/broker/ test/admin/backup/ test/simulation/`),
        simulation(`cluster-${disk}`, `cluster --disk ${disk} --seeds 500`),
      ]),
      ...Object.entries(suites)
        .filter(([, { tier, short }]) => tier === 'nightly' || short !== undefined)
        .map(([name, { needs }]) => alone(`compat:${name}`, `${COMPAT} ${name} --full`, needs)),
    ],
  },
};

/**
 * Returns every COUNTth job, starting with the INDEXth, so that similar jobs are spread over the shards.
 *
 * @template T
 * @param {T[]} jobs
 * @param {string} shard `INDEX/COUNT`, where the first index is 1
 */
export function inShard(jobs, shard) {
  const [, index = 0, count = 0] = Array.from(/^(\d+)\/(\d+)$/.exec(shard) ?? [], Number);
  if (!(index >= 1 && index <= count)) throw new Error(`invalid shard ${shard}: expected INDEX/COUNT, such as 1/4`);
  return jobs.filter((_, at) => at % count === index - 1);
}
