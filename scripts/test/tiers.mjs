/** Turns the entries of the manifest into the jobs of `test:affected`, `test:release` and `test:nightly` (ADR 0148). */
import { globSync } from 'node:fs';
import { sep } from 'node:path';
import { FIRST_SEED, simulations, slowTests, suites, variants } from '../../test/manifest.ts';
import { root } from '../common/project.mjs';

/** @import { Entry, Need } from '../../test/manifest.ts' */

/**
 * An entry with its commands. A command has environment variables, a script and its arguments. All paths are relative
 * to the repository's root, and `runners` are the programs that run the entry's `files`.
 * @typedef {Entry & { name: string, short?: string, full?: string | undefined, runners: string[], isAlone: boolean }} Runnable
 */

/**
 * A job that `isAlone` keeps all cores busy, or needs the machine to itself. Only short forms have an estimate.
 * @typedef {{ name: string, command: string, needs: readonly Need[], isAlone: boolean, seconds?: number }} Job
 */

const COMPAT = 'scripts/run.mjs compat-tests/harness/vitest/run.ts';
const VITEST = ['scripts/test.mjs', 'scripts/test/{vitest,ensure-built,*-reporter}.mjs', 'vitest.config.ts'];

/** @type {Runnable[]} */
export const entries = [
  ...Object.entries(variants).map(([name, variant]) => ({ ...variant, name, runners: [], isAlone: true })),
  ...Object.entries(slowTests).map(([name, tests]) => ({
    ...tests,
    name: `slow:${name}`,
    short: `scripts/test.mjs ${filesOf(tests.files).join(' ')}`,
    runners: VITEST,
    isAlone: true,
  })),
  ...Object.entries(simulations).map(([name, simulation]) => ({
    ...simulation,
    name: `simulation:${name}`,
    short: `scripts/simulation.mjs ${name} --first ${FIRST_SEED} ${simulation.short}`,
    full: `scripts/simulation.mjs ${name} --seeds ${simulation.seeds}`,
    runners: ['scripts/simulation.mjs', 'scripts/simulation', 'test/simulation/{simulate,weak-waits}.ts'],
    isAlone: true,
  })),
  ...Object.entries(suites).map(([name, suite]) => ({
    ...suite,
    name: `compat:${name}`,
    files: suite.files.concat(suite.setup ?? []).map((file) => `compat-tests/${file}`),
    short: `${COMPAT} ${name} --short`,
    full: suite.tier === 'gate' && suite.short === undefined ? undefined : `${COMPAT} ${name} --full`,
    runners: ['scripts/run.mjs', 'compat-tests/harness/vitest', 'compat-tests/package*.json'],
    isAlone: suite.isAlone ?? false,
  })),
];

/** The steps of `.ci/run`. Each runs the gate's entries of one kind in a single process. */
const GATE = {
  check: 'scripts/check.mjs',
  test: 'scripts/test.mjs',
  slow: 'scripts/test.mjs --slow',
  compat: COMPAT,
};

/**
 * The gate, and every other entry in its short form.
 * @returns {Job[]}
 */
export function releaseJobs() {
  const gate = Object.entries(GATE).map(([step, command]) => ({
    name: `gate:${step}`,
    command,
    needs: [],
    isAlone: true,
  }));
  return [...gate, ...entries.filter(({ tier }) => tier === 'release').flatMap(shortForm)];
}

/**
 * Everything that the gate leaves out, in full and with new seeds.
 * @returns {Job[]}
 */
export function nightlyJobs() {
  return entries.flatMap(({ name, full, needs = [] }) =>
    full === undefined ? [] : [{ name, command: full, needs, isAlone: true }],
  );
}

/**
 * The short forms of these entries, cheapest first. They run one at a time, so their times add up.
 * @param {Runnable[]} affected
 * @returns {Job[]}
 */
export function affectedJobs(affected) {
  return affected.toSorted((a, b) => a.seconds - b.seconds).flatMap((entry) => shortForm({ ...entry, isAlone: true }));
}

/**
 * @param {Runnable} entry
 * @returns {Job[]}
 */
function shortForm({ name, short, needs = [], isAlone, seconds }) {
  return short === undefined ? [] : [{ name, command: short, needs, isAlone, seconds }];
}

/**
 * Returns the existing paths that match.
 * @param {readonly string[]} globs
 */
export function filesOf(globs) {
  return globSync([...globs], { cwd: root })
    .map((path) => path.replaceAll(sep, '/'))
    .sort();
}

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
