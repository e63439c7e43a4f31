/**
 * `npm run test:affected -- BASE`, `npm run test:release` and `npm run test:nightly`: runs the jobs of a tier
 * (`test/tiers.mjs`), each with its own log in `.cache/tiers/`. Ends with the jobs that did not run or failed, and
 * `N passed, N failed, N not run`. Exits with 1 if a job failed, and otherwise with 2 if one did not run. Only the
 * nightly tier repeats a job that has passed on the same code, so running another tier again resumes it.
 *
 *   NAME …               selects jobs by name, or by kind: `gate`, `slow`, `simulation`, `disk`, `compat`
 *   --shard INDEX/COUNT  runs one part of the selected jobs, such as `2/8`
 *   --list               prints the selected jobs without running them
 *   --again              also runs the jobs that have passed
 *   --bail               starts no job after a failure
 *   --budget MINUTES     starts no job that is expected to end later than this
 *   --parallel N         how many jobs run side by side, unless one must run alone (2)
 *   --limit MINUTES      after how long a job counts as hung
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root, stop } from './common/project.mjs';
import { entriesAffectedBy } from './test/affected.mjs';
import { isOptional, unmetNeeds } from './test/needs.mjs';
import { affectedJobs, inShard, nightlyJobs, releaseJobs } from './test/tiers.mjs';
import { changedSince, hashOfTree } from './test/working-tree.mjs';

/** @import { Job } from './test/tiers.mjs' */

/** @typedef {{ outcome: 'passed' | 'failed' | 'not run', details: string }} Result */

/** Changes to these files keep the release tier's results valid. The recipes are programs, so they count as code. */
const DOCS = /\.md$|^docs\/(?!recipes\/)/;
/** How long the processes of a stopped job have to remove their mounts, namespaces and containers. */
const GRACE_MS = 10_000;

const {
  values: options,
  positionals: [tierName = '', ...words],
} = parseArgs({
  options: {
    shard: { type: 'string', default: '1/1' },
    list: { type: 'boolean', default: false },
    again: { type: 'boolean', default: false },
    bail: { type: 'boolean', default: false },
    budget: { type: 'string', default: 'Infinity' },
    parallel: { type: 'string', default: '2' },
    limit: { type: 'string' },
  },
  allowPositionals: true,
});
if (!(Number(options.parallel) >= 1)) stop('--parallel must be at least 1.');
if (!(Number(options.budget) > 0)) stop('--budget must be a number of minutes, such as 15.');
const base = tierName === 'affected' ? words.shift() : undefined;

/**
 * A job that takes longer than `limitMinutes` counts as hung. A job that has passed is not repeated while `hashOfCode`
 * returns the same.
 * @type {Record<string, { jobs: () => Job[], limitMinutes: number, hashOfCode?: () => string }>}
 */
const TIERS = {
  affected: { jobs: jobsOfChanges, limitMinutes: 45, hashOfCode: () => hashOfTree() },
  release: { jobs: releaseJobs, limitMinutes: 45, hashOfCode: () => hashOfTree(DOCS) },
  nightly: { jobs: nightlyJobs, limitMinutes: 180 },
};
const tier = TIERS[tierName] ?? stop('the tier must be affected, release or nightly.');
const jobs = inShard(named(tier.jobs()), options.shard);
const directory = join(root, '.cache', 'tiers', tierName);
const code = tier.hashOfCode?.();
const interruption = new AbortController();
/** @type {Map<Job, Result>} */
const results = new Map();
const deadlineMs = performance.now() + Number(options.budget) * 60_000;

if (tierName === 'affected') printPlan();
else if (options.list) for (const { name, command } of jobs) console.log(name.padEnd(36), command);

if (!options.list) {
  mkdirSync(directory, { recursive: true });
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interruption.abort());
  await drain(jobs.filter(({ isAlone }) => isAlone));
  const others = jobs.filter(({ isAlone }) => !isAlone);
  await Promise.all(Array.from({ length: Number(options.parallel) }, () => drain(others)));
  summarize();
}

function jobsOfChanges() {
  if (base === undefined) stop('name the commit to compare with: `npm run test:affected -- main`.');
  const files = changedSince(base);
  const affected = files.map(entriesAffectedBy);
  console.log(`Files changed since ${base}: ${files.length}`);
  for (const [at, file] of files.entries()) if (affected[at]?.length === 0) console.log(`  ${file} selects nothing`);
  return affectedJobs([...new Set(affected.flat())]);
}

/**
 * Returns the jobs that the command line names, or all of them.
 * @param {Job[]} all
 */
function named(all) {
  /** @type {(job: Job, word: string) => boolean} */
  const matches = ({ name }, word) => name === word || name.startsWith(`${word}:`);
  const unknown = words.find((word) => !all.some((job) => matches(job, word)));
  if (unknown !== undefined) stop(`there is no job ${unknown} in this run. --list prints the jobs.`);
  return all.filter((job) => words.length === 0 || words.some((word) => matches(job, word)));
}

/** Prints each job with its estimate, and the time at which it is expected to end. */
function printPlan() {
  let totalSeconds = 0;
  /** @param {number} seconds */
  const minutes = (seconds) => `${(seconds / 60).toFixed(1)} min`;
  console.log('=== plan');
  for (const job of jobs) {
    const { name, seconds = 0, needs } = job;
    const isOverBudget = totalSeconds + seconds > Number(options.budget) * 60;
    const note = hasPassed(job)
      ? 'passed earlier'
      : (unmetNeeds(needs) ?? (isOverBudget ? 'over the budget' : undefined));
    if (note === undefined) totalSeconds += seconds;
    console.log(name.padEnd(36), `${seconds} s`.padStart(6), ` ${note ?? `done at ${minutes(totalSeconds)}`}`);
  }
  console.log(`Expected time: ${minutes(totalSeconds)} on two idle cores`);
}

/** @param {Job[]} queue */
async function drain(queue) {
  for (let job = queue.shift(); job !== undefined; job = queue.shift()) {
    const result = await resultOf(job);
    results.set(job, result);
    if (result.outcome !== 'not run') console.log(`[${results.size}/${jobs.length}] ${lineOf(job)}`);
  }
}

function summarize() {
  const passed = jobsThat('passed');
  const failed = jobsThat('failed');
  const notRun = jobsThat('not run');
  console.log(['=== summary', ...notRun.map(lineOf), ...failed.map(lineOf)].join('\n'));
  if (interruption.signal.aborted && code !== undefined) console.log('Run the same command to resume.');
  console.log(`${passed.length} passed, ${failed.length} failed, ${notRun.length} not run`);

  // A change may affect nothing, but another tier has to run something.
  const isEmpty = passed.length === 0 && tierName !== 'affected';
  if (failed.length > 0) process.exitCode = 1;
  else if (isEmpty || notRun.some(({ needs }) => !isOptional(needs))) process.exitCode = 2;
}

/** @param {Result['outcome']} outcome */
function jobsThat(outcome) {
  return jobs.filter((job) => results.get(job)?.outcome === outcome);
}

/** @param {Job} job */
function lineOf(job) {
  const result = results.get(job);
  return `${job.name} ${result?.outcome} ${result?.details}`;
}

/** @type {(job: Job, extension: 'log' | 'passed') => string} */
function fileOf({ name }, extension) {
  return join(directory, `${name.replace(':', '-')}.${extension}`);
}

/** @param {Job} job */
function hasPassed(job) {
  const stamp = fileOf(job, 'passed');
  return !options.again && existsSync(stamp) && readFileSync(stamp, 'utf8') === code;
}

/** @param {Job} job */
function reasonNotToRun({ needs, seconds = 0 }) {
  const unmet = unmetNeeds(needs);
  if (unmet !== undefined) return unmet;
  if (interruption.signal.aborted) return 'the run was interrupted';
  if (options.bail && jobsThat('failed').length > 0) return 'an earlier job failed';
  if (performance.now() + seconds * 1000 > deadlineMs) return 'it would exceed the budget';
  return undefined;
}

/**
 * @param {Job} job
 * @returns {Promise<Result>}
 */
async function resultOf(job) {
  if (hasPassed(job)) return { outcome: 'passed', details: 'earlier' };
  const reason = reasonNotToRun(job);
  if (reason !== undefined) return { outcome: 'not run', details: `because ${reason}` };

  const log = fileOf(job, 'log');
  const stamp = fileOf(job, 'passed');
  rmSync(stamp, { force: true });
  console.log(`=== ${job.name}`);
  const startedMs = performance.now();
  const problem = await run(job.command, log);
  const estimate = job.seconds === undefined ? '' : ` (estimate: ${job.seconds} s)`;
  const after = `after ${Math.round((performance.now() - startedMs) / 1000)} s${estimate}`;

  if (problem !== undefined && interruption.signal.aborted) {
    return { outcome: 'not run', details: 'to its end, because the run was interrupted' };
  }
  if (problem !== undefined) {
    // A CI machine's files are gone by the time somebody reads its output.
    if (process.env.CI) console.log(readFileSync(log, 'utf8'));
    return { outcome: 'failed', details: `${after}: ${problem}; see ${log}` };
  }
  if (tier.hashOfCode?.() !== code) {
    interruption.abort();
    return { outcome: 'failed', details: `${after}: the code changed during the run` };
  }
  if (code !== undefined) writeFileSync(stamp, code);
  return { outcome: 'passed', details: after };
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
  const limitMs = Number(options.limit ?? tier.limitMinutes) * 60_000;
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
  const rows = [...execFileSync('ps', ['-A', '-o', 'pid,ppid'], { encoding: 'utf8' }).matchAll(/(\d+) +(\d+)/g)];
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
