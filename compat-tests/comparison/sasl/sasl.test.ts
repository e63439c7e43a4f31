/**
 * SASL authentication: `npm run test:compat -- sasl`. Valid and invalid raw exchanges are compared with expected.json,
 * recorded from Apache Kafka. Then kafkajs, librdkafka and the Java producer authenticate.
 *
 * The exchanges cover both handshake versions, PLAIN, SCRAM, delegation tokens, and expired and renewed sessions.
 * kafkajs and the Java producer outlive their sessions, and the Java producer must lose no connection. Sessions must
 * last more than a second, because a broker accepts no handshake within a second of the last successful one.
 *
 *   --kafka    runs against Apache Kafka instead of Samsa
 *   --record   like --kafka, and writes expected.json
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { kafkaJars, quickJvm } from '../../harness/java/jvm.ts';
import { tool } from '../../harness/java/run-tool.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { users, useSaslBroker } from './brokers.ts';
import { addScramUsers, exchanges, hold } from './exchanges.ts';
import { kafkajsScenarios } from './kafkajs.ts';
import { knownDifferences } from './known-differences.ts';
import { withNumberedMessages } from './wording.ts';

const options = suiteOptions({ kafka: { type: 'boolean' }, record: { type: 'boolean' } });
const isKafka = options.kafka === true || options.record === true;
const path = new URL('expected.json', import.meta.url);

const { broker, addresses } = await useSaslBroker(isKafka ? 'kafka' : 'samsa');
/**
 * Wait after each change when running against Apache Kafka, because it acknowledges a change before its broker has
 * applied it.
 */
const settles = () => (isKafka ? sleep(2000) : undefined);

/** The lines that each exchange has noted, by its name. */
type Transcripts = Record<string, string[]>;
let expected: Transcripts = JSON.parse(readFileSync(path, 'utf8'));
let held: Transcripts;

beforeAll(async () => {
  await addScramUsers({ addresses, settles });
  held = await hold({ addresses, settles });
  if (!options.record) return;
  writeFileSync(path, `${JSON.stringify(held, null, 2)}\n`);
  expected = held;
});

test.each(Object.keys({ ...expected, ...exchanges }))('raw: %s', (name) => {
  const change = isKafka ? undefined : knownDifferences[name];
  const theirs = change?.(expected[name]!) ?? expected[name]!;
  assert.deepEqual(withNumberedMessages(held[name]!), withNumberedMessages(theirs));
});
kafkajsScenarios(addresses);
test('librdkafka: every mechanism works, and wrong passwords are rejected', librdkafka);
test('java: a producer reauthenticates when its session expires', javaProducer);

async function librdkafka() {
  const logins = [`PLAIN:alice:${users.alice}`, ...['256', '512'].map((size) => `SCRAM-SHA-${size}:carol:päss,wörd`)];
  const args = [folder('comparison/sasl', 'librdkafka.py'), addresses.SASL, ...logins];
  await outputOf([pythonWith('clients/librdkafka'), ...args]);
}

/**
 * Checks that the Java client re-authenticates before its session expires: no connection may be closed during five
 * session lifetimes.
 */
async function javaProducer() {
  const before = await sessions();
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="${users.alice}";`;
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', `sasl.jaas.config=${jaas}`];
  const config = join(broker.home, 'producer.properties');
  writeFileSync(config, [`bootstrap.servers=${addresses.ENDING}`, ...login, ''].join('\n'));
  const load = ['--topic', 'java-sessions', '--num-records', '1000', '--throughput', '100', '--record-size', '10'];
  const args = [...quickJvm, '-cp', kafkaJars(), tool.producerPerformance, ...load];
  const stdout = await outputOf(['java', ...args, '--command-config', config]);
  assert.match(stdout, /^1000 records sent/m);
  if (isKafka) return;
  const after = await sessions();
  assert.ok(after.again - before.again >= 2, JSON.stringify({ before, after }));
  assert.equal(after.killed, before.killed);
}

async function sessions() {
  const authorization = `Basic ${Buffer.from(`alice:${users.alice}`).toString('base64')}`;
  const text = isKafka ? '' : await (await fetch(`${broker.url}/metrics`, { headers: { authorization } })).text();
  const value = (name: string) => Number(new RegExp(`${name}\\{listener="ENDING"\\} (\\d+)`).exec(text)?.[1]);
  return { again: value('successful_reauthentication_total'), killed: value('expired_connections_killed_count') };
}
