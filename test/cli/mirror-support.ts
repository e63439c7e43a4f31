import { Readable } from 'node:stream';
import { Command } from 'commander';
import { expect } from 'vitest';
import { addClientCommands } from '../../src/cli/commands/commands.ts';

/** Runs a command line that must succeed, and returns what it has written to standard output and standard error. */
export async function samsa(port: number, line: string, input = '') {
  let output = '';
  let exitCode = -1;
  const write = (text: string | Uint8Array, done?: () => void) => {
    output += text;
    done?.();
  };
  const signal = () => new AbortController().signal;
  const env = { SAMSA_BOOTSTRAP_SERVER: `127.0.0.1:${port}` };
  const stdin = Readable.from([Buffer.from(input)]);
  const program = new Command().exitOverride();
  addClientCommands(program, {
    environment: () => ({ env, stdin, stdout: { write }, stderr: { write }, signal, printSignal: signal }),
    done: (code) => {
      exitCode = code;
    },
  });
  await program.parseAsync(line.replaceAll("'", '').split(' ').slice(1), { from: 'user' });
  expect(exitCode, `${line}: ${output}`).toBe(0);
  return output;
}
