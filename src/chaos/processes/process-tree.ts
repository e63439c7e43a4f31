import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { sleep, waitAtMost } from '../../common/async/sleep.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { type CommandLine, type Setup, UntestableError } from '../options.ts';
import { Descendants } from './descendants.ts';

const IS_WINDOWS = process.platform === 'win32';
/** Whether a process can be asked to stop, or be paused. Windows can only kill it. */
export const HAS_SIGNALS = !IS_WINDOWS;

const LOG_CHARACTERS = 64_000;
const STACK_FRAME = /^\s+at /;
const LOG_LINES = 15;
/** How long a killed tree may take to end. Only a daemon or another user's process takes longer. */
const DYING_MS = 10_000;
const POLL_MS = 50;
/** How long `--signal` may take, and how long a container engine may then take to clean up. */
const SIGNAL_COMMAND_MS = 30_000;
const SIGNAL_RETRY_MS = 3000;
const MAX_STDOUT_CHARACTERS = 10_000_000;

export type Signal = 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT';

export interface Host extends Pick<Setup, 'clock' | 'signal' | 'onOutput' | 'env' | 'directory'> {
  /** Delivers `$CHAOS_SIGNAL` to an application that is not a descendant of its command. */
  readonly signalCommand?: string | undefined;
}

/** A child process and its descendants. Samsa itself never signals anything else. */
export class ProcessTree {
  /** The root's exit code or signal, once all processes have ended. */
  exit: number | string | undefined;
  stdout = '';
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;
  readonly #descendants: Descendants;
  readonly #setup: Host;
  #log = '';
  #isTerminating = false;
  #isAbandoned = false;

  static async start(command: CommandLine, setup: Host): Promise<ProcessTree> {
    setup.signal.throwIfAborted();
    // Windows needs a shell to run scripts such as npm.cmd. Elsewhere, `detached` creates a session.
    const line = typeof command === 'string' ? [command] : IS_WINDOWS ? [shellLine(command)] : command;
    const [program = '', ...args] = line;
    const shell = line !== command;
    const { env, directory: cwd } = setup;
    const child = spawn(program, args, { env, cwd, shell, detached: !IS_WINDOWS, stdio: ['ignore', 'pipe', 'pipe'] });
    try {
      await once(child, 'spawn');
    } catch (failure) {
      const reason = codeOf(failure) === 'ENOENT' ? 'there is no such program' : String(failure);
      throw new UntestableError(`cannot run ${program}: ${reason}`);
    }
    return new ProcessTree(child, setup);
  }

  private constructor(child: ChildProcess, setup: Host) {
    this.#child = child;
    this.#descendants = new Descendants(child.pid!);
    this.#setup = setup;

    for (const stream of [child.stdout!, child.stderr!]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.#log = (this.#log + text).slice(-LOG_CHARACTERS);
        setup.onOutput(text);
      });
    }
    child.stdout!.on('data', (text: string) => {
      if (this.stdout.length < MAX_STDOUT_CHARACTERS) this.stdout += text;
    });

    const kill = (): void => this.signal('SIGKILL');
    process.on('exit', kill);
    setup.signal.addEventListener('abort', kill);
    const dismissWatchdog = startWatchdog(child.pid!, setup);
    child.once('exit', () => void this.#watchRootId().then(dismissWatchdog));

    // Wait for the output to close, because a wrapper such as `sh -c` exits before the application that it started.
    this.ended = once(child, 'close').then(async ([code, signal]) => {
      // After SIGTERM, an application that writes its output elsewhere may still be shutting down.
      if (!this.#isTerminating) this.#signalProcesses('SIGKILL');
      while (!this.#isAbandoned && this.#groups()?.length) await sleep(setup.clock, POLL_MS);
      this.#signalProcesses('SIGKILL');

      this.exit = code ?? signal;
      dismissWatchdog();
      process.off('exit', kill);
      setup.signal.removeEventListener('abort', kill);
    });
  }

  /**
   * Called when the root process exits. Resolves once its process group has ended too, after which the ID may be
   * reused.
   */
  async #watchRootId(): Promise<void> {
    if (IS_WINDOWS) return;
    // Record the current descendants. With the root gone, the session's other process groups can be found only through
    // them.
    this.#groups();
    while (this.exit === undefined && !this.#isAbandoned && signalGroup(this.#child.pid!, 0)) {
      await sleep(this.#setup.clock, POLL_MS);
    }
    this.#descendants.ownsRootId = false;
  }

  /** The last lines of standard output and standard error. */
  get log(): string[] {
    return logLines(this.#log).slice(-LOG_LINES);
  }

  /** Does nothing once the tree has ended, because its ID may then be reused. On Windows, every signal kills. */
  signal(signal: Signal): void {
    const { signalCommand, env, directory: cwd } = this.#setup;
    if (signalCommand === undefined) this.#signalProcesses(signal);
    else if (this.exit === undefined) {
      // This blocks the broker too, so that the application gets no further response in the meantime.
      const { stderr } = spawnSync(signalCommand, {
        shell: true,
        cwd,
        env: { ...env, CHAOS_SIGNAL: signal.replace('SIG', '') },
        timeout: SIGNAL_COMMAND_MS,
        killSignal: 'SIGKILL',
      });
      this.#log += stderr;
    }
  }

  #signalProcesses(signal: Signal): void {
    const pid = this.#child.pid!;
    if (this.exit !== undefined) return;
    if (IS_WINDOWS) {
      if (!this.#hasRootExited) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
      return;
    }
    this.#isTerminating ||= signal === 'SIGTERM';
    // Killing a parent hides its children, so stop them all first.
    if (signal === 'SIGKILL') this.#signalProcesses('SIGSTOP');
    // Stop the root's group first, so that the application does not keep running while the other groups are looked up.
    if (signal === 'SIGSTOP' && !this.#hasRootExited) signalGroup(pid, signal);
    for (const group of this.#groups() ?? (this.#descendants.ownsRootId ? [pid] : [])) signalGroup(group, signal);
  }

  /** Waits up to `graceMs` for the tree to end, and then kills it. Rejects if a process survives that. */
  async kill(graceMs = 0): Promise<void> {
    const { clock, signalCommand } = this.#setup;
    if (this.#isAbandoned) return;
    if (graceMs > 0) await waitAtMost(clock, graceMs, this.ended);
    // A container that is still being created cannot be signalled yet.
    for (let ms = 0; signalCommand && ms < SIGNAL_COMMAND_MS && this.exit === undefined; ms += SIGNAL_RETRY_MS) {
      this.signal('SIGKILL');
      await waitAtMost(clock, SIGNAL_RETRY_MS, this.ended);
    }
    const isDeaf = signalCommand !== undefined && this.exit === undefined;
    this.#signalProcesses('SIGKILL');
    if (isDeaf) {
      throw new UntestableError('--signal did not kill the application. Stop it, and correct that command.', this.log);
    }
    // Wait in short steps, so that a freeze of the whole machine does not use up the timeout.
    for (let waitedMs = 0; waitedMs < DYING_MS && this.exit === undefined; waitedMs += POLL_MS) {
      await waitAtMost(clock, POLL_MS, this.ended);
    }
    if (this.exit !== undefined) return;
    this.#isAbandoned = true;
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream?.destroy();
    this.#child.unref();
    const advice = 'Stop it, and run the application in the foreground, as the same user, or pass --signal.';
    const command = shellLine(this.#child.spawnargs);
    throw new UntestableError(`a process that ${command} started survived SIGKILL. ${advice}`, this.log);
  }

  /** The IDs of its living processes. Empty where they cannot be listed. */
  get pids(): readonly number[] {
    return this.#groups() === undefined ? [] : this.#descendants.pids;
  }

  get #hasRootExited(): boolean {
    return (this.#child.exitCode ?? this.#child.signalCode) !== null;
  }

  #groups(): number[] | undefined {
    return IS_WINDOWS ? undefined : this.#descendants.groups(this.#hasRootExited);
  }
}

/** Splits a program's output into lines, without colours and stack frames. */
export function logLines(text: string): string[] {
  return stripVTControlCharacters(text)
    .split(/\r?\n/)
    .filter((line) => line !== '' && !STACK_FRAME.test(line));
}

/** Returns whether the group exists. Signal 0 only checks that. */
function signalGroup(group: number, signal: Signal | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch (failure) {
    // The group has ended, or belongs to another user. macOS also reports EPERM if only zombies are left.
    if (codeOf(failure) !== 'ESRCH' && codeOf(failure) !== 'EPERM') throw failure;
    return codeOf(failure) === 'EPERM';
  }
}

/**
 * Starts a watchdog process that kills the group if `samsa chaos` itself is killed. Returns a function that stops the
 * watchdog.
 */
function startWatchdog(group: number, { signalCommand = '', env, directory: cwd }: Host): () => void {
  if (IS_WINDOWS) return () => {};
  const line = `read -r dismissed || { kill -9 -${group}; eval "$SIGNAL_COMMAND"; }`;
  const watchdog = spawn('/bin/sh', ['-c', line], {
    cwd,
    env: { ...env, SIGNAL_COMMAND: signalCommand, CHAOS_SIGNAL: 'KILL' },
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Ignore errors, because the watchdog only cleans up and does not affect the results.
  for (const each of [watchdog, watchdog.stdin]) each?.on('error', () => {});
  watchdog.unref();
  return () => watchdog.stdin?.end('\n');
}

/** Joins arguments into a line for this platform's shell. */
export function shellLine(args: readonly string[]): string {
  const quote = IS_WINDOWS
    ? (arg: string) => (/^[\w@+=:,./\\-]+$/.test(arg) ? arg : `"${arg.replaceAll('"', '""')}"`)
    : (arg: string) => (/^[\w@+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", String.raw`'\''`)}'`);
  return args.map(quote).join(' ');
}
