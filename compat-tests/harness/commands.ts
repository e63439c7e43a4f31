/** Command lines for Samsa and for the suites' own programs. */
import { execFile } from 'node:child_process';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../../scripts/common/project.mjs';

export type Command = [program: string, ...args: string[]];

/** The Node options with which a process or worker thread can run TypeScript that imports `samsa-kafka`. */
export const TYPESCRIPT = ['--import', pathToFileURL(join(root, 'scripts', 'common', 'typescript.mjs')).href];

/** The command that runs a TypeScript program. */
export const typescript = (file: string, ...args: string[]): Command => [
  process.execPath,
  ...TYPESCRIPT,
  file,
  ...args,
];

/** The script of the `samsa` command in a built checkout. */
export const samsaScript = (checkout = root): string => resolve(checkout, 'dist', 'cli', 'main.js');

/** The command that runs the built `samsa`. */
export const samsaCommand = (...args: string[]): Command => [process.execPath, samsaScript(), ...args];

export interface ExecOptions {
  readonly input?: string | Buffer | undefined;
  readonly cwd?: string;
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv;
  readonly timeoutMs?: number;
}

export interface ExecResult {
  /** The exit code, or `null` if a signal ended the process. */
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs a command to its end, whatever its exit code. Rejects only if it cannot be started. */
export function exec(
  [program, ...args]: Command,
  { input, cwd, env, timeoutMs }: ExecOptions = {},
): Promise<ExecResult> {
  const options = { cwd, env: { ...process.env, ...env }, timeout: timeoutMs, maxBuffer: Infinity };
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, options, (error, out, err) => {
      if (child.pid === undefined) reject(error);
      else resolve({ code: child.exitCode, out, err });
    });
    // A command may exit without reading its input.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** Runs a command that must succeed, and resolves with its standard output. */
export async function outputOf(command: Command, options?: ExecOptions): Promise<string> {
  const { code, out, err } = await exec(command, options);
  if (code !== 0) throw new Error(`${command.join(' ')} failed with exit code ${code}:\n${out}${err}`);
  return out;
}
