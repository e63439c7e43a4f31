/** The code cache, on a package of one file (ADR 0242). `test/packaging/startup.test.ts` runs it on Samsa itself. */

import { hasSubscribers } from 'node:diagnostics_channel';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { loadCached } from '../../../src/common/platform/code-cache.ts';
import { saveCompiledCode } from '../../../src/common/platform/save-code.ts';
import { isWindows } from '../../support/platform.ts';

let installed: string;
let cache: string;
let file: string;

beforeEach(() => {
  installed = mkdtempSync(join(tmpdir(), 'samsa-package-'));
  cache = join(installed, '.compile-cache');
  file = join(installed, 'drink.cjs');
  writeFileSync(file, 'module.exports = "tea";');
  return () => rmSync(installed, { recursive: true });
});

/** Loads the file as a new process would, and saves its code. */
function load(): unknown {
  delete createRequire(file).cache[file];
  const exported = loadCached(installed, file);
  saveCompiledCode();
  return exported;
}

const entry = (): string => join(cache, readdirSync(cache)[0]!);

test('a file that has changed is compiled again, even if it has the same length', () => {
  expect([load(), load()]).toEqual(['tea', 'tea']);
  writeFileSync(file, 'module.exports = "gin";');
  expect(load()).toBe('gin');
});

test.each<[string, (bytes: Buffer) => Buffer]>([
  ['empty', () => Buffer.alloc(0)],
  ['cut off', (bytes) => bytes.subarray(0, -8)],
  ['changed', (bytes) => Buffer.from(bytes.toString('latin1').replace('tea', 'gin'), 'latin1')],
])('an entry that is %s is not run, and is written again', (_, damage) => {
  load();
  const damaged = damage(readFileSync(entry()));
  writeFileSync(entry(), damaged);
  expect(load()).toBe('tea');
  expect(readFileSync(entry())).not.toEqual(damaged);
});

test('an entry that can be neither read nor written is not an error', () => {
  load();
  const path = entry();
  rmSync(path);
  mkdirSync(path);
  expect(load()).toBe('tea');
});

test('nothing in the process refers to a loaded file once its code is saved', () => {
  load();
  expect([hasSubscribers('samsa:ready'), hasSubscribers('samsa:used')]).toEqual([false, false]);
});

test('a cache that cannot be created is not an error', () => {
  writeFileSync(cache, '');
  expect(load()).toBeUndefined();
});

test('nothing is created beside a bundle, which lacks the files of the package', () => {
  rmSync(file);
  expect(load()).toBeUndefined();
  expect(readdirSync(installed)).toEqual([]);
});

// Windows has no owners or modes that Node can read.
describe.skipIf(isWindows)('the cache is not used', () => {
  test.each([0o770, 0o707])('if other users can write to it (mode %i)', (mode) => {
    mkdirSync(cache);
    chmodSync(cache, mode);
    expect(load()).toBeUndefined();
  });

  test('if it is a link', () => {
    symlinkSync(mkdtempSync(join(installed, 'elsewhere-')), cache);
    expect(load()).toBeUndefined();
  });

  // Only root can give a file to another user.
  describe.runIf(process.geteuid?.() === 0)('if another user owns', () => {
    test('the cache', () => {
      mkdirSync(cache, { mode: 0o700 });
      chownSync(cache, 4242, 4242);
      expect(load()).toBeUndefined();
    });

    test('the package', () => {
      chownSync(installed, 4242, 4242);
      expect(load()).toBeUndefined();
      expect(readdirSync(installed)).toEqual(['drink.cjs']);
    });
  });
});
