/** Loads the client configuration from flags, the environment, a properties file and keystores. */

import { readFileSync } from 'node:fs';
import { parseClientPropertiesFile } from '../../broker/config/sources/properties-file.ts';
import {
  type ClientConfig,
  ClientConfigError,
  checkValues,
  clientConfig,
} from '../../client/connection/client-config.ts';
import { VERBATIM_KEYS, withJavaKeys } from '../../client/connection/client-synonyms.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { plainValue } from '../../common/config/units.ts';
import { toUtf8 } from '../../common/platform/decode-text.ts';
import type * as JavaKeystore from '../../common/security/java-keystore.ts';
import { pemOfFile } from '../../common/security/pem.ts';
import { parseSetting, readBytes } from './arguments.ts';

/** Flags shared by all client commands. */
export interface ClientFlags {
  readonly bootstrapServer?: string;
  readonly commandConfig?: string;
  readonly set?: readonly string[];
  readonly json?: boolean;
}

/**
 * Loads the client configuration. If it is invalid, throws a `ClientConfigError` or `UsageError` whose message explains
 * how to fix it.
 */
export async function loadClientConfig(flags: ClientFlags, env: NodeJS.ProcessEnv): Promise<ClientConfig> {
  return clientConfig(await withStoresAsPem(clientProperties(flags, env)), readPem);
}

/**
 * Reads client properties so that they can be used on another machine. The contents of any keystore and truststore
 * files are inlined in PEM format.
 */
export async function portableProperties(file: string | undefined): Promise<Map<string, string>> {
  const properties = await withStoresAsPem(clientProperties(file === undefined ? {} : { commandConfig: file }, {}));
  for (const [store, inline] of [
    ['ssl.truststore', 'ssl.truststore.certificates'],
    ['ssl.keystore', 'ssl.keystore.certificate.chain'],
  ] as const) {
    const location = properties.get(`${store}.location`);
    if (location !== undefined && !properties.has(inline)) properties.set(inline, readPem(location));
    properties.delete(`${store}.location`);
    properties.delete(`${store}.password`);
  }
  return properties;
}

export function propertyFlags({ set = [] }: ClientFlags): Map<string, string> {
  return withJavaKeys(set.map(parseSetting));
}

/** Merges the client properties. Flags override the environment, which overrides the properties file. */
export function clientProperties(flags: ClientFlags, env: NodeJS.ProcessEnv): Map<string, string> {
  const file = flags.commandConfig ?? (env.SAMSA_COMMAND_CONFIG || undefined);
  const properties = withJavaKeys(
    file === undefined ? [] : parseClientPropertiesFile(readBytes(file), file, VERBATIM_KEYS),
  );
  if (env.SAMSA_BOOTSTRAP_SERVER !== undefined) properties.set('bootstrap.servers', env.SAMSA_BOOTSTRAP_SERVER);
  for (const [key, value] of propertyFlags(flags)) properties.set(key, value);
  checkValues(properties);
  if (flags.bootstrapServer !== undefined) properties.set('bootstrap.servers', flags.bootstrapServer);
  return new Map([...properties].map(([key, value]) => [key, plainValue(key, value)]));
}

function readPem(path: string): string {
  return pemOfFile(readBytes(path), path);
}

/**
 * Replaces the file paths of Java keystores with the keystores' contents in PEM format. Throws `ClientConfigError` if a
 * keystore cannot be read.
 */
async function withStoresAsPem(properties: ReadonlyMap<string, string>): Promise<Map<string, string>> {
  const changed = new Map(properties);
  // librdkafka's key, for a private key in its own file, as in the TLS Secrets of Kubernetes.
  const keyFile = properties.get('ssl.key.location');
  if (keyFile !== undefined) changed.set('ssl.keystore.key', readPem(keyFile));
  changed.delete('ssl.key.location');
  const trusted = await readStore(changed, 'ssl.truststore', (java, config, bytes, password) =>
    java.readJavaTruststore(config, bytes, password),
  );
  if (trusted !== undefined) changed.set('ssl.truststore.certificates', trusted.join('\n'));
  const identity = await readStore(changed, 'ssl.keystore', (java, config, bytes, password) =>
    java.readJavaKeystore(config, bytes, password, changed.get('ssl.key.password') ?? null),
  );
  if (identity) {
    changed.set('ssl.keystore.certificate.chain', identity.cert);
    changed.set('ssl.keystore.key', identity.key);
    // The private key has already been decrypted, so its password is no longer needed.
    changed.delete('ssl.key.password');
  }
  return changed;
}

/** Reads a Java keystore or truststore. Returns undefined if it is not configured or is already in PEM format. */
async function readStore<T>(
  properties: ReadonlyMap<string, string>,
  store: string,
  read: (java: typeof JavaKeystore, config: string, bytes: Buffer, password: string | null) => T,
): Promise<T | undefined> {
  const location = properties.get(`${store}.location`);
  if (location === undefined || properties.get(`${store}.type`)?.toUpperCase() === 'PEM') return undefined;
  let bytes: Buffer;
  try {
    bytes = readFileSync(location);
  } catch (cause) {
    throw new ClientConfigError(`${store}.location=${location} cannot be read: ${String(cause)}`, { cause });
  }
  if (toUtf8(bytes, location).includes('-----BEGIN')) return undefined;
  const java = await import('../../common/security/java-keystore.ts');
  const password = properties.get(`${store}.password`) ?? null;
  try {
    return read(java, `${store}.location=${location}`, bytes, password);
  } catch (cause) {
    throw cause instanceof ConfigError ? new ClientConfigError(cause.message, { cause }) : cause;
  }
}
