/**
 * Measures how long the console takes to become interactive on a broker with 200 topics, one of which holds 1,000,000
 * records. Uses the best of several attempts, and needs an idle machine. Prints `ok …` or `not ok …` for each
 * measurement. On a slow machine, set SLACK=2 to double the limits.
 */
import assert from 'node:assert/strict';
import { ensureBuilt, ensureInstalled } from '../../scripts/bootstrap.mjs';
import { launchChromium } from '../support/chromium.mjs';
import { startSamsaWithHttp } from '../support/http-broker.mjs';
import { runScenarios } from '../support/scenarios.mjs';
import { npmInstall } from '../support/tools.mjs';
import { fill, largeTopic } from './data.mjs';

const slack = Number(process.env.SLACK ?? 1);
const firstPageMs = 1000 * slack;
const largeTopicMs = 500 * slack;
const attempts = 8;

ensureInstalled();
await ensureBuilt();
npmInstall('console');
const [browser, broker] = await Promise.all([launchChromium(await import('playwright-core')), startSamsaWithHttp()]);
await fill(broker);
const link = `a[href="#/topics/${largeTopic}"]`;
const message = '.message-table tbody tr';
const times = [];
for (let left = attempts; left > 0; left--) times.push(await timesOfVisit());

await runScenarios({
  [`the first page is interactive within ${firstPageMs} ms`]: async () => within(firstPageMs, 'firstPage'),
  [`a topic of 1,000,000 records is shown within ${largeTopicMs} ms`]: async () => within(largeTopicMs, 'largeTopic'),
  async 'the broker stops cleanly'() {
    await browser.close();
    await broker.stop();
  },
});

function within(limitMs, what) {
  const all = times.map((visit) => Math.round(visit[what]));
  console.log(`# ${all.join(', ')} ms`);
  assert.ok(Math.min(...all) < limitMs, `it took ${Math.min(...all)} ms`);
}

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
  return { firstPage, largeTopic };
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
