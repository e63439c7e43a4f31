import { spawn, spawnSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { INJECT } from '../../../src/chaos/faults/faults.ts';
import { trialOf } from '../../../src/chaos/faults/plan.ts';
import type { ChaosFlags, Setup } from '../../../src/chaos/options.ts';
import { Descendants } from '../../../src/chaos/processes/descendants.ts';
import { HAS_SIGNALS, ProcessTree, shellLine } from '../../../src/chaos/processes/process-tree.ts';
import { establishReference } from '../../../src/chaos/reference/reference.ts';
import { Run } from '../../../src/chaos/run/run.ts';
import { chaos } from '../../../src/cli/chaos/chaos.ts';
import { launchBroker } from '../../../src/cli/chaos/launch-broker.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');
const home = mkdtempSync(join(tmpdir(), 'samsa chaos '));
afterAll(() => rmSync(home, { recursive: true, force: true }));
const init = join(home, 'orders.json');
const ORDERS = { topics: [{ name: 'orders', records: [{ key: 'first' }, { key: 'last' }] }] };
writeFileSync(init, JSON.stringify(ORDERS));
const DATABASE = join(home, 'database');

const LONG = { tags: ['long'] };

const application = (...args: string[]) => [process.execPath, join(import.meta.dirname, 'application.mjs'), ...args];
const script = (code: string) => [process.execPath, '-e', code];

/** The application exits by itself, so no run depends on `--settle` or `--timeout`. */
async function run(command: string[], flags: ChaosFlags = {}, signals = new EventEmitter()) {
  const exit = (code: number) => signals.emit('exit', code);
  const printed = { stdout: '', stderr: '' };
  const stream = (name: keyof typeof printed) => ({ write: (text: unknown) => (printed[name] += String(text)) });
  const env = { ...process.env, DATABASE, npm_command: 'exec' };
  const host = { env, stdout: stream('stdout'), stderr: stream('stderr'), signals: Object.assign(signals, { exit }) };
  const code = await chaos(
    command,
    { init, logs: home, settle: NEVER_MS, timeout: NEVER_MS, outage: NEVER_MS, ...flags },
    host,
  );
  return { code, ...printed };
}

test('a lost record fails with its cause and a replay command, as text and as JUnit XML', async () => {
  const junit = join(home, 'reports', 'chaos.xml');
  const { code, stdout } = await run(application('commits-first'), { junit });
  expect(code).toBe(1);
  expect(stdout).toContain('Missing:\n  invoices: first = {"item":"<tea>"}\n');
  expect(stdout).toContain('  OffsetCommit orders-0 at 1\n  -- SIGKILL\n');
  expect(stdout).toContain('commits before processing');
  expect(stdout).toContain(`npx samsa-kafka chaos --init ${shellLine([init])} `);
  expect(stdout).toContain(` --replay kill:after-commit:1 -- ${shellLine(application('commits-first'))}\n`);
  expect(stdout).toMatch(/\n1 run: 1 failed\.\n\n1 record lost .*\nReplay:\n[^\n]*\n$/s);
  const xml = readFileSync(junit, 'utf8');
  expect(xml).toContain('tests="1" failures="1" errors="0"');
  expect(xml).toContain('<failure type="lost" message="1 record lost">');
  expect(xml).not.toContain('<tea>');
  const journal = readFileSync(/logs:\n {2}(.*)/.exec(stdout)![1]!, 'utf8');
  expect(journal).toMatch(
    /Z app #1 starting\n.*input +orders-0 offset 0: first.*kafka +OffsetCommit.*chaos +restart.*app #2 starting\n/s,
  );
});

test("a topic counts as Kafka Streams' state only if it is named after the group and a store", LONG, async () => {
  const own = await run(application('commits-first', 'to=billing-changelog'));
  expect(own).toMatchObject({ code: 1, stdout: expect.stringContaining('Missing:\n  billing-changelog: first') });
  const state = await run(application('commits-first', 'to=billing-totals-changelog'));
  expect(state).toMatchObject({ code: 2, stderr: expect.stringContaining('there is nothing to compare') });
  expect(state.stderr).toContain('correct the input');
});

test('a duplicate is reported, and fails only with --exactly-once', LONG, async () => {
  const flags = { replay: 'kill:before-commit:1', runs: 1, json: true };
  const duplicates = [{ topic: 'invoices', key: 'first' }];
  const tolerant = await run(application('correct'), flags);
  expect([tolerant.code, JSON.parse(tolerant.stdout)]).toMatchObject([0, { status: 'passed', runs: [{ duplicates }] }]);
  const strict = await run(application('correct'), { ...flags, exactlyOnce: true });
  expect([strict.code, JSON.parse(strict.stdout)]).toMatchObject([
    1,
    { runs: [{ problem: 'duplicated', duplicates }] },
  ]);
});

const only = (replay: string): ChaosFlags => ({ replay: `${replay}:1`, runs: 1 });

test('a swallowed send error is found, and an application that exits on it passes', LONG, async () => {
  const flags = only('refuse-writes:before-produce');
  const { code, stdout } = await run(application('swallows'), flags);
  expect(code).toBe(1);
  expect(stdout).toMatch(/2 records lost.*A failed send is ignored/s);
  expect(await run(application('correct'), flags)).toMatchObject({ code: 0 });
});

test('a commit before any input does not count as the first commit', LONG, async () => {
  const { stdout } = await run(application('commits-first', 'idle-commit'), only('kill:after-commit'));
  expect(stdout).toContain('Missing:\n  invoices: first');
});

test('a failed record that the next commit skips is found', LONG, async () => {
  const flags = only('refuse-once:before-produce');
  const { stdout } = await run(application('skips'), flags);
  expect(stdout).toMatch(/1 record lost.*UNKNOWN_SERVER_ERROR.*A failed send is ignored/s);
  expect(await run(application('correct'), flags)).toMatchObject({ code: 0 });
});

test('an application that reads its retry topic from the latest offset is not blamed for that', LONG, async () => {
  const withRetries = join(home, 'retries.json');
  const { topics } = JSON.parse(readFileSync(init, 'utf8'));
  writeFileSync(withRetries, JSON.stringify({ topics: [...topics, { name: 'retries' }] }));
  const result = await run(application('retries'), { ...only('kill:after-commit'), init: withRetries });
  expect(result).toMatchObject({ code: 0 });
});

test('an application that starts at the latest offset gets its input, and is not blamed for that', LONG, async () => {
  expect(await run(application('correct', 'latest'), only('kill:before-produce'))).toMatchObject({ code: 0 });
  const { stdout } = await run(application('commits-first', 'latest'));
  expect(stdout).toContain('Missing:\n  invoices: first');
});

test('a new group gets a warning if it starts at the latest offset', LONG, async () => {
  const warning = /Warnings:.*crash before its first commit/s;
  expect(await run(application('correct', 'latest'), { runs: 1 })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(warning),
  });
  expect((await run(application('correct'), { runs: 1 })).stdout).not.toMatch(warning);
});

test.each([
  ['no-acks', 'refuse-writes:before-produce', 'uses acks=0'],
  ['random-group', 'kill:after-commit', 'Use a fixed group.id'],
])('the mistake of a %s application is named from its requests', LONG, async (behaviour, fault, mistake) => {
  const { stdout } = await run(application(behaviour), { ...only(fault), exactlyOnce: true });
  expect(stdout).toContain(mistake);
});

test('a handler that is silent for longer than the idle time needs no --settle', LONG, async () => {
  const result = await run(application('slow'), { ...only('kill:before-commit'), settle: 1000 });
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('is applied: 1 record duplicated\n') });
});

test('IDs and headers that vary between runs are ignored and named, but a whole value is not', LONG, async () => {
  expect(await run(application('varies'), only('kill:before-produce'))).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('without faults: headers.trace, value.runId\n'),
    stdout: expect.stringContaining('without faults: headers.trace in invoices, value.runId in invoices\n'),
  });
  const { code, stderr } = await run(application('varies-wholly'));
  expect(code).toBe(2);
  expect(stderr).toMatch(/two runs without faults wrote different records.*ignore: \[value in invoices = tea \*]/s);
});

const countsRuns = (): ChaosFlags => {
  writeFileSync(DATABASE, '');
  return { ...only('kill:before-produce'), before: shellLine(script("fs.appendFileSync(process.env.DATABASE, 'x')")) };
};

test('a field that changes only after the reference runs is not blamed on a fault', LONG, async () => {
  const result = await run(application('varies-later'), countsRuns());
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('without faults: value.time\n') });
});

test('the fields of Avro records are compared and ignored one by one', LONG, async () => {
  const fields = [
    { name: 'item', type: 'string' },
    { name: 'isOdd', type: 'boolean' },
  ];
  const schemas = [{ subject: 'invoices-value', schema: { type: 'record', name: 'Invoice', fields } }];
  const withSchema = join(home, 'avro.json');
  writeFileSync(withSchema, JSON.stringify({ ...JSON.parse(readFileSync(init, 'utf8')), schemas }));
  const asked = await run(application('avro'), { ...countsRuns(), init: withSchema });
  expect(asked).toMatchObject({ code: 2, stderr: expect.stringContaining('ignore: [value.isOdd in invoices]') });

  const ignore = ['value.odd', 'value.isOdd in invoices'];
  const { code, stderr } = await run(application('avro'), { ...countsRuns(), init: withSchema, ignore });
  expect(stderr).toContain('--ignore value.odd matches nothing');
  expect(code).toBe(0);
});

test('a job that exits at the end of its input gets all of it before it starts', LONG, async () => {
  const result = await run(application('correct', 'batch'), only('kill:before-commit'));
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('the reference has 2 records') });
});

test('a fault that is never injected is not a pass', LONG, async () => {
  const result = await run(application('correct', 'batch'), { replay: 'kill:after-commit:9', runs: 1 });
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining('the application was not tested') });
});

test('a pass says so if only --proxy could expose a background commit', LONG, async () => {
  const flags = { ...only('kill:before-produce'), check: shellLine(script('0')) };
  const gap = /Not tested:.*whether a background commit can precede the database write/s;
  expect((await run(application('commits-last'), flags)).stdout).toMatch(gap);
  expect((await run(application('correct'), flags)).stdout).not.toMatch(gap);
});

test('state that is left over from the previous run is not a pass', LONG, async () => {
  const { code, stderr } = await run(application('correct'), { state: ['echo tea'] });
  expect(code).toBe(2);
  expect(stderr).toMatch(/prints the same before and after the input.*\nbefore: /s);
});

test('the command finds a database write that is not idempotent, with --before and --check', { tags: ['long'] }, () => {
  const env = { ...process.env, DATABASE };
  const before = shellLine(script("fs.writeFileSync(process.env.DATABASE, '')"));
  const check = shellLine(script("assert.equal(fs.readFileSync(process.env.DATABASE, 'utf8'), 'first last ')"));
  const flags = ['--init', init, '--before', before, '--check', check, '--replay', 'kill:before-commit:1', '--json'];
  const limits = ['--logs', home, '--settle', `${NEVER_MS}ms`, '--timeout', `${NEVER_MS}ms`];
  const args = [MAIN, 'chaos', ...flags, ...limits, '--', ...application('appends')];
  const options = { env, encoding: 'utf8', timeout: POLL_TIMEOUT_MS } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
  expect(status, stderr).toBe(1);
  const { runs } = JSON.parse(stdout);
  expect(runs).toMatchObject([{ problem: 'check-failed' }]);
  expect(runs[0].checkLog.join('\n')).toContain('first first last ');
});

test('a check that also fails in the control is not blamed on a fault', LONG, async () => {
  const check = shellLine(script('assert.ok(fs.readFileSync(process.env.DATABASE).length <= 2)'));
  const { code, stderr } = await run(application('correct'), { ...countsRuns(), check });
  expect(code).toBe(2);
  expect(stderr).toMatch(/lasts as long as the failed one fails too.*--check exited with code 1/s);
});

const setupOf = (command: string[], clock = new SystemClock(), signal = new AbortController().signal): Setup => ({
  commands: [command],
  flags: { settle: NEVER_MS, timeout: NEVER_MS },
  init: ORDERS,
  directory: home,
  outageMs: NEVER_MS,
  statusIntervalMs: NEVER_MS,
  env: process.env,
  clock,
  signal,
  onProgress: () => {},
  saveJournal: async () => null,
  launchBroker,
  onOutput: () => {},
});

/** The whole input is there at the start. */
const AS_BATCH = {
  init: ORDERS,
  subscriptions: [],
  partitions: ['orders-0'],
  groups: ['billing'],
  isBatch: true,
  startupMs: 0,
  longestSilenceMs: 0,
};

test('an application that keeps running has finished once its offsets are committed, however slow the check is', () =>
  Run.of(setupOf(application('stays')), AS_BATCH, [], async (run) => {
    await run.start();
    expect(await run.timing.wait('a commit', () => run.isDrained(0))).toBe('done');
    expect([...run.history.offsets]).toEqual([['billing orders-0', 2]]);
    expect(await run.backlog(0)).toBeUndefined();
  }));

test('an application is killed the moment its fault fires, and not at the next poll', LONG, async () => {
  const reference = await establishReference(setupOf(application('correct')));
  const clock = new SystemClock();
  clock.after = () => ({ cancel: () => {} });
  const interruption = new AbortController();
  const { signal } = interruption;
  await Run.of(setupOf(application('correct'), clock, signal), AS_BATCH, [], async (run) => {
    const injected = INJECT.kill(run, trialOf(reference.profile, 'kill:before-commit:1'), reference);
    await vi.waitFor(() => expect(run.app.exit).toBeDefined(), POLL_TIMEOUT_MS);
    await run.refresh();
    expect([...run.history.writtenTopics, ...run.history.offsets]).toEqual(['invoices']);
    interruption.abort();
    await expect(injected).rejects.toBe(signal.reason);
  });
});

const failing = shellLine(script('process.exit(3)'));

test.each<[string, string[], ChaosFlags, RegExp]>([
  [
    'crashes',
    script('console.error("no config"); process.exit(3)'),
    {},
    /exited with code 3 without any fault.*no config/s,
  ],
  [
    'logs its error long before it exits',
    script('console.log("error: no config", "\\nbye".repeat(50)); process.exitCode = 3'),
    {},
    /no config.*bye/s,
  ],
  ['never connects', script('0'), {}, /did not connect to 127\.0\.0\.1:\d+.*--port/],
  ['connects elsewhere', script('console.log("localhost:9092 is down")'), {}, /\nport: 9092\n/],
  [
    'runs in a container',
    ['docker', 'run', '--name', 'shop', 'shop'],
    {},
    /\nsignal: docker kill -s \$CHAOS_SIGNAL shop\n/,
  ],
  ['runs under Gradle', ['./gradlew', 'bootRun'], {}, /\nsignal: pkill /],
  ['does not exist', [join(home, 'missing')], {}, /no such program|exited with code (1|9009) /],
  ['has an invalid init file', script('0'), { init: join(home, 'missing.yaml') }, /cannot read.*missing\.yaml/],
  ['has a failing --before', script('0'), { before: failing }, /--before exited with code 3/],
  [
    'fails its check without a fault',
    application('correct'),
    { check: failing },
    /--check exited with code 3 after a run without/,
  ],
])('an application that %s cannot be tested', async (_, command, flags, message) => {
  expect(await run(command, flags)).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
});

test('an application that reads none of its input is shown the findings and its last requests', async () => {
  const { code, stderr } = await run(application('short-session'));
  expect(code).toBe(2);
  expect(stderr).toMatch(/Its last requests:.*\n {2}JoinGroup \(INVALID_SESSION_TIMEOUT\)\n/s);
  expect(stderr).toMatch(/The broker found:\n.*INVALID_SESSION_TIMEOUT.*\[request-failed]/);
});

test('without a terminal, a run reports what it is waiting for every 30 s', async () => {
  const after = vi.spyOn(SystemClock.prototype, 'after');
  onTestFinished(() => after.mockRestore());
  await run(script('0'), { before: failing });
  const delays = after.mock.calls.map(([delayMs]) => delayMs);
  expect(delays).toContain(30_000);
  expect(delays).not.toContain(10_000);
});

/** Accepts the connection of the application's child, which ends when either side closes it. */
async function listenForChild() {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const child = once(server, 'connection').then(([socket]: Socket[]) => {
    onTestFinished(() => void socket!.destroy());
    const closed = new Promise((resolve) => socket!.on('error', () => {}).on('close', resolve));
    return { socket: socket!.setEncoding('utf8').resume(), closed };
  });
  return { port: String((server.address() as AddressInfo).port), child };
}

test.each(['parent', 'detaching-parent'])(
  'an interruption stops the child of a %s, and writes the reports',
  async (parent) => {
    const { port, child } = await listenForChild();
    const signals = new EventEmitter();
    const junit = join(home, `${parent}.xml`);
    const running = run(application(parent, port), { junit, json: true }, signals);
    const { closed } = await child;
    signals.emit('SIGINT');
    const { code, stdout } = await running;
    expect([code, JSON.parse(stdout).status]).toEqual([130, 'incomplete']);
    expect(readFileSync(junit, 'utf8')).toMatch(/errors="1".*name="incomplete"/s);
    await closed;
  },
);

test('a forwarded copy of a signal is ignored, but a second signal exits immediately', async () => {
  const signals = new EventEmitter();
  const exits: number[] = [];
  signals.on('exit', (code) => exits.push(code));
  const running = run(script(''), {}, signals);

  signals.emit('SIGINT');
  signals.emit('SIGINT');
  expect(exits).toEqual([]);
  signals.emit('SIGTERM');
  expect(exits).toEqual([143]);
  await running;
});

describe.runIf(HAS_SIGNALS)('a process tree', () => {
  const start = (command: string[], clock?: SystemClock) => ProcessTree.start(command, setupOf(command, clock));

  test("does not include a process that has been given the root's ID", async () => {
    const other = spawn(process.execPath, ['-e', 'process.stdin.resume()'], { detached: true });
    onTestFinished(() => void other.kill('SIGKILL'));
    await once(other, 'spawn');
    expect(new Descendants(other.pid!).groups(false)).toEqual([other.pid]);
    const ofExitedRoot = new Descendants(other.pid!);
    expect(ofExitedRoot.groups(true)).toEqual([]);
    expect(ofExitedRoot.ownsRootId).toBe(false);
  });

  test.each(['redirecting-parent', 'detaching-parent'])('lets the child of a %s shut down', async (parent) => {
    const { port, child } = await listenForChild();
    const tree = await start(application(parent, port));
    onTestFinished(() => tree.kill());
    const { socket, closed } = await child;
    const reply = () => Promise.race([once(socket, 'data').then(String), closed]);
    tree.signal('SIGTERM');
    expect(await reply()).toBe('SIGTERM');
    // The parent dies at once. Each exchange takes an iteration of the event loop, in which the tree can notice that.
    for (let i = 0; i < 200; i++) {
      socket.write('alive');
      expect(await reply()).toBe('alive');
    }
    expect(tree.exit).toBeUndefined();
    await tree.kill();
    await closed;
  });

  test('reports a process that has left it and keeps running', async () => {
    const { port, child } = await listenForChild();
    const clock = new SystemClock();
    const tree = await start(application('daemon-parent', port), clock);
    await child;
    // Nothing can end the daemon, so there is no need to wait for it.
    clock.after = (_, callback) => new SystemClock().after(0, callback);
    await expect(tree.kill()).rejects.toThrow('survived SIGKILL');
  });

  test('leaves its signals to --signal', async () => {
    const { port, child } = await listenForChild();
    const command = `echo $$ > pid; exec ${shellLine(application('child', port))}`;
    const signalCommand = 'echo $CHAOS_SIGNAL >> signals; kill -$CHAOS_SIGNAL $(cat pid)';
    const tree = await ProcessTree.start(command, { ...setupOf([]), signalCommand });
    await child;
    tree.signal('SIGSTOP');
    await tree.kill();
    expect(readFileSync(join(home, 'signals'), 'utf8')).toMatch(/^STOP\nKILL\n/);
  });

  test('is killed if samsa is', async () => {
    const { port, child } = await listenForChild();
    const args = [MAIN, 'chaos', '--verbose', '--timeout', `${NEVER_MS}ms`, '--', ...application('parent', port)];
    const samsa = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    // Samsa starts its watchdog before it reads the application's output.
    await new Promise((resolve) =>
      samsa.stderr.on('data', (text) => String(text).includes('started') && resolve(text)),
    );
    const { closed } = await child;
    samsa.kill('SIGKILL');
    await closed;
  });
});
