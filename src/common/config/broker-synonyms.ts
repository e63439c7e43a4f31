/** Broker keys for the same setting in several units. The first one that is set wins (`brokerConfigSynonyms`). */
const UNITS: readonly (readonly [names: readonly string[], synonyms: readonly string[]])[] = [
  [
    ['log.roll.ms', 'log.roll.hours'],
    ['log.roll.ms', 'log.roll.hours'],
  ],
  [
    ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
    ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  ],
  [['log.flush.interval.ms'], ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms']],
  [
    ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  ],
];
/** Listener keys that can be set for each SASL mechanism (`ListenerMechanismConfigs`). */
const OF_MECHANISMS: readonly string[] = [
  'sasl.jaas.config',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
  'sasl.server.callback.handler.class',
  'connections.max.reauth.ms',
];
const LISTENER_KEY = /^listener\.name\.[^.]*\.(.*)$/;

/** The keys that can provide the value for `name`, the strongest first. */
export function brokerSynonyms(name: string): readonly string[] {
  const baseName = listenerBaseName(name);
  return baseName === undefined ? sameInOtherUnits(name) : [name, baseName];
}

/** The keys for the same setting in any unit, the strongest first. */
export function sameInOtherUnits(name: string): readonly string[] {
  return UNITS.find(([names]) => names.includes(name))?.[1] ?? [name];
}

/** The key without `listener.name.<listener>.` and without a mechanism's name; undefined for other keys. */
export function listenerBaseName(name: string): string | undefined {
  const ownName = listenerOwnName(name);
  return ownName && (OF_MECHANISMS.find((key) => ownName.endsWith(key)) ?? ownName);
}

/** The key without `listener.name.<listener>.`, but with a mechanism's name. */
export function listenerOwnName(name: string): string | undefined {
  return LISTENER_KEY.exec(name)?.[1];
}
