/** Every relative link in the Markdown files must lead to a file, and to a heading if it has an anchor. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { guides } from '../support/guides.ts';

const root = join(import.meta.dirname, '../..');
const IGNORED_FOLDERS = /^(\..*|node_modules|dist|release|target|golden|data|samsa-data)$/;

function filesIn(folder: string, pattern: RegExp): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return IGNORED_FOLDERS.test(entry.name) ? [] : filesIn(join(folder, entry.name), pattern);
    return pattern.test(entry.name) ? [join(folder, entry.name)] : [];
  });
}

const proseOf = (page: string): string =>
  readFileSync(join(root, page), 'utf8').replaceAll(/^ *```[\s\S]*?^ *```$/gm, '');

/** The anchors that GitHub generates for a page's headings. */
function anchorsOf(page: string): string[] {
  return [...proseOf(page).matchAll(/^#+ (.*)/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
}

const isDead = (target: string, anchor: string | undefined): boolean =>
  !existsSync(join(root, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor));

test('every relative link in the Markdown files points to an existing file or heading', () => {
  const links = filesIn('', /\.md$/).flatMap((page) => {
    const text = proseOf(page).replaceAll(/`[^`\n]*`/g, '');
    return [...text.matchAll(/\]\(([^)\s#:]*)(?:#([^)\s]*))?\)/g)].map(([link, path, anchor]) => ({
      name: `${page}: ${link.slice(2, -1)}`,
      target: path === '' ? page : join(dirname(page), path!),
      anchor,
    }));
  });
  expect(links).not.toEqual([]);
  const dead = links.filter(({ target, anchor }) => isDead(target, anchor));
  expect(dead.map(({ name }) => name)).toEqual([]);
});

test('every page that a message, a comment or an alert names exists', () => {
  const folders = ['src', 'protocol', 'console', 'deploy', 'integrations', 'examples'];
  const mentions = folders
    .flatMap((folder) => filesIn(folder, /\.(tsx?|mjs|py|java|yaml|txt|service)$|^Dockerfile$/))
    .flatMap((file) => [...readFileSync(join(root, file), 'utf8').matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)]);
  expect(mentions).not.toEqual([]);
  expect(mentions.filter(([, page, anchor]) => isDead(page!, anchor)).map(([mention]) => mention)).toEqual([]);
});

test('docs/README.md lists every page', () => {
  const contents = proseOf('docs/README.md');
  const pages = guides()
    .map((path) => path.slice('docs/'.length))
    .filter((name) => !/^(README|index)\.md$/.test(name));
  expect(pages.filter((name) => !contents.includes(`](${name})`))).toEqual([]);
});

test('the npm package contains exactly the pages and images that the README links to', () => {
  const { files } = packageJson;
  const linked = new Set(proseOf('README.md').match(/(?<=\]\()[^)#:]+(?=[)#])/g));
  // npm always includes the LICENSE file in a package.
  expect(linked).toEqual(new Set(['LICENSE', ...files.filter((path) => !/^!?dist/.test(path))]));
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
