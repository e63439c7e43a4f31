/**
 * `npm run test:nightly`: runs the jobs of the nightly tier one at a time, because many of them take measurements.
 * Prints each job's duration, and ends with `N passed, N failed, N skipped`, which counts jobs.
 *
 *   NAME …               selects jobs by name, or by kind: `simulation`, `compat`
 *   --shard INDEX/COUNT  runs one part of the selected jobs, such as `2/8`
 *   --list               prints the selected jobs without running them
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { root } from './bootstrap.mjs';
import { inShard, nightlyJobs } from './nightly-jobs.mjs';

const { values: options, positionals: words } = parseArgs({
  options: { shard: { type: 'string', default: '1/1' }, list: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const matches = (name, word) => name === word || name.startsWith(`${word}:`);
const all = [...nightlyJobs.keys()];
const unknown = words.find((word) => !all.some((name) => matches(name, word)));
if (unknown !== undefined) {
  console.log(`There is no job ${unknown}. \`npm run test:nightly -- --list\` prints the jobs.`);
  process.exit(1);
}
const selected = all.filter((name) => words.length === 0 || words.some((word) => matches(name, word)));
const names = inShard(selected, options.shard);

if (options.list) {
  const width = Math.max(...names.map(({ length }) => length));
  for (const name of names) console.log(`${name.padEnd(width)}  node ${nightlyJobs.get(name).args.join(' ')}`);
} else {
  const results = names.map(run);
  console.log(['=== summary', ...results.map(({ line }) => line)].join('\n'));
  const [passed, failed, skipped] = ['passed', 'failed', 'skipped'].map(
    (wanted) => results.filter(({ outcome }) => outcome === wanted).length,
  );
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  process.exitCode = passed > 0 && failed === 0 ? 0 : 1;
}

function run(name) {
  const { args, needs } = nightlyJobs.get(name);
  if (needs !== undefined && process.env[needs] === undefined) {
    return { outcome: 'skipped', line: `${name} was skipped, because ${needs} is not set` };
  }
  console.log(`=== ${name}`);
  const startedMs = performance.now();
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] });
  const outcome = status === 0 ? 'passed' : 'failed';
  const line = `${name} ${outcome} after ${Math.round((performance.now() - startedMs) / 1000)} s`;
  console.log(`=== ${line}`);
  return { outcome, line };
}
