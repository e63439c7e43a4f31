/** A child process and its descendants. Nothing else is ever signalled. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { waitAtMost } from '../../common/async/sleep.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { type Setup, UntestableError } from './options.ts';

const IS_WINDOWS = process.platform === 'win32';
/** Whether a process can be asked to stop, or be paused. Windows can only kill it. */
export const HAS_SIGNALS = !IS_WINDOWS;

const LOG_CHARACTERS = 8000;
const LOG_LINES = 15;
/** How long a killed tree's output may stay open. Only a daemon that has left the tree keeps it open. */
const CLOSE_MS = 5000;

export class ProcessTree {
  /** The root's exit code or signal, once all processes that share its output have ended. */
  exit: number | string | undefined;
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;
  readonly #setup: Setup;
  #log = '';

  /** @param command a program and its arguments, or a line for the shell */
  static async start(command: readonly string[] | string, env: NodeJS.ProcessEnv, setup: Setup): Promise<ProcessTree> {
    setup.signal.throwIfAborted();
    // Windows needs a shell to run scripts such as npm.cmd. Elsewhere, `detached` creates a process group.
    const line = typeof command === 'string' ? [command] : IS_WINDOWS ? [shellLine(command)] : command;
    const [program = '', ...args] = line;
    const shell = line !== command;
    const child = spawn(program, args, { env, shell, detached: !IS_WINDOWS, stdio: ['ignore', 'pipe', 'pipe'] });
    try {
      await once(child, 'spawn');
    } catch (failure) {
      const reason = codeOf(failure) === 'ENOENT' ? 'there is no such program' : String(failure);
      throw new UntestableError(`cannot run ${program}: ${reason}`);
    }
    return new ProcessTree(child, setup);
  }

  private constructor(child: ChildProcess, setup: Setup) {
    this.#child = child;
    this.#setup = setup;
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.#log = (this.#log + text).slice(-LOG_CHARACTERS);
        setup.onOutput(text);
      });
    }
    const kill = (): void => this.signal('SIGKILL');
    process.on('exit', kill);
    setup.signal.addEventListener('abort', kill);
    // Wait for the output to close, because a wrapper such as `sh -c` exits before the application that it started.
    this.ended = once(child, 'close').then(([code, signal]) => {
      kill();
      this.exit = code ?? signal;
      process.off('exit', kill);
      setup.signal.removeEventListener('abort', kill);
    });
  }

  /** The last lines of standard output and standard error. */
  get log(): string[] {
    return this.#log
      .split(/\r?\n/)
      .filter((line) => line !== '')
      .slice(-LOG_LINES);
  }

  /** Does nothing once the tree has ended, because its ID may then be reused. On Windows, every signal kills. */
  signal(signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT'): void {
    const { pid, exitCode } = this.#child;
    if (this.exit !== undefined || pid === undefined) return;
    if (IS_WINDOWS) {
      if (exitCode === null) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
      return;
    }
    try {
      process.kill(-pid, signal);
    } catch (failure) {
      // The group has ended. macOS reports EPERM if only zombies are left.
      if (codeOf(failure) !== 'ESRCH' && codeOf(failure) !== 'EPERM') throw failure;
    }
  }

  /** Waits up to `graceMs` for the tree to end, and then kills it. */
  async kill(graceMs = 0): Promise<void> {
    const { clock } = this.#setup;
    if (graceMs > 0) await waitAtMost(clock, graceMs, this.ended);
    this.signal('SIGKILL');
    await waitAtMost(clock, CLOSE_MS, this.ended);
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream?.destroy();
    await this.ended;
  }
}

/** Joins arguments into a line for this platform's shell. */
export function shellLine(args: readonly string[]): string {
  const quote = IS_WINDOWS
    ? (arg: string) => (/^[\w@+=:,./\\-]+$/.test(arg) ? arg : `"${arg.replaceAll('"', '""')}"`)
    : (arg: string) => (/^[\w@+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", String.raw`'\''`)}'`);
  return args.map(quote).join(' ');
}
