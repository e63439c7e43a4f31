/** Signs in to the console over HTTPS in Chromium, in each way that the broker supports. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import kafkajs from 'kafkajs';
import type { Page } from 'playwright-core';
import { afterAll, onTestFinished, test } from 'vitest';
import { authority } from '../../../test/support/certificates.ts';
import { AUDIENCE, ISSUER, signedToken, signingKey } from '../../../test/support/identity-provider.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { freePort } from '../../harness/ports.ts';
import { scenarioBroker, scenarioCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { closeBrowser, fitsWindow, newSession, onPage, type PageOptions, seriousOn } from './browser.ts';

const ca = authority();
/** The browser does not know the test's certificate authority. */
const TRUSTING = { ignoreHTTPSErrors: true } satisfies PageOptions;

afterAll(closeBrowser);

function fileWith(content: string): string {
  const path = join(temporaryDirectory('console-sign-in'), 'file');
  writeFileSync(path, content);
  return path;
}

async function startHttps(settings: readonly string[]) {
  const url = `https://127.0.0.1:${await freePort()}`;
  const { cert, key } = ca.issue({ CN: 'broker' });
  const broker = await scenarioBroker({
    settings: [
      `http.listeners=${url}`,
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${fileWith(key + cert)}`,
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users=User:alice;User:ANONYMOUS',
      ...settings,
    ],
  });
  await until('the console', () => broker.log.includes('console and HTTP API on'));
  return { broker, url };
}

/** Writes, reads and streams, because each kind of request must carry the credentials. */
async function workAsAlice(page: Page): Promise<void> {
  await page.getByText('Signed in as alice').waitFor();
  await page.getByLabel('Record').fill('first');
  await page.getByRole('button', { name: 'Create topic and send' }).click();
  await page.getByRole('cell', { name: 'first' }).waitFor();

  await Promise.all([page.waitForResponse(/stream/), page.getByRole('button', { name: 'Live' }).click()]);
  const body = JSON.stringify({ topic: 'greetings', value: 'second' });
  await page.evaluate(
    `fetch('produce', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '${body}' })`,
  );
  await page.getByRole('cell', { name: 'second' }).waitFor();
}

/** Resolves with the status of the console's page, or with undefined if the browser gets no page. */
async function statusFor(url: string, options: PageOptions): Promise<number | undefined> {
  await using session = await newSession({ ...TRUSTING, ...options });
  const page = await session.newPage();
  return (await page.goto(url).catch(() => null))?.status();
}

test('a user signs in with a password, and cannot delete themselves', async () => {
  const { broker, url } = await startHttps(['listener.name.http.sasl.enabled.mechanisms=SCRAM-SHA-512']);
  for (const name of ['alice', 'bob']) {
    await outputOf(samsaCommand('user', 'add', name, '--password', 'secret', '-b', broker.address));
  }
  assert.equal(await statusFor(url, { httpCredentials: { username: 'alice', password: 'wrong' } }), 401);

  const work = async (page: Page) => {
    await workAsAlice(page);
    await page.getByRole('link', { name: 'Access' }).click();
    await page.getByRole('button', { name: 'Delete: bob' }).waitFor();
    assert.equal(await page.getByRole('button', { name: 'Delete: alice' }).count(), 0);
    await seriousOn(page, 'a signed-in user');
    await page.setViewportSize({ width: 360, height: 700 });
    await fitsWindow(page, 'a signed-in user on a phone');

    await page.getByRole('button', { name: 'Delete: bob' }).click();
    await page.getByText('their open connections are closed').waitFor();
  };
  await onPage(url, work, { ...TRUSTING, httpCredentials: { username: 'alice', password: 'secret' } });
});

test('a user signs in with an OAuth token, which is added to each request as a proxy would', async () => {
  const key = signingKey('first');
  const keys = JSON.stringify({ keys: [{ kid: key.kid, ...key.publicKey.export({ format: 'jwk' }) }] });
  const { url } = await startHttps([
    'listener.name.http.sasl.enabled.mechanisms=OAUTHBEARER',
    `sasl.oauthbearer.jwks.endpoint.url=${pathToFileURL(fileWith(keys))}`,
    `sasl.oauthbearer.expected.issuer=${ISSUER}`,
    `sasl.oauthbearer.expected.audience=${AUDIENCE}`,
  ]);
  const bearer = (token: string) => ({ extraHTTPHeaders: { authorization: `Bearer ${token}` } });

  assert.equal(await statusFor(url, bearer(signedToken(signingKey('first')))), 401);
  await onPage(url, workAsAlice, { ...TRUSTING, ...bearer(signedToken(key)) });
});

test('a user signs in with a client certificate', async () => {
  const { url } = await startHttps([
    'listener.name.https.ssl.client.auth=required',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${fileWith(ca.cert)}`,
    'ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/',
  ]);
  const { cert, key } = ca.issue({ CN: 'alice' });

  assert.equal(await statusFor(url, {}), undefined);
  const clientCertificates = [{ origin: url, cert: Buffer.from(cert), key: Buffer.from(key) }];
  await onPage(url, workAsAlice, { ...TRUSTING, clientCertificates });
});

test('a user who is deleted in the console of one node loses their access to every node', async () => {
  const { cert, key } = ca.issue({ CN: 'broker' });
  const plain = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
  const login = `${plain} username="node" password="secret" user_node="secret";`;
  const cluster = await scenarioCluster(['samsa', 'samsa', 'samsa'], {
    settings: [
      'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'sasl.mechanism.inter.broker.protocol=PLAIN',
      'sasl.mechanism.controller.protocol=PLAIN',
      'listener.name.controller.sasl.enabled.mechanisms=PLAIN',
      `listener.name.controller.plain.sasl.jaas.config=${login}`,
      'listener.name.plaintext.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512',
      `listener.name.plaintext.plain.sasl.jaas.config=${login}`,
      'listener.name.http.sasl.enabled.mechanisms=SCRAM-SHA-512',
      'http.listeners=https://127.0.0.1:0',
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${fileWith(key + cert)}`,
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users=User:node;User:alice;User:bob',
    ],
  });
  const asNode = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', `sasl.jaas.config=${login}`];
  const samsa = (line: string) =>
    outputOf(samsaCommand(...line.split(' '), '-b', cluster.address, '--command-config', fileWith(asNode.join('\n'))));
  for (const name of ['alice', 'bob']) await samsa(`user add ${name} --password secret`);
  await samsa('topic create orders --partitions 3');
  const urls = await Promise.all(
    cluster.nodes.map((node) =>
      until('the console', () => /console and HTTP API on (https:[^\s"]+)/.exec(node.log)?.[1]),
    ),
  );
  const as = (username: string) => ({ httpCredentials: { username, password: 'secret' } });
  for (const url of urls) await until('bob to be known', async () => (await statusFor(url, as('bob'))) === 200);

  const producer = new kafkajs.Kafka({
    brokers: cluster.address.split(','),
    sasl: { mechanism: 'scram-sha-512', username: 'bob', password: 'secret' },
    retry: { retries: 0 },
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  // Each node leads one partition, so bob has an authenticated connection to all three.
  const sendTo = (partition: number) => producer.send({ topic: 'orders', messages: [{ partition, value: 'order' }] });
  for (const partition of [0, 1, 2]) await sendTo(partition);

  const deleteBob = async (page: Page) => {
    await page.getByRole('link', { name: 'Access' }).click();
    await page.getByRole('button', { name: 'Delete: bob' }).click();
    await page.getByRole('button', { name: 'Delete user' }).click();
    await page.getByText('Deleted bob').waitFor();
  };
  await onPage(urls[0]!, deleteBob, { ...TRUSTING, ...as('alice') });

  for (const url of urls) {
    await until('bob to be refused', async () => (await statusFor(url, as('bob'))) === 401);
    assert.equal(await statusFor(url, as('alice')), 200);
  }
  for (const partition of [0, 1, 2]) await assert.rejects(sendTo(partition));
  assert.equal(await samsa('consume orders -e'), 'order\n'.repeat(3));
});
