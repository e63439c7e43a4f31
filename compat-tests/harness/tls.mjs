/** Mutual TLS setup for a broker and its clients, using one self-signed certificate. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import { freePort } from './ports.mjs';

/** Broker and client settings for a TLS listener in addition to the plaintext one. */
export async function tlsListener() {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-compat-tls-'));
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'localhost' }]);
  const keystore = join(directory, 'keystore.pem');
  const truststore = join(directory, 'truststore.pem');
  writeFileSync(keystore, key + cert);
  writeFileSync(truststore, cert);
  const [plainPort, tlsPort] = [await freePort(), await freePort()];
  const prefix = 'listener.name.ssl.ssl';
  const settings = [
    ...[`${prefix}.keystore.type=PEM`, `${prefix}.keystore.location=${keystore}`],
    ...[`${prefix}.truststore.type=PEM`, `${prefix}.truststore.location=${truststore}`],
    `${prefix}.client.auth=required`,
  ];
  return {
    address: `localhost:${tlsPort}`,
    how: {
      home: { port: plainPort },
      settings: [`listeners=PLAINTEXT://127.0.0.1:${plainPort},SSL://localhost:${tlsPort}`, ...settings],
    },
    forKafka: { listeners: [{ name: 'SSL', port: tlsPort, protocol: 'SSL' }], settings },
    environment: { COMPAT_TLS_KEYSTORE: keystore, COMPAT_TLS_TRUSTSTORE: truststore },
    remove: () => rmSync(directory, { recursive: true }),
  };
}
