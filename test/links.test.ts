/** Every relative link in the Markdown files must lead to a file, and to a heading if it has an anchor. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const IGNORED_FOLDERS = /^(\..*|node_modules|dist|release|target|golden|data|samsa-data)$/;

function pagesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return IGNORED_FOLDERS.test(entry.name) ? [] : pagesIn(join(folder, entry.name));
    return entry.name.endsWith('.md') ? [join(folder, entry.name)] : [];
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

test('every relative link in the Markdown files points to an existing file or heading', () => {
  const links = pagesIn('').flatMap((page) => {
    const text = proseOf(page).replaceAll(/`[^`\n]*`/g, '');
    return [...text.matchAll(/\]\(([^)\s#:]*)(?:#([^)\s]*))?\)/g)].map(([link, path, anchor]) => ({
      name: `${page}: ${link.slice(2, -1)}`,
      target: path === '' ? page : join(dirname(page), path!),
      anchor,
    }));
  });
  expect(links.length).toBeGreaterThan(100);
  const dead = links.filter(
    ({ target, anchor }) =>
      !existsSync(join(root, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor)),
  );
  expect(dead.map(({ name }) => name)).toEqual([]);
});

test('docs/README.md lists every page', () => {
  const contents = proseOf('docs/README.md');
  const pages = readdirSync(join(root, 'docs')).filter((name) => /(?<!^README|^index)\.md$/.test(name));
  expect(pages.filter((name) => !contents.includes(`](${name})`))).toEqual([]);
});

test('the npm package contains exactly the pages and images that the README links to', () => {
  const { files }: { files: string[] } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const linked = new Set(proseOf('README.md').match(/(?<=\]\()[^)#:]+(?=[)#])/g));
  // npm always includes the LICENSE file in a package.
  expect(linked).toEqual(new Set(['LICENSE', ...files.filter((path) => !/^!?dist/.test(path))]));
});
