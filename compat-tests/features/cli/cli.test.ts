/**
 * Runs the same script of Samsa commands (`samsa topic`, `consume` …) against Samsa and Apache Kafka, and compares the
 * results. Then tests SASL, TLS and KIP-848 groups against Apache Kafka.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import { test } from 'vitest';
import type { Kind } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec, samsaCommand } from '../../harness/commands.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { freePort } from '../../harness/ports.ts';
import { useBroker } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';

/** An object in the JSON output of a command. */
type Row = Record<string, unknown>;
type Results = Partial<Record<(typeof COMPARED)[number], unknown>>;

interface DescribedGroup {
  readonly type: string;
  readonly state: string;
  readonly members: { memberId: string }[];
  readonly offsets: { member: string }[];
}

const oauth = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER', 'sasl.oauthbearer.token=x'].flatMap(
  (each) => ['-X', each],
);
const authorizer = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS;User:admin;User:alice',
];

/** The results of `script`. */
const COMPARED = [
  'topic create for an existing topic',
  'topic create with a bad config',
  'topic create with a bad name',
  'topic list',
  'topic alter to fewer partitions',
  'topic describe',
  'consume',
  'consume from a time',
  'consume the last two',
  'group describe',
  'group reset',
  'group list',
  'group describe for an unknown group',
  'group list after delete',
  'config get topic',
  'config get topic after append',
  'config set with an invalid value',
  'config get group',
  'config get client-metrics',
  'acl list',
  'acl remove',
  'user list',
  'user remove for an unknown user',
  'user quota',
  'cluster describe',
  'cluster features',
  'cluster quorum',
  'cluster log-dirs',
  'topic delete',
  'topic delete again',
] as const;

const home = temporaryDirectory('cli');
const ports = { SASL: await freePort(), TLS: await freePort() };
const pem = await certificates();
const samsa = await useBroker({ settings: authorizer });
const kafka = await useBroker({
  kind: 'kafka',
  listeners: [
    { name: 'SASL', port: ports.SASL, protocol: 'SASL_PLAINTEXT' },
    { name: 'TLS', port: ports.TLS, protocol: 'SSL' },
  ],
  settings: [...authorizer, ...kafkaSecurity(pem)],
});

const results: Partial<Record<Kind, Results>> = {};

for (const { kind, address } of [samsa, kafka]) {
  test.concurrent(`the scripted sequence of samsa commands succeeds against ${kind}`, async () => {
    results[kind] = await script(address);
  });
}

test.each(COMPARED)('%s gives the same result against Samsa and Apache Kafka', (command) => {
  assert.notEqual(results.kafka?.[command], undefined, 'the script has not run');
  assert.deepEqual(results.samsa?.[command], results.kafka?.[command]);
});

/** Runs every command once; returns the results without inherently variable parts (IDs, times, paths). */
async function script(address: string): Promise<Results> {
  const responses: Results = {};
  const json = async <T = Row[]>(...args: string[]): Promise<T> => {
    const { out } = await run(address, [...args, '--json']);
    return JSON.parse(args[0] === 'consume' ? `[${out.trimEnd().split('\n')}]` : out);
  };
  const failure = async (...args: string[]) => (await run(address, args, { expected: 1 })).errors;
  /** Returns only the error code, because each broker words its errors itself. Samsa's message must have the facts. */
  const errorCode = async (facts: RegExp, ...args: string[]) => {
    const errors = await failure(...args);
    if (address === samsa.address) assert.match(errors, facts);
    return /^samsa: ([A-Z_]+): /.exec(errors)![1];
  };

  await json('topic', 'create', 'orders', '-p', '3', '-c', 'retention.ms=86400000', '-c', 'cleanup.policy=delete');
  responses['topic create for an existing topic'] = await failure('topic', 'create', 'orders');
  responses['topic create with a bad config'] = await errorCode(
    /retention\.ms=soon/,
    'topic',
    'create',
    'x',
    '-c',
    'retention.ms=soon',
  );
  responses['topic create with a bad name'] = await errorCode(/'a b'/, 'topic', 'create', 'a b');
  await eventually(async () =>
    (await json('topic', 'list')).some(({ topic, bytes }) => topic === 'orders' && bytes === 0),
  );
  responses['topic list'] = await json('topic', 'list');
  await json('topic', 'alter', 'orders', '-p', '4');
  responses['topic alter to fewer partitions'] = await errorCode(
    /4 .*'orders'.* 1/,
    'topic',
    'alter',
    'orders',
    '-p',
    '1',
  );

  const lines = Array.from({ length: 100 }, (_, i) => `key-${i}:value ${i} äöü\n`).join('');
  await eventually(
    async () => (await json<{ partitions: Row[] }[]>('topic', 'describe', 'orders'))[0]!.partitions.length === 4,
  );
  await run(address, ['produce', 'orders', '-K', ':', '-H', 'h=1', '-z', 'lz4'], { input: lines });
  responses['topic describe'] = (await json<{ topicId: string }[]>('topic', 'describe', 'orders')).map(
    ({ topicId, ...rest }) => {
      assert.match(topicId, /^[\w-]{22}$/);
      return rest;
    },
  );
  const consumed = await json<Record<'timestamp' | 'partition' | 'offset', number>[]>('consume', 'orders', '-e');
  responses.consume = consumed
    .map(({ timestamp, ...rest }) => rest)
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  responses['consume from a time'] = (await json('consume', 'orders', '-e', '-o', '1h')).length;
  responses['consume the last two'] = (await json('consume', 'orders', '-e', '-o', '-2')).length;

  await json('consume', 'orders', '-G', 'billing', '-e');
  responses['group describe'] = JSON.stringify(await json('group', 'describe', 'billing'), (key, value) =>
    // Only Samsa's coordinators know rates and rebalances, and ages depend on the time.
    /^(ageMs|outlook|rebalances|\w+PerSecond)$/.test(key) ? undefined : value,
  );
  responses['group reset'] = await json('group', 'reset', 'billing', '--to', '5');
  responses['group list'] = await json('group', 'list');
  responses['group describe for an unknown group'] = await failure('group', 'describe', 'nobody');
  await run(address, ['group', 'delete', 'billing']);
  responses['group list after delete'] = await json('group', 'list');

  responses['config get topic'] = await json('config', 'get', 'topic', 'orders', '--all');
  await json('config', 'set', 'topic', 'orders', 'cleanup.policy=compact', '--append');
  await eventually(async () =>
    (await json<{ value: string }[]>('config', 'get', 'topic', 'orders', 'cleanup.policy'))[0]!.value.includes(','),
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
  const byText = (a: Row, b: Row) => JSON.stringify(a).localeCompare(JSON.stringify(b));
  responses['acl list'] = (await json('acl', 'list')).sort(byText);
  responses['acl remove'] = await json('acl', 'remove', '--principal', 'bob', '--topic', 'orders');

  await run(address, ['user', 'add', 'alice', '--json'], { input: 'alice-secret\n' });
  await json('user', 'add', 'alice', '--mechanism', 'SCRAM-SHA-256', '--password', 'alice-256', '--iterations', '8192');
  await eventually(async () => (await json('user', 'list')).length === 2);
  responses['user list'] = await json('user', 'list');
  responses['user remove for an unknown user'] = await errorCode(/no user nobody/, 'user', 'remove', 'nobody');
  await json('user', 'quota', '-u', 'alice', 'producer_byte_rate=1048576');
  await eventually(async () => (await json('user', 'quota', '-u', 'alice')).length === 1);
  responses['user quota'] = await json('user', 'quota', '-u', 'alice');
  await json('user', 'quota', '-u', 'alice', 'producer_byte_rate=');

  responses['cluster describe'] = (await json<{ brokers: Row[] }>('cluster', 'describe')).brokers.map(
    ({ port, ...rest }) => rest,
  );
  responses['cluster features'] = (await json('cluster', 'features')).map(({ feature, level }) => ({ feature, level }));
  responses['cluster quorum'] = (await json<{ replicas: Row[] }>('cluster', 'quorum')).replicas.map(
    ({ node, role, lag }) => ({
      node,
      role,
      lag,
    }),
  );
  responses['cluster log-dirs'] = (await json('cluster', 'log-dirs')).map(({ broker, error }) => ({ broker, error }));
  responses['topic delete'] = await json('topic', 'delete', 'orders', '--yes');
  responses['topic delete again'] = await failure('topic', 'delete', 'orders', '--yes');
  return responses;
}

test('samsa produce and consume interoperate with the Kafka console tools', async () => {
  const { address } = kafka;
  const server = ['--bootstrap-server', address];
  await run(address, ['produce', 'consoles', '-K', '='], { input: 'k=from samsa\n' });
  const out = await runTool(
    tool.consoleConsumer,
    [...server, '--topic', 'consoles', '--from-beginning', '--formatter-property', 'print.key=true'],
    { until: (text) => text.includes('\n') },
  );
  assert.equal(out.trimEnd(), 'k\tfrom samsa');
  await runTool(tool.consoleProducer, [...server, '--topic', 'consoles'], { input: 'from the console\n' });
  const { out: consumed } = await run(address, ['consume', 'consoles', '-e', '-o', '1']);
  assert.equal(consumed, 'from the console\n');
});

test('describing a KIP-848 group shows its member and its lag', async () => {
  const { address } = kafka;
  await run(address, ['produce', 'modern'], { input: '1\n2\n3\n' });
  let described: DescribedGroup | undefined;
  const consumer = ['--bootstrap-server', address, '--topic', 'modern', '--from-beginning', '--group', 'modern'];
  const running = runTool(tool.consoleConsumer, [...consumer, '--command-property', 'group.protocol=consumer'], {
    until: () => described !== undefined,
  });
  const producing = (async () => {
    while (described === undefined) {
      const { out, code } = await run(address, ['group', 'describe', 'modern', '--json'], {
        expected: null,
      });
      const group: DescribedGroup | undefined = code === 0 ? JSON.parse(out)[0] : undefined;
      if (group?.members.length === 1 && group.offsets.length === 1) described = group;
    }
    await run(address, ['produce', 'modern'], { input: 'end\n' });
  })();
  await Promise.all([running, producing]);
  assert.equal(described?.type, 'consumer');
  assert.equal(described.state, 'Stable');
  assert.equal(described.offsets[0]!.member, described.members[0]!.memberId);
});

test('describing a group on Apache Kafka shows the age of the record at its offset', async () => {
  const { address } = kafka;
  const beforeMs = Date.now();
  await run(address, ['produce', 'aged'], { input: '1\n2\n3\n' });
  const afterMs = Date.now();
  await run(address, ['group', 'reset', 'aged', '--topic', 'aged', '--to', 'earliest']);

  const startMs = Date.now();
  const [{ ageMs }]: [{ ageMs: number }] = JSON.parse(
    (await run(address, ['group', 'describe', 'aged', '--json'])).out,
  );
  assert.ok(ageMs >= startMs - afterMs && ageMs <= Date.now() - beforeMs, `the age is ${ageMs} ms`);
});

test('SASL: PLAIN and SCRAM-SHA-256/512 work, and a wrong password fails', async () => {
  const address = `127.0.0.1:${ports.SASL}`;
  const as = (mechanism: string, username: string, password: string) => {
    const file = join(home, `${mechanism}-${password}.properties`);
    const jaas = `sasl.jaas.config=any.Module required username="${username}" password="${password}";`;
    writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\n${jaas}\n`);
    return ['topic', 'list', '--command-config', file];
  };
  await run(address, as('PLAIN', 'admin', 'admin-secret'));
  await run(address, as('SCRAM-SHA-512', 'alice', 'alice-secret'));
  await run(address, as('SCRAM-SHA-256', 'alice', 'alice-256'));
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-512']) {
    const { errors } = await run(address, as(mechanism, 'alice', 'wrong'), { expected: 1 });
    assert.match(errors, /^samsa: SASL_AUTHENTICATION_FAILED: /);
  }
  const { errors } = await run(address, ['topic', 'list', ...oauth], { expected: 1 });
  assert.match(
    errors,
    /UNSUPPORTED_SASL_MECHANISM: the broker does not support SASL OAUTHBEARER, only .*SCRAM-SHA-512/,
  );
});

test('TLS: a PEM CA and a client certificate work, and an untrusted certificate is rejected', async () => {
  const address = `127.0.0.1:${ports.TLS}`;
  const ssl = (...more: string[]) => ['security.protocol=SSL', ...more].flatMap((each) => ['-X', each]);
  const ca = join(home, 'ca.pem');
  writeFileSync(ca, pem.cert);
  const keystore = join(home, 'client.pem');
  writeFileSync(keystore, `${pem.private}\n${pem.cert}`);
  const trusting = `ssl.truststore.location=${ca}`;
  await run(address, ['topic', 'list', ...ssl(trusting, `ssl.keystore.location=${keystore}`)]);
  // The broker requires a client certificate, so a client without one is rejected.
  await run(address, ['topic', 'list', ...ssl(trusting)], { expected: 1 });
  const { errors } = await run(address, ['topic', 'list', ...ssl()], { expected: 1 });
  assert.match(errors, /self-signed certificate/);
});

test('samsa doctor distinguishes TLS, SASL and controller listeners', async () => {
  const advice = async (port: number, ...properties: string[]) => {
    const flags = properties.flatMap((each) => ['-X', each]);
    const { out } = await run(`127.0.0.1:${port}`, ['doctor', ...flags], { expected: 1 });
    return out;
  };
  assert.match(await advice(ports.TLS), /requires TLS/);
  assert.match(await advice(ports.TLS, 'security.protocol=SSL'), /is self-signed.*: set ssl\.truststore\.location/);
  assert.match(await advice(ports.SASL), /A listener with SASL closes the connection here/);
  assert.match(
    await advice(
      kafka.port,
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=PLAIN',
      'sasl.username=a',
      'sasl.password=b',
    ),
    /does not use SASL/,
  );
  const { out } = await run(kafka.address, ['doctor']);
  assert.match(out, /all \d+ partitions have a leader/);
});

/** Runs one command in a child process. Rejects unless it exits with the expected code; `null` allows any. */
async function run(
  address: string,
  args: string[],
  { input, expected = 0 }: { input?: string; expected?: number | null } = {},
) {
  const env = { SAMSA_BOOTSTRAP_SERVER: address };
  const { code, out, err } = await exec(samsaCommand(...args), { input, env, timeoutMs: HANG_MS });
  assert.ok(expected === null || code === expected, `samsa ${args.join(' ')} ended with ${code}\n${out}\n${err}`);
  return { code, out, errors: err };
}

/** Waits for a condition, since Apache Kafka acknowledges changes before its broker applies them. */
async function eventually(isSo: () => Promise<boolean>) {
  await until('the change to be applied', isSo);
}

async function certificates() {
  return generate([{ name: 'commonName', value: '127.0.0.1' }], {
    extensions: [
      { name: 'basicConstraints', cA: true, critical: true },
      { name: 'subjectAltName', altNames: [{ type: 7, ip: '127.0.0.1' }] },
    ],
  });
}

function kafkaSecurity({ private: key, cert }: typeof pem) {
  const oneLine = (text: string) => text.trim().replaceAll('\r', '').replaceAll('\n', ' \\\n');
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
