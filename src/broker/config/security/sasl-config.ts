/**
 * The SASL configuration of a listener. As in Kafka, `listener.name.<listener>.…` wins over the general key. PLAIN
 * users are set for a listener and mechanism, and `connections.max.reauth.ms` can be.
 */

import { type ScramMechanismName, scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { JaasError, parseJaas } from '../../../common/config/jaas.ts';
import { listenerPrefix, prefixedValue } from '../../../common/config/listener-values.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { splitList } from '../../../common/config/value.ts';
import { OAUTH_MODULE, type OAuthConfig, oauthConfig, SIGNED_TOKEN_HANDLERS } from './oauth-config.ts';

export type SaslMechanismName = 'PLAIN' | ScramMechanismName | 'OAUTHBEARER';

export interface SaslMechanismConfig {
  readonly name: SaslMechanismName;
  /** Passwords by user name: all users of PLAIN, and for SCRAM the login of controllers among each other. */
  readonly users: ReadonlyMap<string, string>;
  /** Only for OAUTHBEARER. */
  readonly oauth?: OAuthConfig;
  /** `connections.max.reauth.ms`; 0 or less means no limit. */
  readonly maxReauthMs: number;
}

export interface SaslConfig {
  /** Contains at least one mechanism. */
  readonly mechanisms: readonly SaslMechanismConfig[];
  /** `sasl.server.max.receive.size`: the largest request before the login. */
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

/** Throws `ConfigError`. */
export function saslConfig(settings: Settings, listener: string): SaslConfig {
  const prefix = listenerPrefix(listener);
  const enabled = prefixedValue(settings, 'sasl.enabled.mechanisms', [prefix]);
  const names = Array.isArray(enabled) ? [...new Set(enabled.map(String))] : [];
  const ofControllers = splitList(settings.text('controller.listener.names') ?? '');
  const isOfControllers = ofControllers.some((name) => listenerPrefix(name) === prefix);
  const mechanisms = names.map((name): SaslMechanismConfig => {
    const known = SASL_MECHANISMS.find((each) => each === name);
    if (known === undefined) throw notServed(settings, prefix, names, name);
    const own = `${prefix}${name.toLowerCase()}.`;
    refuseJava(settings, [own, prefix], known === 'OAUTHBEARER' ? SIGNED_TOKEN_HANDLERS : []);
    const jaas = jaasOptions(settings, own, known);
    return {
      name: known,
      users: usersOf(known, jaas, isOfControllers),
      ...(known === 'OAUTHBEARER' ? { oauth: oauthConfig(settings, [own, prefix], jaas) } : {}),
      maxReauthMs: Number(prefixedValue(settings, 'connections.max.reauth.ms', [own, prefix])),
    };
  });
  if (mechanisms.length === 0) {
    throw new ConfigError(
      `${prefix}sasl.enabled.mechanisms is empty, and the listener ${listener} refuses every client without one. ` +
        `Name one or more of ${SASL_MECHANISMS.join(', ')}.`,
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

/** Java callback handlers cannot run. Without them other users might be let in, so they are refused. */
function refuseJava({ originals }: Settings, prefixes: readonly string[], builtIn: readonly string[]): void {
  const key = prefixes
    .map((prefix) => `${prefix}sasl.server.callback.handler.class`)
    .find((each) => originals.has(each));
  if (key === undefined || builtIn.includes(originals.get(key)!.trim())) return;
  throw new ConfigError(`${key}: ${originals.get(key)} is Java and cannot run here; remove the key.`);
}

/** Undefined without an entry. As in Kafka, `sasl.jaas.config` without a listener and a mechanism is not used for this. */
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
    throw new ConfigError(`PLAIN needs to know its users: set ${key}=${example}`);
  }
  const [entry, ...others] = entriesOf(key, text, example);
  if (others.length > 0) throw new ConfigError(`${key} has ${others.length + 1} login modules; one is allowed.`);
  if (entry!.loginModule !== loginModule) {
    throw new ConfigError(`${key}: ${entry!.loginModule} is not known for ${mechanism}. Write ${example}`);
  }
  return entry!.options;
}

/**
 * SCRAM users are in the metadata, which controllers have only after they have elected a leader. So their listeners also
 * accept the login with which the node itself logs in to the others.
 */
function usersOf(
  mechanism: SaslMechanismName,
  jaas: ReadonlyMap<string, string> = new Map(),
  isOfControllers = false,
): ReadonlyMap<string, string> {
  if (mechanism === 'PLAIN') {
    const users = [...jaas].filter(([option]) => option.startsWith(USER_PREFIX));
    return new Map(users.map(([option, password]) => [option.slice(USER_PREFIX.length), password]));
  }
  const [name, password] = [jaas.get('username'), jaas.get('password')];
  const isUser = isOfControllers && name !== undefined && password !== undefined && !jaas.has('tokenauth');
  return new Map(isUser ? [[name, password]] : []);
}

/** The error must not show the text, which contains passwords. */
function entriesOf(key: string, text: string, example: string) {
  try {
    return parseJaas(text);
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause;
    throw new ConfigError(`${key} cannot be read: ${cause.message}. Write ${example}`, { cause });
  }
}
