/** Checks the manifest against the repository. `npm run check` runs this file. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';
import { isCovered } from '../../scripts/test/affected.mjs';
import { entries, filesOf } from '../../scripts/test/tiers.mjs';
import { SHARED, simulations, suites } from '../manifest.ts';

const root = join(import.meta.dirname, '../..');

/** The files of the product, its examples and its benchmarks. */
const SOURCES = [
  '{protocol,src,console}/**/*.{ts,tsx,css}',
  '{integrations,examples}/*/**/*.{ts,java,py}',
  'deploy/**/*.{yaml,json,sh,mjs,ts}',
  'bench/*/*.ts',
  'scripts/{build,release,site}/*.mjs',
];

const covered = [...new Set([...SHARED, ...entries.flatMap(({ covers }) => covers)])];

test('every source folder is covered by an entry', () => {
  const uncovered = filesOf(SOURCES).filter((file) => !isCovered(file, covered));
  const folders = new Set(uncovered.map((file) => posix.dirname(file)));
  expect([...folders], 'add these to `covers` of the entries in test/manifest.ts that test them').toEqual([]);
});

test('no entry covers so much that a new folder would go unnoticed', () => {
  expect(covered.filter((path) => /^src(\/(broker|services))?$|\*\*/.test(path))).toEqual([]);
});

test('every path exists', () => {
  const paths = new Set([...covered, ...entries.flatMap(({ files, runners }) => [...files, ...runners])]);
  expect([...paths].filter((path) => filesOf([path]).length === 0)).toEqual([]);
});

test('every test file in compat-tests belongs to a suite', () => {
  const listed = new Set(entries.flatMap(({ files }) => files));
  // The project of the suite `embedded` has tests of its own.
  const files = filesOf(['compat-tests/!(node_modules)/{,*/}*.test.ts']);
  expect(files).toContain('compat-tests/cluster/kills.test.ts');
  expect(files.filter((file) => !listed.has(file))).toEqual([]);
});

test('a sandboxed suite needs root', () => {
  const sandboxed = Object.entries(suites).filter(([, { isSandboxed }]) => isSandboxed);
  expect(sandboxed.filter(([, { needs }]) => !needs?.includes('root')).map(([name]) => name)).toEqual([]);
});

test("a simulation's first file exports its function", () => {
  const lacking = Object.entries(simulations).filter(([, { run, files }]) => {
    const source = readFileSync(join(root, files[0]!), 'utf8');
    return run === undefined || !new RegExp(`^export (async function|function|const) ${run}\\b`, 'm').test(source);
  });
  expect(lacking.map(([name]) => name)).toEqual(['planted']);
});
