/** Every relative link in the Markdown files must lead to a file, and to a heading if it has an anchor. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { guides } from '../support/guides.ts';
import { deadLinks, isDead, proseOf } from '../support/markdown-links.ts';

const root = join(import.meta.dirname, '../..');
const IGNORED_FOLDERS = /^(\..*|node_modules|dist|release|target|golden|data|samsa-data)$/;

function filesIn(folder: string, pattern: RegExp): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return IGNORED_FOLDERS.test(entry.name) ? [] : filesIn(join(folder, entry.name), pattern);
    return pattern.test(entry.name) ? [join(folder, entry.name)] : [];
  });
}

test('every relative link in the Markdown files points to an existing file or heading', () => {
  expect(deadLinks(root, filesIn('', /\.md$/))).toEqual([]);
});

test('every page that a message, a comment or an alert names exists', () => {
  const folders = ['src', 'protocol', 'console', 'deploy', 'integrations', 'examples'];
  const mentions = folders
    .flatMap((folder) => filesIn(folder, /\.(tsx?|mjs|py|java|yaml|txt|service)$|^Dockerfile$/))
    .flatMap((file) => [...readFileSync(join(root, file), 'utf8').matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)]);
  expect(mentions).not.toEqual([]);
  expect(mentions.filter(([, page, anchor]) => isDead(join(root, page!), anchor)).map(([mention]) => mention)).toEqual(
    [],
  );
});

test('docs/README.md lists every page', () => {
  const contents = proseOf(join(root, 'docs/README.md'));
  const pages = guides()
    .map((path) => path.slice('docs/'.length))
    .filter((name) => !/^(README|index)\.md$/.test(name));
  expect(pages.filter((name) => !contents.includes(`](${name})`))).toEqual([]);
});

// On npm, the name `samsa` belongs to an unrelated project.
test('every instruction that installs, runs or imports the package calls it samsa-kafka', () => {
  const fetches =
    /\b(?:(?:npx|bunx|dlx|uvx|pipx run|npm (?:exec|x))(?: -\S+)*|(?:p?npm|yarn|bun|deno|pip[3x]?|uv|poetry) (?:install|add|i)(?: [\w@/.=-]+)*) samsa(?![\w/-])/;
  const imports = /(?:from |require\(|import\()['"]samsa['"/]/;
  const wrong = filesIn('', /\.(md|[cm]?[jt]sx?|py|java|go|cs|ya?ml)$/).flatMap((file) =>
    readFileSync(join(root, file), 'utf8')
      .split('\n')
      .filter((line) => fetches.test(line) || imports.test(line))
      .map((line) => `${file}: ${line}`),
  );
  expect(wrong).toEqual([]);
});

// Until the first release adds `repository`, the name on npm and PyPI could belong to anyone.
test.skipIf('repository' in packageJson)('no page installs the unpublished package from a registry', () => {
  const installs = /\b(?:install|add|i)(?: (?!--no-index)[\w@/.=-]+)* samsa-kafka(?![\w/-])/;
  expect(filesIn('', /\.md$/).filter((page) => installs.test(readFileSync(join(root, page), 'utf8')))).toEqual([]);
});
