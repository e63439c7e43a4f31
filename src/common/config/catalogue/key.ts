/** One configuration key as Kafka's `ConfigDef` describes it. */
export interface ConfigKey {
  readonly type: ConfigType;
  /**
   * The default value as a string. It is null if the key is optional and has no default, and absent if Kafka requires a
   * value.
   */
  readonly default?: string | null;
  /** Kafka's description of allowed values; `value-rules.ts` parses it. */
  readonly valid?: string;
  /** Whether an empty list is rejected. */
  readonly nonEmpty?: true;
  /**
   * Set for keys that are not part of Kafka's public interface. They are accepted, but DescribeConfigs does not list
   * them.
   */
  readonly internal?: true;
  /**
   * How the key can be updated at runtime (Kafka's `DynamicBrokerConfig`). Absent if changing it requires a restart.
   */
  readonly update?: 'per-broker' | 'cluster-wide';
  /** Set for Kafka's keys that Samsa validates but does not implement. */
  readonly ignored?: true;
  /** A short description for the HTTP API, the console and docs/reference/configuration.md. */
  readonly description?: string;
}

export type ConfigType = 'BOOLEAN' | 'STRING' | 'INT' | 'SHORT' | 'LONG' | 'DOUBLE' | 'LIST' | 'CLASS' | 'PASSWORD';

/** Wire codes of the config types (Kafka's `ConfigEntry.ConfigType`). */
export const CONFIG_TYPE_CODE: Readonly<Record<ConfigType, number>> = {
  BOOLEAN: 1,
  STRING: 2,
  INT: 3,
  SHORT: 4,
  LONG: 5,
  DOUBLE: 6,
  LIST: 7,
  CLASS: 8,
  PASSWORD: 9,
};
