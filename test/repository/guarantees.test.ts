/** Checks that the tests and suites that docs/concepts/guarantees.md cites as evidence exist. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suites } from '../../compat-tests/suites.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const rows = read('docs/concepts/guarantees.md')
  .split('| fault | promise | shown by |\n| --- | --- | --- |\n')
  .slice(1)
  .flatMap((rest) => rest.split('\n\n')[0]!.trim().split('\n'))
  .map((row) => row.split('|').map((cell) => cell.trim()))
  .map(([, fault, promise, evidence]) => ({ fault: fault!, promise: promise!, evidence: evidence! }));
const cited = (pattern: RegExp): string[][] =>
  rows.flatMap(({ evidence }) => Array.from(evidence.matchAll(pattern), (match) => match.slice(1)));

test('each documented guarantee cites a test as evidence', () => {
  const unproven = rows.filter(({ evidence }) => !/`|\.test\.ts\)/.test(evidence));
  // A row needs no evidence if it only warns of a loss, in bold, or refers to another section.
  expect(unproven.filter(({ promise }) => !/^\*\*[^*]+\*\*$|^[^.]*\]\(#[\w-]+\)\.$/.test(promise))).toEqual([]);
});

test('each cited test title appears in the cited test file', () => {
  const links = cited(/\[([^\]]+)\]\(\.\.\/\.\.\/([^)]+)\)/g);
  expect(links).not.toEqual([]);
  expect(links.filter(([title, file]) => !read(file!).includes(title!))).toEqual([]);
});

test('each cited suite exists', () => {
  const names = cited(/`([^`]+)`/g).flat();
  expect(names).not.toEqual([]);
  expect(names.filter((name) => !Object.hasOwn(suites, name!))).toEqual([]);
});
