/** Checks that no suite or simulation is left out of the release tier or the nightly tier (ADR 0148). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { inShard, nightlyJobs, releaseJobs } from '../../scripts/test/tiers.mjs';
import { simulations, suites } from '../manifest.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

const jobs = nightlyJobs().map(({ name }) => name);

test('a suite runs at night, unless the gate runs all of it', () => {
  const onlyInGate = Object.entries(suites).filter(([name]) => !jobs.includes(`compat:${name}`));
  expect(onlyInGate.filter(([, { tier, short }]) => tier !== 'gate' || short !== undefined)).toEqual([]);
  expect(nightlyJobs().map(({ command }) => command)).toContain(
    'scripts/run.mjs compat-tests/harness/vitest/run.ts faults --full',
  );
});

test('the release tier has the steps of the gate, and a short form of every other nightly job', () => {
  const { scripts } = JSON.parse(read('package.json'));
  const steps = Array.from(read('.ci/run').matchAll(/^counted npm (?:run )?(\S+)$/gm), ([, name]) => scripts[name!]);
  const gate = releaseJobs().filter(({ name }) => name.startsWith('gate:'));
  expect(gate.map(({ command }) => `node ${command}`)).toEqual(steps);
  const missing = jobs.filter((job) => !releaseJobs().some(({ name }) => name === job));
  // `npm test` runs the property-based tests with a fixed seed.
  expect(missing.filter((job) => suites[job.replace('compat:', '')]?.tier !== 'gate')).toEqual(['properties']);
});

test('every simulation runs at night', () => {
  expect(jobs).toEqual(expect.arrayContaining(Object.keys(simulations).map((name) => `simulation:${name}`)));
});

test('the workflow for pull requests runs all affected entries', () => {
  const { on, jobs: workflowJobs } = parse(read('.github/workflows/ci.yaml'));
  const { strategy, steps } = workflowJobs.affected;
  expect(on).toHaveProperty('pull_request');
  expect(steps[0].with['fetch-depth']).toBe(0);
  expect(steps.at(-1).run).toMatch(
    /npm run test:affected -- \S+ \S+base.sha \S+ --shard \S+ matrix.shard \S+ strategy.job-total \S+$/,
  );
  expect(strategy.matrix.shard).toEqual([1, 2, 3, 4]);
});

test('the shards of the nightly workflow run every job once', () => {
  const { strategy, steps } = parse(read('.github/workflows/nightly.yaml')).jobs.nightly;
  expect(steps.at(-1).run).toMatch(/npm run test:nightly -- --shard \S+ matrix.shard \S+ strategy.job-total \S+$/);
  const shards: number[] = strategy.matrix.shard;
  const run = shards.flatMap((shard) => inShard(jobs, `${shard}/${shards.length}`));
  expect(run.sort()).toEqual(jobs.toSorted());
});
