/** Reads Java keystores, which most client properties files refer to. */
import { readFileSync } from 'node:fs';
import { ClientConfigError } from '../../client/client-config.ts';
import { ConfigError } from '../../common/config/config-error.ts';

/** Replaces keystore file locations with their contents as inline PEM. Throws `ClientConfigError`. */
export async function withStoresAsPem(properties: ReadonlyMap<string, string>): Promise<Map<string, string>> {
  const changed = new Map(properties);
  const truststore = await readStore(changed, 'ssl.truststore');
  if (truststore !== undefined) {
    if (truststore.certificates.length === 0) {
      throw new ClientConfigError(`ssl.truststore.location=${properties.get('ssl.truststore.location')} is empty`);
    }
    changed.set('ssl.truststore.certificates', truststore.certificates.join('\n'));
  }
  const identity = (await readStore(changed, 'ssl.keystore'))?.identity;
  if (identity) {
    changed.set('ssl.keystore.certificate.chain', identity.cert);
    changed.set('ssl.keystore.key', identity.key);
    // The key has already been decrypted.
    changed.delete('ssl.key.password');
  }
  return changed;
}

/** Returns undefined if the store is not configured or is already PEM. */
async function readStore(properties: ReadonlyMap<string, string>, store: string) {
  const location = properties.get(`${store}.location`);
  if (location === undefined || properties.get(`${store}.type`)?.toUpperCase() === 'PEM') return undefined;
  let bytes: Buffer;
  try {
    bytes = readFileSync(location);
  } catch (cause) {
    throw new ClientConfigError(`${store}.location=${location} cannot be read: ${String(cause)}`, { cause });
  }
  if (bytes.includes('-----BEGIN')) return undefined;
  const { readJavaStore } = await import('../../common/security/java-keystore.ts');
  const password = properties.get(`${store}.password`) ?? null;
  try {
    return readJavaStore(`${store}.location=${location}`, bytes, password, properties.get('ssl.key.password') ?? null);
  } catch (cause) {
    throw cause instanceof ConfigError ? new ClientConfigError(cause.message, { cause }) : cause;
  }
}
