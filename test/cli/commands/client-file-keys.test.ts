/** A security property in a client file is honoured, or the error names it. */
import { describe, expect, test } from 'vitest';
import { loadClientConfig } from '../../../src/cli/commands/client-properties.ts';
import { startBroker } from '../../../src/index.ts';
import { authority } from '../../support/certificates.ts';
import { cli } from './support.ts';

const PLAIN = ['security.protocol=SASL_SSL', 'sasl.mechanism=PLAIN', 'sasl.username=shop'];
const UNVERIFIED = 'enable.ssl.certificate.verification=false';

test.each([
  [[UNVERIFIED, 'sasl.password=sesame'], 0, /^$/],
  [['enable.ssl.certificate.verification=true', 'sasl.password=sesame'], 1, /certificate/],
  [['https.ca.location=ca.pem', 'sasl.password=sesame'], 1, /does not support https\.ca\.location.*certificate/],
  [[UNVERIFIED, 'sasl.password=x', 'sasl.login.class=com.example.Login'], 1, /does not support sasl\.login\.class/],
  [[UNVERIFIED, 'sasl.password=sesame', 'sasl.login.class=com.example.Login'], 0, /^$/],
])('against a broker with an unknown CA, %j exits with %i', async (lines, code, message) => {
  const { cert, key } = authority().issue({ CN: 'broker' });
  const configs = {
    listeners: 'SASL_SSL://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_shop="sesame";',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.certificate.chain': cert,
    'ssl.keystore.key': key,
  };
  await using broker = await startBroker({ configs });
  const result = await cli(broker.port, ['topic', 'list', ...[...PLAIN, ...lines].flatMap((line) => ['-X', line])]);
  expect(result).toMatchObject({ code, stderr: expect.stringMatching(message) });
});

describe('config providers', () => {
  const placeholder = `\${env:SECRET}`;
  const load = (...lines: string[]) => loadClientConfig({ set: [...PLAIN, 'sasl.password=sesame', ...lines] }, {});

  test.each(['sasl.password', 'ssl.truststore.location'])('a placeholder in %s is refused', async (key) => {
    await expect(load('config.providers=file, env', `${key}=${placeholder}`)).rejects.toThrow(
      `${key} uses the provider env from config.providers`,
    );
  });

  test('a placeholder may be in a property that Samsa does not read, and a password may look like one', async () => {
    await load('config.providers=env', `basic.auth.user.info=${placeholder}`);
    expect((await load(`sasl.password=${placeholder}`)).sasl).toMatchObject({ password: placeholder });
  });
});
