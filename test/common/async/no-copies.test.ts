/** Detects hand-written duplicates of the helpers in `src/common/async/` (ADR 0082). */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..', '..', '..');
const sources = ['src', 'console']
  .flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) =>
      join(folder, path).replaceAll(sep, '/'),
    ),
  )
  .filter((path) => /\.tsx?$/.test(path) && !path.startsWith('src/common/async/'))
  .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));

const filesWith = (pattern: RegExp): string[] =>
  sources.filter(({ text }) => pattern.test(text)).map(({ path }) => path);

test('the source code uses `sleep` instead of hand-written timer promises', () => {
  expect(filesWith(/new Promise(<void>)?\(\(?\w+\)? =>[\s{]*(void )?([\w.#]+\.after|setTimeout)\(.*\w\)[);]/)).toEqual(
    [],
  );
});

test('the source code uses `Mutex` instead of hand-written promise chains', () => {
  expect(filesWith(/ ([\w.#]+) = \1\.then\(|(\w+) = ([\w.#]+)\.then\([\s\S]*? \3 = \2\.(catch|then)\(/)).toEqual([
    'src/broker/replication/fetching/fetcher.ts',
  ]);
});
