/** Compares the volumes that Linux should have mounted with those that it has. */
import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { orUndefined } from '../failure.ts';

const SYSTEM_TABLES = { fstab: '/etc/fstab', mounted: '/proc/self/mounts' };

/** File system types that keep nothing across a restart. */
const VOLATILE: ReadonlySet<string> = new Set(['swap', 'tmpfs', 'ramfs']);

/** See `FileSystem.missingMount`. */
export function missingMount(path: string, tables = SYSTEM_TABLES): string | undefined {
  const listed = readTable(tables.fstab);
  const mounted = readTable(tables.mounted);
  if (listed === undefined || mounted === undefined) return undefined;

  const present = new Set(mounted.map(({ point }) => point));
  // Leave the mounted volumes alone, because looking at an unrelated network share can hang.
  const absent = listed.filter(({ point, type }) => !present.has(resolve(point)) && !VOLATILE.has(type));
  const expected = new Set(absent.map(({ point }) => withoutLinks(point)));
  if (expected.size === 0) return undefined;

  // The innermost mount point decides. The root is always there, although a chroot does not list it.
  for (let at = withoutLinks(path); at !== dirname(at) && !present.has(at); at = dirname(at)) {
    if (expected.has(at)) return at;
  }
  return undefined;
}

/** Reads a file in the format of fstab(5). Returns undefined if the platform lacks it, or denies access. */
function readTable(path: string): { readonly point: string; readonly type: string }[] | undefined {
  const text = orUndefined(() => readFileSync(path, 'utf8'));
  return text?.split('\n').flatMap((line) => {
    const [source = '', point = '', type = ''] = line.trim().split(/\s+/);
    if (source.startsWith('#') || !point.startsWith('/')) return [];
    return {
      point: point.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))),
      type,
    };
  });
}

/** Resolves the symbolic links in the part of the path that exists. */
function withoutLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path === dirname(path) ? path : join(withoutLinks(dirname(path)), basename(path));
  }
}
