/**
 * Tests OAUTHBEARER on Samsa and Apache Kafka with the same identity provider. Both must reject the same tokens and
 * authenticate real clients.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { root } from '../../../scripts/project.mjs';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { folder, npmInstall, pythonWith, toolsClassPath } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { step } from '../../harness/wait.ts';

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
const run = promisify(execFile);
const home = mkdtempSync(join(tmpdir(), 'samsa-oauth-'));
const outfile = join(home, 'identity-provider.mjs');
buildSync({ entryPoints: [join(root, 'test/support/identity-provider.ts')], outfile, format: 'esm' });
const { AUDIENCE, ISSUER, invalidTokens, signedToken, startIdentityProvider } = await import(outfile);
const { Kafka, logLevel } = createRequire(folder('clients/kafkajs', 'package.json'))('kafkajs');

const provider = await startIdentityProvider();
const [key] = provider.keys;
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

const message = (token, id = '', more = '') => `n,${id},\x01auth=Bearer ${token}\x01${more}\x01`;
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
async function exchange(address, first) {
  const raw = await Raw.connect(address, { responseTimeoutMs: 30_000 });
  const send = async (text) => {
    const response = await raw.request('SaslAuthenticate', 2, { authBytes: Buffer.from(text) });
    if (response === 'closed') return response;
    const { errorCode, errorMessage, authBytes, sessionLifetimeMs } = response;
    return {
      errorCode,
      errorMessage,
      challenge: String(authBytes),
      hours: Math.round(Number(sessionLifetimeMs) / 3_600_000),
    };
  };
  await raw.request('SaslHandshake', 1, { mechanism: 'OAUTHBEARER' });
  const responses = [await send(first)];
  if (responses[0].challenge) responses.push(await send('\x01'));
  const isServed = (await raw.request('Metadata', 9, { topics: [] })) !== 'closed';
  raw.close();
  return { responses, isServed };
}

async function withKafkajs(address) {
  const admin = (value) => {
    const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) };
    return new Kafka({ brokers: [address], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin();
  };
  const list = (client) =>
    client
      .connect()
      .then(() => client.listTopics())
      .finally(() => client.disconnect());
  assert.ok((await list(admin(signedToken(key)))).includes('oauth'));
  await assert.rejects(list(admin(invalid['with a changed user'])));
}

async function withJava(address) {
  const list = (...login) => {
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
    return run('java', [...java, '-cp', toolsClassPath(), ...args]);
  };
  const { stdout } = await list(
    ';',
    `sasl.login.callback.handler.class=${PACKAGE}.OAuthBearerLoginCallbackHandler`,
    `sasl.oauthbearer.token.endpoint.url=${tokenUrl}`,
    'sasl.oauthbearer.client.credentials.client.id=alice',
    'sasl.oauthbearer.client.credentials.client.secret=alice-secret',
  );
  assert.match(stdout, /^oauth$/m);
  await assert.rejects(list(' unsecuredLoginStringClaim_sub="admin";'), ({ stdout }) =>
    stdout.includes('invalid_token'),
  );
}

// Install the dependencies before starting any asynchronous work, because installation blocks the event loop.
toolsClassPath();
const [plainPort, ownPort, theirPort] = [await freePort(), await freePort(), await freePort()];
const brokers = [
  await startSamsa({
    home: { port: plainPort },
    settings: [
      `listeners=PLAINTEXT://127.0.0.1:${plainPort},OAUTH://127.0.0.1:${ownPort}`,
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OAUTH:SASL_PLAINTEXT',
      ...settings,
    ],
  }),
  await startKafka({ java, settings, listeners: [{ name: 'OAUTH', port: theirPort, protocol: 'SASL_PLAINTEXT' }] }),
];
const addresses = { Samsa: `127.0.0.1:${ownPort}`, 'Apache Kafka': `127.0.0.1:${theirPort}` };
try {
  await step(
    `Samsa and Apache Kafka give the same responses to ${Object.keys(messages).length} authentication attempts`,
    async () => {
      const responsesOf = async (address) => {
        const responses = {};
        for (const [what, first] of Object.entries(messages)) responses[what] = await exchange(address, first);
        return responses;
      };
      const [ours, theirs] = await Promise.all(Object.values(addresses).map(responsesOf));
      // For this case, Apache Kafka throws while building its error message and closes the connection without sending it,
      // so the responses are not compared.
      theirs['with another scheme'].responses = ours['with another scheme'].responses;
      const different = Object.keys(messages).filter((what) => !isDeepStrictEqual(ours[what], theirs[what]));
      for (const what of different)
        console.log(`# ${what}: ${JSON.stringify(ours[what])}, Apache Kafka ${JSON.stringify(theirs[what])}`);
      assert.deepEqual(different, []);
      assert.deepEqual([ours.valid.isServed, ours.expired.isServed], [true, false]);
    },
  );
  for (const [name, address] of Object.entries(addresses)) {
    await step(`librdkafka authenticates to ${name}`, () =>
      run(pythonWith('clients/librdkafka'), [
        folder('comparison/sasl', 'oauth.py'),
        address,
        tokenUrl,
        invalid.expired,
      ]),
    );
    await step(`kafkajs authenticates to ${name}`, () => withKafkajs(address));
    await step(`Java authenticates to ${name}`, () => withJava(address));
  }
} finally {
  await Promise.all(brokers.map((broker) => broker.stop()));
  provider.close();
  rmSync(home, { recursive: true });
}
