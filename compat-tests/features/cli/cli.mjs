/**
 * Runs the same script of Samsa commands (`samsa topic`, `consume` …) against Samsa and Apache Kafka, and compares the
 * results. Then tests SASL, TLS and KIP-848 groups against Apache Kafka. `npm run test:compat -- --only cli`.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import { root } from '../../../scripts/project.mjs';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { freePort } from '../../harness/ports.ts';

const limitMs = 60_000;
const oauth = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER', 'sasl.oauthbearer.token=x'].flatMap(
  (each) => ['-X', each],
);
const authorizer = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS;User:admin;User:alice',
];

const home = mkdtempSync(join(tmpdir(), 'samsa-cli-'));
const ports = { SASL: await freePort(), TLS: await freePort() };
const pem = await certificates();
let samsa;
let kafka;
try {
  samsa = await startSamsa({ settings: authorizer });
  kafka = await startKafka({
    listeners: [
      { name: 'SASL', port: ports.SASL, protocol: 'SASL_PLAINTEXT' },
      { name: 'TLS', port: ports.TLS, protocol: 'SSL' },
    ],
    settings: [...authorizer, ...kafkaSecurity(pem)],
  });

  const responses = {};
  const brokers = Object.entries({ samsa, kafka });
  await Promise.all(
    brokers.map(([name, broker]) =>
      scenario(`the scripted sequence of samsa commands succeeds against ${name}`, async () => {
        responses[name] = await script(broker.address);
      }),
    ),
  );
  for (const command of Object.keys(responses.kafka ?? {})) {
    await scenario(`${command} gives the same result against Samsa and Apache Kafka`, () => {
      assert.deepEqual(responses.samsa?.[command], responses.kafka[command]);
    });
  }
  await scenario('samsa produce and consume interoperate with the Kafka console tools', () => consoles(kafka.address));
  await scenario('describing a KIP-848 group shows its member and its lag', () => modernGroup(kafka.address));
  await scenario('SASL: PLAIN and SCRAM-SHA-256/512 work, and a wrong password fails', () => sasl(kafka.address));
  await scenario('TLS: a PEM CA and a client certificate work, and an untrusted certificate is rejected', tls);
  await scenario('samsa doctor distinguishes TLS, SASL and controller listeners', doctor);
} finally {
  await samsa?.kill();
  await kafka?.kill();
  rmSync(home, { recursive: true, force: true });
}

/** Runs every command once; returns the results without inherently variable parts (IDs, times, paths). */
async function script(address) {
  const responses = {};
  const json = async (...args) => {
    const { out } = await samsaCommand(address, [...args, '--json']);
    return args[0] === 'consume'
      ? out
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line))
      : JSON.parse(out);
  };
  const failure = async (...args) => (await samsaCommand(address, args, { expected: 1 })).errors;

  await json('topic', 'create', 'orders', '-p', '3', '-c', 'retention.ms=86400000', '-c', 'cleanup.policy=delete');
  responses['topic create for an existing topic'] = await failure('topic', 'create', 'orders');
  responses['topic create with a bad config'] = await failure('topic', 'create', 'x', '-c', 'retention.ms=soon');
  responses['topic create with a bad name'] = await failure('topic', 'create', 'a b');
  await eventually(async () =>
    (await json('topic', 'list')).some(({ topic, bytes }) => topic === 'orders' && bytes === 0),
  );
  responses['topic list'] = await json('topic', 'list');
  await json('topic', 'alter', 'orders', '-p', '4');
  responses['topic alter to fewer partitions'] = await failure('topic', 'alter', 'orders', '-p', '1');

  const lines = Array.from({ length: 100 }, (_, i) => `key-${i}:value ${i} äöü\n`).join('');
  await eventually(async () => (await json('topic', 'describe', 'orders'))[0].partitions.length === 4);
  await samsaCommand(address, ['produce', 'orders', '-K', ':', '-H', 'h=1', '-z', 'lz4'], { input: lines });
  responses['topic describe'] = (await json('topic', 'describe', 'orders')).map(({ topicId, ...rest }) => {
    assert.match(topicId, /^[\w-]{22}$/);
    return rest;
  });
  const consumed = await json('consume', 'orders', '-e');
  responses.consume = consumed
    .map(({ timestamp, ...rest }) => rest)
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  responses['consume from a time'] = (await json('consume', 'orders', '-e', '-o', '1h')).length;
  responses['consume the last two'] = (await json('consume', 'orders', '-e', '-o', '-2')).length;

  await json('consume', 'orders', '-G', 'billing', '-e');
  responses['group describe'] = await json('group', 'describe', 'billing');
  responses['group reset'] = await json('group', 'reset', 'billing', '--to', '5');
  responses['group list'] = await json('group', 'list');
  responses['group describe for an unknown group'] = await failure('group', 'describe', 'nobody');
  await samsaCommand(address, ['group', 'delete', 'billing']);
  responses['group list after delete'] = await json('group', 'list');

  responses['config get topic'] = await json('config', 'get', 'topic', 'orders', '--all');
  await json('config', 'set', 'topic', 'orders', 'cleanup.policy=compact', '--append');
  await eventually(async () =>
    (await json('config', 'get', 'topic', 'orders', 'cleanup.policy'))[0].value.includes(','),
  );
  responses['config get topic after append'] = await json('config', 'get', 'topic', 'orders');
  responses['config set with an invalid value'] = await failure('config', 'set', 'topic', 'orders', 'no.such.config=1');
  await json('config', 'set', 'group', 'billing', 'consumer.session.timeout.ms=50000');
  await json('config', 'set', 'client-metrics', 'm', 'interval.ms=30000');
  await eventually(async () => (await json('config', 'get', 'client-metrics', 'm')).length > 0);
  responses['config get group'] = await json('config', 'get', 'group', 'billing');
  responses['config get client-metrics'] = await json('config', 'get', 'client-metrics', 'm');

  await json('acl', 'add', '--topic', 'orders', '--principal', 'bob', '-o', 'read,write');
  await json('acl', 'add', '--group', 'b', '--prefix', '--principal', 'bob', '-o', 'read', '--deny');
  await eventually(async () => (await json('acl', 'list')).length === 3);
  const byText = (a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b));
  responses['acl list'] = (await json('acl', 'list')).sort(byText);
  responses['acl remove'] = await json('acl', 'remove', '--principal', 'bob', '--topic', 'orders');

  await samsaCommand(address, ['user', 'add', 'alice', '--json'], { input: 'alice-secret\n' });
  await json('user', 'add', 'alice', '--mechanism', 'SCRAM-SHA-256', '--password', 'alice-256', '--iterations', '8192');
  await eventually(async () => (await json('user', 'list')).length === 2);
  responses['user list'] = await json('user', 'list');
  responses['user remove for an unknown user'] = await failure('user', 'remove', 'nobody');
  await json('user', 'quota', '-u', 'alice', 'producer_byte_rate=1048576');
  await eventually(async () => (await json('user', 'quota', '-u', 'alice')).length === 1);
  responses['user quota'] = await json('user', 'quota', '-u', 'alice');
  await json('user', 'quota', '-u', 'alice', 'producer_byte_rate=');

  responses['cluster describe'] = (await json('cluster', 'describe')).brokers.map(({ port, ...rest }) => rest);
  responses['cluster features'] = (await json('cluster', 'features')).map(({ feature, level }) => ({ feature, level }));
  responses['cluster quorum'] = (await json('cluster', 'quorum')).replicas.map(({ node, role, lag }) => ({
    node,
    role,
    lag,
  }));
  responses['cluster log-dirs'] = (await json('cluster', 'log-dirs')).map(({ broker, error }) => ({ broker, error }));
  responses['topic delete'] = await json('topic', 'delete', 'orders', '--yes');
  responses['topic delete again'] = await failure('topic', 'delete', 'orders', '--yes');
  return responses;
}

async function consoles(address) {
  const server = ['--bootstrap-server', address];
  await samsaCommand(address, ['produce', 'consoles', '-K', '='], { input: 'k=from samsa\n' });
  const out = await runTool(
    tool.consoleConsumer,
    [...server, '--topic', 'consoles', '--from-beginning', '--formatter-property', 'print.key=true'],
    { until: (text) => text.includes('\n') },
  );
  assert.equal(out.trimEnd(), 'k\tfrom samsa');
  await runTool(tool.consoleProducer, [...server, '--topic', 'consoles'], { input: 'from the console\n' });
  const { out: consumed } = await samsaCommand(address, ['consume', 'consoles', '-e', '-o', '1']);
  assert.equal(consumed, 'from the console\n');
}

async function modernGroup(address) {
  await samsaCommand(address, ['produce', 'modern'], { input: '1\n2\n3\n' });
  let described;
  const consumer = ['--bootstrap-server', address, '--topic', 'modern', '--from-beginning', '--group', 'modern'];
  const running = runTool(tool.consoleConsumer, [...consumer, '--command-property', 'group.protocol=consumer'], {
    until: () => described !== undefined,
  });
  const producing = (async () => {
    while (described === undefined) {
      const { out, code } = await samsaCommand(address, ['group', 'describe', 'modern', '--json'], {
        expected: null,
      });
      const group = code === 0 ? JSON.parse(out)[0] : undefined;
      if (group?.members.length === 1 && group.offsets.length === 1) described = group;
    }
    await samsaCommand(address, ['produce', 'modern'], { input: 'end\n' });
  })();
  await Promise.all([running, producing]);
  assert.equal(described.type, 'consumer');
  assert.equal(described.state, 'Stable');
  assert.equal(described.offsets[0].member, described.members[0].memberId);
}

async function sasl() {
  const address = `127.0.0.1:${ports.SASL}`;
  const as = (mechanism, username, password) => {
    const file = join(home, `${mechanism}-${password}.properties`);
    const jaas = `sasl.jaas.config=any.Module required username="${username}" password="${password}";`;
    writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\n${jaas}\n`);
    return ['topic', 'list', '--command-config', file];
  };
  await samsaCommand(address, as('PLAIN', 'admin', 'admin-secret'));
  await samsaCommand(address, as('SCRAM-SHA-512', 'alice', 'alice-secret'));
  await samsaCommand(address, as('SCRAM-SHA-256', 'alice', 'alice-256'));
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-512']) {
    const { errors } = await samsaCommand(address, as(mechanism, 'alice', 'wrong'), { expected: 1 });
    assert.match(errors, /^samsa: SASL_AUTHENTICATION_FAILED: /);
  }
  const { errors } = await samsaCommand(address, ['topic', 'list', ...oauth], { expected: 1 });
  assert.match(
    errors,
    /UNSUPPORTED_SASL_MECHANISM: the broker does not support SASL OAUTHBEARER, only .*SCRAM-SHA-512/,
  );
}

async function tls() {
  const address = `127.0.0.1:${ports.TLS}`;
  const ssl = (...more) => ['security.protocol=SSL', ...more].flatMap((each) => ['-X', each]);
  const ca = join(home, 'ca.pem');
  writeFileSync(ca, pem.cert);
  const keystore = join(home, 'client.pem');
  writeFileSync(keystore, `${pem.private}\n${pem.cert}`);
  const trusting = `ssl.truststore.location=${ca}`;
  await samsaCommand(address, ['topic', 'list', ...ssl(trusting, `ssl.keystore.location=${keystore}`)]);
  // The broker requires a client certificate, so a client without one is rejected.
  await samsaCommand(address, ['topic', 'list', ...ssl(trusting)], { expected: 1 });
  const { errors } = await samsaCommand(address, ['topic', 'list', ...ssl()], { expected: 1 });
  assert.match(errors, /self-signed certificate/);
}

async function doctor() {
  const advice = async (port, ...properties) => {
    const flags = properties.flatMap((each) => ['-X', each]);
    const { out } = await samsaCommand(`127.0.0.1:${port}`, ['doctor', ...flags], { expected: 1 });
    return out;
  };
  assert.match(await advice(ports.TLS), /requires TLS/);
  assert.match(await advice(ports.TLS, 'security.protocol=SSL'), /self-signed: set ssl\.truststore\.location/);
  assert.match(await advice(ports.SASL), /A listener with SASL closes the connection here/);
  assert.match(
    await advice(
      kafka.home.port,
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=PLAIN',
      'sasl.username=a',
      'sasl.password=b',
    ),
    /does not use SASL/,
  );
  const { out } = await samsaCommand(kafka.address, ['doctor']);
  assert.match(out, /all \d+ partitions have a leader/);
}

/** Runs one command in a child process. Rejects unless it exits with the expected code. */
function samsaCommand(address, args, { input = '', expected = 0 } = {}) {
  return new Promise((resolve, reject) => {
    const main = join(root, 'dist', 'cli', 'main.js');
    const child = spawn(process.execPath, [main, ...args], {
      env: { ...process.env, SAMSA_BOOTSTRAP_SERVER: address },
    });
    let out = '';
    let errors = '';
    const late = setTimeout(() => child.kill('SIGKILL'), limitMs);
    child.stdout.on('data', (chunk) => {
      out += chunk;
    });
    child.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    child.on('error', reject);
    child.on('close', (code, signal) => {
      clearTimeout(late);
      const isWanted = expected === null || code === expected;
      if (isWanted) resolve({ out, errors, code });
      else reject(new Error(`samsa ${args.join(' ')} ended with ${signal ?? `exit code ${code}`}\n${out}\n${errors}`));
    });
    child.stdin.on('error', () => {});
    child.stdin.end(input);
  });
}

/** Waits for a condition, since Apache Kafka acknowledges changes before its broker applies them. */
async function eventually(isSo) {
  const endMs = Date.now() + limitMs;
  while (!(await isSo())) assert.ok(Date.now() < endMs, 'the condition was never met');
}

async function certificates() {
  const names = { name: 'subjectAltName', altNames: [{ type: 7, ip: '127.0.0.1' }] };
  return generate([{ name: 'commonName', value: '127.0.0.1' }], {
    extensions: [{ name: 'basicConstraints', cA: true, critical: true }, names],
  });
}

function kafkaSecurity({ private: key, cert }) {
  const oneLine = (text) => text.trim().replaceAll('\r', '').replaceAll('\n', ' \\\n');
  const plain = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin-secret";';
  const scram = 'org.apache.kafka.common.security.scram.ScramLoginModule required;';
  return [
    'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    `listener.name.sasl.plain.sasl.jaas.config=${plain}`,
    `listener.name.sasl.scram-sha-256.sasl.jaas.config=${scram}`,
    `listener.name.sasl.scram-sha-512.sasl.jaas.config=${scram}`,
    'ssl.client.auth=required',
    'ssl.keystore.type=PEM',
    `ssl.keystore.key=${oneLine(key)}`,
    `ssl.keystore.certificate.chain=${oneLine(cert)}`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.certificates=${oneLine(cert)}`,
    // Maps the certificate subject to a user with full access.
    'ssl.principal.mapping.rules=RULE:.*/admin/',
  ];
}

async function scenario(what, work) {
  try {
    await work();
    console.log(`ok ${what}`);
  } catch (error) {
    console.log(`not ok ${what}`);
    console.error(error?.stack ?? error);
    process.exitCode = 1;
  }
}
