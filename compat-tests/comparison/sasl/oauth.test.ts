/**
 * Tests OAUTHBEARER on Samsa and Apache Kafka with the same identity provider. Both must reject the same tokens and
 * authenticate real clients.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, test } from 'vitest';
import {
  AUDIENCE,
  ISSUER,
  invalidTokens,
  signedToken,
  startIdentityProvider,
} from '../../../test/support/identity-provider.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec, outputOf } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { kafkaJars, quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { useBroker } from '../../harness/suite.ts';

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
const home = temporaryDirectory('oauth');
const { Kafka, logLevel } = kafkajs;

const provider = await startIdentityProvider();
afterAll(() => provider.close());
const key = provider.keys[0]!;
const invalid = invalidTokens(key);
const tokenUrl = `${provider.url}/token`;
const java = [...quickJvm, `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${provider.url}/keys,${tokenUrl}`];
const settings = [
  'listener.name.oauth.sasl.enabled.mechanisms=OAUTHBEARER',
  `listener.name.oauth.oauthbearer.sasl.jaas.config=${PACKAGE}.OAuthBearerLoginModule required;`,
  `listener.name.oauth.oauthbearer.sasl.server.callback.handler.class=${PACKAGE}.OAuthBearerValidatorCallbackHandler`,
  `sasl.oauthbearer.jwks.endpoint.url=${provider.url}/keys`,
  `sasl.oauthbearer.expected.issuer=${ISSUER}`,
  `sasl.oauthbearer.expected.audience=${AUDIENCE}`,
];

const message = (token: string, id = '', more = '') => `n,${id},\x01auth=Bearer ${token}\x01${more}\x01`;
const nowS = Math.floor(Date.now() / 1000);
const messages = {
  valid: message(signedToken(key)),
  'with extensions': message(signedToken(key), '', 'cluster=a\x01'),
  'with its own authorization id': message(signedToken(key), 'a=alice'),
  'with another authorization id': message(signedToken(key), 'a=admin'),
  'without a key ID': message(signedToken(key, {}, { kid: undefined })),
  'for several audiences, with scopes': message(signedToken(key, { aud: ['mail', AUDIENCE], scope: 'a b' })),
  'issued in the future': message(signedToken(key, { iat: nowS + 600 })),
  'with another scheme': message('x').replace('Bearer', 'Basic'),
  'without the final separator': message(signedToken(key)).slice(0, -1),
  empty: '',
  ...Object.fromEntries(Object.entries(invalid).map(([what, token]) => [what, message(token)])),
};

/**
 * Performs one authentication attempt. Returns the broker's responses, and whether the broker serves a request
 * afterward.
 */
async function exchange(address: string, first: string) {
  const raw = await Raw.connect(address, { responseTimeoutMs: 30_000 });
  const send = async (text: string) => {
    const response = await raw.requestOrClosed('SaslAuthenticate', 2, { authBytes: Buffer.from(text) });
    if (response === 'closed') return response;
    const { errorCode, errorMessage, authBytes, sessionLifetimeMs } = response;
    return {
      errorCode,
      // Each broker words its errors itself. Only the OAUTHBEARER error, which is JSON, has a fixed format.
      errorMessage: errorMessage?.replace(/^[^{].*/, '<message>'),
      challenge: String(authBytes),
      hours: Math.round(Number(sessionLifetimeMs) / 3_600_000),
    };
  };
  await raw.request('SaslHandshake', 1, { mechanism: 'OAUTHBEARER' });
  const responses = [await send(first)];
  if (responses[0] !== 'closed' && responses[0]!.challenge) responses.push(await send('\x01'));
  const isServed = (await raw.requestOrClosed('Metadata', 9, { topics: [] })) !== 'closed';
  raw.close();
  return { responses, isServed };
}

async function withKafkajs(address: string) {
  const admin = (value: string) => {
    const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as const;
    return new Kafka({ brokers: [address], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin();
  };
  const list = (client: kafkajs.Admin) =>
    client
      .connect()
      .then(() => client.listTopics())
      .finally(() => client.disconnect());
  assert.ok((await list(admin(signedToken(key)))).includes('oauth'));
  await assert.rejects(list(admin(invalid['with a changed user']!)));
}

async function withJava(address: string) {
  const list = (...login: string[]) => {
    const path = join(home, 'client.properties');
    const common = [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=OAUTHBEARER',
      `sasl.jaas.config=${PACKAGE}.OAuthBearerLoginModule required`,
    ];
    writeFileSync(path, common.join('\n') + login.join('\n'));
    const args = [
      'org.apache.kafka.tools.TopicCommand',
      '--bootstrap-server',
      address,
      '--command-config',
      path,
      '--list',
    ];
    return exec(['java', ...java, '-cp', kafkaJars(), ...args]);
  };
  const accepted = await list(
    ';',
    `sasl.login.callback.handler.class=${PACKAGE}.OAuthBearerLoginCallbackHandler`,
    `sasl.oauthbearer.token.endpoint.url=${tokenUrl}`,
    'sasl.oauthbearer.client.credentials.client.id=alice',
    'sasl.oauthbearer.client.credentials.client.secret=alice-secret',
  );
  assert.equal(accepted.code, 0, accepted.out + accepted.err);
  assert.match(accepted.out, /^oauth$/m);
  const rejected = await list(' unsecuredLoginStringClaim_sub="admin";');
  assert.notEqual(rejected.code, 0);
  assert.match(rejected.out, /invalid_token/);
}

/** Provides a broker, and returns the address of its OAuth listener. */
async function useListener(kind: Kind) {
  const port = await freePort();
  await useBroker({ kind, java, settings, listeners: [{ name: 'OAUTH', port, protocol: 'SASL_PLAINTEXT' }] });
  return `127.0.0.1:${port}`;
}

const addresses = { Samsa: await useListener('samsa'), 'Apache Kafka': await useListener('kafka') };

test(`Samsa and Apache Kafka give the same responses to ${Object.keys(messages).length} authentication attempts`, async () => {
  const responsesOf = async (address: string) => {
    const responses: Record<string, Awaited<ReturnType<typeof exchange>>> = {};
    for (const [what, first] of Object.entries(messages)) responses[what] = await exchange(address, first);
    return responses;
  };
  const [ours, theirs] = await Promise.all([responsesOf(addresses.Samsa), responsesOf(addresses['Apache Kafka'])]);
  // For this case, Apache Kafka throws while building its error message and closes the connection without sending it,
  // so the responses are not compared.
  theirs['with another scheme']!.responses = ours['with another scheme']!.responses;
  assert.deepEqual(ours, theirs);
  assert.deepEqual([ours.valid?.isServed, ours.expired?.isServed], [true, false]);
});
for (const [name, address] of Object.entries(addresses)) {
  test(`librdkafka authenticates to ${name}`, () =>
    outputOf([
      pythonWith('clients/librdkafka'),
      folder('comparison/sasl', 'oauth.py'),
      address,
      tokenUrl,
      invalid.expired!,
    ]));
  test(`kafkajs authenticates to ${name}`, () => withKafkajs(address));
  test(`Java authenticates to ${name}`, () => withJava(address));
}
