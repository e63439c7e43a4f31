/** Mutual TLS setup for a broker and its clients, using one self-signed certificate. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import type { Listener } from './broker.ts';
import { temporaryDirectory } from './cleanup.ts';
import { freePort } from './ports.ts';

/** `listeners` and `settings` are options for a broker of either kind. */
export interface TlsListener {
  readonly address: string;
  readonly listeners: Listener[];
  readonly settings: string[];
  /** The PEM files for clients. */
  readonly keystore: string;
  readonly truststore: string;
}

export async function tlsListener(): Promise<TlsListener> {
  const directory = temporaryDirectory('tls');
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'localhost' }]);
  const keystore = join(directory, 'keystore.pem');
  const truststore = join(directory, 'truststore.pem');
  writeFileSync(keystore, key + cert);
  writeFileSync(truststore, cert);
  const port = await freePort();
  const prefix = 'listener.name.ssl.ssl';
  return {
    address: `localhost:${port}`,
    listeners: [{ name: 'SSL', host: 'localhost', port, protocol: 'SSL' }],
    settings: [
      `${prefix}.keystore.type=PEM`,
      `${prefix}.keystore.location=${keystore}`,
      `${prefix}.truststore.type=PEM`,
      `${prefix}.truststore.location=${truststore}`,
      `${prefix}.client.auth=required`,
    ],
    keystore,
    truststore,
  };
}
