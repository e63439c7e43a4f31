/** A program that responds to each line on its standard input with one line, `ok …` or `error …`. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** @param name the prefix to add to error messages that come from the program */
export function startService(name, [command, ...args]) {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors = `${errors}${chunk}`.slice(-8000);
  });
  const waiting = [];
  child.on('error', (error) => waiting.shift()?.reject(error));
  let ended;
  child.stdin.on('error', () => {});
  child.on('close', (code, signal) => {
    ended = new Error(`${name} ended with ${signal ?? code}: ${errors}`);
    for (const { reject } of waiting.splice(0)) reject(ended);
  });
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [, state, response] = /^(ok|error) ?(.*)$/.exec(line) ?? [];
    if (state === 'ok') waiting.shift()?.resolve(response);
    else if (state === 'error') waiting.shift()?.reject(new Error(`${name}: ${response}\n${errors}`));
  });
  return {
    pid: child.pid,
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
