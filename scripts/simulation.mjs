/**
 * `npm run test:simulation -- --seeds 10000`: checks 10,000 simulated cluster histories, using all cores. Each run uses
 * new seeds, unless `--first` sets the first one. `--seed 7` replays one history and prints its events. A name selects
 * another simulation: `npm run test:simulation -- raft`. `--disk windows` or `--disk case-insensitive` selects a
 * disk profile (`test/support/disk-profiles/profiles.ts`). `--coverage` lists the recovery code that no run with that
 * option has reached since the sources last changed.
 */
import { spawn } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { simulations } from '../test/manifest.ts';
import { ensureInstalled, root } from './common/bootstrap.mjs';
import { reportCoverage } from './simulation/recovery-coverage.mjs';

/**
 * The range from which new seeds are picked at random. Seeds below it are used by the tests, and seeds of 2^30 and
 * above are used by simulated disks.
 * @type {[number, number]}
 */
const NEW_SEEDS = [1_000_000, 1_000_000_000];
const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000' },
    first: { type: 'string', default: String(randomInt(...NEW_SEEDS)) },
    seed: { type: 'string' },
    disk: { type: 'string', default: '' },
    coverage: { type: 'boolean', default: false },
    processes: { type: 'string', default: String(availableParallelism()) },
  },
  allowPositionals: true,
});
const [kind = 'cluster'] = positionals;
if (!Object.hasOwn(simulations, kind)) {
  console.log(`There is no simulation ${kind}. The simulations are:`);
  for (const [name, { does }] of Object.entries(simulations)) console.log(`  ${name.padEnd(12)}  ${does}`);
  process.exit(1);
}
ensureInstalled();
const { build } = await import('esbuild');
const directory = join(root, '.cache', 'simulation');
const outfile = join(directory, 'simulate.mjs');
mkdirSync(directory, { recursive: true });
await build({
  stdin: { contents: programOfAll(), resolveDir: root },
  outfile,
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  sourcemap: 'inline',
  logLevel: 'error',
});
const coverage = values.coverage
  ? join(directory, `coverage-${createHash('sha256').update(readFileSync(outfile)).digest('hex').slice(0, 12)}`)
  : undefined;

/** The maximum number of seeds per OS process, which bounds any memory that killed brokers leave behind. */
const SEEDS_A_PROCESS = 250;
const V8_FLAGS = ['--min-semi-space-size=64', '--max-semi-space-size=64'];
const isPlanted = kind === 'planted';
const isOne = values.seed !== undefined;
// The search for deliberately planted bugs runs in a single process, so it cannot use more than `SEEDS_A_PROCESS`
// seeds.
const count = isPlanted ? Math.min(Number(values.seeds), SEEDS_A_PROCESS) : Number(values.seeds);
const end = isOne ? Number(values.seed) + 1 : Number(values.first) + count;
let next = Number(values.seed ?? values.first);
const startedMs = performance.now();
/** @type {Record<string, number>} */
const totals = { histories: 0, failed: 0, withLosses: 0, losses: 0, lostRecords: 0, withStallHandovers: 0 };
/** The faults that the passing seeds have checked, by kind. */
const checked = new Map();
const crashStates = new Set();
if (!isOne) {
  const disk = values.disk && ` --disk ${values.disk}`;
  console.log(`${kind}: seeds ${next} to ${end - 1}`);
  console.log(`To repeat them: npm run test:simulation -- ${kind} --first ${next} --seeds ${count}${disk}`);
}

/** One program runs every simulation, so that `--coverage` can add up their runs. */
function programOfAll() {
  const runnable = Object.entries(simulations).filter(([, { run }]) => run !== undefined);
  return [
    "import { main } from './test/simulation/simulate.ts';",
    ...runnable.map(([, { run, files }], at) => `import { ${run} as run${at} } from './${files[0]}';`),
    `await main({ ${runnable.map(([name], at) => `'${name}': run${at}`).join(', ')} });`,
  ].join('\n');
}

/** @typedef {{ counts: typeof totals, faults: { faults: Record<string, number>, states?: Set<string> }[] }} Report */

/**
 * @param {number} first
 * @param {number} count
 */
function simulate(first, count) {
  /** @type {NodeJS.ProcessEnv} */
  const env = { ...process.env, SAMSA_TEST_DISK: values.disk, ...(isOne ? { SEED: values.seed } : {}) };
  if (coverage !== undefined) env.NODE_V8_COVERAGE = coverage;
  // Only a replay prints stack traces.
  const args = [...V8_FLAGS, ...(isOne ? ['--enable-source-maps'] : []), outfile, kind, String(first), String(count)];
  /** @type {import('node:child_process').StdioOptions} */
  const stdio = ['inherit', 'inherit', 'inherit', 'ipc'];
  const child = spawn(process.execPath, args, { cwd: root, stdio, env, serialization: 'advanced' });
  child.on('message', (/** @type {Report} */ { counts, faults }) => {
    for (const [name, total] of Object.entries(totals)) totals[name] = total + (counts[name] ?? 0);
    for (const { faults: byKind, states } of faults) {
      if (states !== undefined) for (const state of states) crashStates.add(state);
      else for (const [name, count] of Object.entries(byKind)) checked.set(name, (checked.get(name) ?? 0) + count);
    }
  });
  return new Promise((resolve) => child.on('close', (code) => resolve(code === 0)));
}

async function work() {
  while (next < end) {
    const first = next;
    next = Math.min(
      end,
      first + Math.min(SEEDS_A_PROCESS, isPlanted ? count : Math.ceil(count / Number(values.processes))),
    );
    if (!(await simulate(first, next - first))) process.exitCode = 1;
  }
}

await Promise.all(Array.from({ length: isOne ? 1 : Number(values.processes) }, work));
if (coverage !== undefined) reportCoverage(outfile, coverage);
const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
if (!isPlanted) {
  console.log(
    `${totals.histories} histories, ${totals.failed} failed; excused after last-known-leader elections: ` +
      `${totals.losses} losses of ${totals.lostRecords} records in ${totals.withLosses} histories`,
  );
}
if (totals.withStallHandovers) {
  console.log(`${totals.withStallHandovers} histories had a handover after a stalled disk`);
}
if (crashStates.size > 0) checked.set('distinct crash states', crashStates.size);
for (const [name, count] of checked) console.log(`${count} ${name} passed`);
const [passed, failed] = isPlanted
  ? ['all planted bugs were found', 'a planted bug was not found']
  : ['all histories passed', 'some histories failed'];
console.log(`${process.exitCode ? failed : passed} in ${seconds} s`);
