/** Checks that every file and function mentioned in `docs/architecture.md` or in a folder's README exists. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const sourceFolders = readdirSync(join(root, 'src'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
const readmes = [...sourceFolders.map(({ name }) => `src/${name}`), 'protocol', 'console', 'deploy', 'test'].map(
  (folder) => `${folder}/README.md`,
);
const text = ['docs/architecture.md', 'docs/extensions.md', ...readmes]
  .map((path) => readFileSync(join(root, path), 'utf8'))
  .join('\n');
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
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name) => found(name).length === 0)).toEqual([]);
});

test('each request step in docs/architecture.md names a function that exists in the given file', () => {
  const steps = [...text.matchAll(/`(\w+)\.(#?\w+)`\s+in\s+`([\w./-]+\.ts)`/g)];
  expect(steps.length).toBeGreaterThanOrEqual(20);
  const missing = steps.filter(([, owner, method, name]) => {
    const code = found(name!).map((path) => readFileSync(join(root, path), 'utf8'));
    const isThere = (file: string): boolean =>
      new RegExp(`class ${owner}\\b`).test(file) &&
      new RegExp(`^  (async |readonly )?${method}(\\(| = )`, 'm').test(file);
    return !code.some(isThere);
  });
  expect(missing.map(([step]) => step)).toEqual([]);
});
