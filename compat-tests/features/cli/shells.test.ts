/**
 * Runs each kind of command from a shell, with a terminal, a pipe, a file, /dev/null or a closed descriptor as each of
 * its standard streams. Each must exit with code 0, print its output, and report no error. By default, the combinations
 * cover every pair of streams; `--all` tries all 125. Needs `script` from util-linux.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { type EmbeddedBroker, startBroker } from 'samsa-kafka';
import { beforeAll, test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { samsaScript } from '../../harness/commands.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

/** What each of stdin, stdout and stderr is connected to. */
type Streams = [stdin: string, stdout: string, stderr: string];

interface Invocation {
  readonly line: string;
  /** Part of the standard output. */
  readonly prints?: string;
  /** Runs until it gets SIGTERM. */
  readonly serves?: boolean;
}

const KINDS = ['terminal', 'pipe', 'file', 'null', 'closed'];
const HANG_MS = 120_000;
const { all } = suiteOptions({ all: { type: 'boolean' } });
const combinations = KINDS.flatMap((stdout, row) =>
  KINDS.flatMap((stderr, column) =>
    (all ? KINDS : [KINDS[(row + column) % KINDS.length]!]).map((stdin): Streams => [stdin, stdout, stderr]),
  ),
);

const home = temporaryDirectory('shells');
let broker: EmbeddedBroker;

beforeAll(async () => {
  broker = await startBroker({ storage: { directory: join(home, 'data') }, topics: { orders: 1, other: 1 } });
  await broker.produce('orders', [{ value: 'first' }]);
  return () => broker.close();
});

const commands: Record<string, Invocation> = {
  help: { line: '--help', prints: 'Usage' },
  list: { line: 'topic list', prints: 'orders' },
  consume: { line: 'consume orders -e', prints: 'first' },
  produce: { line: 'produce other' },
  wire: { line: 'wire' },
  format: { line: 'format', prints: 'Formatting' },
  'dump-log': { line: `dump-log ${home}/data/orders-0/00000000000000000000.log`, prints: 'baseOffset' },
  start: { line: 'start --port $PORT', serves: true },
  brokers: {
    line: 'start --brokers 1 --set listeners=PLAINTEXT://localhost:$PORT,CONTROLLER://localhost:$OTHER_PORT',
    serves: true,
  },
  test: { line: 'start --test --port $PORT', prints: 'controlUrl', serves: true },
};

for (const name of isShort ? ['consume', 'start'] : Object.keys(commands)) {
  const command = commands[name]!;
  test(`${name} in ${combinations.length} combinations`, () => checkAll(command, combinations));
  if (!command.serves) continue;
  const onTerminal: Streams[] = [
    ['terminal', 'terminal', 'terminal'],
    ['null', 'terminal', 'null'],
  ];
  test(`${name} exits when its terminal is closed`, () => checkAll(command, onTerminal, true));
}

async function checkAll(command: Invocation, cases: Streams[], closesTerminal = false): Promise<void> {
  const failures: string[] = [];
  for (const streams of cases) {
    await check(command, streams, closesTerminal).catch((error) => failures.push(`${streams}: ${error}`));
  }
  assert.deepEqual(failures, []);
}

function redirection(kind: string, descriptor: number) {
  const pipe = descriptor === 0 ? '< <(cat 0)' : `> >(cat >${descriptor})`;
  const arrow = descriptor === 0 ? '<' : '>';
  const target = { pipe, file: `${arrow}./${descriptor}`, null: `${arrow}/dev/null`, closed: `${arrow}&-` }[kind];
  return kind === 'terminal' ? '' : `${descriptor}${target}`;
}

async function check({ line, prints, serves }: Invocation, streams: Streams, closesTerminal: boolean) {
  const cwd = mkdtempSync(join(home, 'run-'));
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), 'utf8') : '');
  const port = await freePort();
  const otherPort = await freePort();
  writeFileSync(join(cwd, '0'), '');
  const env = {
    ...process.env,
    SHELL: '/bin/bash',
    NODE: process.execPath,
    MAIN: samsaScript(),
    PORT: `${port}`,
    OTHER_PORT: `${otherPort}`,
    SAMSA_BOOTSTRAP_SERVER: broker.bootstrapServers,
  };
  // The outer shell keeps the terminal open, and ignores SIGHUP so that it can record the exit code.
  const samsa = `(trap - HUP; echo $BASHPID >pid; exec "$NODE" "$MAIN" ${line} ${streams.map(redirection).join(' ')})`;
  const terminal = spawn('script', ['-qec', `trap : HUP; ${samsa}; echo $? >code`, '/dev/null'], { cwd, env });
  const closed = once(terminal, 'close');
  let screen = '';
  terminal.stdout.on('data', (text) => (screen += text));
  // Ctrl-D ends the input of commands that read the terminal.
  terminal.stdin.write('\x04');
  try {
    if (serves) {
      await until('the port', () => read('code') !== '' || isOpen(port), HANG_MS);
      if (prints !== undefined && ['terminal', 'pipe', 'file'].includes(streams[1])) {
        await until('the output', () => (screen + read('1')).includes(prints), HANG_MS);
      }
      if (closesTerminal) {
        terminal.kill('SIGKILL');
        await closed;
      }
      process.kill(Number(read('pid')), closesTerminal ? 'SIGHUP' : 'SIGTERM');
    }
    assert.equal(await until('the exit', () => read('code').trim() || undefined, HANG_MS), '0', screen + read('2'));
    await closed;
    if (prints !== undefined && ['terminal', 'pipe', 'file'].includes(streams[1])) {
      await until(`${prints} in the output`, () => (screen + read('1')).includes(prints));
    }
    assert.doesNotMatch(screen + read('2'), /Failed to|Error:|\n +at /);
  } finally {
    if (read('code') === '' && read('pid') !== '') process.kill(Number(read('pid')), 'SIGKILL');
    terminal.kill('SIGKILL');
  }
}

function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, 'localhost', () => resolve(Boolean(socket.destroy())));
    socket.on('error', () => resolve(false));
  });
}
