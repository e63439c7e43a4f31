import { describe, expect, test } from 'vitest';
import { clientConfig, parseAddresses } from '../../../src/client/connection/client-config.ts';

const noFiles = (path: string): string => {
  throw new Error(`reads ${path}`);
};
const of = (properties: Record<string, string>, readFile = noFiles) =>
  clientConfig(new Map(Object.entries(properties)), readFile);

describe('client configuration', () => {
  test('accepts a Java client properties file unchanged', () => {
    const config = of(
      {
        'bootstrap.servers': 'kafka-1:9093, [::1]:9094',
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': 'SCRAM-SHA-512',
        'sasl.jaas.config':
          'org.apache.kafka.common.security.scram.ScramLoginModule required username="al ice" password="se\\"cret;";',
        'ssl.truststore.type': 'PEM',
        'ssl.truststore.location': '/ca.pem',
        'key.serializer': 'org.apache.kafka.common.serialization.StringSerializer',
      },
      (path) => `-----BEGIN CERTIFICATE----- ${path}`,
    );
    expect(config.bootstrapServers).toEqual([
      { host: 'kafka-1', port: 9093 },
      { host: '::1', port: 9094 },
    ]);
    expect(config.tls).toEqual({ ca: '-----BEGIN CERTIFICATE----- /ca.pem', verifiesHostName: true });
    expect(config.sasl).toEqual({ mechanism: 'SCRAM-SHA-512', username: 'al ice', password: 'se"cret;' });
  });

  test('treats the credentials as a delegation token if the tokenauth option is set', () => {
    const jaas = 'any.Module required username="id" password="hmac==" tokenauth="TRUE";';
    const properties = { 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'SCRAM-SHA-256', 'sasl.jaas.config': jaas };
    expect(of(properties).sasl).toEqual({
      mechanism: 'SCRAM-SHA-256',
      username: 'id',
      password: 'hmac==',
      tokenAuth: true,
    });
  });

  test('defaults to a plaintext connection to localhost', () => {
    expect(of({})).toMatchObject({ bootstrapServers: [{ host: 'localhost', port: 9092 }], tls: undefined });
    expect(of({ 'security.protocol': 'ssl', 'ssl.endpoint.identification.algorithm': '' }).tls).toEqual({
      verifiesHostName: false,
    });
  });

  test.each([
    [{ 'security.protocol': 'TLS' }, 'security.protocol=TLS is not one of'],
    [{ 'security.protocol': 'SASL_SSL' }, 'SASL needs a mechanism'],
    [{ 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'GSSAPI' }, 'sasl.mechanism=GSSAPI is not supported'],
    [{ 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'PLAIN' }, 'SASL PLAIN needs a username and password'],
    [{ 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'OAUTHBEARER' }, 'needs a token'],
    [
      { 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': 'a.B required username="x"' },
      'invalid sasl.jaas.config: the final ";" is missing',
    ],
    [{ 'request.timeout.ms': 'soon' }, 'request.timeout.ms=soon is not a number'],
  ])('reports a descriptive error for %j', (properties, sentence) => {
    expect(() => of(properties)).toThrow(sentence);
  });

  test('rejects a truststore with a .pem name whose content is not PEM', () => {
    const properties = { 'security.protocol': 'SSL', 'ssl.truststore.location': 'a.pem' };
    expect(() => of(properties, () => 'text')).toThrow('ssl.truststore.location=a.pem is not PEM');
  });

  test.each(['', ',', 'host:port', 'host:0', 'host:99999', 'a b:1:2'])("rejects '%s' as a server list", (text) => {
    expect(() => parseAddresses(text)).toThrow(/expected host:port/);
  });
});
