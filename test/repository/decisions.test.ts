/** Checks the decision records in `docs/adr/`, which code and docs refer to by number. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');
const read = (name: string): string => readFileSync(join(root, 'docs', 'adr', name), 'utf8');
const names = readdirSync(join(root, 'docs', 'adr'))
  .filter((name) => name !== 'README.md')
  .sort();
const numbers = names.map((name) => name.slice(0, 4));
/** The entries of the index, which look like `- 0001: [Title](0001-title.md) (**superseded by 0002**)`. */
const entries = Array.from(read('README.md').matchAll(/^- .*?\]\((.*?)\)(.*)/gm), ([, name, note]) => ({
  name: name!,
  note: note!,
}));

test('each ADR has a unique number', () => {
  expect(numbers.filter((number, index) => numbers.indexOf(number) !== index)).toEqual([]);
});

test('the index lists each ADR once', () => {
  expect(entries.map(({ name }) => name).sort()).toEqual(names);
});

test('the index marks exactly the ADRs that have a note about being superseded', () => {
  const noted = entries.flatMap(({ name }) => {
    const notes = read(name).match(/^\*\*[^*]*superseded\s+by[^*]*/gim) ?? [];
    return Array.from(notes.join().matchAll(/ADR\s(\d{4})/g), ([, by]) => `${name} by ${by}`);
  });
  const marked = entries.flatMap(({ name, note }) => (note.match(/\d{4}/g) ?? []).map((by) => `${name} by ${by}`));
  expect(marked).toEqual(noted);
  expect(noted).not.toEqual([]);
});

test('each referenced ADR exists', () => {
  const files = ['docs', 'protocol', 'src', 'test', 'scripts', 'compat-tests'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((path) => /\.(md|mjs|ts)$/.test(path) && !path.includes('node_modules'))
      .map((path) => join(folder, path)),
  );
  const missing = files.flatMap((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(/\bADR (\d{4})\b/g)]
      .filter(([, number]) => !numbers.includes(number!))
      .map(([reference]) => `${file}: ${reference}`),
  );
  expect(missing).toEqual([]);
});
