/** A base class for file systems that add behaviour to another file system. */
import type { FileLock } from './file-lock.ts';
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

/** Forwards every operation to `below`. Operations on files and directory listings pass through `access`. */
export abstract class FileSystemLayer implements FileSystem {
  protected readonly below: FileSystem;
  readonly startup: StartupReads = {
    list: (path) => this.accessSync(path, (at) => this.below.startup.list(at)),
    readFile: (path) => this.accessSync(path, (at) => this.below.startup.readFile(at)),
    stat: (path) => this.accessSync(path, (at) => this.below.startup.stat(at)),
    read: (path, buffer, position) => this.accessSync(path, (at) => this.below.startup.read(at, buffer, position)),
  };

  constructor(below: FileSystem) {
    this.below = below;
  }

  /** Performs `operation`, and passes it the path to use in the file system below. */
  protected abstract access<T>(path: string, operation: (path: string) => Promise<T>): Promise<T>;
  protected abstract accessSync<T>(path: string, operation: (path: string) => T): T;

  abstract rename(from: string, to: string, timeoutMs?: number): Promise<void>;

  get maxDescriptors(): number {
    return this.below.maxDescriptors;
  }

  onShortage(closeIdle: () => Promise<boolean>): void {
    this.below.onShortage(closeIdle);
  }

  open(path: string, options?: OpenOptions): Promise<File> {
    return this.access(path, (at) => this.below.open(at, options));
  }

  readFile(path: string): Promise<Buffer> {
    return this.access(path, (at) => this.below.readFile(at));
  }

  openSealed(path: string): Promise<SealedFile> {
    return this.access(path, (at) => this.below.openSealed(at));
  }

  writeFile(path: string, data: Buffer | string, options?: { readonly sync?: boolean }): Promise<void> {
    return this.access(path, (at) => this.below.writeFile(at, data, options));
  }

  replaceFile(path: string, data: Buffer | string): Promise<void> {
    return this.access(path, (at) => this.below.replaceFile(at, data));
  }

  exists(path: string): Promise<boolean> {
    return this.access(path, (at) => this.below.exists(at));
  }

  isLink(path: string): Promise<boolean> {
    return this.access(path, (at) => this.below.isLink(at));
  }

  stat(path: string): Promise<FileStat> {
    return this.access(path, (at) => this.below.stat(at));
  }

  setModifiedMs(path: string, modifiedMs: number): Promise<void> {
    return this.access(path, (at) => this.below.setModifiedMs(at, modifiedMs));
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return this.access(path, (at) => this.below.list(at));
  }

  remove(path: string): Promise<void> {
    return this.access(path, (at) => this.below.remove(at));
  }

  makeDirectory(path: string): Promise<void> {
    return this.below.makeDirectory(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.below.syncDirectory(path);
  }

  space(path: string): Promise<DiskSpace> {
    return this.below.space(path);
  }

  diskFlusher(directory: string): Promise<DiskFlusher | undefined> {
    return this.below.diskFlusher(directory);
  }

  lock(path: string): Promise<FileLock> {
    return this.below.lock(path);
  }

  session(directory: string): string | undefined {
    return this.below.session(directory);
  }

  missingMount(path: string): string | undefined {
    return this.below.missingMount(path);
  }

  detectsRemount(directory: string): boolean {
    return this.below.detectsRemount(directory);
  }
}
