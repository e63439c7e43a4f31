/**
 * Acquires the same kind of lock as Java's `FileChannel.tryLock`: an fcntl write lock on the whole file, which is
 * released when the process exits. Node has no API for this, so fcntl is called through koffi.
 *
 * A POSIX lock belongs to the whole process, so brokers in the same process are kept apart by an in-memory registry
 * instead. The lock is also released as soon as the process closes any descriptor for the file, so no other code may
 * open the file.
 */
import * as fs from 'node:fs';
import { promises } from 'node:fs';
import { constants } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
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

const openDescriptor = promisify(fs.open);
const closeDescriptor = promisify(fs.close);

/** Real paths of the files that this process has locked. */
const lockedHere = new Set<string>();

/** Locks `path`, creating the file if necessary. Rejects with a `LockHeldError` or a file system error. */
export async function lockFile(path: string): Promise<FileLock> {
  const realPath = join(await promises.realpath(dirname(path)), basename(path));
  // Check the in-memory registry before opening the file, because closing a second descriptor would release the lock
  // that this process already holds.
  if (lockedHere.has(realPath)) throw new LockHeldError(path, process.pid);
  lockedHere.add(realPath);
  let descriptor: number | undefined;
  try {
    descriptor = await openDescriptor(realPath, fs.constants.O_RDWR | fs.constants.O_CREAT, FILE_MODE);
    const weakness = lockDescriptor(path, descriptor);
    if (fs.fstatSync(descriptor).nlink > 0) return { weakness, release: () => release(realPath, descriptor!) };
  } catch (error) {
    if (descriptor === undefined) lockedHere.delete(realPath);
    else await release(realPath, descriptor);
    throw error;
  }
  // The previous holder deleted the file after this process opened it. A lock on the deleted file is useless, because
  // another process would create and lock a new one, so start again.
  await release(realPath, descriptor);
  return lockFile(path);
}

async function release(realPath: string, descriptor: number): Promise<void> {
  await closeDescriptor(descriptor);
  lockedHere.delete(realPath);
}

/**
 * Locks an open file. Returns undefined on success, or the reason why the lock cannot be enforced against other
 * processes.
 */
function lockDescriptor(path: string, descriptor: number): string | undefined {
  const layout = LAYOUTS[process.platform];
  if (layout === undefined) return `file locks are not supported on ${process.platform}`;
  let fcntl: Fcntl;
  try {
    fcntl = loadFcntl();
  } catch (error) {
    return `koffi cannot be loaded: ${error instanceof Error ? error.message : String(error)}`;
  }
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

function loadFcntl(): Fcntl {
  const koffi = loadKoffi();
  const call = koffi.load(null).func('int fcntl(int, int, ...)');
  return (descriptor, command, flock) => (call(descriptor, command, 'void *', flock) === 0 ? 0 : koffi.errno());
}
