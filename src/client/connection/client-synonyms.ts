/** Lets the properties of librdkafka and kcat stand in for those of the Java client. */

/** librdkafka's keys, and the Java client's keys that have the same meaning. */
const JAVA_KEYS: ReadonlyMap<string, string> = new Map([
  ['metadata.broker.list', 'bootstrap.servers'],
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['sasl.oauthbearer.client.id', 'sasl.oauthbearer.client.credentials.client.id'],
  ['sasl.oauthbearer.client.secret', 'sasl.oauthbearer.client.credentials.client.secret'],
  ['ssl.ca.location', 'ssl.truststore.location'],
  ['ssl.ca.pem', 'ssl.truststore.certificates'],
  ['ssl.certificate.location', 'ssl.keystore.location'],
  ['ssl.certificate.pem', 'ssl.keystore.certificate.chain'],
  ['ssl.key.pem', 'ssl.keystore.key'],
]);

/** The keys that only librdkafka has, and whose values it reads from a file as UTF-8 without escapes. */
export const VERBATIM_KEYS: ReadonlySet<string> = new Set([
  'sasl.username',
  'sasl.password',
  'sasl.oauthbearer.client.secret',
  'ssl.ca.location',
  'ssl.certificate.location',
  'ssl.key.location',
]);

/** Translates properties to the Java client's. If a property is set under both names, the later one wins. */
export function withJavaKeys(properties: Iterable<readonly [string, string]>): Map<string, string> {
  const translated = new Map<string, string>();
  for (const [key, value] of properties) {
    // `probe` selects the system's CAs, which are the default.
    if (key === 'ssl.ca.location' && value === 'probe') continue;

    const isOff = key === 'ssl.endpoint.identification.algorithm' && value === 'none';
    translated.set(JAVA_KEYS.get(key) ?? key, isOff ? '' : value);
  }
  return translated;
}
