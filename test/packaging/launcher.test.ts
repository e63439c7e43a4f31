/** The single executable's launcher, run by plain Node with stand-ins for the assets of the executable. */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';

const program = (word: string) => `module.exports = () => console.log('${word}');`;
const GENUINE = program('genuine');
const PLANTED = program('planted');
const isRoot = process.geteuid?.() === 0;

function launch(cache: string, prelude = '') {
  const script = `
    const contents = ${JSON.stringify(GENUINE)};
    Object.assign(require('node:sea'), {
      getAsset: () => JSON.stringify({ name: 'v1', files: [['import.cjs', contents.length]] }),
      getRawAsset: () => require('node:zlib').brotliCompressSync(contents),
    });
    ${prelude}
    require(${JSON.stringify(join(import.meta.dirname, '../../scripts/release/launcher.cjs'))});`;
  const env = { ...process.env, SAMSA_CACHE_DIR: cache };
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', script], { env, encoding: 'utf8' });
  return stdout + stderr;
}

function plantedCache() {
  const cache = mkdtempSync(join(tmpdir(), 'samsa-cache-'));
  onTestFinished(() => rmSync(cache, { recursive: true, force: true }));
  mkdirSync(join(cache, 'v1'), { mode: 0o755 });
  const file = join(cache, 'v1', 'import.cjs');
  writeFileSync(file, PLANTED, { mode: 0o644 });
  return { cache, file };
}

// Windows has no owners or modes that Node can read.
describe.skipIf(process.platform === 'win32')('a chosen cache directory', () => {
  test('is created and used', () => expect(launch(join(plantedCache().cache, 'new'))).toBe('genuine\n'));

  test.each(['', 'v1', 'v1/import.cjs'])('is refused if everyone can write to "%s" in it', (path) => {
    const { cache } = plantedCache();
    chmodSync(join(cache, path), 0o777);
    expect(launch(cache)).toMatch(/other users can write to .*Set SAMSA_CACHE_DIR/);
  });

  test("is refused if it has another user's file", () => {
    const { cache, file } = plantedCache();
    if (isRoot) chownSync(file, 4242, 4242);
    expect(launch(cache, isRoot ? '' : 'process.geteuid = () => -2;')).toMatch(/other users can write to/);
  });
});

describe.skipIf(process.platform === 'win32')('an ancestor of the cache directory', () => {
  function below(mode: number) {
    const ancestor = plantedCache().cache;
    const cache = join(ancestor, 'alice', 'cache');
    mkdirSync(cache, { recursive: true, mode: 0o700 });
    chmodSync(ancestor, mode);
    return { ancestor, cache };
  }

  test('may be writable by everyone only if it is sticky', () => {
    expect(launch(below(0o777).cache)).toMatch(/other users can write to .*chmod \+t.*Set SAMSA_CACHE_DIR/);
    expect(launch(below(0o1777).cache)).toBe('genuine\n');
  });

  test.runIf(isRoot)('must not belong to another user', () => {
    const { ancestor, cache } = below(0o1755);
    chownSync(ancestor, 4242, 4242);
    expect(launch(cache)).toMatch(/other users can write to/);
  });

  test('is checked behind a link', () => {
    const links = plantedCache().cache;
    symlinkSync(below(0o777).cache, join(links, 'shared'));
    symlinkSync(below(0o755).cache, join(links, 'private'));
    expect(launch(join(links, 'shared'))).toMatch(/other users can write to/);
    expect(launch(join(links, 'private'))).toBe('genuine\n');
  });

  test('is checked for the default locations too', () => {
    const home = below(0o777).cache;
    const temporary = join(plantedCache().cache, 'link');
    symlinkSync(below(0o1777).ancestor, temporary);
    const withTemporary = (TMPDIR: string) =>
      launch('', `Object.assign(process.env, ${JSON.stringify({ HOME: home, XDG_CACHE_HOME: '', TMPDIR })});`);
    expect(withTemporary(below(0o777).ancestor)).toMatch(/other users can write to/);
    expect(withTemporary(temporary)).toBe('genuine\n');
    expect(readdirSync(temporary)).toContain(`samsa-${process.geteuid?.()}`);
  });
});

test.runIf(process.platform === 'linux')('an XDG_CACHE_HOME that a group can write to is not used', () => {
  const shared = plantedCache().cache;
  const temporary = plantedCache().cache;
  chmodSync(shared, 0o775);
  // A group with the user's own ID counts as private.
  const prelude = `
    Object.assign(process.env, ${JSON.stringify({ XDG_CACHE_HOME: join(shared, 'cache'), TMPDIR: temporary })});
    const fs = require('node:fs');
    const { statSync } = fs;
    fs.statSync = (path, options) =>
      path === ${JSON.stringify(shared)} ? Object.assign(statSync(path), { gid: -2 }) : statSync(path, options);`;
  expect(launch('', prelude)).toBe('genuine\n');
  expect(readdirSync(shared)).toEqual(['v1']);
});
