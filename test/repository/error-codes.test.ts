/** The catalogue of error codes agrees with its reference page and with the code that throws. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { codedError, ERROR_CLASSES } from '../../src/common/text/coded-errors.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const sources = (...patterns: string[]): string[] => globSync(patterns, { cwd: root });

/** The code whose errors reach users of the embedded API and the queue. */
const PUBLIC = sources(
  'src/embedded/**/*.ts',
  'src/client/queue/*.ts',
  'src/client/messages.ts',
  'src/common/config/config-error.ts',
);
const CLASS_CODE = /readonly code(?:: string)? = '(\w+)'/g;

test('the reference lists each code with its class', () => {
  const rows = read('docs/reference/errors.md').matchAll(/^\| `(\w+)` \| `(\w+)` \| \S/gm);
  const documented = Array.from(rows, ([, code, type]) => `${code} ${type}`);
  const defined = Object.entries(ERROR_CLASSES).map(([code, type]) => `${code} ${type.name}`);

  expect(documented.sort()).toEqual(defined.sort());
});

test('the catalogue has exactly the codes that are thrown', () => {
  const created = sources('src/**/*.ts').flatMap((file) => [...read(file).matchAll(/codedError\(\s*'(\w+)'/g)]);
  const ofClasses = PUBLIC.flatMap((file) => [...read(file).matchAll(CLASS_CODE)]);
  const thrown = new Set([...created, ...ofClasses].map(([, code]) => code));

  expect([...thrown].sort()).toEqual(Object.keys(ERROR_CLASSES).sort());
});

test('the embedded API and the queue create their errors with codedError', () => {
  expect(PUBLIC.filter((file) => /new (?:Type|Range)?Error\(/.test(read(file)))).toEqual([]);
});

test('a coded error has its class, code and cause, and a stack that starts at the caller', () => {
  const error = codedError('OUT_OF_RANGE', 'too many', { cause: 7 });

  expect(error).toBeInstanceOf(RangeError);
  expect(error).toMatchObject({ code: 'OUT_OF_RANGE', message: 'too many', cause: 7 });
  expect(error.stack?.split('\n')[1]).toContain('error-codes.test.ts');
});
