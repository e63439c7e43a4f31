/** The docs that `npm pack` puts in the package. The `embedded` and `npm-versions` suites check the installed ones. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { packageDocs } from '../../scripts/build/manual.mjs';
import { guides } from '../support/guides.ts';
import { deadLinks } from '../support/markdown-links.ts';

const root = join(import.meta.dirname, '../..');
const REPOSITORY = 'https://github.com/example/samsa';
const DEPLOYMENT_FILES = ['deploy/chart/alerts.yaml', 'deploy/grafana/samsa.json', 'deploy/samsa.service'];

test.for([undefined, REPOSITORY])('no link is dead if the address of the repository is %s', (repository) => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-manual-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const docs = packageDocs(repository);
  for (const [path, text] of Object.entries(docs)) writeFileSync(join(directory, path), text);
  for (const name of ['LICENSE', 'NOTICE', ...DEPLOYMENT_FILES]) cpSync(join(root, name), join(directory, name));

  expect(deadLinks(directory, Object.keys(docs))).toEqual([]);
});

test('links to the repository name files of the release, and the README has no others', () => {
  const docs = packageDocs(REPOSITORY);
  const inRelease = new RegExp(`\\]\\(${REPOSITORY}/(?:blob|raw)/v${packageJson.version}/([^)#]+)`, 'g');
  const paths = Array.from(Object.values(docs).join('').matchAll(inRelease), ([, path]) => path!);

  expect(paths).toContain('docs/guides/developing/console/messages.png');
  expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  expect(docs['README.md']).not.toContain('MANUAL.md');
});

test.for(DEPLOYMENT_FILES)('the package has %s, and its manual links to it', (path) => {
  expect(packageJson.files).toContain(path);
  expect(packageDocs(undefined)['MANUAL.md']).toContain(`](${path})`);
});

test('an interrupted npm pack has not left its README behind', () => {
  const [mark] = packageDocs(undefined)['README.md'].split('\n');
  expect(readFileSync(join(root, 'README.md'), 'utf8').split('\n')[0]).not.toBe(mark);
});

test('the manual has every page for users, with its code unchanged', () => {
  const manual = packageDocs(undefined)['MANUAL.md'];
  const pages = guides().filter((page) => !/^docs\/(maintainers\/|index\.md)/.test(page));

  for (const page of [...pages, 'CHANGELOG.md']) {
    expect(manual.includes(`<a id="${page}">`), page).toBe(true);
    const blocks = readFileSync(join(root, page), 'utf8').match(/^ *```[\s\S]*?^ *```$/gm) ?? [];
    expect(blocks.filter((block) => !manual.includes(block))).toEqual([]);
  }
});
