/** Where the CLI lets Node keep compiled code (ADR 0242). `test/packaging/startup.test.ts` runs the real cache. */
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { enableCompileCache } from '../../src/cli/compile-cache.ts';
import { isWindows } from '../support/platform.ts';

let installed: string;
let cache: string;

beforeEach(() => {
  installed = mkdtempSync(join(tmpdir(), 'samsa-package-'));
  cache = join(installed, '.compile-cache');
  return () => rmSync(installed, { recursive: true });
});

function enabledDirectories(): string[] {
  const directories: string[] = [];
  enableCompileCache(installed, { enableCompileCache: (directory) => directories.push(directory) });
  return directories;
}

test('the cache is created inside the package, and used again', () => {
  expect([enabledDirectories(), enabledDirectories()]).toEqual([[cache], [cache]]);
});

test('nothing is created on a Node without a compile cache', () => {
  enableCompileCache(installed, {});
  expect(readdirSync(installed)).toEqual([]);
});

test('a cache that cannot be created is not an error', () => {
  writeFileSync(cache, '');
  expect(enabledDirectories()).toEqual([]);
});

// Windows has no owners or modes that Node can read.
describe.skipIf(isWindows)('the cache is not used', () => {
  test.each([0o770, 0o707])('if other users can write to it (mode %i)', (mode) => {
    mkdirSync(cache);
    chmodSync(cache, mode);
    expect(enabledDirectories()).toEqual([]);
  });

  test('if it is a link', () => {
    symlinkSync(mkdtempSync(join(installed, 'elsewhere-')), cache);
    expect(enabledDirectories()).toEqual([]);
  });

  // Only root can give a file to another user.
  describe.runIf(process.geteuid?.() === 0)('if another user owns', () => {
    test('the cache', () => {
      mkdirSync(cache, { mode: 0o700 });
      chownSync(cache, 4242, 4242);
      expect(enabledDirectories()).toEqual([]);
    });

    test('the package', () => {
      chownSync(installed, 4242, 4242);
      expect(enabledDirectories()).toEqual([]);
      expect(readdirSync(installed)).toEqual([]);
    });
  });
});
