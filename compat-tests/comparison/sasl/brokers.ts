/** A Samsa or Apache Kafka broker with three kinds of SASL listener and one unauthenticated listener. */
import type { Listener } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { freePort } from '../../harness/ports.ts';
import { useBroker } from '../../harness/suite.ts';

const module = (name: string) => `org.apache.kafka.common.security.${name} required`;
export const users = { alice: "alice's secret", bob: 'bob' };
const jaas = `${module('plain.PlainLoginModule')} user_alice="${users.alice}" user_bob="${users.bob}";`;
/**
 * The SASL session lifetimes in milliseconds, by listener name. ENDING is used to test session expiry, and AGAIN to
 * test re-authentication.
 */
export const sessionMs = { ENDING: 2000, AGAIN: 60_000 };
const names = ['SASL', 'ENDING', 'AGAIN'] as const;

export type ListenerName = 'PLAINTEXT' | (typeof names)[number];
export type Addresses = Record<ListenerName, string>;

/**
 * Provides a broker to the suite, with the address of each listener. The listeners named ENDING and AGAIN limit the lifetime of
 * SASL sessions.
 */
export async function useSaslBroker(kind: Kind) {
  const listeners: Listener[] = [];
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
  ];
  const broker = await useBroker({ kind, listeners, settings, http: kind === 'samsa' });
  const addressOf = (name: string) => `127.0.0.1:${listeners.find((each) => each.name === name)!.port}`;
  const addresses: Addresses = {
    PLAINTEXT: broker.address,
    SASL: addressOf('SASL'),
    ENDING: addressOf('ENDING'),
    AGAIN: addressOf('AGAIN'),
  };
  return { broker, addresses };
}

function own(name: string) {
  return `listener.name.${name.toLowerCase()}`;
}
