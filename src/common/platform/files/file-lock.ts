/**
 * Acquires the same kind of lock as Java's `FileChannel.tryLock`: an fcntl write lock on the whole file, which is
 * released when the process exits. Node has no API for this, so fcntl is called through koffi. Windows, and
 * installations without koffi, use other locks that the operating system also releases (ADR 0118).
 *
 * A POSIX lock belongs to the whole process, so brokers in the same process are kept apart by an in-memory registry
 * instead. The lock is also released as soon as the process closes any descriptor for the file, so no other code may
 * open the file.
 *
 * Operators delete lock files to get past the error, so the directory that contains the file is locked too.
 */
import * as fs from 'node:fs';
import { promises } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { constants } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { sleep } from '../../async/sleep.ts';
import { SystemClock } from '../clock.ts';
import { codeOf } from '../failure.ts';
import { loadKoffi } from '../native.ts';
import { FILE_MODE } from './file-modes.ts';

export interface FileLock {
  /** Releases the lock without deleting the file. */
  release(): Promise<void>;
  /**
   * If the lock could not be enforced against other processes, the reason why. Undefined if the lock is fully
   * effective.
   */
  readonly weakness: string | undefined;
}

/** Thrown if another process or broker holds the lock. */
export class LockHeldError extends Error {
  override readonly name = 'LockHeldError';
  readonly code = 'LOCK_HELD';
  /** The lock holder's process ID; undefined if the OS does not report it. */
  readonly holderPid: number | undefined;

  constructor(path: string, holderPid: number | undefined) {
    super(`${path} is locked`);
    this.holderPid = holderPid;
  }
}

/** A binding for the `fcntl` system call. It returns 0 on success, or the errno value on failure. */
type Fcntl = (descriptor: number, command: number, flock: Buffer) => number;

/** `LOCK_EX | LOCK_NB`, on Linux and macOS. */
const EXCLUSIVE_NOW = 2 | 4;

/** The layout of `struct flock` and its commands on 64-bit systems. */
interface FlockLayout {
  readonly setLock: number;
  readonly getLock: number;
  readonly writeLock: number;
  readonly typeAt: number;
  readonly pidAt: number;
}

const FLOCK_BYTES = 64;
/** The values come from the <fcntl.h> headers of glibc, musl and macOS. */
const LAYOUTS: Partial<Record<NodeJS.Platform, FlockLayout>> = {
  linux: { setLock: 6, getLock: 5, writeLock: 1, typeAt: 0, pidAt: 24 },
  darwin: { setLock: 8, getLock: 7, writeLock: 3, typeAt: 20, pidAt: 16 },
};

/** A way to open a file that fails while another process has it locked or open. */
interface ExclusiveOpen {
  readonly flags: number;
  readonly heldCode: string;
  readonly retries: number;
}

const RETRY_MS = 100;
/** Used where fcntl is unavailable. Node passes these flags to libuv, but does not export them. */
const EXCLUSIVE_OPEN: Partial<Record<NodeJS.Platform, ExclusiveOpen>> = {
  // UV_FS_O_EXLOCK denies all sharing. The holder may be a virus scanner, so wait for a moment.
  win32: { flags: 0x1000_0000, heldCode: 'EBUSY', retries: 30 },
  // O_EXLOCK and O_NONBLOCK take a BSD lock, which conflicts with fcntl locks on macOS.
  darwin: { flags: 0x20 | 0x4, heldCode: 'EAGAIN', retries: 0 },
};
/** The size of `sun_path` on Linux. */
const SOCKET_NAME_BYTES = 108;

const openDescriptor = promisify(fs.open);
const closeDescriptor = promisify(fs.close);

/** Real paths of the files that this process has locked. */
const lockedHere = new Set<string>();

/**
 * Locks `path` and its directory, creating the file if necessary. Rejects with a `LockHeldError` or a file system
 * error.
 */
export async function lockFile(path: string): Promise<FileLock> {
  const realPath = join(await promises.realpath(dirname(path)), basename(path));
  // Check the in-memory registry before opening the file, because closing a second descriptor would release the lock
  // that this process already holds.
  if (lockedHere.has(realPath)) throw new LockHeldError(path, process.pid);
  lockedHere.add(realPath);
  let descriptor: number | undefined;
  let directory: number | undefined;
  let socket: Server | undefined;
  const release = async (): Promise<void> => {
    if (socket !== undefined) await new Promise((closed) => socket!.close(closed));
    if (directory !== undefined) await closeDescriptor(directory);
    if (descriptor !== undefined) await closeDescriptor(descriptor);
    lockedHere.delete(realPath);
  };
  try {
    const fcntl = loadFcntl();
    const exclusive = fcntl instanceof Error ? EXCLUSIVE_OPEN[process.platform] : undefined;
    descriptor = await openLocked(path, realPath, fs.constants.O_RDWR | fs.constants.O_CREAT, exclusive);
    const weakness = exclusive === undefined ? lockDescriptor(path, descriptor, fcntl) : undefined;
    // Windows does not let anyone delete the open lock file.
    if (process.platform !== 'win32') {
      directory = await openLocked(path, dirname(realPath), fs.constants.O_RDONLY, exclusive);
      if (!(fcntl instanceof Error)) lockDirectory(path, directory);
      if (process.platform === 'linux') socket = await bindNameOf(path, directory);
    }
    if (fs.fstatSync(descriptor).nlink > 0) return { weakness, release };
  } catch (error) {
    await release();
    throw error;
  }
  // The previous holder deleted the file after this process opened it. A lock on the deleted file is useless, because
  // another process would create and lock a new one, so start again.
  await release();
  return lockFile(path);
}

async function openLocked(path: string, target: string, mode: number, exclusive?: ExclusiveOpen): Promise<number> {
  const flags = mode | (exclusive?.flags ?? 0);
  for (let retries = exclusive?.retries ?? 0; ; retries--) {
    try {
      return await openDescriptor(target, flags, FILE_MODE);
    } catch (error) {
      if (exclusive === undefined || codeOf(error) !== exclusive.heldCode) throw error;
      if (retries === 0) throw new LockHeldError(path, undefined);
    }
    await sleep(new SystemClock(), RETRY_MS);
  }
}

/**
 * Takes a BSD lock, because an fcntl write lock needs a descriptor that is open for writing. If the file system does
 * not support it, the lock on the file still applies.
 */
function lockDirectory(path: string, descriptor: number): void {
  const koffi = loadKoffi();
  const flock = koffi.load(null).func('int flock(int, int)');
  const isHeld = flock(descriptor, EXCLUSIVE_NOW) !== 0 && koffi.errno() === constants.errno.EAGAIN;
  if (isHeld) throw new LockHeldError(path, undefined);
}

/**
 * Binds an abstract socket that is named after the directory, which Linux releases when the process exits. This excludes
 * other Samsa brokers in the same network namespace, even if one of them has no koffi. Returns undefined if the runtime
 * or a sandbox does not allow it.
 */
function bindNameOf(path: string, descriptor: number): Promise<Server | undefined> {
  const { dev, ino } = fs.fstatSync(descriptor, { bigint: true });
  // Fill the address, because Node versions differ in whether they pad a shorter name.
  const name = `\0samsa-lock-${dev}-${ino}`.padEnd(SOCKET_NAME_BYTES, '-');
  const server = createServer((connection) => connection.destroy()).unref();
  return new Promise((resolve, reject) => {
    server.on('error', (error) =>
      codeOf(error) === 'EADDRINUSE' ? reject(new LockHeldError(path, undefined)) : resolve(undefined),
    );
    server.listen({ path: name, exclusive: true }, () => resolve(server));
  });
}

/**
 * Locks an open file. Returns undefined on success, or the reason why the lock cannot be enforced against other
 * processes.
 */
function lockDescriptor(path: string, descriptor: number, fcntl: Fcntl | Error): string | undefined {
  if (fcntl instanceof Error) return fcntl.message;
  const layout = LAYOUTS[process.platform]!;
  const flock = Buffer.alloc(FLOCK_BYTES);
  flock.writeInt16LE(layout.writeLock, layout.typeAt);
  const errno = fcntl(descriptor, layout.setLock, flock);
  if (errno === 0) return undefined;
  if (errno !== constants.errno.EAGAIN && errno !== constants.errno.EACCES) {
    return `the file system rejected the lock (errno ${errno})`;
  }
  flock.fill(0);
  flock.writeInt16LE(layout.writeLock, layout.typeAt);
  const isReported = fcntl(descriptor, layout.getLock, flock) === 0;
  const pid = isReported ? flock.readInt32LE(layout.pidAt) : 0;
  throw new LockHeldError(path, pid > 0 ? pid : undefined);
}

/** Returns the binding, or an error that says why there is none. */
function loadFcntl(): Fcntl | Error {
  if (LAYOUTS[process.platform] === undefined) return new Error(`file locks are not supported on ${process.platform}`);
  try {
    const koffi = loadKoffi();
    const call = koffi.load(null).func('int fcntl(int, int, ...)');
    return (descriptor, command, flock) => (call(descriptor, command, 'void *', flock) === 0 ? 0 : koffi.errno());
  } catch (error) {
    return new Error(`koffi cannot be loaded: ${error instanceof Error ? error.message : String(error)}`);
  }
}
