/**
 * Checks that every file and function mentioned in the maintainers' pages or in a folder's README exists.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');
const sourceFolders = readdirSync(join(root, 'src'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
const readmes = [...sourceFolders.map(({ name }) => `src/${name}`), 'protocol', 'console', 'deploy', 'test'].map(
  (folder) => `${folder}/README.md`,
);
const coreReadmes = ['log', 'replication', 'raft', 'metadata', 'coordinator'].map(
  (folder) => `src/broker/${folder}/README.md`,
);
const pages = ['architecture', 'transactions', 'extensions'].map((name) => `docs/maintainers/${name}.md`);
const text = [...pages, ...readmes, ...coreReadmes].map((path) => readFileSync(join(root, path), 'utf8')).join('\n');
const paths = ['src', 'protocol', 'console', 'test', 'docs', 'deploy'].flatMap((folder) => [
  `/${folder}`,
  ...readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map(
    (path) => `/${folder}/${path.replaceAll(sep, '/')}`,
  ),
]);

/** The docs often give a path relative to the folder being described, so match by suffix. */
const found = (name: string): string[] => paths.filter((path) => path.endsWith(`/${name.replace(/\/$/, '')}`));

test('every file and folder mentioned in the architecture docs exists', () => {
  const names = [...text.matchAll(/`([\w.-]+(?:\/[\w.-]+)*(?:\/|\.tsx?))`/g)].map(([, name]) => name!);
  expect(names).not.toEqual([]);
  expect(names.filter((name) => found(name).length === 0)).toEqual([]);
});

test('each method that the architecture docs name exists in the given file', () => {
  const steps = [...text.matchAll(/`(\w+)\.(#?\w+)`\s+in\s+`([\w./-]+\.ts)`/g)];
  expect(steps).not.toEqual([]);
  const missing = steps.filter(([, owner, method, name]) => {
    const code = found(name!).map((path) => readFileSync(join(root, path), 'utf8'));
    const isThere = (file: string): boolean =>
      new RegExp(`class ${owner}\\b`).test(file) &&
      new RegExp(`^  (async |readonly |get )?${method}([(<]| = )`, 'm').test(file);
    return !code.some(isThere);
  });
  expect(missing.map(([step]) => step)).toEqual([]);
});

test('each function or class that the architecture docs name exists in the given file', () => {
  const missing = [...text.matchAll(/`(\w+)`\s+in\s+`([\w./-]+\.ts)`/g)].filter(([, symbol, name]) => {
    const declaration = new RegExp(`(function|class|const) ${symbol}\\b`);
    return !found(name!).some((path) => declaration.test(readFileSync(join(root, path), 'utf8')));
  });
  expect(missing.map(([mention]) => mention)).toEqual([]);
});

test.each(coreReadmes)('each invariant in %s names its code and an existing test', (readme) => {
  const page = readFileSync(join(root, readme), 'utf8');
  const invariants = page.match(/^\| (?!Invariant|---).*/gm) ?? [];
  expect(invariants).not.toEqual([]);
  expect(invariants.filter((row) => !/` in `.*\.test\.ts\)/.test(row))).toEqual([]);
  const missing = [...page.matchAll(/\[([^\]]+)\]\(([^)]+\.test\.ts)\)/g)].filter(
    ([, title, file]) => !readFileSync(join(root, readme, '..', file!), 'utf8').includes(title!),
  );
  expect(missing.map(([link]) => link)).toEqual([]);
});
