/** One configuration key as Kafka's `ConfigDef` describes it. */
export interface ConfigKey {
  readonly type: ConfigType;
  /** The default as a string; null if the key is optional; absent if Kafka requires a value. */
  readonly default?: string | null;
  readonly importance: 'HIGH' | 'MEDIUM' | 'LOW';
  /** Kafka's description of allowed values; `value-rules.ts` parses it. */
  readonly valid?: string;
  /** Whether an empty list is rejected. */
  readonly nonEmpty?: true;
  /** Not part of Kafka's public interface: accepted, but hidden from DescribeConfigs. */
  readonly internal?: true;
  /**
   * How the key can be updated at runtime (Kafka's `DynamicBrokerConfig`). Absent if changing it requires a restart.
   */
  readonly update?: 'per-broker' | 'cluster-wide';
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
