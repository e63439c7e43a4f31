/**
 * SASL authentication: `npm run test:compat -- sasl`. Valid and invalid raw exchanges are compared with expected.json,
 * recorded from Apache Kafka. Then kafkajs, librdkafka and the Java producer authenticate.
 *
 *   --kafka    runs against Apache Kafka instead of Samsa
 *   --record   like --kafka, and writes expected.json
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { folder, npmInstall, pythonWith, toolsClassPath } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { runScenarios } from '../../harness/wait.ts';
import { startBrokerOf, users } from './brokers.mjs';
import { addScramUsers, hold } from './exchanges.mjs';
import { knownDifferences } from './known-differences.mjs';

const { values: options } = parseArgs({ options: { kafka: { type: 'boolean' }, record: { type: 'boolean' } } });
const isKafka = options.kafka === true || options.record === true;
const path = new URL('expected.json', import.meta.url);

const { kafkajsScenarios } = await import('./kafkajs.mjs');

const broker = await startBrokerOf(isKafka ? 'kafka' : 'samsa');
process.on('exit', () => {
  process.kill(broker.pid, 'SIGKILL');
  rmSync(broker.home.data, { recursive: true, force: true, maxRetries: 3 });
});
/**
 * Wait after each change when running against Apache Kafka, because it acknowledges a change before its broker has
 * applied it.
 */
const settles = () => (isKafka ? new Promise((resolve) => setTimeout(resolve, 2000)) : undefined);
await addScramUsers({ ...broker, settles });
const held = await hold({ ...broker, settles });
if (options.record === true) writeFileSync(path, `${JSON.stringify(held, null, 2)}\n`);
const expected = JSON.parse(readFileSync(path, 'utf8'));
if (!isKafka) {
  for (const [name, change] of Object.entries(knownDifferences)) expected[name] = change(expected[name]);
}

await runScenarios({
  ...Object.fromEntries(
    Object.keys(expected).map((name) => [`raw: ${name}`, async () => assert.deepEqual(held[name], expected[name])]),
  ),
  ...kafkajsScenarios(broker.addresses),
  'librdkafka: every mechanism works, and wrong passwords are rejected': librdkafka,
  'java: a producer reauthenticates when its session expires': javaProducer,
});

async function librdkafka() {
  const logins = [`PLAIN:alice:${users.alice}`, ...['256', '512'].map((size) => `SCRAM-SHA-${size}:carol:päss,wörd`)];
  const args = [folder('comparison/sasl', 'librdkafka.py'), broker.addresses.SASL, ...logins];
  await promisify(execFile)(pythonWith('clients/librdkafka'), args);
}

/**
 * Checks that the Java client re-authenticates before its session expires: no connection may be closed during five
 * session lifetimes.
 */
async function javaProducer() {
  const before = await sessions();
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="${users.alice}";`;
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', `sasl.jaas.config=${jaas}`];
  const config = join(broker.home.data, 'producer.properties');
  writeFileSync(config, [`bootstrap.servers=${broker.addresses.ENDING}`, ...login, ''].join('\n'));
  const load = ['--topic', 'java-sessions', '--num-records', '1000', '--throughput', '100', '--record-size', '10'];
  const args = [...quickJvm, '-cp', toolsClassPath(), 'org.apache.kafka.tools.ProducerPerformance', ...load];
  const { stdout } = await promisify(execFile)('java', [...args, '--command-config', config]);
  assert.match(stdout, /^1000 records sent/m);
  if (isKafka) return;
  const after = await sessions();
  assert.ok(after.again - before.again >= 2, JSON.stringify({ before, after }));
  assert.equal(after.killed, before.killed);
}

async function sessions() {
  const authorization = `Basic ${Buffer.from(`alice:${users.alice}`).toString('base64')}`;
  const text = isKafka
    ? ''
    : await (await fetch(`http://${broker.http}/metrics`, { headers: { authorization } })).text();
  const value = (name) => Number(new RegExp(`${name}\\{listener="ENDING"\\} (\\d+)`).exec(text)?.[1]);
  return { again: value('successful_reauthentication_total'), killed: value('expired_connections_killed_count') };
}
