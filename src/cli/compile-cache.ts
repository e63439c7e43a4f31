/**
 * Node's compile cache, which saves parsing Samsa's code at each start (ADR 0242). It is a setting of the whole process,
 * so only the CLI turns it on. Child processes do not inherit it.
 */
import { lstatSync, mkdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';

/** Other runtimes may lack these functions. */
interface CompileCache {
  enableCompileCache?(directory: string): unknown;
  flushCompileCache?(): void;
}

const modules: CompileCache & typeof import('node:module') = process.getBuiltinModule('node:module');

/**
 * Keeps the cache inside the installed package. Node runs the code that it finds in the cache, and whoever can write
 * there could already replace Samsa. Node's default is in the temporary directory, where any user could create it.
 */
export function enableCompileCache(packageDirectory: string, node: CompileCache = modules): void {
  // Bun has the function too, but would write 11 MB of bytecode while the first clients wait.
  if (node.enableCompileCache === undefined || 'bun' in process.versions) return;
  const directory = join(packageDirectory, '.compile-cache');
  try {
    // Under sudo, the cache would become a directory that the package's owner cannot delete.
    if (!isOwn(statSync(packageDirectory))) return;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    if (isPrivate(lstatSync(directory))) node.enableCompileCache(directory);
  } catch {
    // The disk is read-only or full. Samsa works the same without the cache.
  }
}

/** Writes new cache entries now. Node would write them on exit, but test brokers are often killed. */
export function flushCompileCache(): void {
  modules.flushCompileCache?.();
}

function isOwn({ uid }: Stats): boolean {
  return process.platform === 'win32' || uid === process.geteuid?.();
}

/** Windows has no owners or modes that Node can read. There, the directory inherits the package's permissions. */
function isPrivate(status: Stats): boolean {
  return status.isDirectory() && isOwn(status) && (process.platform === 'win32' || (status.mode & 0o077) === 0);
}
