/** Per-listener configs: `listener.name.<listener>.<key>` overrides `<key>`. */
import { findBrokerKey, type Settings } from './settings.ts';
import { type ConfigValue, parseValue } from './value.ts';

/** Returns the config key prefix for a listener. The listener name is lowercased, as in Kafka. */
export function listenerPrefix(listener: string): string {
  return `listener.name.${listener.toLowerCase()}.`;
}

/**
 * Looks up `key` with each of the `prefixes` in turn and returns the first value that is set, falling back to the
 * unprefixed key. Throws `InvalidValueError` if the value is invalid.
 */
export function prefixedValue(settings: Settings, key: string, prefixes: readonly string[]): ConfigValue {
  const own = prefixes.find((prefix) => settings.originals.has(prefix + key));
  if (own === undefined) return settings.value(key) ?? null;
  return parseValue(own + key, findBrokerKey(key)!, settings.originals.get(own + key)!).value;
}
