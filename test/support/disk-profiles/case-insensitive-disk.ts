/** Makes another file system ignore the case of names while preserving it, as APFS, NTFS and exFAT do by default. */
import { basename, dirname, join, parse, resolve } from 'node:path';
import type { FileLock } from '../../../src/common/platform/files/file-lock.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { FileSystemLayer } from '../../../src/common/platform/files/file-system-layer.ts';

export class CaseInsensitiveDisk extends FileSystemLayer {
  /** The last spelling of each path, keyed by the path in lower case. It saves a listing for nearly every access. */
  readonly #spellings = new Map<string, string>();

  constructor(below: FileSystem) {
    super(below);
    this.#learn(parse(resolve('/')).root);
  }

  rename(from: string, to: string): Promise<void> {
    return this.below.rename(this.#spell(from), this.#spell(to));
  }

  override makeDirectory(path: string): Promise<void> {
    return this.below.makeDirectory(this.#spell(path));
  }

  override lock(path: string): Promise<FileLock> {
    return this.below.lock(this.#spell(path));
  }

  protected access<T>(path: string, operation: (path: string) => Promise<T>): Promise<T> {
    return operation(this.#spell(path));
  }

  protected accessSync<T>(path: string, operation: (path: string) => T): T {
    return operation(this.#spell(path));
  }

  /** Returns the path with each existing name spelled as it was created. */
  #spell(path: string): string {
    if (dirname(path) === path) return path;
    const parent = this.#spell(dirname(path));
    const asked = parent === dirname(path) ? path : join(parent, basename(path));
    const key = resolve(asked).toLowerCase();
    const known = this.#spellings.get(key);
    const isTaken =
      known !== undefined && known !== basename(path) && this.#list(parent).some(({ name }) => name === known);
    if (isTaken) return join(parent, known);
    this.#spellings.set(key, basename(path));
    return asked;
  }

  #learn(directory: string): void {
    for (const { name, isDirectory } of this.#list(directory)) {
      this.#spellings.set(join(directory, name).toLowerCase(), name);
      if (isDirectory) this.#learn(join(directory, name));
    }
  }

  #list(directory: string) {
    try {
      return this.below.startup.list(directory);
    } catch {
      // The operation itself reports a missing directory or a failed disk.
      return [];
    }
  }
}
