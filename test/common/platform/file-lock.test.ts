import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { describe, expect, onTestFinished, test } from 'vitest';
import { lockFile } from '../../../src/common/platform/files/file-lock.ts';

/**
 * A script for a separate process that acquires the OS lock directly, prints `locked` or the errno, and then keeps
 * running.
 */
const OTHER_PROCESS = `
  const fs = require('node:fs');
  const koffi = require('koffi');
  const fcntl = koffi.load(null).func('int fcntl(int, int, ...)');
  const [setLock, writeLock, typeAt] = process.platform === 'darwin' ? [8, 3, 20] : [6, 1, 0];
  const flock = Buffer.alloc(64);
  flock.writeInt16LE(writeLock, typeAt);
  const taken = fcntl(fs.openSync(process.argv[1], 'a+'), setLock, 'void *', flock);
  console.log(taken === 0 ? 'locked' : 'refused ' + koffi.errno());
  setInterval(() => {}, 1000);
`;

async function lockPath(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-lock-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return join(directory, '.lock');
}

/** Like `OTHER_PROCESS`, but uses Samsa's lock as installed with `--omit=optional`, where koffi cannot be loaded. */
async function withoutKoffi(): Promise<string> {
  const contents = `
    import { lockFile } from './file-lock.ts';
    lockFile(process.argv[1]).then(() => console.log('locked'), (error) => console.log(error.code));
    setInterval(() => {}, 1000);`;
  const resolveDir = fileURLToPath(new URL('../../../src/common/platform/files', import.meta.url));
  const { outputFiles } = await build({
    stdin: { contents, resolveDir },
    bundle: true,
    minify: true,
    write: false,
    platform: 'node',
    define: { 'import.meta.url': JSON.stringify(join(tmpdir(), 'nothing-installed', 'index.js')) },
  });
  return outputFiles![0]!.text;
}

async function otherProcess(path: string, script = OTHER_PROCESS): Promise<{ child: ChildProcess; says: string }> {
  const child = spawn(process.execPath, ['-e', script, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  const [says] = await once(child.stdout!, 'data');
  return { child, says: String(says).trim() };
}

describe('a file lock', () => {
  test('cannot be acquired by another broker in the same process until it is released', async () => {
    const path = await lockPath();
    const lock = await lockFile(path);
    expect(lock.weakness).toBeUndefined();
    await expect(lockFile(path)).rejects.toMatchObject({ code: 'LOCK_HELD', holderPid: process.pid });
    await lock.release();
    expect((await stat(path)).size).toBe(0);
    await (await lockFile(path)).release();
  });

  test('excludes a process without koffi in both directions, until the holder is killed', async () => {
    const path = await lockPath();
    const script = await withoutKoffi();
    const lock = await lockFile(path);
    expect((await otherProcess(path, script)).says).toBe('LOCK_HELD');
    await lock.release();
    const { child, says } = await otherProcess(path, script);
    expect(says).toBe('locked');
    await expect(lockFile(path)).rejects.toMatchObject({ code: 'LOCK_HELD' });
    expect((await otherProcess(path, script)).says).toBe('LOCK_HELD');
    child.kill('SIGKILL');
    await once(child, 'exit');
    await (await lockFile(path)).release();
  });
});

// Windows has no fcntl.
describe.skipIf(process.platform === 'win32')('a file lock is an fcntl lock, as in Java: it', () => {
  test('cannot be acquired by another process while it is held', async () => {
    const path = await lockPath();
    const lock = await lockFile(path);
    await expect(lockFile(path)).rejects.toMatchObject({ code: 'LOCK_HELD' });
    expect((await otherProcess(path)).says).toMatch(/^refused (11|13|35)$/);
    await lock.release();
    expect((await otherProcess(path)).says).toBe('locked');
  });

  test('still excludes a process without koffi after the file is deleted', async () => {
    const path = await lockPath();
    const lock = await lockFile(path);
    onTestFinished(() => lock.release());
    await rm(path);
    expect((await otherProcess(path, await withoutKoffi())).says).toBe('LOCK_HELD');
  });

  test('respects a lock on the directory, which is all that a broker in another container shows once the file is deleted', async () => {
    const path = await lockPath();
    const script = `
      const flock = require('koffi').load(null).func('int flock(int, int)');
      console.log(flock(require('node:fs').openSync(process.argv[1], 'r'), 6) === 0 ? 'locked' : 'refused');
      setInterval(() => {}, 1000);`;
    const lock = await lockFile(path);
    expect((await otherProcess(dirname(path), script)).says).toBe('refused');
    await lock.release();
    await rm(path);
    expect((await otherProcess(dirname(path), script)).says).toBe('locked');
    await expect(lockFile(path)).rejects.toMatchObject({ code: 'LOCK_HELD' });
  });

  test('reports the owner’s PID while another process holds it, and is released when that process is killed with SIGKILL', async () => {
    const path = await lockPath();
    const { child, says } = await otherProcess(path);
    expect(says).toBe('locked');
    await expect(lockFile(path)).rejects.toMatchObject({ code: 'LOCK_HELD', holderPid: child.pid });
    child.kill('SIGKILL');
    await once(child, 'exit');
    await (await lockFile(path)).release();
  });
});
