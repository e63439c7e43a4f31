/**
 * The file system as a port: Node's in production (`node-file-system.ts`); in memory, with crashes and faults, in tests
 * and simulation (`memory-file-system.ts`). Paths are absolute. Failures are Node's errors with a `code` (ENOENT,
 * ENOSPC, EIO …).
 */
import { codeOf } from '../failure.ts';
import type { FileLock } from './file-lock.ts';

export interface OpenOptions {
  /** Creates the file if necessary. */
  readonly create?: boolean;
  /** For a file that this user may not write to. */
  readonly readOnly?: boolean;
}

export interface FileSystem {
  /** Opens a file, by default for reading and writing. */
  open(path: string, options?: OpenOptions): Promise<File>;
  readFile(path: string): Promise<Buffer>;
  /** Opens a file that nobody writes, truncates or replaces while it is open. Throws ENOENT. */
  openSealed(path: string): Promise<SealedFile>;
  /** Overwrites a file. After a crash it may have its old, its new, or part of its new content. `sync` flushes it. */
  writeFile(path: string, data: Buffer | string, options?: { readonly sync?: boolean }): Promise<void>;
  /**
   * Replaces a file atomically and durably: writes a temporary file, flushes, renames, flushes the directory. A crash
   * may leave the temporary file (`replacedBy`).
   */
  replaceFile(path: string, data: Buffer | string): Promise<void>;
  exists(path: string): Promise<boolean>;
  /** Throws ENOENT. */
  stat(path: string): Promise<FileStat>;
  /** Sets the file's modification time. */
  setModifiedMs(path: string, modifiedMs: number): Promise<void>;
  /** The free space of the disk that contains `path`. Throws ENOENT. */
  space(path: string): Promise<DiskSpace>;
  /** The entries of a directory. Throws ENOENT. */
  list(path: string): Promise<DirectoryEntry[]>;
  /** Creates a directory and its parents if necessary. */
  makeDirectory(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory with its content. Does nothing if it does not exist. */
  remove(path: string): Promise<void>;
  /** Flushes the entries of a directory. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Flushes everything on the disk of a directory that was written since this call. `undefined` if the platform cannot do
   * that, or would not report all errors.
   */
  diskFlusher(directory: string): Promise<DiskFlusher | undefined>;
  /** Locks a file against other processes and other brokers in this process. Rejects with a `LockHeldError`. */
  lock(path: string): Promise<FileLock>;
  /**
   * Names the running system and the mounted disk of a directory. As long as it is the same, no write can have been lost.
   * Undefined if the platform does not tell.
   */
  session(directory: string): string | undefined;
  /** How many files and sockets this process may open; `Infinity` if unknown. */
  readonly maxDescriptors: number;
  /**
   * Without this, operations reject with EMFILE or ENFILE if no descriptor is left. With it, they wait for one, and call
   * `closeIdle` before each new attempt. It closes a file that is not in use, or returns false. Replaces the earlier one.
   */
  onShortage(closeIdle: () => Promise<boolean>): void;
  /** Synchronous reads, only for start-up. */
  readonly startup: StartupReads;
}

/**
 * Reads that block the event loop. At start-up thousands of small files are read and nothing else waits. Reading them
 * through the thread pool takes three times as long.
 */
export interface StartupReads {
  /** As `FileSystem.list`. */
  list(path: string): DirectoryEntry[];
  /** The file's content, or `null` if it does not exist. */
  readFile(path: string): Buffer | null;
  /** Throws ENOENT. */
  stat(path: string): FileStat;
  /** Fills `buffer` from `position`. Returns how many bytes were read. */
  read(path: string, buffer: Buffer, position: number): number;
}

export interface DiskFlusher {
  flush(): Promise<void>;
  /** Releases its descriptor. */
  close(): Promise<void>;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
}

export interface DiskSpace {
  readonly totalBytes: number;
  /** The space that this process may still use. */
  readonly usableBytes: number;
}

export interface FileStat {
  readonly size: number;
  readonly modifiedMs: number;
}

/**
 * The content of a file that does not change, for synchronous reads. It is mapped into memory if possible, and read
 * otherwise. Do not keep references to the bytes: using them after `close` may end the process.
 */
export interface SealedFile {
  readonly bytes: Buffer;
  /** Whether the bytes are mapped, and so do not use this process's memory. */
  readonly isMapped: boolean;
  close(): void;
}

/**
 * The name of the file that a temporary file called `name` would have replaced; `undefined` for other files. Knows
 * Kafka's names as well.
 */
export function replacedBy(name: string): string | undefined {
  return /^(.+?)(?:\.\d+-\d+)?\.tmp$/.exec(name)?.[1];
}

/** Whether a system call failed (ENOSPC, EIO …), not the program. */
export function isOfFileSystem(error: unknown): error is Error & { readonly code: string } {
  return /^E[A-Z0-9]+$/.test(codeOf(error) ?? '');
}

/** The size of reads when a file is sent to a client in pieces. */
export const PIECE_BYTES = 1024 * 1024;

/** An open file. All reads and writes have an explicit position. */
export interface File {
  readonly path: string;
  size(): Promise<number>;
  /** Reads up to `length` bytes into `buffer` at `bufferOffset`. Returns how many were read. */
  read(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number>;
  /**
   * Reads bytes that are in the page cache, on the event loop and without waiting for the disk. Returns how many were
   * read. 0 can also mean that this is not possible, or that enough was read in this turn.
   */
  readNow(buffer: Buffer, position: number): number;
  /** Whether `sendNow` can be used. It is false until the file was read or sent once. */
  readonly isSendable: boolean;
  /**
   * Sends up to `bytes` bytes from `position` to a socket, given by its descriptor, without reading them and without
   * waiting for the disk or the socket. Returns how many the socket took. 0 can also mean that this is not possible.
   */
  sendNow(socket: number, position: number, bytes: number): number;
  /** Writes all of `buffers` at `position`, or throws. Short writes are continued. */
  write(buffers: readonly Buffer[], position: number): Promise<void>;
  /** As `write`, but on the event loop. For small writes on a fast disk. */
  writeSync(buffers: readonly Buffer[], position: number): void;
  truncate(size: number): Promise<void>;
  /** Flushes the file (fsync). */
  sync(): Promise<void>;
  close(): Promise<void>;
}
