/** `ssl.cipher.suites`: translates Java's (IANA's) names of cipher suites to OpenSSL's. */
import { ConfigError } from '../config/config-error.ts';

const NAME = /^(?:TLS|SSL)_(.+)_WITH_(.+)$/;

/**
 * Returns the value for Node's option `ciphers`. `available` has OpenSSL's names in lower case (`tls.getCiphers`).
 * Throws `ConfigError` for a suite that is not available, as Java does.
 */
export function opensslCiphers(key: string, suites: readonly string[], available: ReadonlySet<string>): string {
  return suites
    .map((suite) => {
      const name = opensslName(suite);
      if (!available.has(name.toLowerCase())) {
        throw new ConfigError(`${key}: ${suite} is not supported; write names such as TLS_AES_256_GCM_SHA384.`);
      }
      return name;
    })
    .join(':');
}

/** TLS 1.3 suites have the same name in both. For older ones OpenSSL omits WITH, CBC, and RSA as key exchange. */
function opensslName(suite: string): string {
  const match = NAME.exec(suite);
  if (match === null) return suite;
  const exchange = match[1] === 'RSA' ? '' : `${match[1]!.replaceAll('_', '-')}-`;
  const cipher = match[2]!
    .replace(/^(AES|CAMELLIA|ARIA)_(\d+)/, '$1$2')
    .replace(/_CBC/, '')
    .replace(/^CHACHA20_POLY1305_SHA256$/, 'CHACHA20-POLY1305')
    .replace(/_CCM_8$/, '-CCM8')
    .replaceAll('_', '-');
  return exchange + cipher;
}
