/** A Samsa or Apache Kafka broker with three kinds of SASL listener and one unauthenticated listener. */
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { freePort } from '../../harness/ports.ts';

const module = (name) => `org.apache.kafka.common.security.${name} required`;
export const users = { alice: "alice's secret", bob: 'bob' };
const jaas = `${module('plain.PlainLoginModule')} user_alice="${users.alice}" user_bob="${users.bob}";`;
/**
 * The SASL session lifetimes in milliseconds, by listener name. ENDING is used to test session expiry, and AGAIN to
 * test re-authentication.
 */
export const sessionMs = { ENDING: 2000, AGAIN: 60_000 };
const names = ['SASL', 'ENDING', 'AGAIN'];

/**
 * Starts a broker and returns the address of each listener. The listeners named ENDING and AGAIN limit the lifetime of
 * SASL sessions.
 */
export async function startBrokerOf(kind, { authorizes = false } = {}) {
  const listeners = [];
  for (const name of names) listeners.push({ name, port: await freePort(), protocol: 'SASL_PLAINTEXT' });
  const settings = [
    'delegation.token.secret.key=secret',
    'offsets.topic.num.partitions=2',
    ...names.flatMap((name) => [
      `${own(name)}.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512`,
      `${own(name)}.plain.sasl.jaas.config=${jaas}`,
      ...['scram-sha-256', 'scram-sha-512'].map(
        (mechanism) => `${own(name)}.${mechanism}.sasl.jaas.config=${module('scram.ScramLoginModule')};`,
      ),
    ]),
    ...Object.entries(sessionMs).map(([name, ms]) => `${own(name)}.connections.max.reauth.ms=${ms}`),
    ...(authorizes
      ? [
          'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
          'super.users=User:alice;User:ANONYMOUS',
        ]
      : []),
  ];
  const broker = kind === 'kafka' ? await startKafka({ listeners, settings }) : await samsa(listeners, settings);
  const addresses = Object.fromEntries(listeners.map(({ name, port }) => [name, `127.0.0.1:${port}`]));
  return { ...broker, addresses: { PLAINTEXT: broker.address, ...addresses } };
}

async function samsa(listeners, settings) {
  const [port, httpPort] = [await freePort(), await freePort()];
  const http = `127.0.0.1:${httpPort}`;
  const all = [{ name: 'PLAINTEXT', port, protocol: 'PLAINTEXT' }, ...listeners];
  const broker = await startSamsa({
    home: { port },
    settings: [
      `listeners=${all.map((each) => `${each.name}://127.0.0.1:${each.port}`)}`,
      `listener.security.protocol.map=${all.map((each) => `${each.name}:${each.protocol}`)}`,
      `http.listeners=http://${http}`,
      ...settings,
    ],
  });
  return { ...broker, http };
}

function own(name) {
  return `listener.name.${name.toLowerCase()}`;
}
