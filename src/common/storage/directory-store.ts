import { dirname, join } from 'node:path';
import { codeOf } from '../platform/failure.ts';
import { type FileSystem, isFileSystemError, replacedBy, syncParents } from '../platform/files/file-system.ts';
import {
  type ByteRange,
  fill,
  missingObject,
  type PutOptions,
  piecesOf,
  type Source,
  type Store,
  type StoredObject,
  StoreError,
  type StoreErrorKind,
  WrittenContent,
} from './store.ts';

/** The suffix of a file that is still being written. */
const UNFINISHED = '.part';

/**
 * A file name has at most 255 bytes, but the folder of a topic has up to 272 characters. Such a folder is stored as two
 * nested ones, of which the outer ends in `+`.
 */
function toPath(key: string): string {
  return key.replace(/(?<=^|\/)[^/]{254}(?=[^/]{2})/g, '$&+/');
}

function toKey(path: string): string {
  return path.replace(/(?<=^|\/)([^/]{254})\+\//g, '$1');
}

const FULL = ['full', 'Free up space there, or shorten topic retention'] as const;
const DENIED = ['denied', "Grant the broker's user read and write access there"] as const;
const OTHER = ['failed', 'Check that the directory is mounted and accessible'] as const;
const FAILURES: Readonly<Record<string, readonly [StoreErrorKind, advice: string]>> = {
  ENOSPC: FULL,
  EDQUOT: FULL,
  EACCES: DENIED,
  EPERM: DENIED,
  EROFS: DENIED,
};

/** A store backed by a directory, such as an NFS share mounted by all brokers. Each object is a file. */
export class DirectoryStore implements Store {
  readonly name: string;
  readonly #fs: FileSystem;
  readonly #root: string;

  /** The `root` directory need not exist; the first `put` creates it. */
  constructor(fs: FileSystem, root: string, name: string) {
    this.#fs = fs;
    this.#root = join(root, '.');
    this.name = name;
  }

  async put(key: string, source: Source, options?: PutOptions): Promise<void> {
    const fs = this.#fs;
    const path = this.#pathOf(key);
    const unfinished = path + UNFINISHED;
    const writing = <T>(step: Promise<T>): Promise<T> => this.#explained(`write ${key}`, step);
    const written = new WrittenContent();

    await writing(this.#refuseLinks(key));
    await writing(fs.makeDirectory(dirname(path)));
    await writing(syncParents(fs, dirname(path)));

    if (options?.isShared === true) return writing(fs.replaceFile(path, await source.read(0, source.sizeBytes)));

    // Write under a temporary name and then rename the file, so that the object appears atomically.
    const file = await writing(fs.open(unfinished, { create: true, noFollow: true }));
    try {
      try {
        let position = 0;
        for await (const piece of piecesOf(source, options)) {
          written.add(piece);
          await writing(file.write([piece], position));
          position += piece.length;
        }

        await writing(file.truncate(position));
        await writing(file.sync());
      } finally {
        await writing(file.close());
      }
      await writing(fs.rename(unfinished, path));
    } catch (error) {
      // If this cleanup fails, a later `delete` removes the file.
      await fs.remove(unfinished).catch(() => {});
      throw error;
    }

    await writing(fs.syncDirectory(dirname(path)));
    await written.confirm(this, key, options?.signal);
  }

  async read(key: string, range?: ByteRange, signal?: AbortSignal): Promise<Buffer> {
    signal?.throwIfAborted();
    const { position = 0, length = Number.POSITIVE_INFINITY } = range ?? {};
    const read = async (): Promise<Buffer> => {
      await this.#refuseLinks(key);
      const file = await this.#fs
        .open(this.#pathOf(key), { readOnly: true, noFollow: true })
        .catch((error: unknown) => {
          if (codeOf(error) === 'ELOOP') {
            throw new StoreError('invalid', `${key} in ${this.name} is a symbolic link; replace it with the file`);
          }
          throw codeOf(error) === 'ENOENT' ? missingObject(this, key) : error;
        });
      try {
        const bytes = Math.max(0, Math.min(length, (await file.size()) - position));
        return await fill(range?.memory?.subarray(0, bytes) ?? Buffer.allocUnsafe(bytes), file, position);
      } finally {
        await file.close();
      }
    };
    return this.#explained(`read ${key}`, read());
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const path = this.#pathOf(key);
    const remove = async (): Promise<void> => {
      await this.#refuseLinks(key);
      await this.#fs.remove(path + UNFINISHED);
      await this.#fs.remove(path);
      await this.#fs.syncDirectory(dirname(path)).catch(ignoreMissing);
    };
    await this.#explained(`delete ${key}`, remove());
  }

  list(prefix: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    return this.#files(prefix, (name) => !name.endsWith(UNFINISHED) && replacedBy(name) === undefined, signal);
  }

  async *listUnfinished(prefix: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    for await (const { key, sizeBytes } of this.#files(prefix, (name) => name.endsWith(UNFINISHED), signal)) {
      yield { key: key.slice(0, -UNFINISHED.length), sizeBytes };
    }
  }

  close(): void {}

  async *#files(
    prefix: string,
    matches: (name: string) => boolean,
    signal?: AbortSignal,
  ): AsyncGenerator<StoredObject> {
    const listing = <T>(step: Promise<T>) => this.#explained(`list ${prefix}`, step.catch(ignoreMissing));
    await listing(this.#refuseLinks(prefix));
    const start = toPath(prefix);
    const folders = [start.slice(0, start.lastIndexOf('/') + 1)];
    for (const folder of folders) {
      signal?.throwIfAborted();
      for (const { name, isDirectory } of (await listing(this.#fs.list(this.#pathOf(folder)))) ?? []) {
        const path = folder + name;
        if (!path.startsWith(start)) continue;
        if (isDirectory) folders.push(`${path}/`);
        if (isDirectory || !matches(name)) continue;
        const stat = await listing(this.#fs.stat(this.#pathOf(path)));
        if (stat !== undefined) yield { key: toKey(path), sizeBytes: stat.size };
      }
    }
  }

  /** Anyone who can write to the directory could otherwise have files elsewhere read, replaced or deleted. */
  async #refuseLinks(key: string): Promise<void> {
    const path = toPath(key);
    for (const { index } of path.matchAll(/\//g)) {
      const folder = path.slice(0, index);
      if (!(await this.#fs.isLink(this.#pathOf(folder)))) continue;
      throw new StoreError('invalid', `${folder} in ${this.name} is a symbolic link; replace it with a directory`);
    }
  }

  #pathOf(key: string): string {
    const path = toPath(key);
    if (path.split(/[\\/]/).includes('..')) {
      throw new StoreError('invalid', `the key ${key} points outside ${this.name}`);
    }
    return join(this.#root, path, '.');
  }

  async #explained<T>(action: string, step: Promise<T>): Promise<T> {
    try {
      return await step;
    } catch (cause) {
      if (!isFileSystemError(cause)) throw cause;
      const [kind, advice] = FAILURES[cause.code] ?? OTHER;
      throw new StoreError(kind, `cannot ${action} in ${this.name}: ${cause.code}. ${advice}`, { cause });
    }
  }
}

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
  return undefined;
}
