/**
 * Checks that names and data chosen by other clients cannot inject escape sequences into an administrator's terminal.
 */
import { Writable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Output } from '../../../src/cli/commands/output.ts';
import { LineWriter } from '../../../src/cli/dump-log/line-writer.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

/**
 * Escape sequences that set the clipboard, clear the screen (using a C1 control character), and overwrite the current
 * line.
 */
const HOSTILE = 'a\x1b]52;c;eA==\x07\x9b2J\rb';
const ESCAPED = String.raw`a\u001b]52;c;eA==\u0007\u009b2J\u000db`;

function stream(isTTY: boolean) {
  const chunks: Buffer[] = [];
  const writable = new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(chunk);
      done();
    },
  });
  return Object.assign(writable, { isTTY, hasColors: () => isTTY, text: () => Buffer.concat(chunks).toString() });
}

test('control characters in group IDs are escaped in tables, text output, JSON and errors', async () => {
  const broker = await startBroker({ topics: { t: 1 } });
  onTestFinished(() => broker.close());
  await broker.produce('t', { value: 'v' });
  const samsa = (...args: string[]) => cli(broker.port, args);
  expect((await samsa('group', 'describe', HOSTILE)).stderr).toContain(ESCAPED);
  await samsa('consume', 't', '-G', HOSTILE, '-o', 'earliest', '-c', '1');
  expect((await samsa('group', 'list')).stdout).toContain(ESCAPED);
  expect((await samsa('group', 'describe', HOSTILE)).stdout).toContain(ESCAPED);
  const { stdout } = await samsa('group', 'list', '--json');
  expect([stdout.includes('\x9b'), JSON.parse(stdout)]).toMatchObject([false, [{ group: HOSTILE }]]);
});

test('a name that contains a newline cannot add a table row or break column alignment', () => {
  const pipe = stream(false);
  new Output(pipe, false).table([{ group: 'a\nb', state: 'Empty' }], ['group', 'state']);
  expect(pipe.text()).toBe('GROUP     STATE\na\\u000ab  Empty\n');
});

test("Samsa's own colour codes are the only escape sequences that are written to a terminal unescaped", () => {
  // In newer Node.js versions, `styleText` checks the real standard output for colour support.
  vi.stubEnv('FORCE_COLOR', '1');
  vi.stubEnv('NO_COLOR', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  const terminal = stream(true);
  const output = new Output(terminal, false);
  output.line(`${output.style('bold', '\x1b[8m')} \x1b[1m`);
  expect(terminal.text()).toBe('\x1b[1m\\u001b[8m\x1b[22m \\u001b[1m\n');
});

test.each([
  ['a terminal', true, ESCAPED],
  ['a pipe', false, HOSTILE],
])(
  'control characters in records and dump-log output are escaped only on a terminal (writing to %s)',
  async (_name, isTTY, shown) => {
    const out = stream(isTTY);
    await new Output(out, false).raw(Buffer.from(`${HOSTILE}\t\r\n`));
    const lines = new LineWriter(out);
    await lines.line(HOSTILE);
    await lines.flush();
    expect(out.text()).toBe(`${shown}\t\r\n${shown}\n`);
  },
);
