/**
 * Imposes the file sharing rules of Windows on another file system, with the error codes that libuv reports:
 *
 * - An open file cannot be renamed or replaced, nor can a directory above it be renamed (EPERM).
 * - A deleted file keeps its name until it is closed. Access to the name is denied (EPERM), and its directory cannot be
 *   removed (ENOTEMPTY).
 * - Other programs hold files open for a while, with the same effects. They may also deny access (EBUSY).
 * - A whole disk cannot be flushed with one call.
 *
 * Sealed files hold nothing open, because Samsa does not map files on Windows.
 */
import { dirname, resolve, sep } from 'node:path';
import type { File, FileSystem, OpenOptions } from '../../../src/common/platform/files/file-system.ts';
import { FileSystemLayer } from '../../../src/common/platform/files/file-system-layer.ts';
import type { Random } from '../../../src/common/platform/random.ts';

export interface WindowsOptions {
  /** Decides when a virus scanner opens a file. Without it, only `hold` causes sharing violations. */
  readonly scanner?: Random;
  /** If false, `syncDirectory` has no effect until the next flush of a file, which commits the file system journal. */
  readonly flushesDirectories?: boolean;
  /**
   * If true, a file that the caller itself keeps open causes EDEADLK, which is not retried. Otherwise a simulated history
   * can end before the retries do, and hide the failure.
   */
  readonly detectsDeadlocks?: boolean;
}

const SCAN_PROBABILITY = 0.03;
const MAX_REFUSALS_PER_SCAN = 4;

/** An open file. Another program's handle is closed once it has caused `refusals` errors. */
interface Handle {
  readonly key: string;
  refusals: number;
  /** Whether the file cannot be opened, renamed or deleted by anyone else. */
  readonly isExclusive: boolean;
  /** Whether it was returned by `open`, and so stays open until the caller closes it. */
  readonly isKept?: boolean;
}

export class WindowsDisk extends FileSystemLayer {
  readonly #options: WindowsOptions;
  readonly #handles = new Set<Handle>();
  readonly #pendingDeletes = new Set<string>();
  readonly #unflushedDirectories = new Set<string>();

  constructor(below: FileSystem, options: WindowsOptions = {}) {
    super(below);
    this.#options = options;
  }

  /** Opens a file as another program would, until it has made `refusals` operations fail. */
  hold(path: string, refusals: number, isExclusive = true): void {
    this.#handles.add({ key: resolve(path), refusals, isExclusive });
  }

  override async open(path: string, options?: OpenOptions): Promise<File> {
    const { file, handle } = await this.access(path, async () => {
      const opened = await this.below.open(path, options);
      return { file: opened, handle: this.#take(path, true) };
    });
    const flushed = async (work: Promise<void>): Promise<void> => {
      await work;
      await this.#commitJournal();
    };
    const changed: Partial<File> = {
      write: (...args) => (options?.durable ? flushed(file.write(...args)) : file.write(...args)),
      sync: () => flushed(file.sync()),
      close: () => file.close().finally(() => this.#handles.delete(handle)),
    };
    return { ...file, ...changed };
  }

  override async writeFile(path: string, data: Buffer | string, options?: { readonly sync?: boolean }): Promise<void> {
    await super.writeFile(path, data, options);
    if (options?.sync) await this.#commitJournal();
  }

  override async replaceFile(path: string, data: Buffer | string): Promise<void> {
    await this.writeFile(`${path}.tmp`, data, { sync: true });
    await this.rename(`${path}.tmp`, path);
    await this.syncDirectory(dirname(path));
  }

  async rename(from: string, to: string): Promise<void> {
    this.#scan(from);
    for (const key of [resolve(from), resolve(to)]) this.#refuse('EPERM', key, (handle) => isWithin(handle.key, key));
    await this.below.rename(from, to);
  }

  override async remove(path: string): Promise<void> {
    const key = resolve(path);
    this.#scan(path);
    this.#check(key);
    this.#refuse('ENOTEMPTY', key, (handle) => handle.key !== key && isWithin(handle.key, key));
    await this.below.remove(path);
    if ([...this.#handles].some((handle) => handle.key === key)) this.#pendingDeletes.add(key);
  }

  override async syncDirectory(path: string): Promise<void> {
    if (this.#options.flushesDirectories === false) this.#unflushedDirectories.add(path);
    else await this.below.syncDirectory(path);
  }

  override async diskFlusher(): Promise<undefined> {
    return undefined;
  }

  protected async access<T>(path: string, operation: (path: string) => Promise<T>): Promise<T> {
    this.#scan(path);
    this.#check(resolve(path));
    // Even an operation on a whole file keeps it open while it runs.
    const handle = this.#take(path);
    return operation(path).finally(() => this.#handles.delete(handle));
  }

  protected accessSync<T>(path: string, operation: (path: string) => T): T {
    this.#scan(path);
    this.#check(resolve(path));
    return operation(path);
  }

  #take(path: string, isKept = false): Handle {
    const handle = { key: resolve(path), refusals: Number.POSITIVE_INFINITY, isExclusive: false, isKept };
    this.#handles.add(handle);
    return handle;
  }

  #scan(path: string): void {
    const { scanner } = this.#options;
    if (scanner === undefined || scanner.float() >= SCAN_PROBABILITY) return;
    this.hold(path, 1 + Math.floor(scanner.float() * MAX_REFUSALS_PER_SCAN), scanner.float() < 0.5);
  }

  #check(key: string): void {
    if (this.#pendingDeletes.has(key)) this.#refuse('EPERM', key, (handle) => handle.key === key);
    this.#pendingDeletes.delete(key);
    this.#refuse('EBUSY', key, (handle) => handle.key === key && handle.isExclusive);
  }

  /** Throws if any open file is in the way. */
  #refuse(refusal: string, path: string, isInTheWay: (handle: Handle) => boolean): void {
    const blocking = [...this.#handles].filter(isInTheWay);
    for (const handle of blocking) if (--handle.refusals <= 0) this.#handles.delete(handle);
    const code = this.#options.detectsDeadlocks && blocking.some(({ isKept }) => isKept) ? 'EDEADLK' : refusal;
    if (blocking.length > 0) throw Object.assign(new Error(`${code}: ${blocking[0]!.key} is open`), { code, path });
  }

  async #commitJournal(): Promise<void> {
    for (const path of [...this.#unflushedDirectories]) {
      if (await this.below.exists(path)) await this.below.syncDirectory(path);
      this.#unflushedDirectories.delete(path);
    }
  }
}

function isWithin(key: string, ancestor: string): boolean {
  return key === ancestor || key.startsWith(ancestor + sep);
}
