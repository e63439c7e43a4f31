import { sep } from 'node:path';
import type { Random } from '../random.ts';

export type NameChange<F> =
  /** Adds a file, or a directory if `file` is null. The parent directory must already exist. */
  | { readonly kind: 'add'; readonly path: string; readonly file: F | null }
  /** Moves a file or a whole directory, replacing any existing target. */
  | { readonly kind: 'rename'; readonly from: string; readonly to: string }
  | { readonly kind: 'remove'; readonly path: string };

type Entry<F> = F | Directory<F>;
/** An atomic change to one directory. It removes each name that has no entry, and sets the others. */
type Edit<F> = readonly (readonly [name: string, entry: Entry<F> | undefined])[];

/** A directory's current entries, its flushed entries, and the changes that have not been flushed yet. */
class Directory<F> {
  entries = new Map<string, Entry<F>>();
  flushed = new Map<string, Entry<F>>();
  unflushed: Edit<F>[] = [];

  flush(edits: readonly Edit<F>[]): void {
    for (const edit of edits) {
      // A concurrent flush may have handled this change already.
      if (this.unflushed[0] === edit) applyEdit(this.flushed, this.unflushed.shift()!);
    }
  }
}

/**
 * Spells a path as on Linux. The in-memory disk has no drives, so on Windows `/data` is the same directory as the
 * `C:\data` that it resolves to.
 */
export function posixPath(path: string): string {
  return sep === '/' ? path : path.replace(/^[a-z]:/i, '').replaceAll(sep, '/');
}

/**
 * The directory tree of an in-memory file system. Each directory keeps its own list of unflushed changes, so flushing
 * one directory says nothing about another, not even about its parent.
 */
export class DirectoryTree<F extends object> {
  readonly #tracksDurability: boolean;
  #root = new Directory<F>();

  constructor(tracksDurability: boolean) {
    this.#tracksDurability = tracksDurability;
  }

  has(path: string): boolean {
    return this.#find(namesOf(path)) !== undefined;
  }

  /** Returns the file at `path`, null if the path is a directory, or undefined if it does not exist. */
  get(path: string): F | null | undefined {
    const entry = this.#find(namesOf(path));
    return entry instanceof Directory ? null : entry;
  }

  /** The entries of a directory in order of creation; undefined if there is no such directory. */
  list(path: string): { readonly name: string; readonly isDirectory: boolean }[] | undefined {
    const directory = this.#directory(namesOf(path));
    if (directory === undefined) return undefined;
    return Array.from(directory.entries, ([name, each]) => ({ name, isDirectory: each instanceof Directory }));
  }

  /** Applies the change, or does nothing if its source path or parent directory does not exist. */
  apply(change: NameChange<F>): void {
    const names = namesOf(change.kind === 'rename' ? change.from : change.path);
    const name = names.pop();
    if (name === undefined) return;
    if (change.kind === 'add') {
      this.#edit(names, [[name, change.file ?? new Directory()]]);
      return;
    }
    const entry = this.#find([...names, name]);
    if (change.kind === 'remove' || entry === undefined) {
      this.#edit(names, [[name, undefined]]);
      return;
    }
    const target = namesOf(change.to);
    const removal = [name, undefined] as const;
    const addition = [target.pop()!, entry] as const;
    if (this.#directory(names) === this.#directory(target)) this.#edit(names, [removal, addition]);
    else {
      this.#edit(names, [removal]);
      this.#edit(target, [addition]);
    }
  }

  /**
   * Returns a function that flushes the changes made so far to the directory at `path`.
   * @param isRecursive whether to include all directories below it
   */
  beginFlush(path: string, isRecursive = false): () => void {
    const top = this.#directory(namesOf(path));
    const directories = top === undefined ? [] : isRecursive ? [...directoriesIn(top)] : [top];
    const pending = directories.map((directory) => ({ directory, edits: [...directory.unflushed] }));
    return () => {
      for (const { directory, edits } of pending) directory.flush(edits);
    };
  }

  /** Simulates a power failure. Each directory independently keeps its unflushed changes up to a random one. */
  crash(random: Random): void {
    for (const directory of directoriesIn(this.#root)) {
      const { unflushed } = directory;
      if (unflushed.length === 0) continue;
      directory.flush(unflushed.slice(0, Math.floor(random.float() * (unflushed.length + 1))));
      directory.unflushed = [];
      directory.entries = new Map(directory.flushed);
    }
  }

  /** Replaces this tree with a deep copy of `other`, including its unflushed changes. */
  copyFrom(other: DirectoryTree<F>, copyFile: (file: F) => F): void {
    const copies = new Map<Entry<F>, Entry<F>>();
    const copyAll = (entries: Map<string, Entry<F>>) =>
      new Map(Array.from(entries, ([name, entry]) => [name, copy(entry)]));
    const copyDirectory = (source: Directory<F>): Directory<F> => {
      const directory = new Directory<F>();
      directory.entries = copyAll(source.entries);
      if (!this.#tracksDurability) return directory;
      directory.flushed = copyAll(other.#tracksDurability ? source.flushed : source.entries);
      directory.unflushed = source.unflushed.map((edit) => edit.map(([name, entry]) => [name, entry && copy(entry)]));
      return directory;
    };
    const copy = (entry: Entry<F>): Entry<F> => {
      if (!copies.has(entry)) copies.set(entry, entry instanceof Directory ? copyDirectory(entry) : copyFile(entry));
      return copies.get(entry)!;
    };
    this.#root = copyDirectory(other.#root);
  }

  /** Yields all files below `path`. */
  *files(path = '/'): Generator<F> {
    const top = this.#directory(namesOf(path));
    for (const { entries } of top === undefined ? [] : directoriesIn(top)) {
      for (const entry of entries.values()) if (!(entry instanceof Directory)) yield entry;
    }
  }

  #edit(names: readonly string[], edit: Edit<F>): void {
    const directory = this.#directory(names);
    if (directory === undefined) return;
    applyEdit(directory.entries, edit);
    if (!this.#tracksDurability) return;
    // The top-level directories are mount points, which survive a crash.
    if (names.length === 0) applyEdit(directory.flushed, edit);
    else directory.unflushed.push(edit);
  }

  #directory(names: readonly string[]): Directory<F> | undefined {
    const entry = this.#find(names);
    return entry instanceof Directory ? entry : undefined;
  }

  #find(names: readonly string[]): Entry<F> | undefined {
    let entry: Entry<F> | undefined = this.#root;
    for (const name of names) {
      if (!(entry instanceof Directory)) return undefined;
      entry = entry.entries.get(name);
    }
    return entry;
  }
}

/** The top-level directory that contains `path`. Each such directory is a separate disk. */
export function mountPointOf(path: string): string {
  return namesOf(path)[0] ?? '';
}

function namesOf(path: string): string[] {
  return posixPath(path)
    .split('/')
    .filter((name) => name !== '');
}

function applyEdit<F>(entries: Map<string, Entry<F>>, edit: Edit<F>): void {
  for (const [name, entry] of edit) {
    // Delete any existing entry first, so that its replacement is listed last, like a newly created entry.
    entries.delete(name);
    if (entry !== undefined) entries.set(name, entry);
  }
}

/** Yields each directory before reading its entries, so the caller may replace them. */
function* directoriesIn<F>(directory: Directory<F>): Generator<Directory<F>> {
  yield directory;
  for (const entry of directory.entries.values()) if (entry instanceof Directory) yield* directoriesIn(entry);
}
