import type { brokerKeys } from '../../common/config/catalogue/broker.ts';
import type { ImplementedKey } from '../../common/config/catalogue/implemented.ts';
import type { ConfigType } from '../../common/config/catalogue/key.ts';
import type { samsaKeys } from '../../common/config/catalogue/samsa.ts';
import type { HttpEndpoint } from '../../common/config/http-listeners.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { ValueOf } from '../../common/config/value.ts';
import type { Listeners } from './listener-config.ts';
import type { QuorumConfig } from './quorum-config.ts';
import type { HttpAuthentication } from './security/http-authentication.ts';

/** Converts a dotted config key to camel case. For example, `log.segment.bytes` becomes `logSegmentBytes`. */
type CamelCase<Key extends string> = Key extends `${infer Head}.${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Key;

type Catalogue = typeof brokerKeys & typeof samsaKeys;

type FieldOf<Key> = Key extends { readonly type: infer Type extends ConfigType; readonly default: null }
  ? ValueOf<Type> | null
  : Key extends { readonly type: infer Type extends ConfigType }
    ? ValueOf<Type>
    : never;

/** Keys that are parsed into `StructuredFields` instead of being mapped to a plain field. */
export const STRUCTURED = [
  'advertised.listeners',
  'broker.id',
  'cordoned.log.dirs',
  'controller.quorum.bootstrap.servers',
  'controller.quorum.voters',
  'http.authentication.method',
  'http.listeners',
  'inter.broker.listener.name',
  'listener.security.protocol.map',
  'listeners',
  'log.dir',
  'log.dirs',
  'max.connections.per.ip.overrides',
  'metadata.log.dir',
  'process.roles',
  'schema.registry.listeners',
  'security.inter.broker.protocol',
] as const satisfies readonly ImplementedKey[];

type PlainKey = Exclude<ImplementedKey, (typeof STRUCTURED)[number]>;

/** Has one camel-case field for each config key that Samsa implements. */
export type PlainFields = { readonly [Key in PlainKey as CamelCase<Key>]: FieldOf<Catalogue[Key]> };

export interface StructuredFields extends QuorumConfig, Listeners {
  /** The addresses on which the node listens for HTTP requests. */
  readonly httpListeners: readonly HttpEndpoint[];
  /**
   * Addresses that serve only the schema registry. Empty if the registry is disabled or the node is controller-only.
   */
  readonly schemaRegistryListeners: readonly HttpEndpoint[];
  /** The users that may log in over HTTP; null if no login is required. */
  readonly httpAuthentication: HttpAuthentication | null;
  /** The absolute paths of the log directories. On a controller-only node, the list contains only `metadataLogDir`. */
  readonly logDirs: readonly string[];
  /** Log directories that accept no new replicas (KIP-1066). */
  readonly cordonedLogDirs: readonly string[];
  /** The absolute path of the metadata log directory. Defaults to the first entry in `logDirs`. */
  readonly metadataLogDir: string;
  readonly maxConnectionsPerIpOverrides: ReadonlyMap<string, number>;
  /** The cluster ID for a new data directory; null to generate a random one. */
  readonly clusterId: string | null;
}

/** A validated broker configuration. Sizes and durations are numbers; longs are limited to ±(2^53 − 1). */
export interface BrokerConfig extends PlainFields, StructuredFields {
  /** Returns the unparsed value that the user supplied for a key, or undefined if the key is not set. */
  original(key: string): string | undefined;
  readonly settings: Settings;
}
