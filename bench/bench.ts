/**
 * `npm run bench -- [SCENARIO…]`: measures the built broker beside Apache Kafka. See bench/README.md.
 *
 *   --in-memory          isolates CPU cost: keeps the data in /dev/shm, turns Samsa's flushing off, and runs all scenarios
 *   --against NAME,NAME  `kafka`, `kafka-flushing`, `shipped-node`, the directory of another built checkout, or `none`.
 *                        Default: the first two, or only `kafka` in memory
 *   --rounds N           measured runs per broker (5)
 *   --seconds S          length of a measured run (3), unless the scenario sets its own
 *   --warmup S           unmeasured start of each run (1); 0 also skips the warm-up of the brokers
 *   --paths REGEX        the paths of `interfaces` to run, with their baselines
 *   --json FILE          where the results are saved after every scenario (.cache/bench/results.json)
 *   --check              fails if a guard of bench/guards.ts is violated or was not measured; implies --in-memory
 *   --from FILE          runs nothing: prints, and with --check checks, saved results
 *   --report             runs nothing: writes the results in docs/concepts/performance/ into performance.md and the README.
 *                        Refuses results that are not one complete run
 *   --folder DIR         parent of the data directories (the temporary directory)
 *   --profile DIR        writes CPU profiles of Samsa there
 *   --list               lists the scenarios
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../scripts/common/project.mjs';
import { checkGuards } from './support/check.ts';
import { MEMORY } from './support/held-memory.ts';
import { chart, checkPublishable, DEFAULT_SCENARIOS, withResults } from './support/report.ts';
import { describeRun, type Results, readResults, type ScenarioResult, writeResults } from './support/results.ts';
import { runScenario } from './support/runner.ts';
import { loadScenarios } from './support/scenarios.ts';
import { FLUSHING_KAFKA, tableOf } from './support/table.ts';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    against: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '3' },
    warmup: { type: 'string', default: '1' },
    json: { type: 'string', default: join(root, '.cache', 'bench', 'results.json') },
    check: { type: 'boolean', default: false },
    from: { type: 'string' },
    report: { type: 'boolean', default: false },
    'in-memory': { type: 'boolean', default: false },
    folder: { type: 'string' },
    profile: { type: 'string' },
    paths: { type: 'string' },
    list: { type: 'boolean', default: false },
  },
});

const isInMemory = options['in-memory'] || options.check;
const wantsAll = isInMemory || options.list || options.from !== undefined;
const scenarios = await loadScenarios(positionals.length > 0 || wantsAll ? positionals : DEFAULT_SCENARIOS);
// Users meet the interfaces and the test broker with their defaults, so a run of all scenarios in memory leaves them out.
if (isInMemory && positionals.length === 0) for (const name of ['interfaces', 'test-file']) scenarios.delete(name);
if (options.list) {
  for (const [name, { title }] of scenarios) console.log(`${name.padEnd(20)} ${title}`);
} else if (options.report) {
  const published = join(root, 'docs', 'concepts', 'performance');
  const results = readResults(join(published, 'results.json'));
  const defaults = readResults(join(published, 'defaults.json'));
  const testFile = readResults(join(published, 'test-file.json'));
  checkPublishable(results);
  checkPublishable(defaults, DEFAULT_SCENARIOS);
  checkPublishable(testFile, ['test-file']);
  writeFileSync(join(published, 'chart.svg'), chart(results));
  for (const document of [join(root, 'README.md'), join(root, 'docs', 'concepts', 'performance.md')]) {
    writeFileSync(document, withResults(readFileSync(document, 'utf8'), results, defaults, testFile));
  }
} else {
  const results = options.from === undefined ? await runAll() : readResults(options.from);
  if (options.from !== undefined) {
    for (const [name, result] of Object.entries(results.scenarios)) if (scenarios.has(name)) print(name, result);
  }
  if (options.check) {
    const verdicts = checkGuards(results.scenarios, [...scenarios.keys()]);
    console.log(`\n${verdicts.map(({ line }) => line).join('\n')}`);
    if (verdicts.some(({ passed }) => !passed)) process.exitCode = 1;
  }
}

async function runAll(): Promise<Results> {
  const { against = isInMemory ? 'kafka' : `kafka,${FLUSHING_KAFKA}` } = options;
  const how = {
    against: against === 'none' ? [] : against.split(','),
    rounds: Number(options.rounds),
    timing: { seconds: Number(options.seconds), warmupSeconds: Number(options.warmup), paths: options.paths },
    where: {
      folder: options.folder ?? (isInMemory ? MEMORY : tmpdir()),
      isDurable: !isInMemory,
      profile: options.profile,
    },
  };
  const results: Results = { ...describeRun(), timing: how.timing, scenarios: {}, minutes: 0 };
  const startedAt = performance.now();
  for (const [name, scenario] of scenarios) {
    try {
      results.scenarios[name] = { run: results.startedAt, ...(await runScenario(name, scenario, how)) };
      print(name, results.scenarios[name]);
    } catch (error) {
      // A failure must not prevent the remaining scenarios from running.
      console.error(`${name} failed:`, error);
      process.exitCode = 1;
    }
    results.minutes = (performance.now() - startedAt) / 60_000;
    writeResults(options.json, results);
  }
  console.log(`\n${results.minutes.toFixed(1)} minutes; results are in ${options.json}`);
  return results;
}

function print(name: string, result: ScenarioResult): void {
  console.log(`\n${name}: ${tableOf(result)}`);
}
