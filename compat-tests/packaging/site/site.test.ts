/**
 * Builds the website and checks it in Chromium: links, search, accessibility and narrow screens. `--built` skips the
 * build. With `SCREENSHOTS=folder`, a screenshot of each checked page is saved there.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { closeBrowser, fitsWindow, onPage, seriousOn } from '../../features/console/browser.ts';
import { run } from '../../harness/install.ts';
import { suiteOptions } from '../../harness/suite.ts';

const dist = join(root, '.cache', 'site', 'dist');
const TYPES: Record<string, string> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};
/** The variables that the Site workflow has. */
const WORKFLOW = {
  SITE_URL: 'https://samsa.example',
  GITHUB_SERVER_URL: 'https://github.com',
  GITHUB_REPOSITORY: 'Gregor/samsa',
};
/** Maps each search query to the page that should appear among its top results. */
const SEARCHES = {
  'graceful shutdown': 'guides/operating/operations',
  'consumer lag': 'guides/operating/monitoring',
  reassignment: 'guides/operating/cluster',
  mTLS: 'guides/security/tls',
  'dead letter': 'guides/developing/queues',
  backup: 'guides/operating/backup',
  'exactly once': 'concepts/guarantees',
  'consumer not receiving messages': 'guides/developing/findings',
  'max.poll.interval': 'guides/developing/findings',
  'poison pill': 'guides/developing/findings',
  ProducerFenced: 'guides/developing/findings',
};
/** The pages that get an accessibility audit: one of each kind. Links and page width are checked on all pages. */
const AUDITED = [
  'index',
  'getting-started/quick-start-python',
  'guides/developing/queues',
  'maintainers/architecture',
  'concepts/replication',
  'concepts/consumer-groups',
  'reference/api/samsa-kafka/functions/startBroker',
  'reference/http',
  'adr/index',
];

const { built } = suiteOptions({ built: { type: 'boolean' } });
const fileOf = (path: string) => join(dist, decodeURIComponent(path).replace(/\/$/, '/index.html'));
const server = createServer((request, response) => {
  const file = fileOf(new URL(request.url!, 'http://site').pathname);
  if (!existsSync(file)) response.writeHead(404).end();
  else response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? '' }).end(readFileSync(file));
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
let pages: string[];

beforeAll(() => {
  if (!built) run(process.execPath, [join(root, 'scripts', 'site.mjs')], { env: { ...process.env, ...WORKFLOW } });
  pages = readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.html'));
});
afterAll(closeBrowser);

test('no link, anchor or image reference is broken', () => {
  const html = new Map(pages.map((page) => [join(dist, page), readFileSync(join(dist, page), 'utf8')]));
  const dead = pages.flatMap((page) =>
    [...html.get(join(dist, page))!.matchAll(/<(?:a|img) [^>]*?(?:href|src)="([^"]*)"/g)]
      .map(([, link]) => new URL(link!, `${url}/${page}`))
      .filter(({ origin, pathname, hash }) => {
        if (origin !== url) return false;
        const file = fileOf(pathname);
        return (
          !existsSync(file) || (hash !== '' && !html.get(file)!.includes(`id="${decodeURIComponent(hash.slice(1))}"`))
        );
      })
      .map(({ pathname, hash }) => `${page}: ${pathname}${hash}`),
  );
  assert.ok(pages.length > 100);
  assert.deepEqual([...new Set(dead)], []);
});

test('the home page has the install command, a link to the repository, and a link preview', () =>
  onPage(url, async (page) => {
    const content = page.locator('.VPHome');
    assert.match(await content.innerText(), /npm install --save-dev (PATH\/)?samsa-kafka/);
    assert.match(await page.locator('.VPHero').innerText(), /npm start|npx samsa-kafka/);
    const link = content.getByRole('link', { name: 'GitHub' });
    assert.equal(await link.getAttribute('href'), 'https://github.com/Gregor/samsa');
    const preview = (name: string) => page.locator(`meta[property="og:${name}"]`).getAttribute('content');
    assert.match(String(await preview('title')), /^Samsa.*drop-in Kafka broker/);
    assert.equal(await preview('url'), 'https://samsa.example/');
    assert.equal(await preview('image'), 'https://samsa.example/preview.png');
    assert.ok(existsSync(fileOf('/preview.png')));
  }));

for (const [query, wanted] of Object.entries(SEARCHES)) {
  test(`a search for "${query}" has ${wanted} in its first three results`, () =>
    onPage(url, async (page) => {
      await page.waitForLoadState('networkidle');
      await page.getByRole('button', { name: 'Search' }).click();
      await page.locator('#localsearch-input').fill(query);
      await page.locator('a.result').first().waitFor();
      const links = await page.locator('a.result').evaluateAll((all) => all.slice(0, 3).map((link) => link.pathname));
      assert.ok(links.includes(`/${wanted}.html`), links.join(', '));
    }));
}

for (const [look, options] of Object.entries({
  light: { colorScheme: 'light' },
  dark: { colorScheme: 'dark' },
  narrow: { viewport: { width: 400, height: 800 } },
} as const)) {
  for (const name of AUDITED) {
    test(`axe-core reports no serious violations: ${name}, ${look}`, () =>
      onPage(`${url}/${name}.html`, async (page) => seriousOn(await rendered(page), `site ${look} ${name}`), options));
  }
}

test('every guide fits a screen of 400 px, and its diagrams render', () =>
  onPage(
    url,
    async (page) => {
      for (const name of pages.filter((path) => !/^(adr|source|reference\/api)\//.test(path) && path !== '404.html')) {
        await page.goto(`${url}/${name}`);
        await fitsWindow(await rendered(page), `site 400 ${name}`);
      }
    },
    { viewport: { width: 400, height: 800 } },
  ));

async function rendered(page: Page): Promise<Page> {
  await page.waitForFunction("document.querySelector('.diagram:empty') === null", undefined, { timeout: 60_000 });
  return page;
}
