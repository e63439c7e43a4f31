import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { isLong } from './test/support/long.ts';
import { POLL_TIMEOUT_MS, TEST_TIMEOUT_MS } from './test/support/timeouts.ts';

/** Takes as long as a quarter of the others together. */
const LONGEST = '/test/broker/raft/simulation/simulation.test.ts';

/** Begun last, the longest file would run on one core while the others had nothing left to do. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLongest = ({ moduleId }: TestSpecification): boolean => moduleId.endsWith(LONGEST);
    return [...sorted.filter(isLongest), ...sorted.filter((file) => !isLongest(file))];
  }
}

/** See `test/support/long.ts`. */
const tags = [
  { name: 'long', description: '`npm run test:long` runs it, and `npm test` does not' },
  { name: 'both', description: '`npm test` tries some of its cases, and `npm run test:long` the others' },
];
const tagsFilter = [isLong ? 'long or both' : 'not long'];

/** One for each lock file: when vitest itself empties the cache after a change of packages, that run fails. */
const lockHash = createHash('sha256')
  .update(readFileSync(new URL('package-lock.json', import.meta.url)))
  .digest('hex');
const moduleCache = `node_modules/.cache/vitest-${lockHash.slice(0, 12)}`;

export default defineConfig({
  test: {
    // Vitest's types have it among the options of its command line.
    ...{ tagsFilter },
    tags,
    sequence: { sequencer: LongestFirst },
    include: ['test/**/*.test.ts'],
    // Only `npm run fuzz` runs it: a seed does not fix the ids and the timing of a broker process.
    exclude: process.env.FUZZ_SECONDS === undefined ? ['test/fuzz/broker.fuzz.test.ts'] : [],
    // Worker threads run what is built, also when the rest is run from its sources.
    globalSetup: ['scripts/ensure-built.mjs'],
    // Processes, not threads: tests send signals and load native modules.
    pool: 'forks',
    // V8 optimizes only code that is 15 times as hot as usual, which saves a sixth of the time: most code of a test runs
    // briefly. Later versions of Node refuse this flag.
    execArgv: process.versions.node.startsWith('20.') ? ['--interrupt-budget=1000000'] : [],
    // Each process keeps the modules that it has loaded, and what was compiled of them: 220 s for all files where new ones
    // for each took 370 s.
    isolate: false,
    // Transformed modules stay in node_modules, by their content. Otherwise each run begins with transforming them all.
    experimental: { fsModuleCache: true, fsModuleCachePath: moduleCache },
    // More than cores, since many tests wait for time to pass.
    maxWorkers: Math.ceil(availableParallelism() * 1.5),
    testTimeout: TEST_TIMEOUT_MS,
    hookTimeout: TEST_TIMEOUT_MS,
    expect: { poll: { timeout: POLL_TIMEOUT_MS } },
  },
});
