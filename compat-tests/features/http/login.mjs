/**
 * End-to-end HTTP authentication: `curl -u`, and a page in headless Chromium, where EventSource and WebSocket cannot
 * set headers and rely on the browser's credentials. Prints `ok …` or `not ok …` for each scenario.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { loginSettings, startSamsaWithHttp } from '../../harness/broker.ts';
import { chromiumOptions } from '../../harness/chromium.ts';
import { npmInstall } from '../../harness/install.ts';
import { runScenarios } from '../../harness/wait.ts';

const { launch } = await import('puppeteer-core');

const broker = await startSamsaWithHttp({ settings: loginSettings });
const { url } = broker;

await runScenarios({
  async 'curl authenticates with -u, and is challenged without it'() {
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
  },
  'an unauthenticated page gets neither events nor a WebSocket': () =>
    inPage(`${url}/health`, async (page) => {
      await cancelLoginPrompts(page);
      assert.deepEqual(await page.evaluate(open), ['closed', 'closed']);
    }),
  'a page authenticated by the browser gets events and a WebSocket': () =>
    inPage(`${url}/topics`, async (page) => assert.deepEqual(await page.evaluate(open), ['Hello', 'open']), {
      username: 'alice',
      password: 'secret',
    }),
  'a page authenticated by a script gets events and a WebSocket': () =>
    inPage(`${url}/health`, async (page) => {
      await page.evaluate(logIn);
      assert.deepEqual(await page.evaluate(open), ['Hello', 'open']);
    }),
  async 'the broker stops cleanly'() {
    await broker.stop();
  },
});

function curl(...args) {
  return spawnSync('curl', ['-sS', ...args], { encoding: 'utf8', timeout: 60_000 });
}

/**
 * Runs `work` in a new browser that has no saved password. If `credentials` are given, they are entered at the login
 * prompt.
 */
async function inPage(address, work, credentials = null) {
  const browser = await launch({ ...chromiumOptions(), headless: 'shell' });
  try {
    const page = await browser.newPage();
    await page.authenticate(credentials);
    assert.equal((await page.goto(address)).status(), 200);
    await page.authenticate(null);
    await work(page);
  } finally {
    await browser.close();
  }
}

/** Unlike the headless shell, Chrome waits for the user at its login prompt. */
async function cancelLoginPrompts(page) {
  const session = await page.createCDPSession();
  // The browser may close while it is still requesting the page's icon.
  const send = (method, parameters) => session.send(method, parameters).catch(() => {});
  session.on('Fetch.requestPaused', ({ requestId }) => send('Fetch.continueRequest', { requestId }));
  session.on('Fetch.authRequired', ({ requestId }) =>
    send('Fetch.continueWithAuth', { requestId, authChallengeResponse: { response: 'CancelAuth' } }),
  );
  await session.send('Fetch.enable', { handleAuthRequests: true });
}

// Code that runs in the page

/** Opens an EventSource and a WebSocket, and resolves with the outcome of each attempt. */
function open() {
  const events = new Promise((resolve) => {
    const source = new EventSource('/topics/t/stream?offset=earliest');
    source.onmessage = ({ data }) => resolve(JSON.parse(data).value);
    source.onerror = () => source.readyState === EventSource.CLOSED && resolve('closed');
  });
  const socket = new Promise((resolve) => {
    const made = new WebSocket(`${location.origin.replace('http', 'ws')}/topics/t/produce/ws`);
    made.onopen = () => resolve('open');
    made.onclose = () => resolve('closed');
  });
  return Promise.all([events, socket]);
}

/** Logs in as described in docs/http.md. */
function logIn() {
  return new Promise((resolve) => {
    const login = new XMLHttpRequest();
    login.open('GET', '/topics', true, 'alice', 'secret');
    login.onload = resolve;
    login.send();
  });
}
