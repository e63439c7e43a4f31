/**
 * Reads Java keystores: PKCS12 and JKS. As in Java, the format is detected from the magic bytes rather than the
 * configured type. This module and its libraries are loaded only if such a store is configured.
 */
import { createPrivateKey } from 'node:crypto';
import jks from 'jks-js';
import forge from 'node-forge';
import { ConfigError } from '../config/config-error.ts';

/** The contents of a keystore, PEM-encoded. */
export interface StoreEntries {
  /** The store's first private key and its certificate chain, leaf first. */
  readonly identity: { readonly key: string; readonly cert: string } | null;
  /**
   * All certificates in the store: the trusted certificate entries, and the certificate chains of the private key
   * entries.
   */
  readonly certificates: readonly string[];
}

const JKS_MAGIC = 0xfeedfeed;
const JCEKS_MAGIC = 0xcececece;

/**
 * Reads a PKCS12 or JKS store. On failure, throws a `ConfigError` that mentions `key`, the name of the config that
 * refers to the store. `keyPassword` is the private key's password, if it has one.
 */
export function readJavaStore(
  key: string,
  bytes: Buffer,
  password: string | null,
  keyPassword: string | null,
): StoreEntries {
  try {
    const magic = bytes.length < 4 ? 0 : bytes.readUInt32BE();
    if (magic === JCEKS_MAGIC) throw new Error('JCEKS is not supported; convert it to PKCS12');
    if (magic === JKS_MAGIC) return readJks(bytes, password ?? '', keyPassword ?? password ?? '');
    return readPkcs12(bytes, password ?? '');
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new ConfigError(`${key} cannot be used: ${reason}. Is it PKCS12 or JKS, and are the passwords correct?`, {
      cause,
    });
  }
}

function readJks(bytes: Buffer, password: string, keyPassword: string): StoreEntries {
  const entries = Object.values(jks.toPem(bytes, password, keyPassword));
  const certificates: string[] = [];
  let identity: StoreEntries['identity'] = null;
  for (const entry of entries) {
    if ('key' in entry && 'cert' in entry) {
      identity ??= { key: entry.key, cert: entry.cert };
      certificates.push(entry.cert);
    } else if ('ca' in entry) {
      certificates.push(entry.ca);
    }
  }
  return { identity, certificates };
}

function readPkcs12(bytes: Buffer, password: string): StoreEntries {
  const asn1 = forge.asn1.fromDer(forge.util.createBuffer(bytes.toString('binary')));
  const bags = forge.pkcs12.pkcs12FromAsn1(asn1, password).safeContents.flatMap(({ safeBags }) => safeBags);
  const certificates: { readonly pem: string; readonly keyId: string | undefined }[] = [];
  let own: { readonly pem: string; readonly keyId: string | undefined } | null = null;
  for (const bag of bags) {
    const keyId = bag.attributes?.localKeyId?.[0] as string | undefined;
    if (bag.type === forge.pki.oids.certBag) {
      const pem = bag.cert ? forge.pki.certificateToPem(bag.cert) : pemOf('CERTIFICATE', bag.asn1);
      certificates.push({ pem, keyId });
    } else if ('key' in bag && own === null) {
      // node-forge can convert only RSA keys, so keys of other types are copied unchanged.
      own = { pem: bag.key ? forge.pki.privateKeyToPem(bag.key) : pemOf('PRIVATE KEY', bag.asn1), keyId };
      createPrivateKey(own.pem);
    }
  }
  const pems = certificates.map(({ pem }) => pem);
  if (own === null) return { identity: null, certificates: pems };
  const keyId = own.keyId;
  const first = certificates.findIndex((certificate) => certificate.keyId !== undefined && certificate.keyId === keyId);
  const leaf = first < 0 ? 0 : first;
  const chain = [...pems.slice(leaf, leaf + 1), ...pems.slice(0, leaf), ...pems.slice(leaf + 1)];
  if (chain.length === 0) throw new Error('its key has no certificate');
  return { identity: { key: own.pem, cert: chain.join('\n') }, certificates: pems };
}

function pemOf(label: string, asn1: forge.asn1.Asn1): string {
  const der = Buffer.from(forge.asn1.toDer(asn1).getBytes(), 'binary');
  return `-----BEGIN ${label}-----\n${der.toString('base64').replace(/.{64}/g, '$&\n').trimEnd()}\n-----END ${label}-----\n`;
}
