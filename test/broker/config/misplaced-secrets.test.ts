/** A secret that is entered in the wrong place appears in no warning and no error. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { parseConfig } from '../../../src/cli/commands/arguments.ts';
import { clientProperties } from '../../../src/cli/commands/client-properties.ts';
import { Settings } from '../../../src/common/config/settings.ts';
import { sslConfig } from '../../../src/common/security/ssl-config.ts';

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const PEM = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
const BASE64 = privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64');

function file(content: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-secrets-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'server.properties');
  writeFileSync(path, content);
  return path;
}

describe('a line of a file that has no config name', () => {
  test('is counted, but is neither shown nor kept', () => {
    const path = file(`listners=x\nNUM_PARTITIONS=3\nssl.keystore.key=${PEM}`);
    const { config, warnings } = loadBrokerConfig({ files: [path] });
    expect(warnings).toEqual([
      `Ignoring 4 lines without a config name in ${path}. If a value continues on the next line, end the line with a backslash.`,
      expect.stringMatching(/^listners has no effect.*Did you mean listeners/),
      expect.stringMatching(/^NUM_PARTITIONS has no effect/),
    ]);
    expect([...config.settings.originals.keys()]).not.toContain(BASE64.slice(0, 64));
  });

  test('is not shown if the file has no settings at all', () => {
    expect(() => loadBrokerConfig({ files: [file(BASE64)] })).toThrow(/belong to another program\?$/);
  });
});

test.each([
  ['ssl.key.password:secret', 'ssl.key.password…'],
  ['ssl.key.password secret', 'ssl.key.password…'],
  ['listener.name.a.ssl.key.password:c2VjcmV0cw==', 'listener.name.a.ssl.key.password…'],
  ['=secret', '…'],
  ['c2VjcmV0', '…'],
])('the argument %s is shown as %s', (argument, shown) => {
  expect(() => loadBrokerConfig({ set: [argument] })).toThrow(`--set ${shown} is invalid.`);
  expect(() => loadBrokerConfig({ defaults: [argument] })).toThrow(`--default ${shown} is invalid.`);
  expect(() => clientProperties({ set: [argument] }, {})).toThrow(`'${shown}' is not of the form`);
  expect(() => parseConfig(argument)).toThrow(`'${shown}' is not of the form`);
});

describe.each(['ssl.keystore.location', 'ssl.truststore.location', 'ssl.key.location'])('%s', (key) => {
  const ofBroker = (value: string) => () => sslConfig(new Settings(new Map([[key, value]])), 'SSL');
  const ofClient = (value: string) => () => clientProperties({ set: [`${key}=${value}`] }, {});

  test.each([
    ['PEM', PEM],
    ['Base64', BASE64],
    ['PEM in Base64', btoa(PEM)],
  ])('refuses a key as %s without showing it', (_, value) => {
    for (const load of [ofBroker(value), ofClient(value)]) {
      expect(load).toThrow(`${key} must be the path of a file, but holds a key`);
      expect(load).not.toThrow(value.slice(30, 50));
    }
  });

  test.each(['MIkeys', '/etc/kafka/my keys.p12', `/run/secrets/${'a1'.repeat(40)}`])('accepts the path %s', (value) => {
    expect(ofBroker(value)).not.toThrow();
    expect(ofClient(value)).not.toThrow();
  });
});

test('a password in place of the name of its file is not shown', () => {
  const env = { KAFKA_LISTENERS: 'SSL://localhost:9093', KAFKA_SSL_KEY_CREDENTIALS: 'changeit' };
  expect(() => loadBrokerConfig({ env })).toThrow(/^KAFKA_SSL_KEY_CREDENTIALS names no file(?!.*changeit)/);
});
