import { EventEmitter, once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { chaos } from '../../../src/cli/chaos/chaos.ts';
import type { ChaosFlags } from '../../../src/cli/chaos/options.ts';
import { shellLine } from '../../../src/cli/chaos/process-tree.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const home = mkdtempSync(join(tmpdir(), 'samsa chaos '));
afterAll(() => rmSync(home, { recursive: true, force: true }));
const init = join(home, 'orders.json');
writeFileSync(init, JSON.stringify({ topics: [{ name: 'orders', records: [{ key: 'first' }, { key: 'last' }] }] }));

const application = (...args: string[]) => [process.execPath, join(import.meta.dirname, 'application.mjs'), ...args];
const script = (code: string) => [process.execPath, '-e', code];

/** The application exits by itself, so no run depends on `--settle` or `--timeout`. */
async function run(command: string[], flags: ChaosFlags = {}, signals = new EventEmitter()) {
  const printed = { stdout: '', stderr: '' };
  const stream = (name: keyof typeof printed) => ({ write: (text: unknown) => (printed[name] += String(text)) });
  const host = { env: process.env, stdout: stream('stdout'), stderr: stream('stderr'), signals };
  const code = await chaos(command, { init, settle: NEVER_MS, timeout: NEVER_MS, ...flags }, host);
  return { code, ...printed };
}

test('a lost record fails with its cause and a replay command, as text and as JUnit XML', async () => {
  const junit = join(home, 'reports', 'chaos.xml');
  const { code, stdout } = await run(application('commits-first'), { junit });
  expect(code).toBe(1);
  expect(stdout).toContain('Missing:\n  invoices: first = {"item":"<tea>"}\n');
  expect(stdout).toContain('  OffsetCommit orders-0 at 1\n  -- SIGKILL\n');
  expect(stdout).toContain('commits before processing');
  expect(stdout).toContain(`samsa chaos --init ${shellLine([init])} `);
  expect(stdout).toContain(` --replay kill:after-commit:1 -- ${shellLine(application('commits-first'))}\n`);
  const xml = readFileSync(junit, 'utf8');
  expect(xml).toContain('tests="1" failures="1" errors="0"');
  expect(xml).toContain('<failure type="lost" message="1 record lost">');
  expect(xml).not.toContain('<tea>');
});

test("a topic counts as Kafka Streams' state only if it is named after the group and a store", async () => {
  const own = await run(application('commits-first', 'to=billing-changelog'));
  expect(own).toMatchObject({ code: 1, stdout: expect.stringContaining('Missing:\n  billing-changelog: first') });
  const state = await run(application('commits-first', 'to=billing-totals-changelog'));
  expect(state).toMatchObject({ code: 2, stderr: expect.stringContaining('there is nothing to compare') });
});

test('a duplicate is reported, and fails only with --exactly-once', async () => {
  const flags = { replay: 'kill:before-commit:1', json: true };
  const duplicates = [{ topic: 'invoices', key: 'first' }];
  const tolerant = await run(application('correct'), flags);
  expect([tolerant.code, JSON.parse(tolerant.stdout)]).toMatchObject([0, { status: 'passed', runs: [{ duplicates }] }]);
  const strict = await run(application('correct'), { ...flags, exactlyOnce: true });
  expect([strict.code, JSON.parse(strict.stdout)]).toMatchObject([
    1,
    { runs: [{ problem: 'duplicated', duplicates }] },
  ]);
});

test('output that varies between runs is not blamed on a fault, and the varying field is named', async () => {
  const { code, stderr } = await run(application('varies'));
  expect(code).toBe(2);
  expect(stderr).toContain('two runs without faults wrote different records');
  expect(stderr).toContain('--ignore value.pid\n');
});

const failing = shellLine(script('process.exit(3)'));

test.each<[string, string[], ChaosFlags, RegExp]>([
  [
    'crashes',
    script('console.error("no config"); process.exit(3)'),
    {},
    /exited with code 3 without any fault.*no config/s,
  ],
  ['never connects', script('0'), {}, /did not connect to 127\.0\.0\.1:\d+.*--port/],
  ['does not exist', [join(home, 'missing')], {}, /no such program|exited with code 1/],
  ['has an invalid init file', script('0'), { init: join(home, 'missing.yaml') }, /did not start.*missing\.yaml/],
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

test("an interruption stops the application's children too", async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const signals = new EventEmitter();
  const running = run(application('parent', String((server.address() as AddressInfo).port)), {}, signals);
  const [socket] = await once(server, 'connection');
  const closed = new Promise((resolve) =>
    socket
      .on('error', () => {})
      .on('close', resolve)
      .resume(),
  );
  signals.emit('SIGINT');
  expect((await running).code).toBe(130);
  await closed;
});
