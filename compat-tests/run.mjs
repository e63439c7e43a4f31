/**
 * `npm run test:compat`: runs unmodified third-party clients against the built broker. Then each client writes every
 * codec, and every other client reads it. Without names, it runs the gate tier. Ends with `N passed, N failed`.
 *
 *   NAME …                selects suites, as does `--only NAME,NAME`; `list` prints all
 *   --full                runs the full version of suites that CI shortens
 *   --short               runs the short version of nightly suites, as `npm run test:release` does
 *   -- ARGUMENT …         arguments for the programs of these suites
 *   --against HOST:PORT   uses a running broker (Apache Kafka, to validate the suites)
 */
import { execFile, spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { parseArgs, promisify } from 'node:util';
import { ensureBuilt, ensureInstalled } from '../scripts/bootstrap.mjs';
import { parsed, suites } from './suites.mjs';
import { respondsToApiVersions, startSamsa } from './harness/broker.mjs';
import { lockedByOneAtATime } from './comparison/data-directory/lock.mjs';
import { startAndStopByNpm } from './packaging/npm-start.mjs';
import { folder, newestLtsNode } from './harness/tools.mjs';

/**
 * The two Go clients are listed first and last so that they are not built at the same time. sarama can then reuse the
 * standard library that was compiled for franz-go.
 */
const clients = ['franz-go', 'java', 'kafkajs', 'librdkafka', 'kafka-python', 'aiokafka', 'platformatic', 'sarama'];
/** Suites that need the broker to be started in a nonstandard way. */
const special = {
  'node-lts': { does: 'the broker on the newest LTS version of Node', run: smokeOnNewestLts },
  tls: { does: 'kafkajs over TLS, with server and client certificates', run: overTls },
  lock: {
    does: 'Samsa and Apache Kafka lock each other out of a log directory',
    run: () =>
      scenario(
        'lock: neither Samsa nor Apache Kafka can use a log directory that the other has locked',
        lockedByOneAtATime,
      ),
  },
};
const descriptions = {
  ...Object.fromEntries(clients.map((name) => [name, 'the scenarios for this client'])),
  matrix: 'every codec of every client, read by every client',
  'npm-start': '`npm start` serves requests, and stops when npm is stopped',
  ...Object.fromEntries(
    Object.entries({ ...special, ...suites }).map(([name, { does, tier }]) => [
      name,
      tier === 'nightly' ? `(nightly) ${does}` : does,
    ]),
  ),
};
/**
 * The timeout for a suite's shortened CI version: three times the duration of the slowest one. A suite that exceeds it
 * is considered hung.
 */
const shortLimitMs = 600_000;

const separator = process.argv.indexOf('--');
const passedOn = separator === -1 ? [] : process.argv.slice(separator + 1);
const { values: options, positionals } = parseArgs({
  args: process.argv.slice(2, separator === -1 ? undefined : separator),
  options: {
    against: { type: 'string' },
    only: { type: 'string' },
    full: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});
const named = [...positionals, ...(options.only?.split(',') ?? [])];
const unknown = named.find((name) => !Object.hasOwn(descriptions, name));
if (unknown !== undefined) {
  const width = Math.max(...Object.keys(descriptions).map((name) => name.length));
  if (unknown !== 'list') console.log(`There is no suite ${unknown}. The suites are:`);
  for (const [name, does] of Object.entries(descriptions)) console.log(`  ${name.padEnd(width)}  ${does}`);
  process.exit(unknown === 'list' ? 0 : 1);
}
if (passedOn.length > 0 && named.length === 0) throw new Error('name the suite that gets the arguments after --');
const isWanted = (name) => named.length === 0 || named.includes(name);

// Apache Kafka responds to CreateTopics before the partitions are ready. The test clients are therefore allowed to
// retry against Apache Kafka, but not against Samsa.
const clientEnvironment = { ...process.env, COMPAT_EVENTUAL: options.against === undefined ? '' : '1' };
let passed = 0;
/** The failed scenarios, each formatted as `SUITE: SCENARIO: reason`. */
const failures = [];
ensureInstalled();
await ensureBuilt();

const startedAt = Date.now();
/** Each client's command and codecs. A client that failed to install is omitted, and counts as a failure. */
const installed = new Map();
await inParallel(
  clients
    .filter((name) => isWanted(name) || isWanted('matrix'))
    .map((name) => () => scenario(`${name}: the client installs successfully`, () => install(name))),
);
console.log(`# client installation took ${seconds()} s`);

const jobs = [];
if (options.against === undefined) {
  if (isWanted('npm-start'))
    await scenario('npm start: the broker serves requests, and exits when npm is stopped', startAndStopByNpm);
  for (const [name, suite] of Object.entries(suites)) {
    if (named.length === 0 ? suite.tier !== 'gate' : !named.includes(name)) continue;
    const run = () => runPrograms(name, suite);
    if (suite.isAlone || options.full) await run();
    else jobs.push(run);
  }
  for (const [name, { run }] of Object.entries(special)) if (isWanted(name)) jobs.push(run);
}
for (const [name, suite] of installed) if (isWanted(name)) jobs.push(() => runSuite(name, suite));
await inParallel(jobs);
if (isWanted('matrix')) await withBroker('matrix', runMatrix);

console.log(`# done after ${seconds()} s`);
console.log(`${passed} passed, ${failures.length} failed`);
process.exitCode = failures.length === 0 && passed > 0 ? 0 : 1;

/**
 * Installs a client in a child process. The installers are synchronous, so they can run in parallel only in separate
 * processes.
 */
async function install(name) {
  const { default: suite } = await import(`./${name}/suite.mjs`);
  const { stdout } = await promisify(execFile)(process.execPath, [folder('harness', 'install.mjs'), name]);
  installed.set(name, { ...suite, command: JSON.parse(stdout) });
}

async function runSuite(name, suite) {
  await withBroker(name, async (address) => {
    await runClient(name, suite.command, ['suite', address]);
    for (const [tool, work] of Object.entries(suite.tools ?? {})) {
      await scenario(`${name}: ${tool}`, () => work(address));
    }
  });
}

/** Runs a suite from `suites.mjs`. */
async function runPrograms(name, { tier, programs, args: full = '', short = full }) {
  const isInGate = tier === 'gate' && !options.full;
  const { environment, args } = parsed(isInGate || options.short ? short : full);
  const how = {
    env: { ...environment, ...clientEnvironment },
    limitMs: isInGate ? shortLimitMs : 0,
    isVerbose: !isInGate,
  };
  for (const program of programs)
    await runClient(name, [process.execPath, folder(program)], [...args, ...passedOn], how);
}

/** Runs the kafkajs scenarios over mutual TLS. */
async function overTls() {
  const { default: kafkajs } = await import('./clients/kafkajs/suite.mjs');
  const { tlsListener } = await import('./harness/tls.mjs');
  const { address, how, environment, remove } = await tlsListener();
  await withBroker(
    'tls',
    () => runClient('tls', kafkajs.install(), ['suite', address], { env: { ...clientEnvironment, ...environment } }),
    how,
  );
  remove();
}

/** Runs the broker on the latest Node LTS, and kafkajs on the current Node. */
async function smokeOnNewestLts() {
  await scenario('node-lts: the latest Node LTS release installs successfully', async () => newestLtsNode());
  const { default: kafkajs } = await import('./clients/kafkajs/suite.mjs');
  await withBroker('node-lts', (address) => runClient('node-lts', kafkajs.install(), ['suite', address]), {
    node: newestLtsNode(),
  });
}

/** Each client writes with every codec it supports, and every client reads all of the results. */
async function runMatrix(address) {
  const topics = [];
  await inParallel(
    [...installed].map(([name, suite]) => async () => {
      const own = suite.codecs.map((codec) => `matrix.${name}.${codec}`);
      topics.push(...own);
      await runClient('matrix', suite.command, ['produce', address, ...own]);
    }),
  );
  await inParallel(
    [...installed].map(
      ([name, suite]) =>
        () =>
          runClient(`matrix: ${name}`, suite.command, ['consume', address, ...topics]),
    ),
  );
}

/** Runs `work` with a new broker, or with the one given by --against. */
async function withBroker(name, work, how = {}) {
  if (options.against !== undefined) {
    const [host, port] = options.against.split(':');
    if (!(await respondsToApiVersions(Number(port), host))) throw new Error(`no broker responds at ${options.against}`);
    await work(options.against);
    return;
  }
  let broker;
  await scenario(`${name}: broker starts`, async () => {
    broker = await startSamsa(how);
    console.log(`# ${name}: broker ready after ${broker.readyMs.toFixed(0)} ms`);
  });
  if (broker === undefined) return;
  await scenario(`${name}: the suite runs to completion`, () => work(broker.address), { quiet: true });
  // Other suites run concurrently, so check only this suite's failures.
  if (failures.some((failure) => failure.startsWith(`${name}: `))) {
    console.log(`# ${name}: the broker's log ends with\n${broker.log().slice(-20_000)}`);
  }
  await scenario(`${name}: broker stops cleanly`, () => broker.stop());
}

/**
 * Runs a client program and counts its `ok …` and `not ok …` lines. A program that prints no such line fails, whatever
 * its exit code. Any other output is printed when the program fails, or immediately if `isVerbose` is set.
 */
function runClient(name, [command, ...first], args, how = {}) {
  const { env = clientEnvironment, limitMs = shortLimitMs, isVerbose = false } = how;
  return new Promise((resolve) => {
    const child = spawn(command, [...first, ...args], { stdio: ['ignore', 'pipe', 'pipe'], env });
    const errors = [];
    const notes = [];
    const startedHere = Date.now();
    let counted = 0;
    let failedHere = 0;
    const timer = limitMs && setTimeout(() => child.kill('SIGKILL'), limitMs);
    child.stderr.on('data', (chunk) => errors.push(chunk));
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [, not, what] = /^(not )?ok (.*)$/.exec(line) ?? [];
      if (what === undefined) {
        if (isVerbose) console.log(line);
        else notes.push(line);
        return;
      }
      counted += 1;
      if (not !== undefined) failedHere += 1;
      count(not === undefined, `${name}: ${what}`);
    });
    child.on('error', (error) => errors.push(Buffer.from(String(error))));
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (counted === 0 || (code !== 0 && failedHere === 0)) {
        count(false, `${name}: ended with ${signal ?? `exit code ${code}`} after ${counted} scenarios`);
        failedHere += 1;
      }
      if (failedHere > 0) console.log([...notes, Buffer.concat(errors)].join('\n').slice(-8000));
      console.log(`# ${name} took ${((Date.now() - startedHere) / 1000).toFixed(0)} s`);
      resolve();
    });
  });
}

async function scenario(name, work, { quiet = false } = {}) {
  try {
    await work();
    if (!quiet) count(true, name);
  } catch (error) {
    count(false, `${name}: ${error?.stack ?? error}`);
  }
}

function count(succeeded, what) {
  if (succeeded) passed += 1;
  else failures.push(what);
  console.log(`${succeeded ? 'ok' : 'not ok'} ${what}`);
}

/** Runs one suite per CPU core at a time, but always at least two, because suites spend most of their time waiting. */
async function inParallel(jobs) {
  const queue = [...jobs];
  const worker = async () => {
    for (let job = queue.shift(); job !== undefined; job = queue.shift()) await job();
  };
  await Promise.all(Array.from({ length: Math.max(2, availableParallelism()) }, worker));
}

function seconds() {
  return ((Date.now() - startedAt) / 1000).toFixed(0);
}
