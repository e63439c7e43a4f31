/** Decides which addresses and credentials this broker uses for a mirror's source (ADR 0094). */
import { join } from 'node:path';
import { checkUnprivileged, parseDefinition, sourceConfig } from '../../admin/mirror/definition.ts';
import { reasonOf } from '../../admin/mirror/metadata-sync.ts';
import { BrokerConnection } from '../../client/connection/broker-connection.ts';
import { type ClientConfig, checkValues, clientConfig } from '../../client/connection/client-config.ts';
import { VERBATIM_KEYS, withJavaKeys } from '../../client/connection/client-synonyms.ts';
import { MIRROR_CLIENT_ID, MIRROR_NAME } from '../../common/config/mirror-keys.ts';
import { pemOfFile } from '../../common/security/pem.ts';
import { parseClientPropertiesFile } from '../config/sources/properties-file.ts';
import { openClient } from '../peers/admin-client.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';

/**
 * Opens a client for a mirror's source cluster, or returns an error if the source cannot be used. The error message is
 * visible to any client that is allowed to describe the mirror.
 */
export async function openSource(ports: MirrorPorts, name: string, text: string): Promise<MirrorSource | Error> {
  const { config } = ports;
  try {
    const definition = parseDefinition(text);
    const directory = config.samsaMirrorConfigDir;
    if (!directory) {
      const client = sourceConfig(definition);
      if (!config.authorizerClassName) checkUnprivileged(client);
      return { definition, cluster: openClient(ports, client) };
    }
    const load = () => configFromFile(ports, directory, name, definition.properties['bootstrap.servers']);
    let latest = await load();
    const cluster = openClient(ports, latest, async (address, client, clientPorts) => {
      // The certificates may have been renewed since the last connection. An unreadable file keeps the previous ones.
      if (client.tls !== undefined) latest = await load().catch(() => latest);
      return BrokerConnection.open(address, { ...client, tls: latest.tls ?? client.tls }, clientPorts);
    });
    return { definition, cluster };
  } catch (cause) {
    return new Error(`broker ${config.nodeId} cannot run the mirror: ${reasonOf(cause)}`);
  }
}

/**
 * Loads a mirror's client config from a file. The file was written by the operator, so it is allowed to refer to other
 * files and to any token endpoint.
 */
async function configFromFile(
  { fs, loggers }: MirrorPorts,
  directory: string,
  name: string,
  servers: string | undefined,
): Promise<ClientConfig> {
  if (!MIRROR_NAME.test(name)) throw new Error('its name is invalid');
  const file = `${name}.properties`;
  const read = async () => {
    const entries = parseClientPropertiesFile(await fs.readFile(join(directory, file)), file, VERBATIM_KEYS);
    const properties = withJavaKeys([['client.id', MIRROR_CLIENT_ID], ...entries]);
    checkValues(properties);
    const stores = new Map<string, string>();
    for (const key of ['ssl.truststore.location', 'ssl.keystore.location', 'ssl.key.location']) {
      const path = properties.get(key);
      if (path !== undefined) stores.set(path, pemOfFile(await fs.readFile(path), path));
    }
    return { properties, client: clientConfig(properties, (path) => stores.get(path)!) };
  };
  const { properties, client } = await read().catch((err) => {
    // The cause is only logged, not returned, because a syntax error may quote the credentials.
    loggers.named('samsa.replication').error({ err, mirror: name }, `failed to load ${join(directory, file)}`);
    throw new Error(`${file} in samsa.mirror.config.dir is missing or invalid; see the broker log`);
  });
  if (servers !== undefined && properties.get('bootstrap.servers') === servers) return client;
  throw new Error(`bootstrap.servers in ${file} must be the same as --from, ${servers}`);
}
