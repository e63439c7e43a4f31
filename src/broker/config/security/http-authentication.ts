/**
 * Decides whether HTTP asks for a login (`http.authentication.method`), and which users may log in: those of
 * `listener.name.http.…`, or those of a SASL listener.
 */
import { scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { listenerPrefix } from '../../../common/config/listener-values.ts';
import type { Endpoint } from '../../../common/config/listeners.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { sslConfig } from '../../../common/security/ssl-config.ts';
import type { ListenerConfig } from '../listener-config.ts';
import { controllerListenerNames } from '../listener-config.ts';
import { type SaslConfig, saslConfig } from './sasl-config.ts';

const NAME = 'http';
/** The prefix for HTTP's certificate. It has no users. */
const NAME_OF_TLS = 'https';

export interface HttpAuthentication {
  /** The mechanisms whose users may log in. */
  readonly mechanisms: SaslConfig['mechanisms'];
  /** Whether a client certificate can replace name and password, as on listeners that require one. */
  readonly takesCertificates: boolean;
}

/** SCRAM with the users in the metadata. */
const SCRAM_USERS: HttpAuthentication['mechanisms'] = scramMechanisms.map(({ name }) => ({
  name,
  users: new Map(),
  maxReauthMs: 0,
}));

export interface KnownListeners {
  readonly listeners: readonly ListenerConfig[];
  readonly advertisedListeners: readonly Endpoint[];
  readonly interBrokerListenerName: string;
}

/**
 * Null if no login is required. If the key is unset, that is so only when no listener requires one: HTTP must not be a
 * way around the listeners. Throws `ConfigError`.
 */
export function httpAuthentication(
  settings: Settings,
  { listeners, advertisedListeners, interBrokerListenerName }: KnownListeners,
): HttpAuthentication | null {
  const method = settings.text('http.authentication.method');
  if (method === 'NONE') return null;
  const misplaced = listeners.some(({ name }) => name === 'HTTPS') ? undefined : saslKeyOf(settings, NAME_OF_TLS);
  if (misplaced !== undefined) {
    const key = misplaced.replace(listenerPrefix(NAME_OF_TLS), listenerPrefix(NAME));
    throw new ConfigError(`${misplaced} has no effect: http:// and https:// have the same users. Write ${key}.`);
  }
  if (saslKeyOf(settings, NAME) !== undefined) {
    return { mechanisms: saslConfig(settings, NAME).mechanisms, takesCertificates: false };
  }
  const ofControllers = controllerListenerNames(settings);
  const isHidden = ({ name }: Endpoint): boolean => !advertisedListeners.some((each) => each.name === name);
  const isOnlyController = listeners.every(({ name }) => ofControllers.includes(name));
  // Listeners that are not advertised count as well: a client that knows the port can use them.
  const forClients = listeners
    .filter(({ name }) => isOnlyController || !ofControllers.includes(name))
    .toSorted((a, b) => Number(isHidden(a)) - Number(isHidden(b)));
  const asking = forClients.filter(({ sasl }) => sasl !== undefined);
  // Prefer another listener than the one between brokers, whose users are brokers.
  const chosen = asking.find(({ name }) => name !== interBrokerListenerName) ?? asking[0];
  if (chosen?.sasl !== undefined) return { mechanisms: chosen.sasl.mechanisms, takesCertificates: false };
  if (method === 'BASIC') return { mechanisms: SCRAM_USERS, takesCertificates: false };
  const demandCertificates = forClients.some(
    ({ name, securityProtocol }) => securityProtocol === 'SSL' && sslConfig(settings, name).clientAuth === 'required',
  );
  return demandCertificates ? { mechanisms: SCRAM_USERS, takesCertificates: true } : null;
}

function saslKeyOf({ originals }: Settings, listener: string): string | undefined {
  return [...originals.keys()].find((key) => key.startsWith(listenerPrefix(listener)) && key.includes('.sasl.'));
}
