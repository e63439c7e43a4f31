/** A program that responds to each line on its standard input with one line, `ok …` or `error …`. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Command } from './commands.ts';

export interface Service {
  readonly pid: number;
  /** Resolves with the text after `ok`, or rejects with the text after `error`. */
  ask(line: string): Promise<string>;
  /** Closes the program's standard input. */
  end(): void;
  kill(): void;
}

/** @param name the prefix to add to error messages that come from the program */
export function startService(name: string, [command, ...args]: Command): Service {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors = `${errors}${chunk}`.slice(-8000);
  });
  const waiting: { resolve(response: string): void; reject(error: Error): void }[] = [];
  child.on('error', (error) => waiting.shift()?.reject(error));
  let ended: Error | undefined;
  child.stdin.on('error', () => {});
  child.on('close', (code, signal) => {
    ended = new Error(`${name} ended with ${signal ?? code}: ${errors}`);
    for (const { reject } of waiting.splice(0)) reject(ended);
  });
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [, state, response = ''] = /^(ok|error) ?(.*)$/.exec(line) ?? [];
    if (state === 'ok') waiting.shift()?.resolve(response);
    else if (state === 'error') waiting.shift()?.reject(new Error(`${name}: ${response}\n${errors}`));
  });
  return {
    pid: child.pid!,
    ask: (line) =>
      new Promise((resolve, reject) => {
        if (ended !== undefined) return reject(ended);
        waiting.push({ resolve, reject });
        child.stdin.write(`${line}\n`);
      }),
    end: () => child.stdin.end(),
    kill: () => child.kill('SIGKILL'),
  };
}

/** A command gets the words after its name. */
export type Commands = Record<string, (...words: string[]) => unknown>;

/** The program's side, in TypeScript. Exits at the end of the input. */
export async function serve(commands: Commands): Promise<never> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...words] = line.split(' ');
    try {
      console.log('ok', (await commands[name!]!(...words)) ?? '');
    } catch (error) {
      // The errors of kafkajs have Kafka's error name in `type`.
      const type = error instanceof Error && 'type' in error ? `${error.type} ` : '';
      console.log('error', `${type}${error}`.replaceAll('\n', ' '));
    }
  }
  process.exit();
}
