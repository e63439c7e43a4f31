/**
 * The file system abstraction: backed by Node in production (`node-file-system.ts`), and by memory, with crash and
 * fault injection, in tests and simulation (`memory-file-system.ts`). Paths are absolute. Failures are Node errors with
 * a `code` (ENOENT, ENOSPC, EIO …).
 */
import { dirname } from 'node:path';
import { codeOf } from '../failure.ts';
import type { FileLock } from './file-lock.ts';

export interface OpenOptions {
  /** Creates the file if necessary. */
  readonly create?: boolean;
  /** Opens the file read-only, which works without write permission. */
  readonly readOnly?: boolean;
  /** Fails if the file is a symbolic link, except on Windows. */
  readonly noFollow?: boolean;
  /**
   * Makes `File.write` resolve only after its bytes have been flushed to disk. This option does not apply to
   * `writeSync`.
   */
  readonly durable?: boolean;
}

export interface FileSystem {
  /** Opens a file, by default for reading and writing. */
  open(path: string, options?: OpenOptions): Promise<File>;
  readFile(path: string): Promise<Buffer>;
  /**
   * Opens a file whose content will not be modified, truncated or replaced while it is open. Throws ENOENT if the file
   * does not exist.
   */
  openSealed(path: string): Promise<SealedFile>;
  /**
   * Overwrites a file. After a crash, the file may contain the old content, the new content, or only part of the new
   * content. If `sync` is true, the file is also flushed to disk.
   */
  writeFile(path: string, data: Buffer | string, options?: { readonly sync?: boolean }): Promise<void>;
  /**
   * Replaces a file atomically and durably. It writes and flushes a temporary file, renames it, and then flushes the
   * directory. A crash may leave the temporary file behind (see `replacedBy`).
   */
  replaceFile(path: string, data: Buffer | string): Promise<void>;
  exists(path: string): Promise<boolean>;
  /** Whether the path is a symbolic link. */
  isLink(path: string): Promise<boolean>;
  /** Returns a file's size and modification time. Throws ENOENT if the path does not exist. */
  stat(path: string): Promise<FileStat>;
  setModifiedMs(path: string, modifiedMs: number): Promise<void>;
  /** Returns the free space on the disk that contains `path`. Throws ENOENT if the path does not exist. */
  space(path: string): Promise<DiskSpace>;
  /** Lists the entries of a directory. Throws ENOENT if the directory does not exist. */
  list(path: string): Promise<DirectoryEntry[]>;
  /** Creates a directory and its parents if necessary. */
  makeDirectory(path: string): Promise<void>;
  /**
   * Renames a file or directory. Open files stay usable, except one that is replaced, which may fail with ENOENT.
   * @param timeoutMs how long to retry while another program is in the way; a minute by default
   */
  rename(from: string, to: string, timeoutMs?: number): Promise<void>;
  /**
   * Removes a file, or a directory with its content. Does nothing if it does not exist. Operations on a removed file
   * that is still open may fail with ENOENT.
   */
  remove(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /**
   * Returns an object that can flush everything written to the directory's disk after this call. Returns `undefined` if
   * the platform cannot flush a whole disk, or would not report all errors when doing so.
   */
  diskFlusher(directory: string): Promise<DiskFlusher | undefined>;
  /** Locks a file against other processes and other brokers in this process. Rejects with a `LockHeldError`. */
  lock(path: string): Promise<FileLock>;
  /**
   * Returns an ID that identifies the current boot of the operating system and the disk that is mounted at the
   * directory. As long as the ID stays the same, no unflushed write can have been lost. Returns undefined if the
   * platform cannot provide such an ID.
   */
  session(directory: string): string | undefined;
  /**
   * Whether the ID returned by `session` also changes when the same disk is unmounted and mounted again, which discards
   * its page cache.
   */
  detectsRemount(directory: string): boolean;
  /**
   * Returns the mount point at or above `path` that `/etc/fstab` lists, but that is not mounted. Returns undefined if
   * there is none, or if the platform cannot tell. Blocks the event loop, so it is for startup only.
   */
  missingMount(path: string): string | undefined;
  /** How many files and sockets this process may open; `Infinity` if unknown. */
  readonly maxDescriptors: number;
  /**
   * Makes operations wait for a free descriptor instead of rejecting with EMFILE or ENFILE. Before each retry, they
   * call `closeIdle`, which should close an idle file, or return false if there is none. This replaces any callback
   * that was set earlier.
   */
  onShortage(closeIdle: () => Promise<boolean>): void;
  /** Synchronous reads, for startup only. */
  readonly startup: StartupReads;
}

/**
 * File reads that block the event loop. They are meant for startup, which reads thousands of small files while there is
 * no other work to do. Going through the thread pool would take three times as long.
 */
export interface StartupReads {
  list(path: string): DirectoryEntry[];
  /** The file's content, or `null` if it does not exist. */
  readFile(path: string): Buffer | null;
  /** Returns a file's size and modification time. Throws ENOENT if the path does not exist. */
  stat(path: string): FileStat;
  /** Fills `buffer` from `position`. Returns how many bytes were read. */
  read(path: string, buffer: Buffer, position: number): number;
}

export interface DiskFlusher {
  flush(): Promise<void>;
  /** Closes the flusher's file descriptor. */
  close(): Promise<void>;
}

export interface DirectoryEntry {
  readonly name: string;
  /** False for a symbolic link. */
  readonly isDirectory: boolean;
  /** What a symbolic link leads to. Only `StartupReads.list` sets it. */
  readonly linkTo?: 'directory' | 'file' | 'nothing';
}

/** Both values are −1 if the file system does not report its size. */
export interface DiskSpace {
  readonly totalBytes: number;
  /** The free disk space that is available to this process, in bytes. */
  readonly usableBytes: number;
}

export interface FileStat {
  readonly size: number;
  readonly modifiedMs: number;
}

/**
 * The content of an immutable file, for synchronous reads. It is memory-mapped if possible and read into memory
 * otherwise. Do not keep references to the bytes: using them after `close` may crash the process.
 */
export interface SealedFile {
  readonly bytes: Buffer;
  /** Whether the file is memory-mapped, in which case its bytes do not count towards this process's own memory. */
  readonly isMapped: boolean;
  close(): void;
}

/**
 * Given the name of a temporary file, returns the name of the file that it was meant to replace. Returns `undefined` if
 * `name` is not a temporary file. Kafka's temporary file names are recognized too.
 */
export function replacedBy(name: string): string | undefined {
  return /^(.+?)(?:\.\d+-\d+)?\.tmp$/.exec(name)?.[1];
}

/** Whether the error comes from a system call (ENOSPC, EIO …) rather than a bug. */
export function isFileSystemError(error: unknown): error is Error & { readonly code: string } {
  return /^E[A-Z0-9]+$/.test(codeOf(error) ?? '');
}

/**
 * The error codes of a sharing violation or a pending delete. Missing permissions have the same codes, so retries must
 * end.
 */
const SHARING_CODES: ReadonlySet<string | undefined> = new Set(['EBUSY', 'EPERM', 'EACCES', 'ENOTEMPTY']);

/** Whether an operation may have failed because another program, such as a virus scanner, has a file open. */
export function isSharingViolation(error: unknown): boolean {
  return SHARING_CODES.has(codeOf(error));
}

/**
 * Whether a working disk has refused a rename or removal. EXDEV means that it will never rename this directory, which
 * is the case for the directories of a container image on overlayfs.
 */
export function isRefusal(error: unknown): boolean {
  return isSharingViolation(error) || codeOf(error) === 'EXDEV';
}

/** The chunk size for sending a file to a client. */
export const PIECE_BYTES = 1024 * 1024;

/** An open file. All reads and writes have an explicit position. */
export interface File {
  readonly path: string;
  size(): Promise<number>;
  /** Reads up to `length` bytes into `buffer` at `bufferOffset`. Returns how many were read. */
  read(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number>;
  /**
   * Reads from the page cache on the event loop, without waiting for the disk. Returns the number of bytes read. The
   * result is 0 if the data is not cached, if non-blocking reads are not supported, or if the read limit for this event
   * loop iteration has been reached.
   */
  readNow(buffer: Buffer, position: number): number;
  /** Whether `sendNow` can be used. It is always false before the first attempt to read from or send the file. */
  readonly isSendable: boolean;
  /**
   * Sends up to `bytes` bytes from `position` to a socket descriptor, zero-copy and without blocking. Returns the
   * number of bytes sent, which is 0 if zero-copy sends are unsupported.
   */
  sendNow(socket: number, position: number, bytes: number): number;
  /** Writes all of `buffers` at `position`, retrying short writes. */
  write(buffers: readonly Buffer[], position: number): Promise<void>;
  /**
   * Like `write`, but blocks the event loop. Use it only for small writes to a fast disk. If a rename has closed the
   * descriptor, or the disk is slow to respond, it writes nothing and returns `suspended`. Use `write` then.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: files that are never suspended return nothing
  writeSync(buffers: readonly Buffer[], position: number): void | 'suspended';
  truncate(size: number): Promise<void>;
  /** Flushes the file (fsync). */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Makes a directory durable that may have just been created, along with its parents. */
export async function syncParents(fs: FileSystem, directory: string): Promise<void> {
  for (let path = directory; dirname(path) !== path; path = dirname(path)) {
    await fs.syncDirectory(dirname(path)).catch((error: unknown) => {
      // A parent may be unreadable or on a read-only file system. This process then has not created anything in it.
      if (!isFileSystemError(error) || ['EIO', 'ENOSPC', 'EDQUOT'].includes(error.code)) throw error;
    });
  }
}

/** Runs `rewrite`, which adds nothing new to a file, and then restores the file's modification time. */
export async function keepingModifiedTime<T>(fs: FileSystem, path: string, rewrite: () => Promise<T>): Promise<T> {
  const { modifiedMs } = await fs.stat(path);
  const result = await rewrite();
  await fs.setModifiedMs(path, modifiedMs).catch((error) => {
    // Only a file's owner may set its times, even if others may write to it.
    if (codeOf(error) !== 'EPERM') throw error;
  });
  return result;
}
