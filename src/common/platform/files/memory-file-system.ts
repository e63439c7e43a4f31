import { dirname } from 'node:path';
import { codeOf } from '../failure.ts';
import { type Random, seededRandom } from '../random.ts';
import { now } from '../real-time.ts';
import { DirectoryTree, mountPointOf, posixPath } from './directory-tree.ts';
import { type FileLock, LockHeldError } from './file-lock.ts';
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
import { MemoryFile } from './memory-file.ts';

export type FileOperation =
  'open' | 'read' | 'write' | 'truncate' | 'sync' | 'rename' | 'remove' | 'list' | 'makeDirectory' | 'syncDirectory';

export interface Fault {
  readonly operation: FileOperation;
  /** Matches the paths on which the operation fails, spelled as on Linux. Default: all paths. */
  readonly path?: RegExp;
  /** The error code, such as ENOSPC or EIO. */
  readonly code: string;
  /** How many times the operation fails; unlimited by default. */
  readonly times?: number;
  /** Called just before each injected failure. */
  readonly onStruck?: () => void;
}

export interface MemoryFileSystemOptions {
  /** Whether to track which data has been flushed, which takes extra memory. If this is off, `crash` loses no data. */
  readonly tracksDurability?: boolean;
  readonly random?: Random;
  readonly now?: () => number;
  /**
   * A hook that simulates disk latency. It is awaited before each asynchronous operation. By default, operations take
   * no time.
   */
  readonly takeTime?: (operation: FileOperation, path: string) => Promise<void>;
}

/** The operations that change the disk. */
export const MUTATIONS: ReadonlySet<FileOperation> = new Set([
  'write',
  'truncate',
  'sync',
  'rename',
  'remove',
  'makeDirectory',
  'syncDirectory',
]);

/**
 * An in-memory file system for in-memory brokers, tests and simulations. Tests can inject crashes, and can make chosen
 * operations fail on chosen paths.
 *
 * A crash preserves everything that was flushed. A random seed determines what happens to each unflushed write: it is
 * kept, torn at a sector boundary, or lost. The unflushed changes of each directory survive in order up to some point,
 * independently of all other directories. Each top-level directory is a separate disk. `writeFile` and the removal of a
 * directory take several steps, and a failed flush leaves its data in the page cache only.
 */
export class MemoryFileSystem implements FileSystem {
  readonly #tracksDurability: boolean;
  readonly #random: Random;
  readonly #now: () => number;
  readonly #takeTime: MemoryFileSystemOptions['takeTime'];
  readonly #names: DirectoryTree<MemoryFile>;
  readonly #faults = new Map<Fault, number>();
  /** Locks held by the simulated process. A crash releases them. */
  #locks = new Set<string>();
  /** A generation counter that each crash increments, so that files opened before the crash become invalid. */
  #life = 0;
  readonly #open = new Set<File>();
  #mounts = 0;
  #mutations = 0;
  #powerOffAt = Number.POSITIVE_INFINITY;

  constructor(options: MemoryFileSystemOptions = {}) {
    this.#tracksDurability = options.tracksDurability ?? false;
    this.#names = new DirectoryTree(this.#tracksDurability);
    this.#random = options.random ?? seededRandom(1);
    this.#now = options.now ?? now;
    this.#takeTime = options.takeTime;
  }

  /** The size of the disk. Writes that would exceed it fail with ENOSPC. Can be changed at any time. */
  capacityBytes = Number.MAX_SAFE_INTEGER;
  readonly maxDescriptors = Number.POSITIVE_INFINITY;
  /** Does nothing, because an in-memory file system never runs out of descriptors. */
  onShortage(): void {}

  readonly startup: StartupReads = {
    list: (path) => this.#list(path),
    readFile: (path) => {
      this.#check('read', path);
      const node = this.#names.get(path) ?? null;
      return node === null ? null : node.content();
    },
    stat: (path) => this.#stat(path),
    read: (path, buffer, position) => {
      this.#check('read', path);
      return this.#node(path).read(buffer, 0, buffer.length, position);
    },
  };

  // Methods that tests use to inject faults and inspect the state

  /** Called before each operation. It may `inject` a fault for that operation, or copy the file system. */
  onOperation: ((operation: FileOperation, path: string) => void) | undefined;

  /** Makes an operation fail until the returned function is called. */
  inject(fault: Fault): () => void {
    this.#faults.set(fault, 0);
    return () => void this.#faults.delete(fault);
  }

  /** Replaces all files with copies of the files in `other`. The copies count as flushed. */
  copyFrom(other: MemoryFileSystem): void {
    this.#copyFiles(other);
    this.#names.beginFlush('/', true)();
    for (const node of this.#names.files()) node.settle();
  }

  /** Takes over a copy of the disks and page cache of `other`, as if its process had been killed just now. */
  forkFrom(other: MemoryFileSystem): void {
    this.#copyFiles(other);
    this.#mounts = other.#mounts;
  }

  #copyFiles(other: MemoryFileSystem): void {
    this.#names.copyFrom(other.#names, (file) => file.copy(this.#tracksDurability));
  }

  /** See `MemoryFile.flushedContent`. It does not tell whether the file's name is flushed. */
  flushedContent(path: string): Buffer | undefined {
    return this.#names.get(path)?.flushedContent();
  }

  /** The number of mutating operations so far. */
  get mutations(): number {
    return this.#mutations;
  }

  /** The paths of the files that are currently open. A crash closes them all. */
  get openPaths(): string[] {
    return Array.from(this.#open, ({ path }) => path);
  }

  /**
   * Simulates a power loss: starting with the `count`-th mutating operation, every operation fails until `crash` is
   * called.
   */
  powerOffAfter(count: number): void {
    this.#powerOffAt = this.#mutations + count;
  }

  get isPoweredOff(): boolean {
    return this.#mutations >= this.#powerOffAt;
  }

  /** Simulates killing the process: the data it wrote is kept, but its files are closed and its locks are released. */
  kill(): void {
    this.#life++;
    this.#open.clear();
    this.#locks = new Set();
  }

  /** Simulates a power failure and reboot. */
  crash(): void {
    this.kill();
    this.#powerOffAt = Number.POSITIVE_INFINITY;
    if (!this.#tracksDurability) return;
    this.#mounts++;
    this.#names.crash(this.#random);
    for (const node of this.#names.files()) node.crash(this.#random);
  }

  /** Simulates an orderly reboot. It flushes all disks, so only the data of failed flushes is lost. */
  remount(): void {
    this.#names.beginFlush('/', true)();
    for (const node of this.#names.files()) node.flush(node.changeCount);
    this.crash();
  }

  // FileSystem methods

  async open(path: string, options: OpenOptions = {}): Promise<File> {
    await this.#begin('open', path);
    let node = this.#names.get(path);
    if (node === undefined && options.create === true) node = this.#create(path);
    if (node === undefined) throw failure('ENOENT', path);
    if (node === null) throw failure('EISDIR', path);
    return this.#file(path, node, options.durable === true);
  }

  async readFile(path: string): Promise<Buffer> {
    await this.#begin('read', path);
    return this.#node(path).content();
  }

  /**
   * Returns a copy of the file's content. The copy is overwritten on close, so that tests notice any code that uses it
   * afterwards.
   */
  async openSealed(path: string): Promise<SealedFile> {
    const bytes = await this.readFile(path);
    return { bytes, isMapped: false, close: () => void bytes.fill(0xff) };
  }

  async writeFile(path: string, data: Buffer | string, options: { readonly sync?: boolean } = {}): Promise<void> {
    await this.#begin('open', path);
    const node = this.#names.get(path) ?? this.#create(path);
    node.resize(0, this.#now());
    const bytes = Buffer.from(data);
    await this.#begin('write', path);
    this.#checkSpace(path, node, [bytes], 0);
    node.write([bytes], 0, this.#now());
    if (options.sync === true) await this.#flush([node], () => this.#begin('sync', path));
  }

  async replaceFile(path: string, data: Buffer | string): Promise<void> {
    const temporary = `${path}.tmp`;
    await this.writeFile(temporary, data, { sync: true });
    await this.rename(temporary, path);
    await this.syncDirectory(dirname(path));
  }

  async exists(path: string): Promise<boolean> {
    return this.#names.has(path);
  }

  async isLink(): Promise<boolean> {
    return false;
  }

  async stat(path: string): Promise<FileStat> {
    await this.#takeTime?.('list', path);
    return this.#stat(path);
  }

  async space(path: string): Promise<DiskSpace> {
    await this.#begin('list', path);
    if (!this.#names.has(path)) throw failure('ENOENT', path);
    return { totalBytes: this.capacityBytes, usableBytes: Math.max(0, this.capacityBytes - this.#usedBytes()) };
  }

  async setModifiedMs(path: string, modifiedMs: number): Promise<void> {
    await this.#begin('write', path);
    this.#node(path).modifiedMs = modifiedMs;
  }

  async list(path: string): Promise<DirectoryEntry[]> {
    await this.#takeTime?.('list', path);
    return this.#list(path);
  }

  session(): string {
    return `memory ${this.#mounts}`;
  }

  detectsRemount(): boolean {
    return true;
  }

  missingMount(): string | undefined {
    return undefined;
  }

  async lock(path: string): Promise<FileLock> {
    if (this.#locks.has(path)) throw new LockHeldError(path, undefined);
    if (!this.#names.has(path)) await this.writeFile(path, '');
    const locks = this.#locks;
    locks.add(path);
    return { weakness: undefined, release: async () => void locks.delete(path) };
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#begin('makeDirectory', path);
    const missing: string[] = [];
    for (let at = path; !this.#names.has(at); at = dirname(at)) {
      missing.unshift(at);
      if (dirname(at) === at) break; // Stop at the root of a Windows drive, which is its own parent.
    }
    for (const each of missing) this.#names.apply({ kind: 'add', path: each, file: null });
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#begin('rename', from);
    if (!this.#names.has(from)) throw failure('ENOENT', from);
    if (this.#names.get(dirname(to)) !== null) throw failure('ENOENT', to);
    this.#names.apply({ kind: 'rename', from, to });
  }

  async remove(path: string): Promise<void> {
    for (const { name } of this.#names.list(path) ?? []) await this.remove(`${path}/${name}`);
    await this.#begin('remove', path);
    if (this.#names.has(path)) this.#names.apply({ kind: 'remove', path });
  }

  async syncDirectory(path: string): Promise<void> {
    const flush = this.#names.beginFlush(path);
    await this.#begin('syncDirectory', path);
    if (!this.#names.has(path)) throw failure('ENOENT', path);
    flush();
  }

  async diskFlusher(path: string): Promise<DiskFlusher> {
    const disk = mountPointOf(path);
    return {
      flush: async () => {
        const flushNames = this.#names.beginFlush(disk, true);
        await this.#flush([...this.#names.files(disk)], async () => {
          await this.#begin('syncDirectory', path);
          flushNames();
          await this.#begin('sync', path);
        });
      },
      close: async () => {},
    };
  }

  /** Flushes the changes made to the files so far. `perform` takes the time, and rejects if the flush fails. */
  async #flush(nodes: readonly MemoryFile[], perform: () => Promise<void>): Promise<void> {
    const life = this.#life;
    const written = nodes.map((node) => ({ node, changes: node.changeCount }));
    try {
      await perform();
    } catch (error) {
      const isDiskError = life === this.#life && !this.isPoweredOff && codeOf(error) !== 'EBADF';
      if (isDiskError) for (const { node, changes } of written) node.failFlush(changes);
      throw error;
    }
    for (const { node, changes } of written) node.flush(changes);
  }

  #file(path: string, node: MemoryFile, isDurable: boolean): File {
    const life = this.#life;
    let isClosed = false;

    const check = (operation: FileOperation): void => {
      if (isClosed) throw failure('EBADF', path);
      if (life !== this.#life) throw failure('EIO', path);
      this.#check(operation, path);
    };

    const write = (buffers: readonly Buffer[], position: number): void => {
      check('write');
      this.#checkSpace(path, node, buffers, position);
      node.write(buffers, position, this.#now());
    };

    const file: File = {
      path,
      size: async () => {
        await this.#takeTime?.('read', path);
        check('read');
        return node.size;
      },
      read: async (buffer, bufferOffset, length, position) => {
        await this.#takeTime?.('read', path);
        check('read');
        return node.read(buffer, bufferOffset, length, position);
      },
      readNow(buffer, position) {
        check('read');
        return node.read(buffer, 0, buffer.length, position);
      },
      isSendable: false,
      sendNow: () => 0,
      write: async (buffers, position) => {
        await this.#takeTime?.('write', path);
        write(buffers, position);
        if (isDurable) await file.sync();
      },
      writeSync: write,
      truncate: async (size) => {
        await this.#takeTime?.('truncate', path);
        check('truncate');
        node.resize(size, this.#now());
      },
      sync: () =>
        this.#flush(life === this.#life ? [node] : [], async () => {
          await this.#takeTime?.('sync', path);
          check('sync');
        }),
      close: async () => {
        isClosed = true;
        this.#open.delete(file);
      },
    };

    this.#open.add(file);
    return file;
  }

  #create(path: string): MemoryFile {
    if (!this.#names.has(dirname(path))) throw failure('ENOENT', path);
    const node = new MemoryFile(this.#tracksDurability, this.#now());
    this.#names.apply({ kind: 'add', path, file: node });
    return node;
  }

  #node(path: string): MemoryFile {
    const node = this.#names.get(path);
    if (node === undefined) throw failure('ENOENT', path);
    if (node === null) throw failure('EISDIR', path);
    return node;
  }

  #stat(path: string): FileStat {
    this.#check('list', path);
    const { size, modifiedMs } = this.#node(path);
    return { size, modifiedMs };
  }

  #list(path: string): DirectoryEntry[] {
    this.#check('list', path);
    const entries = this.#names.list(path);
    if (entries === undefined) throw failure('ENOENT', path);
    return entries;
  }

  #usedBytes(): number {
    let bytes = 0;
    if (this.capacityBytes < Number.MAX_SAFE_INTEGER) for (const { size } of this.#names.files()) bytes += size;
    return bytes;
  }

  #checkSpace(path: string, node: MemoryFile, buffers: readonly Buffer[], position: number): void {
    const endBytes = buffers.reduce((sum, { length }) => sum + length, position);
    if (endBytes > node.size && endBytes - node.size > this.capacityBytes - this.#usedBytes()) {
      throw failure('ENOSPC', path);
    }
  }

  async #begin(operation: FileOperation, path: string): Promise<void> {
    await this.#takeTime?.(operation, path);
    this.#check(operation, path);
  }

  #check(operation: FileOperation, path: string): void {
    if (this.isPoweredOff) throw failure('EIO', path);
    this.onOperation?.(operation, path);
    if (MUTATIONS.has(operation)) this.#mutations++;
    if (this.isPoweredOff) throw failure('EIO', path);
    for (const [fault, count] of this.#faults) {
      if (fault.operation !== operation || count >= (fault.times ?? Number.POSITIVE_INFINITY)) continue;
      if (fault.path !== undefined && !fault.path.test(posixPath(path))) continue;
      this.#faults.set(fault, count + 1);
      fault.onStruck?.();
      throw failure(fault.code, path);
    }
  }
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
