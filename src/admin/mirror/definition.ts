/**
 * A mirror's definition specifies what the mirror copies and from which cluster. It is stored in the cluster-wide
 * broker configs (ADR 0094).
 */

import type { Cluster } from '../../client/cluster.ts';
import { type ClientConfig, ClientConfigError, clientConfig } from '../../client/connection/client-config.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import { MIRROR_CLIENT_ID, MIRROR_FIELDS, type MirrorField, mirrorKey } from '../../common/config/mirror-keys.ts';
import { topicMatcher } from '../copy/topics.ts';
import { ALL_BROKERS } from '../excluded-brokers.ts';

export interface MirrorDefinition {
  /** The client properties for the source, including `bootstrap.servers` and any credentials. */
  readonly properties: Readonly<Record<string, string>>;
  /** The topics to mirror, given as names or patterns. An empty list selects all topics. */
  readonly topics: readonly string[];
  readonly excludedTopics: readonly string[];
  /**
   * Which ACLs are copied. With `mirrored`, they are narrowed to the mirrored topics and groups. With `all`, wildcard
   * and prefixed ACLs are copied unchanged.
   */
  readonly acls: 'none' | 'mirrored' | 'all';
  /** The source's schema registry topic; null if schemas are not copied. */
  readonly schemasTopic: string | null;
  /**
   * The maximum rate at which each broker fetches from the source cluster, in bytes per second. Null means no limit.
   */
  readonly bytesPerSecond: number | null;
}

const MSK_HOST = /^[\w.-]+\.kafka(?:-serverless)?\.[a-z0-9-]+\.amazonaws\.com(?:\.cn)?$/;

/**
 * Parses a stored mirror definition. Throws `ClientConfigError` if it is malformed. The error message never quotes the
 * definition, because it contains credentials.
 */
export function parseDefinition(text: string): MirrorDefinition {
  try {
    const { properties, topics, excludedTopics, acls, schemasTopic, bytesPerSecond } = JSON.parse(text);
    return {
      properties: Object.fromEntries(Object.entries(properties).map(([key, value]) => [key, String(value)])),
      topics: topics.map(String),
      excludedTopics: excludedTopics.map(String),
      acls: acls === 'mirrored' || acls === 'all' ? acls : 'none',
      schemasTopic: typeof schemasTopic === 'string' ? schemasTopic : null,
      bytesPerSecond: bytesPerSecond > 0 ? Number(bytesPerSecond) : null,
    };
  } catch {
    throw new ClientConfigError('the stored definition is malformed; stop the mirror and start it again');
  }
}

/** Describes what a mirror leaves out by design, or because its definition says so. */
export function neverMirrored(definition?: MirrorDefinition): string[] {
  const { topics = [], excludedTopics = [], acls, schemasTopic } = definition ?? {};
  return [
    ...(topics.length + excludedTopics.length > 0 ? ['topics that --topics and --exclude-topics do not select'] : []),
    ...(acls === 'none' ? ['ACLs, because of --no-acls'] : []),
    ...(schemasTopic === null ? ['schemas, because of --no-schemas'] : []),
    'replication, min.insync.replicas, preallocate and tiering follow the defaults of this cluster; users, quotas, cluster ACLs, the settings of queues that have never run and anything that ACLs hide from the mirror are never copied',
  ];
}

/** @param mirrored the topics that the mirror has created. It copies and promotes them, whatever it selects later. */
export function selectsTopic(
  { topics, excludedTopics }: MirrorDefinition,
  mirrored: Iterable<string> = [],
): (name: string) => boolean {
  const kept = new Set(mirrored);
  const isIncluded = topicMatcher(topics);
  const isExcluded = topicMatcher(excludedTopics);
  return (name) => kept.has(name) || (isIncluded(name) && (excludedTopics.length === 0 || !isExcluded(name)));
}

/**
 * Returns the client configuration for connecting to the source. Throws `ClientConfigError` if the configuration refers
 * to a file, because the brokers would read that file from their own disks and send it to a server chosen by the
 * mirror's creator. For the same reason, tokens for the brokers' own AWS identity may be sent only to Amazon MSK.
 */
export function sourceConfig({ properties }: MirrorDefinition): ClientConfig {
  const refuseFile = (setting: string): never => {
    throw new ClientConfigError(`a mirror cannot read files on the brokers, as ${setting} requires`);
  };
  const config = clientConfig(new Map([['client.id', MIRROR_CLIENT_ID], ...Object.entries(properties)]), refuseFile);
  const token = config.sasl?.mechanism === 'OAUTHBEARER' ? config.sasl.token : undefined;
  for (const [key, value] of typeof token === 'object' ? token : []) {
    if (/\.(?:file|location)$/.test(key) || (key.endsWith('.url') && !/^https?:/.test(value))) refuseFile(key);
  }
  const isMsk =
    config.tls?.verifiesHostName === true && config.bootstrapServers.every(({ host }) => MSK_HOST.test(host));
  if (typeof token === 'function' && !isMsk) {
    throw new ClientConfigError(
      "a mirror sends IAM tokens only to Amazon MSK: use the cluster's amazonaws.com addresses, with SASL_SSL and hostname verification",
    );
  }
  return config;
}

/**
 * Throws `ClientConfigError` if the configuration would make the brokers send HTTP requests or use their own AWS
 * identity. In a cluster without an authorizer, any client can define a mirror, so a mirror must not give that client
 * access to other systems.
 */
export function checkUnprivileged({ sasl }: ClientConfig): void {
  const token = sasl?.mechanism === 'OAUTHBEARER' ? sasl.token : '';
  if (typeof token === 'string') return;
  if (typeof token === 'object' && !token.has('sasl.oauthbearer.token.endpoint.url')) return;
  throw new ClientConfigError(
    'without an authorizer, a mirror can use an OAuth token endpoint or AWS IAM only through a file in samsa.mirror.config.dir',
  );
}

/** Updates fields of a mirror's stored configuration. A null value removes the field. */
export function setMirrorFields(
  cluster: Cluster,
  mirror: string,
  fields: Partial<Record<MirrorField, string | null>>,
  { validateOnly = false } = {},
): Promise<void> {
  const changes = MIRROR_FIELDS.flatMap((field) => {
    const value = fields[field];
    return value === undefined ? [] : [{ name: mirrorKey(mirror, field), value }];
  });
  return cluster.retrying(() => alterConfigs(cluster, ALL_BROKERS, changes, { validateOnly }));
}

/** The field changes that withdraw a promotion request. */
export const NO_PROMOTION_REQUEST = { promoting: null, heartbeat: null } as const;

export function removeMirror(cluster: Cluster, mirror: string, options = { validateOnly: false }): Promise<void> {
  return setMirrorFields(cluster, mirror, { definition: null, ...NO_PROMOTION_REQUEST, stopping: null }, options);
}
