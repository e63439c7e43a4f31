/** The directory tree of an in-memory file system, so that path operations need not scan all paths. */
import { sep } from 'node:path';

export type NameChange<F> =
  /** Adds a file, or a directory if `file` is null. The parent directory must already exist. */
  | { readonly kind: 'add'; readonly path: string; readonly file: F | null }
  /** Moves a file or a whole directory, replacing any existing target. */
  | { readonly kind: 'rename'; readonly from: string; readonly to: string }
  | { readonly kind: 'remove'; readonly path: string };

type Directory<F> = Map<string, Entry<F>>;
type Entry<F> = { readonly file: F } | { readonly children: Directory<F> };

/** On Windows, both `/` and `\` are path separators. */
const SEPARATOR = sep === '/' ? '/' : /[/\\]/;

export class DirectoryTree<F extends object> {
  readonly #root: Directory<F>;

  constructor(root: Directory<F> = new Map()) {
    this.#root = root;
  }

  has(path: string): boolean {
    return this.#find(path) !== undefined;
  }

  /** Returns the file at `path`, null if the path is a directory, or undefined if it does not exist. */
  get(path: string): F | null | undefined {
    const entry = this.#find(path);
    if (entry === undefined) return undefined;
    return 'file' in entry ? entry.file : null;
  }

  /** The entries of a directory in order of creation; undefined if there is no such directory. */
  list(path: string): { readonly name: string; readonly isDirectory: boolean }[] | undefined {
    const entry = this.#find(path);
    if (entry === undefined || 'file' in entry) return undefined;
    return Array.from(entry.children, ([name, each]) => ({ name, isDirectory: 'children' in each }));
  }

  /** Applies the change, or does nothing if its source path or parent directory does not exist. */
  apply(change: NameChange<F>): void {
    if (change.kind === 'add') {
      this.#put(change.path, change.file === null ? { children: new Map() } : { file: change.file });
      return;
    }
    const taken = this.#take(change.kind === 'rename' ? change.from : change.path);
    if (change.kind === 'rename' && taken !== undefined) this.#put(change.to, taken);
  }

  /** @param copyFile copies a file; by default, both trees share the same file objects */
  copy(copyFile: (file: F) => F = (file) => file): DirectoryTree<F> {
    return new DirectoryTree(copyOf(this.#root, copyFile));
  }

  *files(directory: Directory<F> = this.#root): Generator<F> {
    for (const entry of directory.values()) {
      if ('file' in entry) yield entry.file;
      else yield* this.files(entry.children);
    }
  }

  #find(path: string): Entry<F> | undefined {
    let entry: Entry<F> | undefined = { children: this.#root };
    for (const name of namesOf(path)) {
      if (entry === undefined || 'file' in entry) return undefined;
      entry = entry.children.get(name);
    }
    return entry;
  }

  /** A path's parent directory and base name; undefined for the root or if the parent does not exist. */
  #place(path: string): { readonly holder: Directory<F>; readonly name: string } | undefined {
    const names = namesOf(path);
    const name = names.pop();
    if (name === undefined) return undefined;
    const entry = this.#find(names.join('/'));
    return entry === undefined || 'file' in entry ? undefined : { holder: entry.children, name };
  }

  #put(path: string, entry: Entry<F>): void {
    const place = this.#place(path);
    if (place === undefined) return;
    // Delete any existing entry first, so that its replacement is listed last, like a newly created entry.
    place.holder.delete(place.name);
    place.holder.set(place.name, entry);
  }

  #take(path: string): Entry<F> | undefined {
    const place = this.#place(path);
    const entry = place?.holder.get(place.name);
    place?.holder.delete(place.name);
    return entry;
  }
}

function namesOf(path: string): string[] {
  return path.split(SEPARATOR).filter((name) => name !== '');
}

function copyOf<F>(directory: Directory<F>, copyFile: (file: F) => F): Directory<F> {
  const copy: Directory<F> = new Map();
  for (const [name, entry] of directory) {
    copy.set(name, 'file' in entry ? { file: copyFile(entry.file) } : { children: copyOf(entry.children, copyFile) });
  }
  return copy;
}
