/**
 * A listener's SASL configuration. As in Kafka, `listener.name.<listener>.…` overrides the unprefixed key. PLAIN users
 * must be configured with both the listener and mechanism prefixes. For `connections.max.reauth.ms`, these prefixes are
 * optional.
 */

import { type ScramMechanismName, scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { JaasError, parseJaas } from '../../../common/config/jaas.ts';
import { listenerPrefix, prefixedValue } from '../../../common/config/listener-values.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { splitList } from '../../../common/config/value.ts';
import { OAUTH_MODULE, type OAuthConfig, oauthConfig, TOKEN_HANDLERS } from './oauth-config.ts';

export type SaslMechanismName = 'PLAIN' | ScramMechanismName | 'OAUTHBEARER';

export interface SaslMechanismConfig {
  readonly name: SaslMechanismName;
  /**
   * Passwords, keyed by username. For PLAIN, the map contains every user. For SCRAM, it contains only the credentials
   * that controllers use to authenticate with each other.
   */
  readonly users: ReadonlyMap<string, string>;
  /** The token validation settings. Present only for the OAUTHBEARER mechanism. */
  readonly oauth?: OAuthConfig;
  /**
   * The maximum time before a connection must reauthenticate (`connections.max.reauth.ms`). A value of 0 or less means
   * no limit.
   */
  readonly maxReauthMs: number;
}

export interface SaslConfig {
  /** The enabled mechanisms. The list is never empty. */
  readonly mechanisms: readonly SaslMechanismConfig[];
  /** `sasl.server.max.receive.size`: the maximum request size before authentication. */
  readonly maxReceiveBytes: number;
}

export const SASL_MECHANISMS: readonly SaslMechanismName[] = [
  'PLAIN',
  ...scramMechanisms.map(({ name }) => name),
  'OAUTHBEARER',
];
export const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
export const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule';
const USER_PREFIX = 'user_';

/** Throws `ConfigError` if the listener's SASL settings are invalid. */
export function saslConfig(settings: Settings, listener: string): SaslConfig {
  const prefix = listenerPrefix(listener);
  const enabled = prefixedValue(settings, 'sasl.enabled.mechanisms', [prefix]);
  const names = Array.isArray(enabled) ? [...new Set(enabled.map(String))] : [];
  const controllerNames = splitList(settings.text('controller.listener.names') ?? '');
  const isForControllers = controllerNames.some((name) => listenerPrefix(name) === prefix);
  const mechanisms = names.map((name): SaslMechanismConfig => {
    const known = SASL_MECHANISMS.find((each) => each === name);
    if (known === undefined) throw notServed(settings, prefix, names, name);
    const own = `${prefix}${name.toLowerCase()}.`;
    rejectJavaHandlers(settings, [own, prefix], known === 'OAUTHBEARER' ? TOKEN_HANDLERS : []);
    const jaas = jaasOptions(settings, own, known);
    return {
      name: known,
      users: usersOf(known, jaas, isForControllers),
      ...(known === 'OAUTHBEARER' ? { oauth: oauthConfig(settings, [own, prefix], jaas) } : {}),
      maxReauthMs: Number(prefixedValue(settings, 'connections.max.reauth.ms', [own, prefix])),
    };
  });
  if (mechanisms.length === 0) {
    throw new ConfigError(
      `${prefix}sasl.enabled.mechanisms is empty, and the listener ${listener} would reject every client. ` +
        `Enable one or more of ${SASL_MECHANISMS.join(', ')}.`,
    );
  }
  return { mechanisms, maxReceiveBytes: Number(prefixedValue(settings, 'sasl.server.max.receive.size', [prefix])) };
}

function notServed(settings: Settings, prefix: string, names: readonly string[], name: string): ConfigError {
  const key = 'sasl.enabled.mechanisms';
  const isSet = settings.originals.has(prefix + key) || settings.originals.has(key);
  const given = `${settings.originals.has(prefix + key) ? prefix : ''}${key}=${names.join(',')}`;
  return new ConfigError(
    `${given}${isSet ? '' : ' (the default)'}: Samsa does not support ${name}. Set ${prefix}${key} to one or more of ` +
      `${SASL_MECHANISMS.join(', ')}.`,
  );
}

/** Rejects custom Java callback handlers: Samsa cannot run them, and ignoring them could admit the wrong users. */
function rejectJavaHandlers({ originals }: Settings, prefixes: readonly string[], builtIn: readonly string[]): void {
  const key = prefixes
    .map((prefix) => `${prefix}sasl.server.callback.handler.class`)
    .find((each) => originals.has(each));
  if (key === undefined || builtIn.includes(originals.get(key)!.trim())) return;
  throw new ConfigError(`${key}: ${originals.get(key)} is a Java class, which Samsa cannot load; remove the key.`);
}

/**
 * Returns the options of the mechanism's JAAS entry, or undefined if there is no entry. As in Kafka, an unprefixed
 * `sasl.jaas.config` does not apply to listeners.
 */
function jaasOptions(
  { originals }: Settings,
  prefix: string,
  mechanism: SaslMechanismName,
): ReadonlyMap<string, string> | undefined {
  const key = `${prefix}sasl.jaas.config`;
  const text = originals.get(key);
  const loginModule = { PLAIN: PLAIN_MODULE, OAUTHBEARER: OAUTH_MODULE }[String(mechanism)] ?? SCRAM_MODULE;
  const example = `${loginModule} required${mechanism === 'PLAIN' ? ' user_alice="alice\'s password"' : ''};`;
  if (text === undefined) {
    if (mechanism !== 'PLAIN') return undefined;
    throw new ConfigError(`PLAIN has no users configured: set ${key}=${example}`);
  }
  const [entry, ...others] = entriesOf(key, text, example);
  if (others.length > 0) throw new ConfigError(`${key} has ${others.length + 1} login modules; only one is allowed.`);
  if (entry!.loginModule !== loginModule) {
    throw new ConfigError(`${key}: ${entry!.loginModule} is not supported for ${mechanism}. Use ${example}`);
  }
  return entry!.options;
}

/**
 * SCRAM credentials live in the metadata, which controllers can read only after electing a leader. Controller listeners
 * therefore also accept the credentials that this node uses to authenticate with its peers.
 */
function usersOf(
  mechanism: SaslMechanismName,
  jaas: ReadonlyMap<string, string> = new Map(),
  isForControllers = false,
): ReadonlyMap<string, string> {
  if (mechanism === 'PLAIN') {
    const users = [...jaas].filter(([option]) => option.startsWith(USER_PREFIX));
    return new Map(users.map(([option, password]) => [option.slice(USER_PREFIX.length), password]));
  }
  const name = jaas.get('username');
  const password = jaas.get('password');
  const isUser = isForControllers && name !== undefined && password !== undefined && !jaas.has('tokenauth');
  return new Map(isUser ? [[name, password]] : []);
}

/** Parses the JAAS text. Error messages must not quote the text, because it contains passwords. */
function entriesOf(key: string, text: string, example: string) {
  try {
    return parseJaas(text);
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause;
    throw new ConfigError(`${key} cannot be parsed: ${cause.message}. Use ${example}`, { cause });
  }
}
