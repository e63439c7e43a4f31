/**
 * Runs Windows programs under Wine 10 from Debian 13, in a chroot with its own mounts. Debian 12's Wine 8 lacks
 * `bcryptprimitives.dll` and TCP keep-alive, which Node needs.
 */
import { spawn } from 'node:child_process';
import { closeSync, cpSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onExit } from '../../harness/cleanup.ts';
import { cache, once, run } from '../../harness/install.ts';
import { until } from '../../harness/wait.ts';
import { debianRoot, inRoot } from './debian.ts';

const ENVIRONMENT = {
  PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
  WINEDEBUG: '-all',
  WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
};
const LOCALE = '/usr/lib/locale/C.utf8';

export const windowsPath = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

export type WindowsProgram = ReturnType<Wine['start']>;

export class Wine {
  #root = debianRoot('wine', ['wine64', 'wine', 'dash', 'coreutils']);
  #shared;
  #count = 0;
  #prefix = '/prefix';

  /**
   * Starts Wine. When this process exits, all Windows programs are ended.
   * @param shared the only directory that Windows programs can see, at `windowsPath(shared)`
   */
  constructor(shared: string) {
    this.#shared = shared;
    mkdirSync(join(shared, 'output'), { recursive: true });
    // Without the locale that LANG names, Wine can create only files with ASCII names.
    cpSync(LOCALE, join(this.#root, LOCALE), { recursive: true, force: false });
    once('wine-prefix', [join(cache, 'debian-wine.stamp')], join(this.#root, 'prefix'), () => {
      rmSync(join(this.#root, 'prefix'), { recursive: true, force: true });
      // Debian's installation script would put this library in place, and mark it as one of Wine's own.
      const zlib = readFileSync(join(this.#root, 'usr/x86_64-w64-mingw32/lib/zlib1.dll'));
      zlib.write('Wine builtin DLL'.padEnd(32, '\0'), 0x40);
      writeFileSync(join(this.#root, 'usr/lib/x86_64-linux-gnu/wine/x86_64-windows/zlib1.dll'), zlib);
      this.#runNow('/usr/lib/wine/wine64', 'wineboot', '--init');
      this.#runNow('/usr/lib/wine/wineserver64', '--wait');
    });
    // Use a copy of the prefix, so that concurrent suites have separate servers.
    this.#prefix = `/prefix-${process.pid}`;
    run('cp', ['-al', join(this.#root, 'prefix'), join(this.#root, this.#prefix)]);
    rmSync(join(this.#root, this.#prefix, 'wineserver'), { force: true });
    // Keep the server, so that killing a program does not restart Wine.
    this.#runNow('/usr/lib/wine/wineserver64', '--persistent');
    onExit(() => {
      this.#runNow('/usr/lib/wine/wineserver64', '--kill');
      rmSync(join(this.#root, this.#prefix), { recursive: true, force: true });
    });
  }

  #runNow(...command: string[]): void {
    run('unshare', inRoot(this.#root, this.#shared, '/', command), {
      env: { ...ENVIRONMENT, WINEPREFIX: this.#prefix },
      stdio: 'ignore',
    });
  }

  /**
   * Starts a Windows program. Its output goes to a file, because Node under Wine cannot use a Unix pipe. Wine turns
   * SIGINT into Ctrl-C.
   */
  start(command: string[], { cwd = this.#shared, env = {} } = {}) {
    const path = join(this.#shared, 'output', String(this.#count++));
    const output = openSync(path, 'a');
    const child = spawn('unshare', inRoot(this.#root, this.#shared, cwd, ['/usr/lib/wine/wine64', ...command]), {
      env: { ...ENVIRONMENT, WINEPREFIX: this.#prefix, ...env },
      stdio: ['ignore', output, output],
    });
    closeSync(output);
    const log = () => readFileSync(path, 'utf8');
    const isRunning = () => child.exitCode === null && child.signalCode === null;
    const exited = new Promise((resolve) => child.once('exit', resolve));
    return {
      command,
      log,
      logPath: path,
      isRunning,
      exited,
      /** Sends a signal, and resolves to the exit code. */
      stop(signal: NodeJS.Signals) {
        child.kill(signal);
        return exited;
      },
      async printed(pattern: RegExp) {
        await until(`${pattern}`, () => pattern.test(log()) || !isRunning(), 300_000);
        if (!pattern.test(log())) throw new Error(`${command[0]} exited without printing ${pattern}: ${log()}`);
      },
    };
  }
}
