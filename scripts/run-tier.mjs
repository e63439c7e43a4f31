/**
 * `npm run test:release` and `npm run test:nightly`: runs the jobs of a tier (`test/tiers.mjs`), each with its own log in
 * `.cache/tiers/`. Ends with `N passed, N failed, N skipped`, which counts jobs. The release tier does not repeat a job
 * that has passed on the same code, so running it again resumes it.
 *
 *   NAME …               selects jobs by name, or by kind: `gate`, `simulation`, `disk`, `compat`
 *   --shard INDEX/COUNT  runs one part of the selected jobs, such as `2/8`
 *   --list               prints the selected jobs without running them
 *   --again              also runs the jobs that have passed
 *   --parallel N         how many jobs run side by side, unless one must run alone (2)
 *   --limit MINUTES      after how long a job counts as hung
 */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root, stop } from './common/project.mjs';
import { inShard, tiers } from './test/tiers.mjs';

/** @typedef {'passed' | 'failed' | 'skipped'} Outcome */

/** @import { Job } from './test/tiers.mjs' */

/** Changes to these files keep earlier results valid. The recipes are programs, so they count as code. */
const DOCS = /\.md$|^docs\/(?!recipes\/)/;
/** How long the processes of a stopped job have to remove their mounts, namespaces and containers. */
const GRACE_MS = 10_000;

const {
  values: options,
  positionals: [tier, ...words],
} = parseArgs({
  options: {
    shard: { type: 'string', default: '1/1' },
    list: { type: 'boolean', default: false },
    again: { type: 'boolean', default: false },
    parallel: { type: 'string', default: '2' },
    limit: { type: 'string' },
  },
  allowPositionals: true,
});
if (tier !== 'release' && tier !== 'nightly') stop('the tier must be release or nightly.');
const { jobs: all, limitMinutes, isResumable } = tiers[tier];
/** @type {(job: Job, word: string) => boolean} */
const matches = ({ name }, word) => name === word || name.startsWith(`${word}:`);
const unknown = words.find((word) => !all.some((job) => matches(job, word)));
if (unknown !== undefined) stop(`there is no job ${unknown}. \`npm run test:${tier} -- --list\` prints the jobs.`);
if (!(Number(options.parallel) >= 1)) stop('--parallel must be at least 1.');
const selected = all.filter((job) => words.length === 0 || words.some((word) => matches(job, word)));
const jobs = inShard(selected, options.shard);
const directory = join(root, '.cache', 'tiers', tier);
const interruption = new AbortController();

if (options.list) {
  const width = Math.max(...jobs.map(({ name }) => name.length));
  for (const { name, command } of jobs) console.log(`${name.padEnd(width)}  ${command}`);
} else {
  mkdirSync(directory, { recursive: true });
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interruption.abort());
  const { passed, failed, skipped } = await runAll();
  if (interruption.signal.aborted) stop(`interrupted.${isResumable ? ' Run the same command to resume.' : ''}`);
  console.log(['=== summary', ...skipped, ...failed].join('\n'));
  console.log(`${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`);
  process.exitCode = passed.length > 0 && failed.length === 0 ? 0 : 1;
}

/** Returns a line for each job, grouped by outcome. */
async function runAll() {
  const code = hashOfCode();
  /** @type {Record<Outcome, string[]>} */
  const lines = { passed: [], failed: [], skipped: [] };
  /** @param {Job[]} queue */
  const drain = async (queue) => {
    for (let job = queue.shift(); job !== undefined && !interruption.signal.aborted; job = queue.shift()) {
      const [outcome, details] = await resultOf(job, code);
      lines[outcome].push(`${job.name} ${outcome} ${details}`);
      console.log(`[${Object.values(lines).flat().length}/${jobs.length}] ${lines[outcome].at(-1)}`);
    }
  };
  await drain(jobs.filter(({ isAlone }) => isAlone));
  const others = jobs.filter(({ isAlone }) => !isAlone);
  await Promise.all(Array.from({ length: Number(options.parallel) }, () => drain(others)));
  return lines;
}

/**
 * @param {Job} job
 * @param {string} code
 * @returns {Promise<[outcome: Outcome, details: string]>}
 */
async function resultOf({ name, command, needs }, code) {
  if (needs !== undefined && process.env[needs] === undefined) return ['skipped', `because ${needs} is not set`];
  const base = join(directory, name.replace(':', '-'));
  const log = `${base}.log`;
  const stamp = `${base}.passed`;
  if (!options.again && existsSync(stamp) && readFileSync(stamp, 'utf8') === code) return ['passed', 'earlier'];
  rmSync(stamp, { force: true });
  console.log(`=== ${name}`);
  const startedMs = performance.now();
  const problem = await run(command, log);
  const after = `after ${Math.round((performance.now() - startedMs) / 1000)} s`;
  if (problem !== undefined) {
    // A CI machine's files are gone by the time somebody reads its output.
    if (process.env.CI) console.log(readFileSync(log, 'utf8'));
    return ['failed', `${after}: ${problem}; see ${log}`];
  }
  if (hashOfCode() !== code) {
    interruption.abort();
    return ['failed', `${after}: the code changed during the run`];
  }
  if (isResumable) writeFileSync(stamp, code);
  return ['passed', after];
}

/**
 * Resolves with the reason why the command failed, or `undefined` if it passed.
 * @param {string} command
 * @param {string} log
 */
async function run(command, log) {
  const { environment, args } = parsed(command);
  const output = openSync(log, 'w');
  const env = { ...process.env, NO_COLOR: '1', ...environment };
  const child = spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', output, output] });
  closeSync(output);
  const limitMs = Number(options.limit ?? limitMinutes) * 60_000;
  const ended = await Promise.race([
    once(child, 'exit', { signal: interruption.signal }).catch(() => undefined),
    sleep(limitMs, undefined, { ref: false }),
  ]);
  if (ended !== undefined) return ended[0] === 0 ? undefined : (ended[1] ?? `exit code ${ended[0]}`);
  if (child.pid !== undefined) await killTree(child.pid);
  return interruption.signal.aborted ? 'interrupted' : 'timed out';
}

/**
 * Splits a line of the form `NAME=value … argument …` into environment variables and arguments.
 * @param {string} line
 */
function parsed(line) {
  const words = line.split(' ').filter(Boolean);
  /** @param {string} word */
  const isVariable = (word) => /^[A-Z_]+=/.test(word);
  return {
    environment: Object.fromEntries(words.filter(isVariable).map((word) => word.split(/=(.*)/s, 2))),
    args: words.filter((word) => !isVariable(word)),
  };
}

/**
 * Stops a process and its descendants, some of which have process groups of their own.
 * @param {number} pid
 */
async function killTree(pid) {
  const rows = [...outputOf('ps', '-A', '-o', 'pid,ppid').matchAll(/(\d+) +(\d+)/g)];
  let pids = [pid];
  for (const parent of pids) pids.push(...rows.filter((row) => Number(row[2]) === parent).map((row) => Number(row[1])));
  /** @param {NodeJS.Signals | 0} signal */
  const send = (signal) => {
    pids = pids.filter((each) => {
      try {
        return process.kill(each, signal);
      } catch {
        return false; // The process has exited.
      }
    });
  };
  send('SIGTERM');
  for (const endMs = Date.now() + GRACE_MS; pids.length > 0 && Date.now() < endMs; send(0)) await sleep(100);
  send('SIGKILL');
}

/** Identifies the Node version and the working tree, including uncommitted changes but without the docs. */
function hashOfCode() {
  if (!isResumable) return '';
  const hash = createHash('sha256').update(process.version);
  for (const path of outputOf('git', 'ls-files', '-co', '--exclude-standard', '-z').split('\0').sort()) {
    const isCode = !DOCS.test(path) && statSync(join(root, path), { throwIfNoEntry: false })?.isFile();
    if (isCode) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)));
  }
  return hash.digest('hex');
}

/**
 * @param {string} command
 * @param {string[]} args
 */
function outputOf(command, ...args) {
  return execFileSync(command, args, { cwd: root, encoding: 'utf8', maxBuffer: Infinity });
}
