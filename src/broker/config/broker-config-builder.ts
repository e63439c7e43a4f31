/** Builds the `BrokerConfig` from parsed settings, and validates the constraints that involve more than one key. */

import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { IMPLEMENTED_KEYS } from '../../common/config/catalogue/implemented.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { directoriesOf } from '../../common/config/directory-list.ts';
import { parseHttpListeners } from '../../common/config/http-listeners.ts';
import type { Settings } from '../../common/config/settings.ts';
import { splitList } from '../../common/config/value.ts';
import { abridged } from '../../common/text/wording.ts';
import { type BrokerConfig, type PlainFields, STRUCTURED, type StructuredFields } from './broker-config.ts';
import { checkLimits } from './cross-checks.ts';
import { buildListeners } from './listener-config.ts';
import { quorumConfig, requireNodeId } from './quorum-config.ts';
import { httpAuthentication } from './security/http-authentication.ts';
import { checkLocalRetention } from './tiered-storage.ts';
import { topicTexts } from './topic-config.ts';

const structuredKeys: ReadonlySet<string> = new Set(STRUCTURED);
const PLAIN_FIELDS = IMPLEMENTED_KEYS.filter((key) => !structuredKeys.has(key)).map(
  (key) => [camelCase(key), key] as const,
);

/**
 * Builds and validates the broker config. Throws `ConfigError` for the first invalid setting.
 * @param authenticates whether to load authentication settings; false only when building a `StorageConfig`
 */
export function buildBrokerConfig(settings: Settings, clusterId: string | null, authenticates = true): BrokerConfig {
  const plain = plainFields(settings);
  checkLimits(plain, settings);
  checkLocalRetention(settings, topicTexts(settings));

  const logDirs = logDirectories(settings);
  const ownDir = settings.text('metadata.log.dir');
  const metadataLogDir = ownDir ? resolve(ownDir) : logDirs[0]!;

  const quorum = quorumConfig(settings);
  const listeners = buildListeners(settings, quorum, hostname, authenticates);
  requireNodeId(quorum, settings);

  const httpListeners = parseHttpListeners(splitList(settings.text('http.listeners') ?? ''));
  const registryEntries = splitList(settings.text('schema.registry.listeners') ?? '');
  const hasRegistry = quorum.roles.broker && plain.schemaRegistry !== 'off';
  const schemaRegistryListeners = hasRegistry ? parseHttpListeners(registryEntries, 'schema.registry.listeners') : [];
  const servesHttp = httpListeners.length + schemaRegistryListeners.length > 0;

  const structured: StructuredFields = {
    ...quorum,
    ...listeners,
    httpListeners,
    schemaRegistryListeners,
    httpAuthentication: servesHttp && authenticates ? httpAuthentication(settings, listeners) : null,
    logDirs: quorum.roles.broker ? logDirs : [metadataLogDir],
    cordonedLogDirs: cordonedLogDirectories(settings, logDirs),
    metadataLogDir,
    maxConnectionsPerIpOverrides: connectionOverrides(settings),
    clusterId,
  };
  return Object.freeze({
    ...plain,
    ...structured,
    settings,
    original: (key: string) => settings.originals.get(key),
  });
}

function plainFields(settings: Settings): PlainFields {
  const fields = PLAIN_FIELDS.map(([field, key]) => [field, settings.value(key)]);
  // The cast is safe because the field names, their values and the `PlainFields` type are all derived from the config
  // catalogue.
  return Object.fromEntries(fields) as PlainFields;
}

function camelCase(key: string): string {
  return key.replace(/\.([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** Resolves `cordoned.log.dirs`, in which `*` means all log directories. */
function cordonedLogDirectories(settings: Settings, logDirs: readonly string[]): readonly string[] {
  const entries = splitList(settings.text('cordoned.log.dirs') ?? '');
  if (entries.length === 1 && entries[0] === '*') return logDirs;
  const cordoned = entries.flatMap(directoriesOf);
  const unknown = entries.filter((_, i) => !logDirs.includes(cordoned[i]!));
  if (unknown.length === 0) return cordoned;
  throw new ConfigError(
    `cordoned.log.dirs lists ${abridged(unknown.join(', '))}, which this broker does not use. ` +
      `Choose from its log directories: ${logDirs.join(', ')}.`,
  );
}

function logDirectories(settings: Settings): string[] {
  const key = settings.text('log.dirs') ? 'log.dirs' : 'log.dir';
  const directories = directoriesOf(settings.text(key) ?? '');
  const duplicated = directories.find((directory, index) => directories.indexOf(directory) < index);
  if (duplicated !== undefined) throw new ConfigError(`${key} lists the directory ${duplicated} twice.`);
  return directories;
}

function connectionOverrides(settings: Settings): Map<string, number> {
  const key = 'max.connections.per.ip.overrides';
  const overrides = new Map<string, number>();
  for (const entry of splitList(settings.text(key) ?? '')) {
    const at = entry.lastIndexOf(':');
    const limit = Number(entry.slice(at + 1));
    if (at < 1 || !/^\d+$/.test(entry.slice(at + 1).trim())) {
      throw new ConfigError(`${key}: invalid entry ${entry}. Use host:limit,host:limit … with integer limits.`);
    }
    overrides.set(entry.slice(0, at).trim(), limit);
  }
  return overrides;
}
