import { startSamsa } from './broker.mjs';
import { freePort } from './ports.mjs';
import { until } from './scenarios.mjs';

/** Broker settings that require HTTP authentication. They define the user `alice` with the password `secret`. */
export const loginSettings = [
  'listener.name.http.sasl.enabled.mechanisms=PLAIN',
  'listener.name.http.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
];

/**
 * Like `startSamsa`, but also waits for the HTTP listener.
 * @param url the HTTP listener's URL, to reuse that of an earlier broker. By default a free port is used
 */
export async function startSamsaWithHttp({ url, settings = [], ...how } = {}) {
  url ??= `http://127.0.0.1:${await freePort()}`;
  const broker = await startSamsa({ ...how, settings: [`http.listeners=${url}`, ...settings] });
  try {
    await until('HTTP to be ready', async () => (await fetch(`${url}/ready`).catch(() => null))?.ok === true);
  } catch (error) {
    await broker.kill();
    throw new Error(`${error.message} at ${url}; the broker on ${broker.address} logged:\n${broker.log()}`);
  }
  return { ...broker, url };
}
