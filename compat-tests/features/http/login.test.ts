/**
 * End-to-end HTTP authentication: `curl -u`, and a page in headless Chromium, where EventSource and WebSocket cannot
 * set headers and rely on the browser's credentials.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { type Credentials, launch, type Page } from 'puppeteer-core';
import { test } from 'vitest';
import { loginSettings } from '../../harness/broker.ts';
import { chromiumOptions } from '../../harness/chromium.ts';
import { useBroker } from '../../harness/suite.ts';
import { logIn, openBoth } from './in-page.ts';

const broker = await useBroker({ http: true, settings: loginSettings });
const { url } = broker;

test('curl authenticates with -u, and is challenged without it', async () => {
  assert.equal(
    curl('--fail', '-u', 'alice:secret', `${url}/produce`, '--json', '{"topic":"t","value":"Hello"}').status,
    0,
  );
  assert.equal(JSON.parse(curl('-u', 'alice:secret', `${url}/consume?topic=t`).stdout).messages[0].value, 'Hello');
  assert.match(
    curl('-i', '-u', 'alice:other', `${url}/topics`).stdout,
    /^HTTP\/1.1 401 [\s\S]*www-authenticate: Basic /i,
  );
  assert.match(curl('-i', `${url}/topics`).stdout, /^HTTP\/1.1 401 /);
});

test('an unauthenticated page gets neither events nor a WebSocket', () =>
  inPage(`${url}/health`, async (page) => {
    await cancelLoginPrompts(page);
    assert.deepEqual(await page.evaluate(openBoth), ['closed', 'closed']);
  }));

test('a page authenticated by the browser gets events and a WebSocket', () =>
  inPage(`${url}/topics`, async (page) => assert.deepEqual(await page.evaluate(openBoth), ['Hello', 'open']), {
    username: 'alice',
    password: 'secret',
  }));

test('a page authenticated by a script gets events and a WebSocket', () =>
  inPage(`${url}/health`, async (page) => {
    await page.evaluate(logIn);
    assert.deepEqual(await page.evaluate(openBoth), ['Hello', 'open']);
  }));

function curl(...args: string[]) {
  return spawnSync('curl', ['-sS', ...args], { encoding: 'utf8', timeout: 60_000 });
}

/**
 * Runs `work` in a new browser that has no saved password. If `credentials` are given, they are entered at the login
 * prompt.
 */
async function inPage(address: string, work: (page: Page) => Promise<void>, credentials: Credentials | null = null) {
  const browser = await launch({ ...chromiumOptions(), headless: 'shell' });
  try {
    const page = await browser.newPage();
    await page.authenticate(credentials);
    assert.equal((await page.goto(address))!.status(), 200);
    await page.authenticate(null);
    await work(page);
  } finally {
    await browser.close();
  }
}

/** Unlike the headless shell, Chrome waits for the user at its login prompt. */
async function cancelLoginPrompts(page: Page) {
  const session = await page.createCDPSession();
  // The browser may close while it is still requesting the page's icon.
  const send = (...args: Parameters<typeof session.send>) => session.send(...args).catch(() => {});
  session.on('Fetch.requestPaused', ({ requestId }) => send('Fetch.continueRequest', { requestId }));
  session.on('Fetch.authRequired', ({ requestId }) =>
    send('Fetch.continueWithAuth', { requestId, authChallengeResponse: { response: 'CancelAuth' } }),
  );
  await session.send('Fetch.enable', { handleAuthRequests: true });
}
