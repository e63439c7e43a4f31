/** Checks that docs/maintainers/evidence.md cites existing tests and suites for docs/concepts/guarantees.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync, Visitor } from 'oxc-parser';
import { expect, test } from 'vitest';
import { suites } from '../manifest.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** The second column of a page's tables of faults, by section and fault. */
function faultsOf(page: string): Map<string, string> {
  const sections = read(page).split(/^## /m);
  const rows = sections.flatMap((section) => {
    const [heading] = section.split('\n');
    const [, table = ''] = /^\| Fault \|.*\n.*\n((?:\|.*\n)+)/m.exec(section) ?? [];
    const cells = table.matchAll(/^\| (.*?) \| (.*) \|$/gm);
    return Array.from(cells, ([, fault, text]) => [`${heading}: ${fault}`, text!] as const);
  });
  return new Map(rows);
}

const promises = faultsOf('docs/concepts/guarantees.md');
const evidence = faultsOf('docs/maintainers/evidence.md');
const TEST = /\]\(\.\.\/\.\.\/([^)]+)\): "([^"]+)"/g;
const SUITE = /`([^`]+)`/g;

function cited(pattern: RegExp, rows = [...evidence.values()]): string[][] {
  return rows.flatMap((tests) => Array.from(tests.matchAll(pattern), (match) => match.slice(1)));
}

/** Whether the test, or a block around it, has the tag `long`. Some files keep these options in a constant of that name. */
function isLeftOutOfGate(file: string, title: string): boolean {
  const source = read(file);
  const at = source.indexOf(title);
  let isLong = false;
  const visitor = new Visitor({
    CallExpression({ start, end, arguments: [, options] }) {
      const isOptions = options?.type === 'ObjectExpression' || options?.type === 'Identifier';
      if (start <= at && at < end && isOptions) isLong ||= /\blong\b/i.test(source.slice(options.start, options.end));
    },
  });
  visitor.visit(parseSync(file, source).program);
  return isLong;
}

test('each documented guarantee cites a test as evidence', () => {
  const unproven = [...promises].filter(([fault]) => !/`|\.test\.ts\): "/.test(evidence.get(fault) ?? ''));
  // A row needs no evidence if it only warns of a loss, in bold, or refers to another section.
  expect(unproven.filter(([, promise]) => !/^\*\*[^*]+\*\*$|^[^.]*\]\(#[\w-]+\)\.$/.test(promise))).toEqual([]);
});

test('the gate runs a test of each guarantee', () => {
  const isInGate = (row: string): boolean =>
    cited(SUITE, [row]).some(([name]) => suites[name!]?.tier === 'gate') ||
    cited(TEST, [row]).some(([file, title]) => !isLeftOutOfGate(file!, title!));
  expect([...evidence].filter(([, row]) => !isInGate(row)).map(([fault]) => fault)).toEqual([]);
  expect(isInGate('`faults-single`')).toBe(false);
  const file = 'test/simulation/transactions/transactions.test.ts';
  expect(isLeftOutOfGate(file, 'uphold their guarantees on three brokers')).toBe(true);
});

test('all evidence belongs to a documented guarantee', () => {
  expect([...evidence.keys()].filter((fault) => !promises.has(fault))).toEqual([]);
});

test('the guarantees link to no test, because their readers are users', () => {
  expect(read('docs/concepts/guarantees.md')).not.toMatch(/\]\([./]*(test|compat-tests)\//);
});

test('each cited test title appears in the cited test file', () => {
  const links = cited(TEST);
  expect(links).not.toEqual([]);
  expect(links.filter(([file, title]) => !read(file!).includes(title!))).toEqual([]);
});

test('each cited suite exists', () => {
  const names = cited(SUITE).flat();
  expect(names).not.toEqual([]);
  expect(names.filter((name) => !Object.hasOwn(suites, name!))).toEqual([]);
});
