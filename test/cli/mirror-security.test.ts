/**
 * Tests mirrors whose source cluster requires TLS and authentication, and checks that a mirror does not leak sensitive
 * information.
 */
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer as createTlsServer } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { authority } from '../support/certificates.ts';
import { AUDIENCE, ISSUER, startIdentityProvider } from '../support/identity-provider.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { samsa } from './mirror-support.ts';

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const OAUTH_LISTENER = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config':
    'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";',
};
const OAUTH_CLIENT = {
  'sasl.mechanism': 'OAUTHBEARER',
  'sasl.oauthbearer.client.credentials.client.id': 'alice',
  'sasl.oauthbearer.client.credentials.client.secret': 'alice-secret',
};

/** Creates a temporary directory, along with a function that writes text or properties to a file in that directory. */
async function files() {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const write = async (name: string, content: string | Record<string, string>) => {
    const lines = Object.entries(content).map((entry) => entry.join('=').replaceAll('\\', '/'));
    await writeFile(join(directory, name), typeof content === 'string' ? content : lines.join('\n'));
    return join(directory, name);
  };
  return { directory, write };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${Object(server.address()).port}`;
}

const problemsOf = async (port: number, mirror: string): Promise<string[]> =>
  JSON.parse(await samsa(port, `samsa mirror status ${mirror} --json`)).problems;

it('mirroring works with mutual TLS, PLAIN, SCRAM and OAuth, and requires only the ACLs that a consumer would need', async () => {
  const { directory, write } = await files();
  const provider = await startIdentityProvider();
  onTestFinished(provider.close);
  const ca = authority();
  const keystoreOf = (CN: string) => write(`${CN}.pem`, Object.values(ca.issue({ CN })).reverse().join(''));
  const trust = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': await write('ca.pem', ca.cert) };
  const source = await startTestBroker({
    ...AUTHORIZER,
    ...trust,
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://localhost:0,SASL_SSL://localhost:0',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': await keystoreOf('broker'),
    'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/',
    'listener.name.ssl.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512,OAUTHBEARER',
    'listener.name.sasl_ssl.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";',
    'sasl.oauthbearer.jwks.endpoint.url': `${provider.url}/keys`,
    'sasl.oauthbearer.expected.issuer': ISSUER,
    'sasl.oauthbearer.expected.audience': AUDIENCE,
  });
  const sasl = { 'security.protocol': 'SASL_SSL', 'sasl.username': 'alice', 'sasl.password': 'alice-secret' };
  const scram = { ...sasl, 'sasl.mechanism': 'SCRAM-SHA-512' };
  const clients = {
    tls: { 'security.protocol': 'SSL', 'ssl.keystore.location': await keystoreOf('alice') },
    plain: { ...sasl, 'sasl.mechanism': 'PLAIN' },
    scram,
    oauth: { ...sasl, ...OAUTH_CLIENT, 'sasl.oauthbearer.token.endpoint.url': `${provider.url}/token` },
    file: scram,
  };
  await samsa(source.port, 'samsa user add alice --password alice-secret');
  await samsa(source.port, 'samsa acl add --principal alice --group readers --operation describe');
  await samsa(source.port, 'samsa topic create hidden');
  for (const name of Object.keys(clients)) {
    await samsa(source.port, `samsa produce ${name}`, 'a\nb\n');
    await samsa(source.port, `samsa group reset readers --to 1 --topic ${name}`);
    await samsa(
      source.port,
      `samsa acl add --principal alice --topic ${name} --operation read --operation describe_configs`,
    );
  }
  const [inline, withFiles] = await Promise.all([
    startTestBroker(AUTHORIZER),
    startTestBroker({ 'samsa.mirror.config.dir': directory }),
  ]);
  const move = async ([name, client]: [string, (typeof clients)[keyof typeof clients]]) => {
    const { port } = name === 'file' ? withFiles : inline;
    const listener = source.broker.boundListeners.find((each) => each.name === client['security.protocol']);
    const from = `localhost:${listener!.port}`;
    const config = await write(`${name}.properties`, { ...trust, ...client, 'bootstrap.servers': from });
    await samsa(port, `samsa mirror start ${name} --from ${from} --from-config ${config} --topics ${name},hidden`);
    const promoted = await samsa(port, `samsa mirror promote ${name}`);
    expect(promoted).toContain("ACLs are not copied, because the source's user lacks DESCRIBE on the cluster");
    expect(promoted).toContain('making 1 topic writable');
    expect(await samsa(port, `samsa consume ${name} -o earliest -e -f %o%s,`)).toBe('0a,1b,');
    expect(await samsa(port, 'samsa group describe readers')).toMatch(new RegExp(`^${name} +0 +1 +2 `, 'm'));
  };
  await Promise.all(Object.entries(clients).map(move));
  const metadata = await readFile(join(withFiles.directory, '__cluster_metadata-0', `${'0'.repeat(20)}.log`), 'latin1');
  expect([metadata.includes('bootstrap.servers'), metadata.includes('alice-secret')]).toEqual([true, false]);
});

it('with samsa.mirror.config.dir, a mirror connects only to the servers listed in its config file', async () => {
  const { directory, write } = await files();
  await write('other.properties', { 'bootstrap.servers': '127.0.0.1:1' });
  await write('broken.properties', { 'security.protocol': 'top-secret' });
  const { port } = await startTestBroker({ 'samsa.mirror.config.dir': directory });
  for (const [name, problem] of Object.entries({
    other: 'bootstrap.servers in other.properties must be the same as --from, 127.0.0.1:2',
    broken: 'broken.properties in samsa.mirror.config.dir is missing or invalid; see the broker log',
    missing: 'missing.properties in samsa.mirror.config.dir is missing or invalid; see the broker log',
  })) {
    await samsa(port, `samsa mirror start ${name} --from 127.0.0.1:2`);
    await expect.poll(() => problemsOf(port, name)).toEqual([`broker 1 cannot run the mirror: ${problem}`]);
  }
});

it("a mirror's status does not reveal the contents of responses from the servers that it connects to", async () => {
  const { write } = await files();
  const notSynced = 'topics, group offsets, ACLs and schemas are not being synced';
  const web = await listen(
    createHttpServer((request, response) => response.writeHead(Number(request.url!.slice(1, 4))).end('top secret')),
  );
  const [source, { port }] = await Promise.all([startTestBroker(OAUTH_LISTENER), startTestBroker(AUTHORIZER)]);
  const from = `127.0.0.1:${source.broker.boundListeners[1]!.port}`;
  for (const [status, problem] of Object.entries({
    403: `http://${web}/403 cannot be read: status 403`,
    200: 'the response from the token endpoint has no access_token',
  })) {
    const url = { 'sasl.oauthbearer.token.endpoint.url': `http://${web}/${status}?key=secret` };
    const config = await write(status, { 'security.protocol': 'SASL_PLAINTEXT', ...OAUTH_CLIENT, ...url });
    await samsa(port, `samsa mirror start m${status} --from ${from} --from-config ${config} --no-check`);
    await expect
      .poll(() => problemsOf(port, `m${status}`))
      .toEqual([`${notSynced}: no token for OAUTHBEARER: ${problem}`]);
  }
  const other = await listen(
    createServer((socket) =>
      socket
        .on('error', () => {})
        .resume()
        .write('top secret'),
    ),
  );
  await samsa(port, `samsa mirror start tcp --from ${other} --no-check`);
  await expect.poll(() => problemsOf(port, 'tcp')).toEqual([`${notSynced}: ${other} does not speak Kafka's protocol`]);
});

it("a mirror authenticates to Amazon MSK with a token for the broker's AWS identity", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('AWS_PROFILE', undefined);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'AKIDEXAMPLE');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  const { directory, write } = await files();
  const [source, { port }] = await Promise.all([
    startTestBroker(OAUTH_LISTENER),
    startTestBroker({ 'samsa.mirror.config.dir': directory }),
  ]);
  let sent = '';
  const proxy = createServer((socket) => {
    const broker = connect(source.broker.boundListeners[1]!.port, '127.0.0.1');
    socket.on('data', (bytes) => {
      sent += bytes.toString('latin1');
    });
    pipeline(socket, broker, socket, () => {});
  });
  const from = await listen(proxy);
  const iam = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'AWS_MSK_IAM', 'aws.region': 'eu-west-1' };
  await write('msk.properties', { ...iam, 'bootstrap.servers': from });
  await samsa(port, `samsa mirror start msk --from ${from}`);
  const token = () => /auth=Bearer ([\w-]+)[^\w-]/.exec(sent)?.[1];
  await expect.poll(token).toBeDefined();
  const { host, searchParams } = new URL(Buffer.from(token()!, 'base64url').toString());
  expect([host, searchParams.get('Action')]).toEqual(['kafka.eu-west-1.amazonaws.com', 'kafka-cluster:Connect']);
  expect(searchParams.get('X-Amz-Credential')).toMatch(/^AKIDEXAMPLE\//);
});

it('a mirror uses a renewed certificate for its next connection', async () => {
  const { directory, write } = await files();
  const ca = authority();
  const keystoreOf = (CN: string) => write('client.pem', Object.values(ca.issue({ CN })).join(''));
  let presented: unknown;
  const source = createTlsServer({ ...ca.issue({ CN: 'source' }), ca: ca.cert, requestCert: true }, (socket) => {
    presented = socket.getPeerCertificate().subject.CN;
    socket.destroy();
  });
  const from = (await listen(source)).replace('127.0.0.1', 'localhost');
  await write('renewed.properties', {
    'bootstrap.servers': from,
    'security.protocol': 'SSL',
    'ssl.keystore.location': await keystoreOf('old'),
    'ssl.truststore.location': await write('ca.pem', ca.cert),
  });
  const { port } = await startTestBroker({ 'samsa.mirror.config.dir': directory });
  await samsa(port, `samsa mirror start renewed --from ${from}`);
  await expect.poll(() => presented).toBe('old');
  await keystoreOf('new');
  await expect.poll(() => presented).toBe('new');
});
