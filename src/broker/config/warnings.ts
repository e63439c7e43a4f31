import { closestName } from '../../common/collections/closest-name.ts';
import { ACTED_ON } from '../../common/config/acted-on.ts';
import { listenerBaseName, listenerOwnName } from '../../common/config/broker-synonyms.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { CAPPED_WHILE_UNSET } from '../../common/config/samsa-defaults.ts';
import { brokerKeyNames, defaultText, findBrokerKey, type Settings } from '../../common/config/settings.ts';
import { AUTHORIZER_KEYS } from './security/authorizer-config.ts';
import { SASL_MECHANISMS } from './security/sasl-config.ts';

/** Prefixes of keys that Kafka passes on to plug-ins and listeners. Such keys are never unknown. */
const PREFIXES = ['listener.name.', 'config.providers.', 'rlmm.config.', 'rsm.config.', 'metrics.context.'];
/** Keys of Kafka's authorizer and quota plug-ins, which are not in the catalogue. */
const PLUGIN_KEYS: ReadonlySet<string> = new Set([
  'allow.everyone.if.no.acl.found',
  'standard.authorizer.allow.everyone.if.no.acl.found',
  'super.users',
]);
const REMOVED: ReadonlySet<string> = new Set([
  'advertised.host.name',
  'advertised.port',
  'control.plane.listener.name',
  'delegation.token.master.key',
  'host.name',
  'inter.broker.protocol.version',
  'log.message.downconversion.enable',
  'log.message.format.version',
  'log.message.timestamp.difference.max.ms',
  'offsets.commit.required.acks',
  'port',
  'zookeeper.connect',
]);

// Do not warn about replication factors of internal topics, which may never be created.
const acted: ReadonlySet<string> = new Set([...ACTED_ON, ...CAPPED_WHILE_UNSET]);
/** Keys with an effect that only a running broker accepts (Kafka's `DynamicConfig`). */
const ACTED_ON_WHILE_RUNNING: ReadonlySet<string> = new Set([
  'follower.replication.throttled.rate',
  'leader.replication.throttled.rate',
  'replica.alter.log.dirs.io.max.bytes.per.second',
]);

/** The part of a wrong key that a message shows. */
const MAX_SHOWN = 60;

/** Keys that can be set for a listener, and keys that can be set for each of its mechanisms. */
const OF_LISTENERS =
  /^ssl\.|^sasl\.oauthbearer\.|^sasl\.(?:enabled\.mechanisms|server\.max\.receive\.size)$|^connections\.max\.reauth\.ms$/;
const OF_MECHANISMS = /^sasl\.(?:jaas\.config$|oauthbearer\.)|^connections\.max\.reauth\.ms$/;

/** Warnings about settings without effect. */
export function warningsAbout(settings: Settings): string[] {
  const warnings: string[] = [];
  const idle: string[] = [];
  const ofConfluent: string[] = [];
  for (const [key, value] of settings.originals) {
    if (!isKnown(key)) {
      warnings.push(`${key} has no effect: ${noSuchKey(key)}`);
    } else if (findBrokerKey(key) === undefined) {
      if (isOfAuthorizer(key) && settings.text('authorizer.class.name')) continue;
      if (isOfListener(key)) continue;
      if (isOfConfluent(key)) ofConfluent.push(key);
      else idle.push(key);
    } else if (key === 'sasl.jaas.config') {
      warnings.push(`${key} has no effect alone. Write listener.name.<listener>.<mechanism>.${key}.`);
    } else if (!acted.has(key) && value.trim() !== (defaultText(key) ?? '')) {
      idle.push(key);
    }
  }
  if (idle.length > 0) warnings.push(isIdle(idle));
  if (ofConfluent.length > 0) {
    warnings.push(`Only Confluent's own server has ${ofConfluent.sort().join(', ')}; Apache Kafka and Samsa do not.`);
  }
  return warnings;
}

/** Throws `ConfigError` for the first unknown key. */
export function refuseUnknownKeys(keys: readonly string[]): void {
  const unknown = keys.find((key) => !isKnown(key));
  if (unknown !== undefined) throw new ConfigError(`${unknown} cannot be set: ${noSuchKey(unknown)}`);
}

/** Throws `ConfigError` if a file has settings and none of them is for a broker. It would start with defaults only. */
export function requireKnownKey(file: string, keys: readonly string[]): void {
  const [first] = keys;
  if (first === undefined || keys.some(isKnown)) return;
  const shown = first.length > MAX_SHOWN ? `${first.slice(0, MAX_SHOWN)}…` : first;
  throw new ConfigError(
    `The configuration file ${file} has no setting of a broker. Is it another program's file? It begins with ${shown}: ${noSuchKey(first)}`,
  );
}

/** Warnings about changes at run time that have no effect. */
export function warningsAboutAltered(keys: readonly string[]): string[] {
  const idle = keys.filter((key) => !acted.has(key) && !ACTED_ON_WHILE_RUNNING.has(key) && !isOfListener(key));
  const ofLogins = keys.filter((key) => isOfListener(key) && !listenerBaseName(key)?.startsWith('ssl.'));
  return [
    ...(idle.length === 0 ? [] : [isIdle(idle)]),
    ...ofLogins.map(
      (key) =>
        `${key} was altered, which changes nothing, as in Apache Kafka: set it where the broker's other settings are, and restart.`,
    ),
  ];
}

function isIdle(keys: readonly string[]): string {
  const action = keys.length === 1 ? 'does not act on it' : 'acts on none of them';
  return `Samsa knows ${[...keys].sort().join(', ')}, but ${action} yet.`;
}

function isOfAuthorizer(key: string): boolean {
  return AUTHORIZER_KEYS.some((known) => known === key);
}

/** Whether the key has an effect for a single listener: keys for TLS and SASL, some of them for a mechanism. */
function isOfListener(key: string): boolean {
  const ownName = listenerOwnName(key);
  if (ownName === undefined) return false;
  const ofMechanism = SASL_MECHANISMS.map((mechanism) => `${mechanism.toLowerCase()}.`);
  const mechanism = ofMechanism.find((prefix) => ownName.startsWith(prefix)) ?? '';
  const allowed = mechanism === '' ? OF_LISTENERS : OF_MECHANISMS;
  const name = ownName.slice(mechanism.length);
  // A listener refuses handlers whose behaviour is not built in.
  if (mechanism === 'oauthbearer.' && /^sasl\.(?:server|login)\.callback\.handler\.class$/.test(name)) return true;
  return acted.has(name) && allowed.test(name);
}

function isKnown(key: string): boolean {
  return findBrokerKey(key) !== undefined || isOfListener(key) || isPassedOn(key) || isOfConfluent(key);
}

function isOfConfluent(key: string): boolean {
  return key.startsWith('confluent.');
}

function isPassedOn(key: string): boolean {
  return PLUGIN_KEYS.has(key) || PREFIXES.some((prefix) => key.startsWith(prefix));
}

/** Explains that a key does not exist, and suggests another one. */
function noSuchKey(key: string): string {
  if (REMOVED.has(key) || key.startsWith('zookeeper.'))
    return `Apache Kafka 4 has no such key any more.${insteadOf(key)}`;
  const close = closestName(key, brokerKeyNames());
  const hint = close === undefined ? '' : ` Did you mean ${close}?`;
  return `there is no such configuration key.${hint}`;
}

/** The key that replaced a host or port. */
function insteadOf(key: string): string {
  const replaced = /^(advertised\.)?(?:host\.name|port)$/.exec(key);
  return replaced === null ? '' : ` Write ${replaced[1] ?? ''}listeners=PLAINTEXT://host:port.`;
}
