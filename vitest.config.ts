import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { slowTests } from './test/manifest.ts';
import { isLong } from './test/support/long.ts';
import { POLL_TIMEOUT_MS, TEST_TIMEOUT_MS } from './test/support/timeouts.ts';

/** Takes a quarter as long as all other files combined. */
const LONGEST = '/test/broker/raft/simulation/simulation.test.ts';

/** If started last, the longest file would run on one core while the other cores sat idle. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLongest = ({ moduleId }: TestSpecification): boolean => moduleId.endsWith(LONGEST);
    return [...sorted.filter(isLongest), ...sorted.filter((file) => !isLongest(file))];
  }
}

/** See `test/support/long.ts`. */
const tags = [
  { name: 'long', description: '`npm test -- --long` runs it, and `npm test` does not' },
  { name: 'both', description: '`npm test` tries some of its cases, and `npm test -- --long` the others' },
];
/** Vitest's types declare this only as a command line option. */
const commandLineOptions = { tagsFilter: [isLong ? 'long or both' : 'not long'] };

/** One cache per lock file: if vitest itself clears the cache after a dependency change, that run fails. */
const lockHash = createHash('sha256')
  .update(readFileSync(new URL('package-lock.json', import.meta.url)))
  .digest('hex');
const moduleCache = `node_modules/.cache/vitest-${lockHash.slice(0, 12)}`;

/** Set by scripts/test.mjs. */
const files = process.env.SAMSA_TEST_FILES;
const slowFiles = Object.values(slowTests).flatMap((entry) => entry.files);

export default defineConfig({
  test: {
    ...commandLineOptions,
    tags,
    sequence: { sequencer: LongestFirst },
    include: files === 'slow' ? slowFiles : ['test/**/*.test.ts'],
    exclude: [
      ...(files === 'fast' ? slowFiles : []),
      // Only `npm run fuzz` runs this file, because a seed does not determine the IDs and timing of a broker process.
      ...(process.env.FUZZ_SECONDS === undefined ? ['test/fuzz/broker.fuzz.test.ts'] : []),
    ],
    // Worker threads run the built code, even when everything else runs from source.
    globalSetup: ['scripts/test/ensure-built.mjs'],
    setupFiles: [
      'test/support/kafkajs-warning.ts',
      'test/support/property-seed.ts',
      'test/support/report-hangs.ts',
      ...(process.env.SAMSA_TEST_DISK ? ['test/support/disk-profiles/setup.ts'] : []),
    ],
    env: {
      // The build disables this warning too, but tests load the AWS SDK from node_modules.
      AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
      // Without a region or credentials, the SDK would ask the instance metadata service for them.
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    // Processes, not threads: tests send signals and load native modules.
    pool: 'forks',
    // Reusing loaded and compiled modules across files takes 220 s in total, versus 370 s with a new process per file.
    isolate: false,
    // Caches transformed modules in node_modules, keyed by content. Otherwise each run starts by transforming them all.
    fsModuleCache: true,
    fsModuleCachePath: moduleCache,
    // More workers than cores, since many tests wait on timers.
    maxWorkers: Math.ceil(availableParallelism() * 1.5),
    coverage: { include: ['src/**/*.ts', 'protocol/**/*.ts'], reporter: ['text-summary', 'html', 'json'] },
    testTimeout: TEST_TIMEOUT_MS,
    hookTimeout: TEST_TIMEOUT_MS,
    expect: { poll: { timeout: POLL_TIMEOUT_MS } },
  },
});
