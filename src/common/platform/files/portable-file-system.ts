import { dirname, resolve } from 'node:path';
import { codeOf } from '../failure.ts';
import { type File, type FileSystem, isSharingViolation, type OpenOptions } from './file-system.ts';
import { FileSystemLayer } from './file-system-layer.ts';

/** How to wait for other programs whose open files get in the way. */
export interface SharingWaits {
  sleep(ms: number): Promise<void>;
  /** Like `sleep`, but blocks the event loop. Used only for `StartupReads`. */
  block(ms: number): void;
  /** Rules out errors that only look like a sharing violation. By default, all of them are retried. */
  isPermanent?(error: unknown): boolean;
}

const SHARING_TIMEOUT_MS = 60_000;
const MAX_BACKOFF_MS = 100;

/**
 * Makes renames and removals work on every platform, whatever the caller has open.
 *
 * Windows refuses to rename a directory that contains an open file, or to replace an open file, and a deleted file
 * keeps its name until it is closed (see KAFKA-1194). This layer therefore closes the affected files first, so that no
 * caller has to. It does so on all platforms, so that tests on Linux cover the same code. A renamed file is reopened on
 * its next use. Other programs, such as virus scanners, hold files open too, so a refused operation is retried.
 */
export class PortableFileSystem extends FileSystemLayer {
  readonly #waits: SharingWaits | undefined;
  readonly #files = new FileTable();

  /** @param waits if omitted, refused operations fail immediately */
  constructor(below: FileSystem, waits?: SharingWaits) {
    super(below);
    this.#waits = waits;
  }

  override async open(path: string, options: OpenOptions = {}): Promise<File> {
    let { create = false } = options;
    const file = new ReopeningFile(path, this.#files, async (at) => {
      const opened = await super.open(at, { ...options, create });
      create = false;
      return opened;
    });
    try {
      await file.use(async () => {});
    } catch (error) {
      await file.close();
      throw error;
    }
    return file;
  }

  rename(from: string, to: string, timeoutMs?: number): Promise<void> {
    return this.#files.change(from, to, () => this.access(from, () => this.below.rename(from, to), timeoutMs));
  }

  override replaceFile(path: string, data: Buffer | string): Promise<void> {
    return this.#files.change(undefined, path, () => super.replaceFile(path, data));
  }

  override remove(path: string): Promise<void> {
    return this.#files.change(undefined, path, async () => {
      await super.remove(path);
      // While the delete is pending, the name is still listed, and access to it is denied. Wait until it is gone.
      if (this.#waits !== undefined) await this.exists(path);
    });
  }

  protected access<T>(
    path: string,
    operation: (path: string) => Promise<T>,
    timeoutMs = SHARING_TIMEOUT_MS,
  ): Promise<T> {
    return this.#waits === undefined ? operation(path) : retrying(this.#waits, timeoutMs, () => operation(path));
  }

  protected accessSync<T>(path: string, operation: (path: string) => T): T {
    for (let waitedMs = 0; ; waitedMs += backoffMs(waitedMs)) {
      try {
        return operation(path);
      } catch (error) {
        if (this.#waits === undefined || waitedMs >= SHARING_TIMEOUT_MS || !isRetriable(this.#waits, error)) {
          throw error;
        }
        this.#waits.block(backoffMs(waitedMs));
      }
    }
  }
}

async function retrying<T>(waits: SharingWaits, timeoutMs: number, operation: () => Promise<T>): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += backoffMs(waitedMs)) {
    try {
      return await operation();
    } catch (error) {
      if (waitedMs >= timeoutMs || !isRetriable(waits, error)) throw error;
    }
    await waits.sleep(backoffMs(waitedMs));
  }
}

function isRetriable(waits: SharingWaits, error: unknown): boolean {
  return isSharingViolation(error) && waits.isPermanent?.(error) !== true;
}

function backoffMs(waitedMs: number): number {
  return Math.min(waitedMs + 1, MAX_BACKOFF_MS);
}

/** The files that callers have open, and the renames and removals in progress. Keys are normalized paths. */
class FileTable {
  /** Each file is listed under its own path and under those of all its ancestors. */
  readonly #within = new Map<string, Set<ReopeningFile>>();
  readonly #changes = new Map<string, Promise<void>>();

  add(file: ReopeningFile): void {
    for (const key of file.lineage) this.#within.set(key, (this.#within.get(key) ?? new Set()).add(file));
  }

  delete(file: ReopeningFile): void {
    for (const key of file.lineage) {
      const files = this.#within.get(key);
      if (files?.delete(file) && files.size === 0) this.#within.delete(key);
    }
  }

  /** Returns a change in progress on one of the paths. The promise never rejects. */
  changeOn(keys: readonly string[]): Promise<void> | undefined {
    if (this.#changes.size === 0) return undefined;
    const key = keys.find((each) => this.#changes.has(each));
    return key === undefined ? undefined : this.#changes.get(key);
  }

  /**
   * Runs `operation` while the files within both paths are closed. The operation must remove or replace whatever is at
   * `target`, and move `source` there if it is given.
   */
  async change(source: string | undefined, target: string, operation: () => Promise<void>): Promise<void> {
    const to = resolve(target);
    const from = source === undefined ? undefined : resolve(source);
    const keys = from === undefined ? [to] : [from, to];
    const lineages = keys.flatMap(lineageOf);
    for (let earlier = this.changeOn(lineages); earlier !== undefined; earlier = this.changeOn(lineages)) await earlier;
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
    for (const key of keys) this.#changes.set(key, finished);
    // Files that are opened from now on wait for the change, and then see its result.
    const moved = from === undefined ? [] : [...(this.#within.get(from) ?? [])];
    const replaced = from === to ? [] : [...(this.#within.get(to) ?? [])];
    try {
      for (const file of [...moved, ...replaced]) await file.suspend();
      await operation();
      for (const file of replaced) file.markGone();
      for (const file of moved) file.moveTo(to + file.lineage[0]!.slice(from!.length));
    } finally {
      for (const key of keys) this.#changes.delete(key);
      finish();
    }
  }
}

/** Returns the normalized path, followed by those of its ancestors. */
function lineageOf(path: string): string[] {
  const keys = [resolve(path)];
  for (let above = dirname(keys[0]!); above !== keys.at(-1); above = dirname(above)) keys.push(above);
  return keys;
}

/** A file whose descriptor is closed while the file, or a directory above it, is renamed or removed. */
class ReopeningFile implements File {
  path: string;
  lineage: readonly string[];
  readonly #table: FileTable;
  readonly #open: (path: string) => Promise<File>;
  #file: File | undefined;
  #opening: Promise<File> | undefined;
  /** `new` until the first attempt to open the file, and `gone` once it has been removed or replaced. */
  #state: 'new' | 'open' | 'gone' | 'closed' = 'new';
  #uses = 0;
  #onIdle: (() => void)[] = [];
  #closing: Promise<void> | undefined;

  constructor(path: string, table: FileTable, open: (path: string) => Promise<File>) {
    this.path = path;
    this.lineage = lineageOf(path);
    this.#table = table;
    this.#open = open;
  }

  /** Runs an operation on the descriptor, which is opened if necessary. A rename or removal waits for the operation. */
  async use<T>(operation: (file: File) => Promise<T>): Promise<T> {
    for (let change = this.#change; change !== undefined; change = this.#change) await change;
    this.#checkNotClosed();
    if (this.#state === 'gone') throw Object.assign(new Error(`${this.path} was deleted`), { code: 'ENOENT' });
    if (this.#state === 'new') this.#table.add(this);
    this.#state = 'open';
    this.#uses++;
    try {
      return await operation(this.#file ?? (await this.#reopen()));
    } finally {
      if (--this.#uses === 0 && this.#onIdle.length > 0) for (const wake of this.#onIdle.splice(0)) wake();
    }
  }

  #checkNotClosed(): void {
    if (this.#state === 'closed') throw Object.assign(new Error(`${this.path} is closed`), { code: 'EBADF' });
  }

  get #change(): Promise<void> | undefined {
    return this.#table.changeOn(this.lineage);
  }

  #reopen(): Promise<File> {
    this.#opening ??= this.#open(this.path)
      .then((file) => {
        this.#file = file;
        return file;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }

  /**
   * Closes the descriptor for a change. Errors are ignored, as when a file is evicted: if a write has failed, the next
   * flush reports it.
   */
  suspend(): Promise<void> {
    return this.#closeDescriptor().catch(() => {});
  }

  async #closeDescriptor(): Promise<void> {
    while (this.#uses > 0) await new Promise<void>((wake) => this.#onIdle.push(wake));
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) this.#closing = file.close();
    await this.#closing?.finally(() => {
      this.#closing = undefined;
    });
  }

  moveTo(path: string): void {
    if (this.#state !== 'open') return;
    this.#table.delete(this);
    this.path = path;
    this.lineage = lineageOf(path);
    this.#table.add(this);
  }

  markGone(): void {
    if (this.#state === 'open') this.#state = 'gone';
    this.#table.delete(this);
  }

  async close(): Promise<void> {
    this.#state = 'closed';
    await this.#closeDescriptor().finally(() => this.#table.delete(this));
  }

  get isSendable(): boolean {
    return this.#file?.isSendable === true;
  }

  readNow(buffer: Buffer, position: number): number {
    this.#checkNotClosed();
    return this.#file?.readNow(buffer, position) ?? 0;
  }

  sendNow(socket: number, position: number, bytes: number): number {
    this.#checkNotClosed();
    return this.#file?.sendNow(socket, position, bytes) ?? 0;
  }

  writeSync(buffers: readonly Buffer[], position: number): ReturnType<File['writeSync']> {
    this.#checkNotClosed();
    return this.#file === undefined ? 'suspended' : this.#file.writeSync(buffers, position);
  }

  size(): Promise<number> {
    return this.use((file) => file.size());
  }

  read(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number> {
    return this.use((file) => file.read(buffer, bufferOffset, length, position));
  }

  write(buffers: readonly Buffer[], position: number): Promise<void> {
    return this.use((file) => file.write(buffers, position));
  }

  truncate(size: number): Promise<void> {
    return this.use((file) => file.truncate(size));
  }

  async sync(): Promise<void> {
    try {
      await this.use((file) => file.sync());
    } catch (error) {
      // A deleted file has nothing left to flush.
      if (this.#state !== 'gone' || codeOf(error) !== 'ENOENT') throw error;
    }
  }
}
