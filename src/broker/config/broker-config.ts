import type { ActedOnKey } from '../../common/config/acted-on.ts';
import type { brokerKeys } from '../../common/config/catalogue/broker.ts';
import type { ConfigType } from '../../common/config/catalogue/key.ts';
import type { samsaKeys } from '../../common/config/catalogue/samsa.ts';
import type { HttpEndpoint } from '../../common/config/http-listeners.ts';
import type { Endpoint, SecurityProtocol } from '../../common/config/listeners.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { ConfigValue, ValueOf } from '../../common/config/value.ts';
import type { ListenerConfig } from './listener-config.ts';
import type { QuorumConfig } from './quorum-config.ts';
import type { HttpAuthentication } from './security/http-authentication.ts';

/** For example, `log.segment.bytes` becomes `logSegmentBytes`. */
type CamelCase<Key extends string> = Key extends `${infer Head}.${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Key;

type Catalogue = typeof brokerKeys & typeof samsaKeys;

type FieldOf<Key> = Key extends { readonly type: infer Type extends ConfigType; readonly default: null }
  ? ValueOf<Type> | null
  : Key extends { readonly type: infer Type extends ConfigType }
    ? ValueOf<Type>
    : never;

/** Keys with structured values. They have their own fields in `StructuredFields` or belong to another key's field. */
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
] as const satisfies readonly ActedOnKey[];

type PlainKey = Exclude<ActedOnKey, (typeof STRUCTURED)[number]>;

/** One field for each key that has an effect, with its name in camel case. */
export type PlainFields = { readonly [Key in PlainKey as CamelCase<Key>]: FieldOf<Catalogue[Key]> };

export interface StructuredFields extends QuorumConfig {
  /** All listeners, including those of controllers. */
  readonly listeners: readonly ListenerConfig[];
  /**
   * The endpoints that clients see, without controller listeners. Empty if the node is only a controller. Port 0 means
   * the port that was bound.
   */
  readonly advertisedListeners: readonly Endpoint[];
  readonly securityProtocols: ReadonlyMap<string, SecurityProtocol>;
  /** Empty if the node is only a controller. */
  readonly interBrokerListenerName: string;
  /**
   * Where other nodes reach this node's controller, in the order of `controller.listener.names`. Empty without a
   * listener for controllers. Port 0 means the port that was bound.
   */
  readonly controllerEndpoints: readonly Endpoint[];
  /** Addresses that serve HTTP. Empty if the node is only a controller. */
  readonly httpListeners: readonly HttpEndpoint[];
  /** Addresses that serve only the schema registry. Empty if it is off, or if the node is only a controller. */
  readonly schemaRegistryListeners: readonly HttpEndpoint[];
  /** The users that may log in over HTTP; null if no login is required. */
  readonly httpAuthentication: HttpAuthentication | null;
  /** Absolute paths. A node that is only a controller has `metadataLogDir` alone. */
  readonly logDirs: readonly string[];
  /** The log dirs that get no new replicas (KIP-1066). */
  readonly cordonedLogDirs: readonly string[];
  /** An absolute path. Default: the first of `logDirs`. */
  readonly metadataLogDir: string;
  readonly maxConnectionsPerIpOverrides: ReadonlyMap<string, number>;
  /** The cluster id of a new data directory; null for a random one. */
  readonly clusterId: string | null;
}

/** A broker's checked configuration. Sizes and durations are numbers; longs are limited to ±(2^53 − 1). */
export interface BrokerConfig extends PlainFields, StructuredFields {
  /** The value of any key in the catalogue; undefined for other names. */
  get(key: string): ConfigValue | undefined;
  /** The text that the user gave; undefined if unset. */
  original(key: string): string | undefined;
  readonly settings: Settings;
}
