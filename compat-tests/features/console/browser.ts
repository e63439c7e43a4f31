/**
 * Launches Chromium for the console scenarios, and defines the checks that are applied to every page. With
 * `SCREENSHOTS=folder`, a screenshot of each checked page is saved in that folder.
 */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import axe, { type AxeResults } from 'axe-core';
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { launchChromium } from '../../harness/chromium.ts';

export interface PageOptions extends BrowserContextOptions {
  /** Whether an error in the browser's console is expected. */
  readonly permits?: (fault: string) => boolean;
}

/** The first page launches it. */
let browser: Promise<Browser> | undefined;

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
}

export async function newSession(options: BrowserContextOptions): Promise<BrowserContext> {
  browser ??= launchChromium();
  return (await browser).newContext(options);
}

/** Opens a page in a new browser session, and asserts that it causes no errors. */
export async function onPage<T>(
  url: string,
  work: (page: Page, startedMs: number) => Promise<T>,
  options: PageOptions = {},
) {
  const { permits = () => false, ...settings } = options;
  const context = await newSession(settings);
  const faults: string[] = [];
  context.on('request', (request) => {
    const { origin, protocol } = new URL(request.url());
    if (protocol !== 'data:' && origin !== new URL(url).origin) faults.push(`a request to ${request.url()}`);
  });
  const page = await context.newPage();
  page.on('pageerror', (error) => faults.push(error.stack ?? error.message));
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type()) && !permits(message.text())) {
      faults.push(`${message.text()} (${message.location().url})`);
    }
  });
  try {
    const startedMs = performance.now();
    await page.goto(url);
    const result = await work(page, startedMs);
    assert.deepEqual(faults, []);
    return result;
  } catch (error) {
    if (faults.length > 0) console.log(faults.join('\n'));
    throw error;
  } finally {
    await context.close();
  }
}

export async function seriousOn(page: Page, name: string) {
  await picture(page, name);
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate<AxeResults>('axe.run()');
  const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  const told = serious.map(
    ({ id, nodes }) =>
      `${id}: ${nodes
        .map(({ html, any }) => `${html} ${any[0]?.message}`)
        .slice(0, 3)
        .join('; ')}`,
  );
  assert.deepEqual(told, [], name);
}

export async function fitsWindow(page: Page, name: string) {
  await picture(page, name);
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), page.viewportSize()!.width, name);
}

async function picture(page: Page, name: string) {
  const { SCREENSHOTS } = process.env;
  if (SCREENSHOTS === undefined) return;
  await page.screenshot({ path: join(SCREENSHOTS, `${name.replace(/\W+/g, '-')}.png`), animations: 'disabled' });
}
