/** `docs/architecture.md` names files and functions. A newcomer has to find each of them in the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const text = readFileSync(join(root, 'docs', 'architecture.md'), 'utf8');
const paths = ['src', 'protocol', 'console', 'test', 'docs', 'deploy'].flatMap((folder) => [
  `/${folder}`,
  ...readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `/${join(folder, path)}`),
]);

/** The text often names only the end of a path, after the folder it is about. */
const found = (name: string): string[] => paths.filter((path) => path.endsWith(`/${name.replace(/\/$/, '')}`));

test('each file and folder in docs/architecture.md exists', () => {
  const names = [...text.matchAll(/`([\w.-]+(?:\/[\w.-]+)*(?:\/|\.ts))`/g)].map(([, name]) => name!);
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name) => found(name).length === 0)).toEqual([]);
});

test('each step of a request in docs/architecture.md is a function of the file that it names', () => {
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
