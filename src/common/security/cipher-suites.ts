/** `ssl.cipher.suites`: translates Java (IANA) cipher suite names to OpenSSL names. */
import { ConfigError } from '../config/config-error.ts';

const NAME = /^(?:TLS|SSL)_(.+)_WITH_(.+)$/;

/**
 * Returns the value for Node's `ciphers` option. `available` holds lowercase OpenSSL names (`tls.getCiphers`). Like
 * Java, rejects unavailable suites, with a `ConfigError`.
 */
export function opensslCiphers(key: string, suites: readonly string[], available: ReadonlySet<string>): string {
  return suites
    .map((suite) => {
      const name = opensslName(suite);
      if (!available.has(name.toLowerCase())) {
        throw new ConfigError(`${key}: ${suite} is not supported; use names such as TLS_AES_256_GCM_SHA384.`);
      }
      return name;
    })
    .join(':');
}

/**
 * TLS 1.3 suites have the same name in Java and OpenSSL. For older suites, OpenSSL omits WITH, CBC and the RSA key
 * exchange.
 */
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
