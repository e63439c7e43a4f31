/**
 * `samsa chaos` must find every planted bug with no hint about the fault, and pass every corrected application.
 *
 *   --only bugs,fixed,streams   the parts to run
 *   --clients NAME,…  --designs NAME,…
 *   --replays N                 how often each printed replay command runs; 9 in 10 must reproduce the failure
 *   --runs N                    the runs with a fault for each corrected application (default: every kind of fault)
 *   --protocol consumer         the group protocol of librdkafka and Java; `streams` for Kafka Streams
 *   --brokers N                 runs a cluster
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { folder } from '../../harness/install.ts';
import { step } from '../../harness/wait.ts';
import { clients, designs, ORDERS, streams } from './applications.mjs';

const text = (fallback) => ({ type: 'string', ...(fallback !== undefined && { default: fallback }) });
const { values: options } = parseArgs({
  options: {
    only: text('bugs,fixed,streams'),
    clients: text(Object.keys(clients).join()),
    designs: text(Object.keys(designs).join()),
    replays: text('10'),
    runs: text(),
    protocol: text(),
    brokers: text(),
  },
});

const home = mkdtempSync(join(tmpdir(), 'samsa-chaos-'));
const env = {
  ...process.env,
  DATABASE: join(home, 'database'),
  NODE: process.execPath,
  MAIN: join(root, 'dist', 'cli', 'main.js'),
  ...(options.protocol !== undefined && { GROUP_PROTOCOL: options.protocol }),
};
const RESET = ['--before', 'rm -rf "$DATABASE" && mkdir "$DATABASE"'];
const JUDGES = {
  check: [
    ...RESET,
    '--check',
    `test "$(for row in "$DATABASE"/*; do cat "$row"; echo; done | sort | xargs)" = "${ORDERS.join(' ')}"`,
  ],
  'exactly-once': ['--exactly-once'],
};

/** Runs a shell line in which `samsa` is this checkout, with `--json`. Resolves to the exit code and the report. */
function inShell(line, args = []) {
  const samsa = 'samsa() { shift; "$NODE" "$MAIN" chaos --json "$@"; }';
  return new Promise((resolve) => {
    execFile('sh', ['-c', `${samsa}; ${line}`, 'sh', ...args], { env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stderr, ...JSON.parse(stdout || '{"runs":[]}') }),
    );
  });
}

function chaos(flags, command) {
  const cluster = options.brokers === undefined ? [] : ['--brokers', options.brokers];
  return inShell('samsa chaos "$@"', [
    '--init',
    folder('diagnostics/chaos', 'orders.yaml'),
    ...cluster,
    ...flags,
    '--',
    ...command,
  ]);
}

const scenario = (name, work) =>
  step(name, work).catch(() => {
    process.exitCode = 1;
  });

async function expectBug(client, design) {
  const { bug, problem, judge } = designs[design];
  const command = [...clients[client](), design, 'buggy'];
  let failure;
  await scenario(`${client}: an application that ${bug} is found`, async () => {
    const startedMs = performance.now();
    const { code, runs, stderr } = await chaos(JUDGES[judge] ?? [], command);
    assert.equal(code, 1, stderr);
    failure = runs.at(-1);
    console.log(`# ${failure.fault}: ${failure.summary}. ${failure.likelyMistake}`);
    assert.equal(failure.problem, problem);
    console.log(`# found after ${Math.round((performance.now() - startedMs) / 1000)} s`);
  });
  const replays = Number(options.replays);
  if (failure === undefined || replays === 0) return;
  await scenario(`${client}: the replay command reproduces it (${design})`, async () => {
    let reproduced = 0;
    for (let i = 0; i < replays; i++) {
      const { code, runs, stderr } = await inShell(failure.replay);
      if (code === 1 && runs.at(-1).problem === problem) reproduced++;
      else console.log(`# replay ${i + 1} exited with ${code}: ${JSON.stringify(runs.at(-1) ?? stderr)}`);
    }
    console.log(`# ${reproduced} of ${replays}`);
    assert.ok(reproduced >= 0.9 * replays, `${reproduced} of ${replays}`);
  });
}

let passedRuns = 0;

function expectNoBug(name, flags, command) {
  return scenario(name, async () => {
    const count = options.runs;
    const { code, runs, stderr } = await chaos([...flags, ...(count ? ['--runs', count] : [])], command);
    const passed = runs.filter(({ status }) => status === 'passed').length;
    passedRuns += passed;
    for (const { fault, status, notes } of runs) if (notes.length > 0) console.log(`# ${fault} ${status}: ${notes}`);
    console.log(`# ${passed} of ${runs.length} runs passed`);
    assert.equal(code, 0, `${stderr}${JSON.stringify(runs.find(({ status }) => status === 'failed'))}`);
    // A later moment may not come about in every run, but each first one must.
    const skipped = runs.filter(({ fault, status }) => status === 'skipped' && fault.endsWith(':1'));
    assert.deepEqual(
      skipped.map(({ fault }) => fault),
      [],
    );
  });
}

function* applications(version) {
  for (const client of options.clients.split(',')) {
    for (const design of options.designs.split(',')) {
      if (designs[design].only?.[version].includes(client) ?? true) yield [client, design];
    }
  }
}

try {
  const parts = options.only.split(',');
  if (parts.includes('bugs')) for (const each of applications('buggy')) await expectBug(...each);
  for (const [client, design] of parts.includes('fixed') ? applications('fixed') : []) {
    const flags = JUDGES[designs[design].judge] ?? [];
    await expectNoBug(`${client}: the corrected ${design} application passes`, flags, [
      ...clients[client](),
      design,
      'fixed',
    ]);
  }
  if (parts.includes('streams')) {
    await expectNoBug('Kafka Streams with exactly-once passes', [...RESET, '--exactly-once'], streams());
  }
  console.log(`# corrected applications passed ${passedRuns} runs`);
} finally {
  rmSync(home, { recursive: true, force: true });
}
