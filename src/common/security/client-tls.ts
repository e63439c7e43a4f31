/** TLS for outbound connections to other nodes and identity providers. Loaded on first use. */

import { ConfigError } from '../config/config-error.ts';
import { Settings } from '../config/settings.ts';
import type { ClientTls, TlsVersion } from '../platform/network/network.ts';
import { availableCiphers, checkTls, type ListenerTls } from '../platform/network/tls-front.ts';
import { tlsIdentity, trustedCertificates } from './keystore.ts';
import { checkSameNames, checkValidity } from './renewal.ts';
import { type SslConfig, sslConfig } from './ssl-config.ts';

/** The supported TLS versions, oldest first. Earlier versions are disabled, as they are in Java. */
const VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3'];

/**
 * Returns the TLS settings for connecting to another node. As in Kafka, a node presents the certificate of its own
 * listener and uses that listener's truststore. A node without a keystore presents no certificate, which the peer
 * accepts unless it has `ssl.client.auth=required`. Rejects with `ConfigError` if the settings are invalid.
 * @param renewal has the certificate in use, which is replaced only if a listener would accept the new one
 */
export async function nodeTls(
  settings: Settings,
  listener: string,
  renewal?: { readonly cert: string | undefined; readonly nowMs: number },
): Promise<ClientTls> {
  const ssl = sslConfig(settings, listener);
  const tls = await clientTls(ssl);
  if (renewal?.cert !== undefined && tls.cert !== undefined) {
    checkSameNames(renewal.cert, tls.cert, ssl);
    checkValidity(renewal.cert, tls.cert, renewal.nowMs);
  }
  return tls;
}

/**
 * Returns the TLS settings for connecting to an identity provider, or undefined if `url` is not an HTTPS URL. As in
 * Kafka's `JaasOptionsUtils`, the settings come from the `ssl.*` options of the JAAS entry, not from the broker or
 * client config. The host name is always verified. Rejects with `ConfigError` if the settings are invalid.
 */
export async function identityProviderTls(
  url: string,
  jaasOptions: ReadonlyMap<string, string>,
): Promise<ClientTls | undefined> {
  if (!url.startsWith('https:')) return undefined;
  const settings = new Settings(new Map([...jaasOptions].filter(([option]) => option.startsWith('ssl.'))));
  return clientTls({ ...sslConfig(settings, null), prefix: 'sasl.jaas.config: ', verifiesHostName: true });
}

async function clientTls(ssl: SslConfig): Promise<ClientTls> {
  const { keystore, prefix, verifiesHostName } = ssl;
  const ca = await trustedCertificates(ssl);
  const tls = {
    ...(keystore.key === null && keystore.location === null ? {} : await tlsIdentity(ssl)),
    ...(ca === null ? {} : { ca: ca.join('\n') }),
    ...negotiated(ssl),
    verifiesHostName,
  };
  try {
    checkTls(tls);
  } catch (cause) {
    throw new ConfigError(`${prefix}ssl.…: TLS cannot be set up with these settings: ${String(cause)}.`, { cause });
  }
  return tls;
}

/**
 * Returns the cipher suites and protocol versions that this side offers during the handshake. Throws `ConfigError` if
 * they are not supported.
 */
export function negotiated(ssl: SslConfig): Pick<ListenerTls, 'ciphers' | 'minVersion' | 'maxVersion'> {
  const ciphers = opensslCiphers(`${ssl.prefix}ssl.cipher.suites`, ssl.cipherSuites, availableCiphers());
  return { ...(ciphers === '' ? {} : { ciphers }), ...versions(ssl) };
}

function versions({ enabledProtocols, protocol, prefix }: SslConfig): Pick<ListenerTls, 'minVersion' | 'maxVersion'> {
  const upToProtocol = protocol === 'TLSv1.2' ? VERSIONS.slice(0, 1) : VERSIONS;
  const enabled =
    enabledProtocols.length === 0 ? upToProtocol : VERSIONS.filter((each) => enabledProtocols.includes(each));
  if (enabled.length === 0) {
    throw new ConfigError(
      `${prefix}ssl.enabled.protocols=${enabledProtocols} contains no supported version; use TLSv1.2 or TLSv1.3.`,
    );
  }
  return { minVersion: enabled[0]!, maxVersion: enabled.at(-1)! };
}

/** Matches a Java (IANA) cipher suite name, as used in `ssl.cipher.suites`. */
const CIPHER_SUITE = /^(?:TLS|SSL)_(.+)_WITH_(.+)$/;

/**
 * Converts Java cipher suite names to Node's `ciphers` option. As in Java, an unavailable suite is an error
 * (`ConfigError`). `available` holds lowercase OpenSSL names (`tls.getCiphers`).
 */
function opensslCiphers(key: string, suites: readonly string[], available: ReadonlySet<string>): string {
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
 * Converts a Java cipher suite name to its OpenSSL name. TLS 1.3 suites have the same name in both. For older suites,
 * OpenSSL's name leaves out `WITH`, `CBC` and, if the key exchange is RSA, `RSA`.
 */
function opensslName(suite: string): string {
  const match = CIPHER_SUITE.exec(suite);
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
