/** Listener-specific values: `listener.name.<listener>.<key>` wins over `<key>`. */
import { findBrokerKey, type Settings } from './settings.ts';
import { type ConfigValue, parseValue } from './value.ts';

/** Kafka uses the listener's name in lower case. */
export function listenerPrefix(listener: string): string {
  return `listener.name.${listener.toLowerCase()}.`;
}

/** The value of `key` with the first of `prefixes` that is set, or without a prefix. Throws `InvalidValueError`. */
export function prefixedValue(settings: Settings, key: string, prefixes: readonly string[]): ConfigValue {
  const own = prefixes.find((prefix) => settings.originals.has(prefix + key));
  if (own === undefined) return settings.value(key) ?? null;
  return parseValue(own + key, findBrokerKey(key)!, settings.originals.get(own + key)!).value;
}
