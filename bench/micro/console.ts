/**
 * Measures how long the console takes to become interactive on a broker with 200 topics, one of which holds 1,000,000
 * records.
 */

import { fill, largeTopic } from '../../compat-tests/features/console/data.ts';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { launchChromium } from '../../compat-tests/harness/chromium.ts';

/** Defined in the page by `watchFor`. */
declare const paintedMs: Record<string, number>;

const attempts = 8;

const browser = await launchChromium();
const broker = await startBroker({ http: true });
await fill(broker);
const link = `a[href="#/topics/${largeTopic}"]`;
const message = '.message-table tbody tr';
const times = [];
for (let left = attempts; left > 0; left--) times.push(await timesOfVisit());
console.table(times);
await browser.close();
await broker.close();

/** Measures the load times of a first visit, when the browser cache is empty. */
async function timesOfVisit() {
  const context = await browser.newContext();
  await context.addInitScript(watchFor([link, message]));
  const page = await context.newPage();
  const painted = async (selector: string) =>
    Number(await (await page.waitForFunction((key) => paintedMs[key], selector)).jsonValue());
  await page.goto(broker.url);
  const firstPage = await painted(link);
  await page.locator(link).click();
  const largeTopic = (await painted(message)) - (await page.evaluate<number>('clickedMs'));
  await context.close();
  return { firstPageMs: Math.round(firstPage), largeTopicMs: Math.round(largeTopic) };
}

/** A script for the page, which records when elements are first painted. */
function watchFor(selectors: string[]): string {
  return `
  const found = new Set();
  window.paintedMs = {};
  addEventListener('click', () => (window.clickedMs = performance.now()), true);
  new MutationObserver(() => {
    for (const selector of ${JSON.stringify(selectors)}) {
      if (found.has(selector) || document.querySelector(selector) === null) continue;
      found.add(selector);
      requestAnimationFrame(() => setTimeout(() => (window.paintedMs[selector] = performance.now())));
    }
  }).observe(document, { childList: true, subtree: true });`;
}
