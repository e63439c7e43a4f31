/**
 * Accepts the certificates that Java accepts, and so Apache Kafka. OpenSSL's default security level refuses SHA-1
 * signatures, and since Node 24 also RSA keys below 2048 bits. Therefore TLS runs at level 0, and this module applies
 * Java's limits (`jdk.certpath.disabledAlgorithms`) instead. Versions and cipher suites do not depend on the level.
 */
import { X509Certificate } from 'node:crypto';
import { elements, objectIdentifier } from '../der.ts';

const LEVEL = '@SECLEVEL=0';
/** Signature algorithms by their object identifiers. Others are considered good. */
const OLD_SIGNATURES: Readonly<Record<string, 'MD2' | 'MD5' | 'SHA-1'>> = {
  '1.2.840.113549.1.1.2': 'MD2',
  '1.2.840.113549.1.1.4': 'MD5',
  '1.2.840.113549.1.1.5': 'SHA-1',
  '1.2.840.10045.4.1': 'SHA-1',
  '1.3.14.3.2.29': 'SHA-1',
};
const MIN_RSA_BITS = 1024;
const GOOD_RSA_BITS = 2048;

/** A certificate as Node's sockets describe it. */
interface ShownCertificate {
  readonly raw: Buffer;
  readonly fingerprint256: string;
  readonly issuerCertificate?: ShownCertificate;
}

interface TlsRange {
  readonly ciphers?: string | undefined;
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
}

/** `tls` for `tls.createSecureContext`, with the security level that lets old certificates pass. */
export function atJavasLevel<T extends TlsRange>(tls: T, defaultCiphers: string): T {
  const { ciphers = defaultCiphers } = tls;
  if (ciphers.split(':').some((name) => !name.startsWith('TLS_'))) return { ...tls, ciphers: `${ciphers}:${LEVEL}` };
  // OpenSSL needs a suite for TLS 1.2 beside the level, even if only suites for TLS 1.3 are enabled.
  return { ...tls, ciphers: `${ciphers}:HIGH:${LEVEL}`, minVersion: 'TLSv1.3' };
}

/**
 * Why Java refuses the certificate of the other side; undefined if it accepts it. With the public authorities that Node
 * and Java know, SHA-1 is refused, too.
 */
export function refusedByJava(leaf: ShownCertificate, isPublicAuthority: boolean): string | undefined {
  for (let at: ShownCertificate | undefined = leaf; at !== undefined; at = issuerOf(at)) {
    const { signature, rsaBits } = strengthOf(new X509Certificate(at.raw));
    if (rsaBits < MIN_RSA_BITS) return `a certificate of its chain has an RSA key of only ${rsaBits} bits`;
    if (signature !== undefined && (signature !== 'SHA-1' || isPublicAuthority)) {
      return `a certificate of its chain has a signature with ${signature}`;
    }
  }
  return undefined;
}

/**
 * What is old in certificates that this node shows or trusts, for a warning. Clients with OpenSSL's defaults refuse them.
 *
 * @param pems one certificate each
 */
export function oldCertificates(pems: readonly string[]): string[] {
  const found = pems.flatMap((pem) => {
    const certificate = new X509Certificate(pem);
    const { signature, rsaBits } = strengthOf(certificate);
    const faults = [
      ...(signature === undefined ? [] : [`a signature with ${signature}`]),
      ...(rsaBits < GOOD_RSA_BITS ? [`an RSA key of ${rsaBits} bits`] : []),
    ];
    return faults.length === 0 ? [] : [`${certificate.subject.replaceAll('\n', ', ')} has ${faults.join(' and ')}`];
  });
  return [...new Set(found)];
}

/** Node makes a self-signed certificate its own issuer. */
function issuerOf({ fingerprint256, issuerCertificate: issuer }: ShownCertificate) {
  return issuer?.fingerprint256 === fingerprint256 ? undefined : issuer;
}

function strengthOf(certificate: X509Certificate) {
  const [, algorithm] = elements(elements(certificate.raw)[0]!.value);
  const signature = OLD_SIGNATURES[objectIdentifier(elements(algorithm!.value)[0]!.value)];
  // The signature of a root is not checked, because clients trust its key directly.
  const isRoot = certificate.checkIssued(certificate);
  return {
    signature: isRoot ? undefined : signature,
    rsaBits: certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? Number.POSITIVE_INFINITY,
  };
}
