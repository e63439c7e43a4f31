/**
 * Reads certificates and keys from the `ssl.keystore.*` and `ssl.truststore.*` configs, and converts them to PEM for
 * Node.
 */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { ConfigError } from '../config/config-error.ts';
import type { Settings } from '../config/settings.ts';
import { EncodingError } from '../platform/decode-text.ts';
import { whyUnreadable } from '../platform/files/disk-advice.ts';
import { normalizedPem, pemOfFile } from './pem.ts';
import type { KeyStoreConfig, SslConfig } from './ssl-config.ts';

/** Options for `tls.createSecureContext`. */
export interface TlsIdentity {
  /** The certificate, followed by its chain. */
  readonly cert: string;
  readonly key: string;
  readonly passphrase?: string;
}

export const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Loads the broker's certificate and private key, following the rules of Kafka's `DefaultSslEngineFactory`. Rejects
 * with `ConfigError` if either is missing or cannot be decrypted.
 */
export async function tlsIdentity({ keystore, prefix }: Pick<SslConfig, 'keystore' | 'prefix'>): Promise<TlsIdentity> {
  const key = `${prefix}ssl.keystore`;
  checkTogether(key, keystore);
  if (keystore.key === null && keystore.location === null) {
    throw new ConfigError(
      `TLS needs a certificate: set ${key}.location, or ${key}.certificate.chain and ${key}.key with ${key}.type=PEM.`,
    );
  }
  const identity =
    keystore.type === 'PEM' ? await pemIdentity(prefix, keystore) : await javaIdentity(`${key}.location`, keystore);
  checkIdentity(key, identity);
  return identity;
}

/**
 * Loads the trusted certificates in PEM format. Returns null if no truststore is configured, in which case Node's
 * default CAs apply. Rejects with `ConfigError` if the truststore is invalid.
 */
export async function trustedCertificates(
  { truststore, prefix }: Pick<SslConfig, 'truststore' | 'prefix'>,
  { mayBeEmpty = false } = {},
): Promise<readonly string[] | null> {
  const key = `${prefix}ssl.truststore`;
  const { type, location, password, certificates } = truststore;
  if (certificates !== null) {
    if (type !== 'PEM') throw new ConfigError(`${key}.certificates requires ${key}.type=PEM, but the type is ${type}.`);
    if (location !== null) throw new ConfigError(`Only one of ${key}.location and ${key}.certificates may be set.`);
  }
  if (type === 'PEM' && password !== null) throw new ConfigError(`${key}.password has no effect with PEM; remove it.`);
  if (certificates !== null) return pemCertificates(`${key}.certificates`, normalizedPem(certificates));
  if (location === null) {
    if (password === null) return null;
    throw new ConfigError(`${key}.password is set, but ${key}.location is not.`);
  }
  if (type === 'PEM') return pemCertificates(`${key}.location=${location}`, await readPem(`${key}.location`, location));
  const bytes = await read(`${key}.location`, location);
  checkType(key, type);
  const { readJavaTruststore } = await import('./java-keystore.ts');
  return readJavaTruststore(`${key}.location=${location}`, bytes, password, { mayBeEmpty });
}

const FILE_KEY = /(^|\.)ssl\.(keystore|truststore|key)\.location$/;

/** A hash of the contents of all configured stores. An unreadable file counts as empty; loading it gives the reason. */
export async function storeFingerprint({ originals }: Settings): Promise<string> {
  const hash = createHash('sha256');
  const paths = new Set([...originals].flatMap(([key, path]) => (FILE_KEY.test(key) ? path.trim() : [])));
  for (const path of paths) hash.update(await readFile(path).catch(() => ''));
  return hash.digest('hex');
}

function checkTogether(key: string, { type, location, password, certificates, key: own }: KeyStoreConfig): void {
  if ((own === null) !== (certificates === null)) {
    throw new ConfigError(`${key}.key and ${key}.certificate.chain must be set together.`);
  }
  if (own !== null && type !== 'PEM') {
    throw new ConfigError(`${key}.key requires ${key}.type=PEM, but the type is ${type}.`);
  }
  if (own !== null && location !== null) {
    throw new ConfigError(`Only one of ${key}.location and ${key}.key may be set.`);
  }
  if (type === 'PEM' && password !== null) {
    throw new ConfigError(`${key}.password has no effect with PEM; set the private key password in ssl.key.password.`);
  }
  if (location === null && password !== null) {
    throw new ConfigError(`${key}.password is set, but ${key}.location is not.`);
  }
  if (location !== null && password === null && type !== 'PEM') {
    throw new ConfigError(`${key}.location=${location} needs ${key}.password.`);
  }
}

async function pemIdentity(prefix: string, keystore: KeyStoreConfig) {
  const { location, keyLocation, certificates, key: own, keyPassword } = keystore;
  const passphrase = keyPassword === null ? {} : { passphrase: keyPassword };
  if (location === null) return { cert: normalizedPem(certificates!), key: normalizedPem(own!), ...passphrase };
  const pem = await readPem(`${prefix}ssl.keystore.location`, location);
  if (pem.includes('PRIVATE KEY-----')) return { cert: pem, key: pem, ...passphrase };
  if (keyLocation === null) {
    // A file that has no certificate either is the wrong file, and adding a key would not help.
    pemCertificates(`${prefix}ssl.keystore`, pem);
    throw new ConfigError(
      `${prefix}ssl.keystore.location=${location} holds no private key; add it to the file, or set ssl.key.location.`,
    );
  }
  return { cert: pem, key: await readPem(`${prefix}ssl.key.location`, keyLocation), ...passphrase };
}

async function javaIdentity(key: string, { type, location, password, keyPassword }: KeyStoreConfig) {
  checkType(key, type);
  const bytes = await read(key, location!);
  const { readJavaKeystore } = await import('./java-keystore.ts');
  const identity = readJavaKeystore(`${key}=${location}`, bytes, password, keyPassword);
  if (identity === undefined) throw new ConfigError(`${key}=${location} holds no private key.`);
  return identity;
}

function checkType(key: string, type: string): void {
  if (type === 'JKS' || type === 'PKCS12') return;
  throw new ConfigError(`${key}: stores of type ${type} are not supported; use PEM, PKCS12 or JKS.`);
}

function pemCertificates(key: string, pem: string): string[] {
  const found = pem.match(PEM_CERTIFICATE) ?? [];
  if (found.length === 0) throw new ConfigError(`${key} contains no PEM certificate.`);
  if (pem.lastIndexOf('-----BEGIN CERTIFICATE-----') > pem.lastIndexOf('-----END CERTIFICATE-----')) {
    throw new ConfigError(`${key} ends in an incomplete PEM certificate.`);
  }
  return found;
}

/**
 * Checks that the private key matches the certificate. Without this check, a mismatch would show up only later, when
 * every handshake failed.
 */
function checkIdentity(key: string, { cert, key: own, passphrase }: TlsIdentity): void {
  const [first] = pemCertificates(key, cert);
  let fits: boolean;
  try {
    const privateKey = createPrivateKey(passphrase === undefined ? own : { key: own, passphrase });
    fits = new X509Certificate(first!).checkPrivateKey(privateKey);
  } catch (cause) {
    throw new ConfigError(
      `${key}: the certificate or the private key cannot be read (${String(cause)}); an encrypted key needs ssl.key.password.`,
      { cause },
    );
  }
  if (!fits) throw new ConfigError(`${key}: the private key does not match the first certificate.`);
}

async function readPem(key: string, location: string): Promise<string> {
  const bytes = await read(key, location);
  try {
    return pemOfFile(bytes, `${key}=${location}`);
  } catch (cause) {
    throw cause instanceof EncodingError ? new ConfigError(`${cause.message}.`, { cause }) : cause;
  }
}

async function read(key: string, location: string): Promise<Buffer> {
  try {
    return await readFile(location);
  } catch (cause) {
    throw new ConfigError(`${key}=${location} cannot be read: ${whyUnreadable(cause)}.`, { cause });
  }
}
