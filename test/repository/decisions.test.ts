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
/** The entries of the index, which look like `- 0001: [Title](0001-title.md)`. */
const entries = Array.from(read('README.md').matchAll(/^- \d{4}: \[(.*)\]\((.*?)\)$/gm), ([, title, name]) => ({
  title: title!,
  name: name!,
}));

test('each ADR has a unique number', () => {
  expect(numbers.filter((number, index) => numbers.indexOf(number) !== index)).toEqual([]);
});

test('the index lists each ADR once', () => {
  expect(entries.map(({ name }) => name).sort()).toEqual(names);
});

test('the index has the title of each ADR', () => {
  for (const { title, name } of entries) {
    const [heading] = read(name).split('\n');
    expect(heading!.toLowerCase()).toBe(`# ${name.slice(0, 4)}: ${title.toLowerCase()}`);
  }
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
