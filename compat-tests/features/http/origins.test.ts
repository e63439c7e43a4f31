/**
 * With `access.control.allow.origin=*`, only the broker's own pages and the origins that are listed by name act with the
 * password that Chromium has cached. The hosts are not `localhost`, to which browsers send additional headers.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { UnsecuredJWT } from 'jose';
import { launch, type Page } from 'puppeteer-core';
import { beforeAll, test } from 'vitest';
import { loginSettings } from '../../harness/broker.ts';
import { chromiumOptions } from '../../harness/chromium.ts';
import { fetchJson, post } from '../../harness/http.ts';
import { freePort } from '../../harness/ports.ts';
import { useBroker } from '../../harness/suite.ts';
import { pollConsumer, useBrowserCredentials, useOwnCredentials } from './in-page.ts';

const sitePort = await freePort();
const registryPort = await freePort();
const siteUrl = (host: string) => `http://${host}:${sitePort}`;
const broker = await useBroker({
  http: true,
  settings: [
    ...loginSettings,
    'listener.name.http.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER',
    'listener.name.http.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";',
    `schema.registry.listeners=http://127.0.0.1:${registryPort}`,
    `access.control.allow.origin=*,${siteUrl('listed.corp.test')}`,
  ],
});
const url = broker.url.replace('127.0.0.1', 'kafka.corp.test');
const registryUrl = `http://kafka.corp.test:${registryPort}`;
const headers = { authorization: `Basic ${btoa('alice:secret')}` };
let page: Page;

beforeAll(async () => {
  const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html>'));
  await once(site.listen(sitePort, '127.0.0.1'), 'listening');
  await post(`${broker.url}/produce`, { topic: 't', value: 'Hello' }, headers);

  const { executablePath, args } = chromiumOptions();
  const hosts = ['--host-resolver-rules=MAP *.test 127.0.0.1', '--no-proxy-server'];
  const browser = await launch({ executablePath, args: [...args, ...hosts], headless: 'shell' });
  const login = await browser.newPage();
  await login.authenticate({ username: 'alice', password: 'secret' });
  for (const address of [`${url}/topics`, `${registryUrl}/subjects`]) {
    assert.equal((await login.goto(address))!.status(), 200);
  }

  // Answering login prompts turns off a page's HTTP cache, so the tests use another page.
  page = await browser.newPage();
  return async () => {
    await browser.close();
    site.close();
  };
});

test('the console works', async () => {
  await page.goto(url);
  await page.waitForSelector('a[href*="topics"]');
  const ways = await page.evaluate(useBrowserCredentials, url, registryUrl, 'console');
  assert.ok(
    ['fetch', 'events', 'socket'].every((way) => ways.includes(way)),
    ways.join(),
  );
  assert.ok((await written('console')).includes('console-json'));
});

test('a listed origin acts with the cached password', async () => {
  const ways = await visit('listed.corp.test', 'listed');
  assert.ok(
    ['fetch', 'events', 'socket'].every((way) => ways.includes(way)),
    ways.join(),
  );
  assert.deepEqual(await written('listed'), [
    'listed-form',
    'listed-json',
    'listed-port',
    'listed-submit',
    'listed-text',
  ]);
});

test.for(['wiki.corp.test', 'unrelated.test'])('%s does not act with the cached password', async (host) => {
  const ways = await visit(host, host);
  assert.deepEqual({ ways, written: await written(host) }, { ways: [], written: [] });
});

test('another origin does not poll a REST Proxy consumer with the cached password', async () => {
  const path = '/consumers/g/instances/c';
  await post(`${broker.url}/consumers/g`, { name: 'c' }, headers);
  await page.goto(siteUrl('wiki.corp.test'));
  // The page cannot see the statuses, but the browser can. A consumer without a subscription responds with 409.
  const session = await page.createCDPSession();
  await session.send('Network.enable');
  const statuses = new Promise<number[]>((resolve) => {
    const seen: number[] = [];
    session.on('Network.responseReceivedExtraInfo', ({ statusCode }) => {
      if (statusCode >= 402 && seen.push(statusCode) === 2) resolve(seen);
    });
  });
  await page.evaluate(pollConsumer, `${url}${path}/records`);
  assert.deepEqual(await statuses, [403, 403]);
});

test('every origin can use a token or a password of its own', async () => {
  const token = new UnsecuredJWT({ sub: 'bob' }).setIssuedAt().setExpirationTime('1d').encode();
  await page.goto(siteUrl('unrelated.test'));
  assert.equal(await page.evaluate(useOwnCredentials, url, 'token', `Bearer ${token}`), 'own');
  assert.equal(await page.evaluate(useOwnCredentials, url, 'password', headers.authorization), 'own');
});

/** Uses the broker from a page on `host`, and returns the ways in which the page could read. */
async function visit(host: string, name: string): Promise<string[]> {
  await page.goto(siteUrl(host));
  const ways = await page.evaluate(useBrowserCredentials, url, registryUrl, name);

  // The form's plain-text body is a schema in JSON.
  await page.setContent(`<form method="post" enctype="text/plain" action="${url}/subjects/${name}-submit/versions">
    <input name='{"schema":"\\"int\\"","padding":"' value='"}'><button>Send</button></form>`);
  await Promise.all([page.waitForNavigation(), page.click('button')]);
  return ways;
}

/** The topics and subjects whose names start with `prefix`. */
async function written(prefix: string): Promise<string[]> {
  const { topics } = await fetchJson<{ topics: { name: string }[] }>(`${broker.url}/topics`, { headers });
  const subjects = await fetchJson<string[]>(`${broker.url}/subjects`, { headers });
  return [...topics.map(({ name }) => name), ...subjects].filter((name) => name.startsWith(prefix)).sort();
}
