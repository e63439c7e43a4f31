/** SASL authentication with kafkajs. */
import assert from 'node:assert/strict';
import kafkajs from 'kafkajs';
import { readFrom } from '../../clients/kafkajs/kafkajs.test.ts';
import { fresh } from '../../harness/wait.ts';
import { users } from './brokers.mjs';

const { Kafka, logLevel } = kafkajs;
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
/** Keep the maximum fetch wait short, because a consumer cannot stop until its pending fetch returns. */
const soon = { maxWaitTimeInMs: 100 };

/** @param addresses the broker's listener addresses, by name */
export function kafkajsScenarios(addresses) {
  const logins = {
    plain: ['alice', users.alice],
    'scram-sha-256': ['carol', 'päss,wörd'],
    'scram-sha-512': ['carol', 'päss,wörd'],
  };
  const client = (mechanism, username, password, { listener = 'SASL', ...more } = {}) =>
    new Kafka({
      clientId: 'sasl-kafkajs',
      brokers: [addresses[listener]],
      logLevel: logLevel.NOTHING,
      sasl: { mechanism, username, password },
      retry: { retries: 0 },
      ...more,
    });
  return {
    ...Object.fromEntries(
      Object.entries(logins).map(([mechanism, [username, password]]) => [
        `kafkajs: ${mechanism} produces and consumes in a group, and a wrong password is rejected`,
        async () => {
          await roundTrip(client(mechanism, username, password, { retry: { retries: 5 } }));
          const admin = client(mechanism, username, 'wrong').admin();
          await assert.rejects(admin.connect(), { name: 'KafkaJSSASLAuthenticationError' });
        },
      ]),
    ),
    'kafkajs: a disabled mechanism is rejected with the list of enabled ones': async () => {
      const mechanism = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: 'x' }) };
      const admin = client('plain', 'x', 'x', { sasl: mechanism }).admin();
      await assert.rejects(admin.connect(), /mechanisms|not enabled|UNSUPPORTED_SASL_MECHANISM|not support/i);
    },
    'kafkajs: a producer reauthenticates when its session expires': async () => {
      const kafka = client('plain', 'alice', users.alice, {
        listener: 'ENDING',
        reauthenticationThreshold: 500,
        retry: { retries: 5 },
      });
      const topic = fresh('sessions');
      const producer = kafka.producer();
      await producer.connect();
      for (let at = 0; at < 12; at++) {
        await producer.send({ topic, messages: [{ value: String(at) }] });
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
      await producer.disconnect();
      const messages = await readFrom(
        client('plain', 'alice', users.alice, { retry: { retries: 5 } }),
        topic,
        12,
        fresh('reader'),
        soon,
      );
      assert.deepEqual(
        messages.map(({ value }) => String(value)),
        Array.from({ length: 12 }, (_, at) => String(at)),
      );
    },
  };
}

async function roundTrip(kafka) {
  const topic = fresh('sasl');
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: 'one' }, { value: 'two' }] });
  await producer.disconnect();
  const messages = await readFrom(kafka, topic, 2, fresh('reader'), soon);
  assert.deepEqual(
    messages.map(({ value }) => String(value)),
    ['one', 'two'],
  );
}
