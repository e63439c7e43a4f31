/** Checks the decision records in `docs/adr/`, which code and docs refer to by number. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const numbers = readdirSync(join(root, 'docs', 'adr')).map((name) => name.slice(0, 4));

test('each ADR has a unique number', () => {
  expect(numbers.filter((number, index) => numbers.indexOf(number) !== index)).toEqual([]);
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
