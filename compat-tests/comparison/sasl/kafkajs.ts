/** SASL authentication with kafkajs. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type KafkaConfig, type SASLOptions } from 'kafkajs';
import { test } from 'vitest';
import { readFrom } from '../../clients/kafkajs/operations.ts';
import { fresh } from '../../harness/random.ts';
import { type Addresses, users } from './brokers.ts';

const { Kafka, logLevel } = kafkajs;

const alice = { mechanism: 'plain', username: 'alice', password: users.alice } as const;
const carol = { username: 'carol', password: 'päss,wörd' };
const logins = [alice, { ...carol, mechanism: 'scram-sha-256' }, { ...carol, mechanism: 'scram-sha-512' }] as const;

export function kafkajsScenarios(addresses: Addresses) {
  const client = (sasl: SASLOptions, more?: Partial<KafkaConfig>) =>
    new Kafka({
      clientId: 'sasl-kafkajs',
      brokers: [addresses.SASL],
      logLevel: logLevel.NOTHING,
      // kafkajs caches the credentials in this object, so each client needs its own.
      sasl: { ...sasl },
      retry: { retries: 0 },
      ...more,
    });

  for (const login of logins) {
    test(`kafkajs: ${login.mechanism} produces and consumes in a group, and a wrong password is rejected`, async () => {
      await roundTrip(client(login, { retry: { retries: 5 } }));
      const admin = client({ ...login, password: 'wrong' }).admin();
      await assert.rejects(admin.connect(), { name: 'KafkaJSSASLAuthenticationError' });
    });
  }

  test('kafkajs: a disabled mechanism is rejected with the list of enabled ones', async () => {
    const admin = client({ mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: 'x' }) }).admin();
    await assert.rejects(admin.connect(), /mechanisms|not enabled|UNSUPPORTED_SASL_MECHANISM|not support/i);
  });

  test('kafkajs: a producer reauthenticates when its session expires', async () => {
    const kafka = client(alice, {
      brokers: [addresses.ENDING],
      reauthenticationThreshold: 500,
      retry: { retries: 5 },
    });
    const topic = fresh('sessions');
    const producer = kafka.producer();
    await producer.connect();
    for (let at = 0; at < 12; at++) {
      await producer.send({ topic, messages: [{ value: String(at) }] });
      await sleep(200);
    }
    await producer.disconnect();
    const messages = await readFrom(client(alice, { retry: { retries: 5 } }), topic, 12);
    assert.deepEqual(
      messages.map(({ value }) => String(value)),
      Array.from({ length: 12 }, (_, at) => String(at)),
    );
  });
}

async function roundTrip(kafka: kafkajs.Kafka) {
  const topic = fresh('sasl');
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: 'one' }, { value: 'two' }] });
  await producer.disconnect();
  const messages = await readFrom(kafka, topic, 2);
  assert.deepEqual(
    messages.map(({ value }) => String(value)),
    ['one', 'two'],
  );
}
