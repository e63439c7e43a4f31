/**
 * Groups of broker keys that express the same setting in different units. Within a group, the first key that is set
 * takes precedence (Kafka's `brokerConfigSynonyms`).
 */
const UNITS: readonly (readonly string[])[] = [
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
];
/** Listener keys that can be set for each SASL mechanism (`ListenerMechanismConfigs`). */
const PER_MECHANISM_KEYS: readonly string[] = [
  'sasl.jaas.config',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
  'sasl.server.callback.handler.class',
  'connections.max.reauth.ms',
];
const LISTENER_KEY = /^listener\.name\.[^.]*\.(.*)$/;

/** The keys that can provide the value for `name`, in order of precedence. */
export function brokerSynonyms(name: string): readonly string[] {
  const baseName = listenerBaseName(name);
  return baseName === undefined ? unitSynonyms(name) : [name, baseName];
}

/** The keys for the same setting in any unit, in order of precedence. */
export function unitSynonyms(name: string): readonly string[] {
  // This fallback works in one direction only.
  if (name === 'log.flush.interval.ms') return [name, 'log.flush.scheduler.interval.ms'];
  return UNITS.find((names) => names.includes(name)) ?? [name];
}

/**
 * The key without its `listener.name.<listener>.` and SASL mechanism prefixes; undefined if it has no listener prefix.
 */
export function listenerBaseName(name: string): string | undefined {
  const ownName = listenerOwnName(name);
  return ownName && (PER_MECHANISM_KEYS.find((key) => ownName.endsWith(key)) ?? ownName);
}

/** The key without its `listener.name.<listener>.` prefix. A SASL mechanism prefix is kept. */
export function listenerOwnName(name: string): string | undefined {
  return LISTENER_KEY.exec(name)?.[1];
}
