/**
 * Loads the package's CommonJS files with the code that V8 compiled for them in an earlier process (ADR 0242). It is
 * built as a file of its own, through which the library and the CLI load everything else.
 */
import { hash } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, lstatSync, mkdirSync, readFileSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { type Context, isContext, runInThisContext, Script } from 'node:vm';

/** An entry starts with a SHA-1 of its source and its code, since V8 checks only the length of the source. */
const DIGEST_BYTES = 20;

/** By directory. A package's entry points share a cache, and with it their modules. Jest runs this file anew for each test file. */
const caches = new Map<string, CodeCache>();

/**
 * Returns the exports of a file in the package. Returns undefined if there can be no cache, and the caller must use
 * `require` instead.
 * @param savesOnExit whether to write the cache when the process succeeds, in addition to when Samsa asks for it
 */
export function loadCached(packageDirectory: string, file: string, savesOnExit = false): unknown {
  const cache = cacheFor(packageDirectory, file);
  if (cache === undefined) return;

  cache.startSaving();
  if (savesOnExit) process.once('exit', (code) => code === 0 && cache.finish());
  return cache.load(file);
}

/**
 * Like `loadCached`, for an entry point without a broker. It needs the cache only to share its classes with the library
 * in a test runner such as Jest, whose `require.cache` cannot be written to.
 */
export function loadShared(packageDirectory: string, file: string): unknown {
  return isMainContext() ? undefined : cacheFor(packageDirectory, file)?.load(file);
}

function cacheFor(packageDirectory: string, file: string): CodeCache | undefined {
  if ('bun' in process.versions || 'deno' in process.versions || process.env.NODE_DISABLE_COMPILE_CACHE) return;
  // A bundler may have moved the caller out of the package.
  const directory = existsSync(file) ? cacheDirectory(packageDirectory) : undefined;
  const context = ownContext();
  if (directory === undefined || context === undefined) return;

  const cache = caches.get(directory) ?? new CodeCache(directory, context);
  caches.set(directory, cache);
  return cache;
}

class CodeCache {
  readonly #directory: string;
  readonly #context: Context | null;
  /** The files that had no valid entry. */
  #missed: { readonly file: string; readonly entry: string; readonly source: string; readonly script: Script }[] = [];
  /** Through `require.cache`, the package's other entry points share their classes with this one. */
  readonly #modules: Record<string, Module | undefined>;
  /** False until a file is loaded that can start a broker, because only a broker asks to save. */
  #isSaving = false;

  constructor(directory: string, context: Context | null) {
    this.#directory = directory;
    this.#context = context;
    this.#modules = context === null ? createRequire(directory).cache : {};
  }

  load(file: string): unknown {
    const loaded = this.#modules[file];
    if (loaded !== undefined) return loaded.exports;

    const require = createRequire(file);
    const module = new Module(file);
    const requireCached = (name: string): unknown =>
      name.startsWith('.') ? this.load(join(dirname(file), name)) : require(name);
    const script = this.#compile(file);
    const run = this.#context === null ? script.runInThisContext() : script.runInContext(this.#context);
    run(module.exports, Object.assign(requireCached, require), module, file, dirname(file));

    module.loaded = true;
    this.#modules[file] = module;
    return module.exports;
  }

  #compile(file: string): Script {
    const source = readFileSync(file, 'utf8');
    const entry = this.#entryOf(file);
    const cachedData = readEntry(entry, source);
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`;
    const script = new Script(wrapped, { filename: file, cachedData });
    if (cachedData !== undefined && !script.cachedDataRejected) return script;

    this.#missed.push({ file, entry, source, script });
    if (this.#isSaving && this.#missed.length === 1) this.#subscribe();
    return script;
  }

  startSaving(): void {
    if (!this.#isSaving && this.#missed.length > 0) this.#subscribe();
    this.#isSaving = true;
  }

  /** Subscribe only while there is something to save, since a subscription keeps a finished test file in memory. */
  #subscribe(): void {
    subscribe('samsa:ready', this.#save);
    subscribe('samsa:used', this.finish);
  }

  /** V8 accepts only code that was compiled by the same version and with the same flags, which the tag stands for. */
  #entryOf(file: string): string {
    return join(this.#directory, `${cachedDataVersionTag()}-${basename(file)}`);
  }

  /** Writes the missing entries for the last time, with the functions that have run so far. */
  readonly finish = (): void => {
    this.#save();
    this.#missed = [];
    unsubscribe('samsa:ready', this.#save);
    unsubscribe('samsa:used', this.finish);
  };

  /** Concurrent writers need no lock, because a torn entry fails its check. */
  readonly #save = (): void => {
    const missed = this.#missed.filter(({ file, entry }) => entry === this.#entryOf(file));
    try {
      for (const { entry, source, script } of missed) {
        const code = script.createCachedData();
        writeFileSync(entry, Buffer.concat([digestOf(source, code), code]));
      }
    } catch {
      // The disk is read-only or full. Samsa works the same without the cache.
    }
  };
}

function readEntry(entry: string, source: string): Buffer | undefined {
  try {
    const bytes = readFileSync(entry);
    const code = bytes.subarray(DIGEST_BYTES);
    return digestOf(source, code).equals(bytes.subarray(0, DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function digestOf(source: string, code: Buffer): Buffer {
  return hash('sha1', hash('sha1', source) + hash('sha1', code), 'buffer');
}

function isMainContext(): boolean {
  return runInThisContext('Object') === Object;
}

/**
 * The `vm` context in which a test runner such as Jest runs this file, or null for the main one. Samsa must run in the
 * same context, or its errors and arrays would not be instances of the test's classes. Undefined if it is not found.
 */
function ownContext(): Context | null | undefined {
  if (isMainContext()) return null;
  // Node calls a getter of a context's global object on the object that stands for the context.
  const probe = 'samsaContext';
  Object.defineProperty(globalThis, probe, {
    configurable: true,
    get() {
      return [this];
    },
  });
  const [context] = Reflect.get(globalThis, probe);
  Reflect.deleteProperty(globalThis, probe);
  return isContext(context) ? context : undefined;
}

/**
 * The cache holds code that Samsa runs, so it is inside the installed package: whoever can write there could already
 * replace Samsa. In the temporary directory, any user could create it first.
 */
function cacheDirectory(packageDirectory: string): string | undefined {
  const directory = join(packageDirectory, '.compile-cache');
  try {
    // Under sudo, the cache would become a directory that the package's owner cannot delete.
    if (!isOwn(statSync(packageDirectory))) return undefined;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return isPrivate(lstatSync(directory)) ? directory : undefined;
  } catch {
    return undefined;
  }
}

function isOwn({ uid }: Stats): boolean {
  return process.platform === 'win32' || uid === process.geteuid?.();
}

/** Windows has no owners or modes that Node can read. There, the directory inherits the package's permissions. */
function isPrivate(status: Stats): boolean {
  return status.isDirectory() && isOwn(status) && (process.platform === 'win32' || (status.mode & 0o077) === 0);
}
