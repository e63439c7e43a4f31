/** Test certificates: a certificate authority and the certificates that it issues. */

import { generateKeyPairSync } from 'node:crypto';
import { isIP } from 'node:net';
import forge from 'node-forge';

export interface IssuedCertificate {
  /** The PEM-encoded certificate. The private key in `key` is also PEM-encoded. */
  readonly cert: string;
  readonly key: string;
}

export interface Authority extends IssuedCertificate {
  /**
   * Issues a certificate for `subject`, keeping its attributes in the given order. The certificate is valid for
   * `localhost` unless `names` is given.
   */
  issue(subject: Readonly<Record<string, string>>, names?: readonly string[], strength?: Strength): IssuedCertificate;
}

/** The cryptographic strength of a certificate. The defaults are SHA-256 and a 2048-bit RSA key. */
export interface Strength {
  readonly digest?: 'md5' | 'sha1' | 'sha256';
  readonly rsaBits?: number;
  /** The validity period. By default, the certificate is valid from yesterday until tomorrow. */
  readonly validity?: { readonly notBefore: Date; readonly notAfter: Date };
  /** The only extended key usage. By default, the certificate has no such restriction. */
  readonly usage?: 'serverAuth' | 'clientAuth';
  /** The key usages. By default, the certificate has no such restriction. */
  readonly keyUsage?: readonly ('digitalSignature' | 'keyCertSign')[];
}

const DAY_MS = 86_400_000;
let serial = 1;

/** Creates a root CA, or an intermediate CA if `parent` is given. */
export function authority(
  commonName = 'test authority',
  keyName = commonName,
  options: Pick<Strength, 'validity' | 'usage' | 'digest'> & { readonly parent?: IssuedCertificate } = {},
): Authority {
  const { parent } = options;
  const keys = sharedKeys(keyName);
  const subject = [{ name: 'commonName', value: commonName }];
  const issuer = parent === undefined ? subject : forge.pki.certificateFromPem(parent.cert).subject.attributes;
  const certificate = unsigned(keys.publicKey, subject, issuer);
  Object.assign(certificate.validity, options.validity);
  certificate.setExtensions([{ name: 'basicConstraints', cA: true, critical: true }, ...usages(options.usage)]);
  const signer = forge.pki.privateKeyFromPem(keys.privateKey);
  certificate.sign(
    forge.pki.privateKeyFromPem(parent?.key ?? keys.privateKey),
    forge.md[options.digest ?? 'sha256'].create(),
  );
  return {
    cert: forge.pki.certificateToPem(certificate),
    key: keys.privateKey,
    issue(wanted, names = ['localhost'], { digest = 'sha256', rsaBits, validity, usage, keyUsage } = {}) {
      const own = sharedKeys('issued', rsaBits);
      const fields = Object.entries(wanted).map(([shortName, value]) => ({ shortName, value }));
      const issued = unsigned(own.publicKey, fields, subject);
      Object.assign(issued.validity, validity);
      issued.setExtensions([
        {
          name: 'subjectAltName',
          altNames: names.map((value) => (isIP(value) ? { type: 7, ip: value } : { type: 2, value })),
        },
        ...usages(usage),
        ...(keyUsage === undefined
          ? []
          : [{ name: 'keyUsage', ...Object.fromEntries(keyUsage.map((each) => [each, true])) }]),
      ]);
      issued.sign(signer, forge.md[digest].create());
      return { cert: forge.pki.certificateToPem(issued), key: own.privateKey };
    },
  };
}

function usages(usage: Strength['usage']): object[] {
  return usage === undefined ? [] : [{ name: 'extKeyUsage', [usage]: true }];
}

/**
 * Generating a key takes up to a second of CPU time, so all certificates in a process share one key pair. Certificate
 * authorities share a key pair if they have the same `keyName`.
 */
const shared = new Map<string, ReturnType<typeof newKeys>>();
function sharedKeys(owner: string, modulusLength = 2048): ReturnType<typeof newKeys> {
  const id = `${owner} ${modulusLength}`;
  const keys = shared.get(id) ?? newKeys(modulusLength);
  shared.set(id, keys);
  return keys;
}

function newKeys(modulusLength: number): { publicKey: string; privateKey: string } {
  return generateKeyPairSync('rsa', {
    modulusLength,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
}

function unsigned(
  publicKey: string,
  subject: forge.pki.CertificateField[],
  issuer: forge.pki.CertificateField[],
): forge.pki.Certificate {
  const certificate = forge.pki.createCertificate();
  certificate.publicKey = forge.pki.publicKeyFromPem(publicKey);
  certificate.serialNumber = (serial++).toString(16).padStart(4, '0');
  certificate.validity.notBefore = new Date(Date.now() - DAY_MS);
  certificate.validity.notAfter = new Date(Date.now() + DAY_MS);
  certificate.setSubject(subject);
  certificate.setIssuer(issuer);
  return certificate;
}
