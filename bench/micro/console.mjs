/**
 * Measures how long the console takes to become interactive on a broker with 200 topics, one of which holds 1,000,000
 * records.
 */
import { browser } from '../../compat-tests/features/console/browser.mjs';
import { startSamsaWithHttp } from '../../compat-tests/harness/broker.ts';

const attempts = 8;

// This module needs the build, which `browser.mjs` has made.
const { fill, largeTopic } = await import('../../compat-tests/features/console/data.mjs');
const broker = await startSamsaWithHttp();
await fill(broker);
const link = `a[href="#/topics/${largeTopic}"]`;
const message = '.message-table tbody tr';
const times = [];
for (let left = attempts; left > 0; left--) times.push(await timesOfVisit());
console.table(times);
await browser.close();
await broker.stop();

/** Measures the load times of a first visit, when the browser cache is empty. */
async function timesOfVisit() {
  const context = await browser.newContext();
  await context.addInitScript(watchFor, [link, message]);
  const page = await context.newPage();
  await page.goto(broker.url);
  const firstPage = await painted(page, link);
  await page.locator(link).click();
  const largeTopic = (await painted(page, message)) - (await page.evaluate(() => window.clickedMs));
  await context.close();
  return { firstPageMs: Math.round(firstPage), largeTopicMs: Math.round(largeTopic) };
}

async function painted(page, selector) {
  const handle = await page.waitForFunction((wanted) => window.paintedMs[wanted], selector);
  return handle.jsonValue();
}

/** Runs in the page: records when elements are first painted. */
function watchFor(selectors) {
  const found = new Set();
  window.paintedMs = {};
  addEventListener('click', () => (window.clickedMs = performance.now()), true);
  new MutationObserver(() => {
    for (const selector of selectors) {
      if (found.has(selector) || document.querySelector(selector) === null) continue;
      found.add(selector);
      requestAnimationFrame(() => setTimeout(() => (window.paintedMs[selector] = performance.now())));
    }
  }).observe(document, { childList: true, subtree: true });
}
