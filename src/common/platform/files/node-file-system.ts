import * as fs from 'node:fs';
import { promises } from 'node:fs';
import { basename, dirname } from 'node:path';
import { promisify } from 'node:util';
import { sleep } from '../../async/sleep.ts';
import { SystemClock } from '../clock.ts';
import { codeOf } from '../failure.ts';
import { blockBytesOf } from './block-size.ts';
import { DescriptorWait, descriptorLimit } from './descriptors.ts';
import { loadSyncFileSystem } from './disk-flush.ts';
import { type FileLock, lockFile } from './file-lock.ts';
import { DIRECTORY_MODE, FILE_MODE } from './file-modes.ts';
import type {
  DirectoryEntry,
  DiskFlusher,
  DiskSpace,
  File,
  FileStat,
  FileSystem,
  OpenOptions,
  SealedFile,
  StartupReads,
} from './file-system.ts';
import { loadMapFile, type MapFile } from './mapped-memory.ts';
import { missingMount } from './mounts.ts';
import { type Device, PageCache } from './page-cache.ts';
import { PortableFileSystem, type SharingWaits } from './portable-file-system.ts';
import { type Flush, plainFlush, sharedFlush } from './shared-flush.ts';

/** The maximum number of buffers for one writev (IOV_MAX on Linux and macOS). */
const MAX_BUFFERS_PER_WRITE = 1024;
/**
 * The minimum size of a file that is memory-mapped. A file that fits in one page is read instead, because mapping it
 * would use just as much memory, plus an entry in the kernel's mapping table.
 */
const MIN_MAP_BYTES = 4097;
/** A scratch buffer for reads that only load a file into the page cache. */
const warmUp = Buffer.allocUnsafeSlow(256 * 1024);

/** The errors with which a Windows file system declines to flush a directory. */
const NO_DIRECTORY_FLUSH: ReadonlySet<string | undefined> = new Set(['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP', 'EBUSY']);

const openDescriptor = promisify(fs.open);
const closeDescriptor = promisify(fs.close);
const fstat = promisify(fs.fstat);
const ftruncate = promisify(fs.ftruncate);
const sync = promisify(fs.fsync);

const SYSTEM_WAITS: SharingWaits = {
  sleep: (ms) => sleep(new SystemClock(), ms),
  block: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  isPermanent: (error) => process.platform !== 'win32' && isPermissionDenied(error),
};

const RENAMES_AND_REMOVALS: ReadonlySet<string | undefined> = new Set(['rename', 'unlink', 'rmdir', 'rm']);

/**
 * Outside Windows, the error codes of a sharing violation usually mean that permission is denied. The exception is a
 * rename or removal in a writable directory, which a shared folder refuses while its host has the file open.
 */
function isPermissionDenied(error: unknown): boolean {
  const { syscall, path } = error as NodeJS.ErrnoException;
  if (!RENAMES_AND_REMOVALS.has(syscall) || path === undefined) return true;
  try {
    fs.accessSync(dirname(path), fs.constants.W_OK);
    return false;
  } catch {
    return true;
  }
}

/**
 * The real file system. Uses plain file descriptors, because streams and `FileHandle` produce a measurable amount of
 * garbage.
 */
export class NodeFileSystem extends PortableFileSystem {
  /**
   * @param usesMaps whether to memory-map sealed files on platforms that support it
   * @param flush makes the file or directory of a descriptor durable
   */
  constructor({ usesMaps = true, flush = systemFlush() } = {}) {
    super(new SystemCalls(usesMaps, flush), SYSTEM_WAITS);
  }
}

/** The file operations of the operating system, without the portability layer that `NodeFileSystem` adds. */
class SystemCalls implements FileSystem {
  readonly startup: StartupReads = nodeStartupReads;
  readonly maxDescriptors = descriptorLimit();
  #temporaries = 0;
  #mapFile: MapFile | undefined | null = null;
  readonly #pageCache = new PageCache();
  readonly #usesMaps: boolean;
  readonly #descriptors = new DescriptorWait();
  readonly #blockBytes = new Map<string, number>();
  readonly #flush: Flush;

  constructor(usesMaps: boolean, flush: Flush) {
    this.#flush = flush;
    this.#usesMaps = usesMaps;
  }

  onShortage(closeIdle: () => Promise<boolean>): void {
    this.#descriptors.onShortage(closeIdle);
  }

  async open(path: string, options: OpenOptions = {}): Promise<File> {
    const { create = false, readOnly = false, durable = false, noFollow = false } = options;
    const { O_RDONLY, O_RDWR, O_CREAT, O_DSYNC, O_NOFOLLOW = 0 } = fs.constants;
    const flags = (readOnly ? O_RDONLY : O_RDWR) | (create ? O_CREAT : 0) | (noFollow ? O_NOFOLLOW : 0);
    // With O_DSYNC, a write and its fdatasync take only one trip to the thread pool. It is used only on Linux, because
    // on macOS it does not flush the drive's cache.
    if (durable && process.platform === 'linux') return this.#openFile(path, flags | O_DSYNC);
    return this.#openFile(path, flags, durable);
  }

  async #openFile(path: string, flags: number, syncsWrites = false): Promise<NodeFile> {
    const descriptor = await this.#descriptors.run(() => openDescriptor(path, flags, FILE_MODE));
    return new NodeFile(path, descriptor, this.#pageCache, this.#flush, syncsWrites);
  }

  readFile(path: string): Promise<Buffer> {
    return this.#descriptors.run(() => promises.readFile(path));
  }

  /**
   * Reads the file through the thread pool before mapping it, so that a disk failure is reported as an ordinary error.
   * Otherwise, the first access to a mapped page would block the event loop on disk I/O, and would crash the process if
   * the disk failed.
   */
  async openSealed(path: string): Promise<SealedFile> {
    const file = await this.#openFile(path, fs.constants.O_RDONLY);
    try {
      const size = await file.size();
      const map = size < MIN_MAP_BYTES ? undefined : this.#mapper();
      if (map !== undefined) {
        for (let at = 0; at < size; at += warmUp.length) {
          await file.read(warmUp, 0, Math.min(warmUp.length, size - at), at);
        }
        const mapped = map(file.descriptor, size);
        if (mapped !== undefined) return mapped;
      }
      const bytes = Buffer.allocUnsafeSlow(size);
      const count = await file.read(bytes, 0, size, 0);
      return { bytes: bytes.subarray(0, count), isMapped: false, close: () => {} };
    } finally {
      await file.close();
    }
  }

  #mapper(): MapFile | undefined {
    if (this.#mapFile === null) this.#mapFile = this.#usesMaps ? loadMapFile() : undefined;
    return this.#mapFile;
  }

  async writeFile(path: string, data: Buffer | string, options: { readonly sync?: boolean } = {}): Promise<void> {
    await this.#write(path, data, options.sync === true);
  }

  /**
   * Writes a file, retrying if descriptors run out. A retry is safe because the failed attempt neither opened nor
   * modified the file.
   */
  async #write(path: string, data: Buffer | string, flush: boolean, flag: string | number = 'w'): Promise<void> {
    const write = async (): Promise<void> => {
      const file = await promises.open(path, flag, FILE_MODE);
      try {
        await file.writeFile(data);
        if (flush) await this.#flush(file.fd);
      } finally {
        await file.close();
      }
    };
    await this.#descriptors.run(write).catch((error) => rethrowWithPath(path, error));
  }

  async replaceFile(path: string, data: Buffer | string): Promise<void> {
    const temporary = `${path}.${process.pid}-${this.#temporaries++}.tmp`;
    try {
      // The name is predictable, so someone else who can write to the directory may have put a link there.
      const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW = 0 } = fs.constants;
      await this.#write(temporary, data, true, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW);
      await promises.rename(temporary, path);
    } catch (error) {
      await promises.rm(temporary, { force: true }).catch(() => {});
      throw error;
    }
    await this.syncDirectory(dirname(path));
  }

  async exists(path: string): Promise<boolean> {
    try {
      await promises.access(path);
      return true;
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return false;
      throw error;
    }
  }

  async isLink(path: string): Promise<boolean> {
    try {
      return (await promises.lstat(path)).isSymbolicLink();
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return false;
      throw error;
    }
  }

  async stat(path: string): Promise<FileStat> {
    const { size, mtimeMs } = await promises.stat(path);
    return { size, modifiedMs: Math.floor(mtimeMs) };
  }

  async space(path: string): Promise<DiskSpace> {
    const { bsize, blocks, bavail } = await promises.statfs(path);
    // Some FUSE and network mounts report no size at all.
    if (blocks === 0) return { totalBytes: -1, usableBytes: -1 };
    const blockBytes = this.#blockBytes.get(path) ?? blockBytesOf(path) ?? bsize;
    this.#blockBytes.set(path, blockBytes);
    return { totalBytes: blocks * blockBytes, usableBytes: bavail * blockBytes };
  }

  async setModifiedMs(path: string, modifiedMs: number): Promise<void> {
    // `utimes` takes the time in seconds as a double and truncates it to microseconds. Add 0.5 ms so that a
    // floating-point error cannot round the time down to the previous millisecond.
    const seconds = (modifiedMs + 0.5) / 1000;
    await promises.utimes(path, seconds, seconds);
  }

  async list(path: string): Promise<DirectoryEntry[]> {
    const entries = await this.#descriptors.run(() => promises.readdir(path, { withFileTypes: true }));
    return entries.map((entry) => ({ name: entry.name, isDirectory: entry.isDirectory() }));
  }

  session(directory: string): string | undefined {
    try {
      const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
      const { dev, ino } = fs.statSync(directory);
      return `${boot} ${dev} ${ino} ${mountInstance(directory) ?? 'unknown'}`;
    } catch {
      return undefined;
    }
  }

  missingMount(path: string): string | undefined {
    return missingMount(path);
  }

  detectsRemount(directory: string): boolean {
    return mountInstance(directory) !== undefined;
  }

  lock(path: string): Promise<FileLock> {
    return lockFile(path);
  }

  async makeDirectory(path: string): Promise<void> {
    try {
      await promises.mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
    } catch (failure) {
      if (codeOf(failure) !== 'ENOENT') throw failure;
      // Node's recursive mkdir reports unexpected errors, such as a read-only file system, as ENOENT. Try a
      // non-recursive mkdir to find the real reason.
      const reason = await promises.mkdir(firstMissing(path)).catch((error: unknown) => error);
      // Here, EEXIST means that the path is a dangling symlink, for example one that points to an unmounted disk.
      throw reason === undefined || codeOf(reason) === 'EEXIST' ? failure : reason;
    }
  }

  rename(from: string, to: string): Promise<void> {
    return promises.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.#descriptors.run(() => promises.rm(path, { recursive: true, force: true }));
  }

  async syncDirectory(path: string): Promise<void> {
    // Windows flushes a directory only through a handle with write access, and only on some file systems. The
    // others, such as FAT, give no guarantee after a power failure.
    const isWindows = process.platform === 'win32';
    try {
      const directory = await this.#openFile(path, isWindows ? fs.constants.O_RDWR : fs.constants.O_RDONLY);
      await directory.sync().finally(() => directory.close());
    } catch (error) {
      if (!isWindows || !NO_DIRECTORY_FLUSH.has(codeOf(error))) throw error;
    }
  }

  async diskFlusher(path: string): Promise<DiskFlusher | undefined> {
    const sync = await loadSyncFileSystem(path);
    if (sync === undefined) return undefined;
    // Open the descriptor now, because `syncfs` reports only the errors that occur after its descriptor was opened.
    const directory = await this.#openFile(path, fs.constants.O_RDONLY);
    return {
      flush: () => sync(directory.descriptor).catch((error) => rethrowWithPath(path, error)),
      close: () => directory.close(),
    };
  }
}

const nodeStartupReads: StartupReads = {
  list: (path) =>
    fs.readdirSync(path, { withFileTypes: true }).map((entry) => {
      const { name } = entry;
      if (!entry.isSymbolicLink()) return { name, isDirectory: entry.isDirectory() };
      if (!fs.existsSync(`${path}/${name}`)) return { name, isDirectory: false, linkTo: 'nothing' };
      return { name, isDirectory: false, linkTo: fs.statSync(`${path}/${name}`).isDirectory() ? 'directory' : 'file' };
    }),
  readFile(path) {
    try {
      return fs.readFileSync(path);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return null;
      throw error;
    }
  },
  stat(path) {
    const { size, mtimeMs } = fs.statSync(path);
    return { size, modifiedMs: Math.floor(mtimeMs) };
  },
  read(path, buffer, position) {
    const descriptor = fs.openSync(path, 'r');
    try {
      let done = 0;
      while (done < buffer.length) {
        const count = fs.readSync(descriptor, buffer, done, buffer.length - done, position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    } finally {
      fs.closeSync(descriptor);
    }
  },
};

/** An open file, backed by a file descriptor. */
class NodeFile implements File {
  readonly path: string;
  readonly #descriptor: number;
  readonly #pageCache: PageCache;
  /** The device that holds the file; null while the lookup is in progress. */
  #device: Device | null | undefined;
  readonly #flush: Flush;
  readonly #syncsWrites: boolean;
  #isClosed = false;

  constructor(path: string, descriptor: number, pageCache: PageCache, flush: Flush, syncsWrites: boolean) {
    this.#flush = flush;
    this.#syncsWrites = syncsWrites;
    this.path = path;
    this.#descriptor = descriptor;
    this.#pageCache = pageCache;
  }

  async size(): Promise<number> {
    return (await fstat(this.descriptor)).size;
  }

  async read(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number> {
    let done = 0;
    while (done < length) {
      const count = await this.#readOnce(buffer, bufferOffset + done, length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  #readOnce(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.descriptor, buffer, bufferOffset, length, position, (error, count) =>
        error === null ? resolve(count) : reject(error),
      );
    });
  }

  readNow(buffer: Buffer, position: number): number {
    const device = this.#knownDevice();
    return device === null ? 0 : this.#pageCache.read(device, this.descriptor, buffer, position);
  }

  get isSendable(): boolean {
    const device = this.#knownDevice();
    return device !== null && this.#pageCache.sends(device);
  }

  sendNow(socket: number, position: number, bytes: number): number {
    const device = this.#knownDevice();
    return device === null ? 0 : this.#pageCache.send(device, socket, this.descriptor, position, bytes);
  }

  /**
   * Returns the device that holds the file, starting the lookup if necessary. Returns null until the lookup has
   * completed.
   */
  #knownDevice(): Device | null {
    if (this.#device === undefined) this.#findDevice();
    return this.#device ?? null;
  }

  #findDevice(): void {
    this.#device = null;
    this.#pageCache.deviceOf(this.path).then(
      (device) => {
        this.#device = device;
      },
      // The lookup fails if the file has been renamed. The next read tries the lookup again.
      () => {
        this.#device = undefined;
      },
    );
  }

  async write(buffers: readonly Buffer[], position: number): Promise<void> {
    let rest = buffers;
    let at = position;
    while (rest.length > 0) {
      const written = await this.#writeOnce(rest.slice(0, MAX_BUFFERS_PER_WRITE), at).catch((error) =>
        rethrowWithPath(this.path, error),
      );
      at += written;
      rest = after(rest, written);
    }
    if (this.#syncsWrites) await this.sync();
  }

  #writeOnce(buffers: Buffer[], position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.writev(this.descriptor, buffers, position, (error, written) =>
        error === null ? resolve(written) : reject(error),
      );
    });
  }

  writeSync(buffers: readonly Buffer[], position: number): void {
    let rest = buffers;
    let at = position;
    while (rest.length > 0) {
      const written =
        rest.length === 1
          ? fs.writeSync(this.descriptor, rest[0]!, 0, rest[0]!.length, at)
          : fs.writevSync(this.descriptor, rest.slice(0, MAX_BUFFERS_PER_WRITE), at);
      at += written;
      rest = after(rest, written);
    }
  }

  async truncate(size: number): Promise<void> {
    await ftruncate(this.descriptor, size);
  }

  sync(): Promise<void> {
    return this.#flush(this.descriptor).catch((error) => rethrowWithPath(this.path, error));
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await closeDescriptor(this.#descriptor);
  }

  /** The file descriptor. Throws after `close`, because the number may have been reused. */
  get descriptor(): number {
    if (this.#isClosed) throw Object.assign(new Error(`${this.path} is closed`), { code: 'EBADF' });
    return this.#descriptor;
  }
}

/**
 * Rethrows an error with the file's path added. Node omits the path from errors raised by operations on a file
 * descriptor.
 */
function rethrowWithPath(path: string, error: Error): never {
  if ('path' in error) throw error;
  throw Object.assign(error, { path, message: `${error.message} '${path}'` });
}

/** Returns what is left of `buffers` after skipping the bytes that have already been written. */
function after(buffers: readonly Buffer[], written: number): readonly Buffer[] {
  let index = 0;
  let skipped = written;
  while (index < buffers.length && skipped >= buffers[index]!.length) skipped -= buffers[index++]!.length;
  if (index === buffers.length) return [];
  const rest = buffers.slice(index);
  if (skipped > 0) rest[0] = rest[0]!.subarray(skipped);
  return rest;
}

function systemFlush(): Flush {
  return process.platform === 'darwin' ? sharedFlush({ plain: plainFlush(sync), full: sync }) : sync;
}

/** Returns the shortest prefix of `path` that does not exist. */
function firstMissing(path: string): string {
  const parent = dirname(path);
  return parent === path || fs.existsSync(parent) ? path : firstMissing(parent);
}

/**
 * Identifies the current mount of the directory's ext4 or XFS file system. Linux creates `/sys/fs/TYPE/DEVICE` with a
 * new inode number each time it loads the file system from disk. Mount IDs are not suitable for this, because they are
 * reused after an unmount and differ between containers.
 */
function mountInstance(directory: string): string | undefined {
  try {
    const { dev } = fs.statSync(directory, { bigint: true });
    const major = (dev >> 8n) & 0xfffn;
    const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
    const device = basename(fs.readlinkSync(`/sys/dev/block/${major}:${minor}`));
    const path = ['ext4', 'xfs'].map((type) => `/sys/fs/${type}/${device}`).find((each) => fs.existsSync(each));
    return path === undefined ? undefined : String(fs.statSync(path, { bigint: true }).ino);
  } catch {
    return undefined;
  }
}
