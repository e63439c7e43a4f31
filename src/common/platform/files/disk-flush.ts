/**
 * Flushes a whole file system with one call: Linux's `syncfs`, through koffi. Flushing thousands of files one by one
 * takes minutes, because each flush waits for the file system journal.
 */
import { promises } from 'node:fs';
import { release } from 'node:os';
import { Semaphore } from '../../async/semaphore.ts';
import { cFunction } from '../native.ts';

export type SyncFileSystem = (descriptor: number) => Promise<void>;

/** A C function that takes a descriptor, and returns 0 on success. */
export type NativeFlush = { async(descriptor: number, done: (error: unknown, result: number) => void): void };

/** Koffi throws if a process has more than 256 asynchronous calls pending, and a process may run several brokers. */
const MAX_PENDING_CALLS = 8;

/**
 * The file systems on which `syncfs` is reliable: ext2 to ext4, XFS, Btrfs and tmpfs (linux/magic.h). Others, such as
 * network file systems, may write only to a cache or not report errors.
 */
const SUPPORTED: ReadonlySet<number> = new Set([0xef53, 0x58465342, 0x9123683e, 0x01021994]);
/** The first Linux version in which `syncfs` reports disk errors. */
const FIRST_RELEASE = [5, 8] as const;

/**
 * Loads the `syncfs` binding. Returns `undefined` if `syncfs` is not reliable for the directory's file system, or if
 * koffi's native binary is missing.
 */
export async function loadSyncFileSystem(directory: string): Promise<SyncFileSystem | undefined> {
  if (process.platform !== 'linux' || !reportsErrors(release())) return undefined;
  const { type } = await promises.statfs(directory);
  if (!SUPPORTED.has(type)) return undefined;
  const syncfs = cFunction<NativeFlush>('int syncfs(int)');
  return syncfs && promisifyFlush(syncfs);
}

/** Runs the call in the thread pool. */
export function promisifyFlush(flush: NativeFlush): (descriptor: number) => Promise<void> {
  const pendingCalls = new Semaphore({ total: MAX_PENDING_CALLS });
  const call = (descriptor: number): Promise<void> =>
    new Promise((resolve, reject) => {
      flush.async(descriptor, (error, result) => {
        if (result === 0) resolve();
        else reject(Object.assign(new Error('EIO: the disk cannot be flushed', { cause: error }), { code: 'EIO' }));
      });
    });
  return (descriptor) => pendingCalls.run('', () => call(descriptor));
}

function reportsErrors(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > FIRST_RELEASE[0] || (major === FIRST_RELEASE[0] && minor >= FIRST_RELEASE[1]);
}
