/**
 * Determines whether HTTP requires a login (`http.authentication.method`) and which users may log in: the users under
 * `listener.name.http.…`, or the users of a SASL listener.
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
/**
 * The listener name used in the config keys for the HTTPS certificate. Users cannot be defined for this listener name.
 */
const TLS_LISTENER_NAME = 'https';

export interface HttpAuthentication {
  /** The SASL mechanisms whose users may log in over HTTP. */
  readonly mechanisms: SaslConfig['mechanisms'];
  /** Whether a client certificate can replace a username and password, as on listeners that require mTLS. */
  readonly acceptsCertificates: boolean;
}

/** The SCRAM mechanisms, for which users are authenticated against the credentials stored in the cluster metadata. */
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
 * Returns null if no login is required. If `http.authentication.method` is unset, a login is required whenever any
 * listener requires authentication, so that HTTP cannot bypass it. Throws `ConfigError`.
 */
export function httpAuthentication(
  settings: Settings,
  { listeners, advertisedListeners, interBrokerListenerName }: KnownListeners,
): HttpAuthentication | null {
  const method = settings.text('http.authentication.method');
  if (method === 'NONE') return null;

  const misplaced = listeners.some(({ name }) => name === 'HTTPS') ? undefined : saslKeyOf(settings, TLS_LISTENER_NAME);
  if (misplaced !== undefined) {
    const key = misplaced.replace(listenerPrefix(TLS_LISTENER_NAME), listenerPrefix(NAME));
    throw new ConfigError(`${misplaced} has no effect: http:// and https:// share the same users. Use ${key}.`);
  }
  if (saslKeyOf(settings, NAME) !== undefined) {
    return { mechanisms: saslConfig(settings, NAME).mechanisms, acceptsCertificates: false };
  }

  const controllerNames = controllerListenerNames(settings);
  const isHidden = ({ name }: Endpoint): boolean => !advertisedListeners.some((each) => each.name === name);
  const isOnlyController = listeners.every(({ name }) => controllerNames.includes(name));
  // Include listeners that are not advertised, because any client that knows the port can still connect to them.
  const forClients = listeners
    .filter(({ name }) => isOnlyController || !controllerNames.includes(name))
    .toSorted((a, b) => Number(isHidden(a)) - Number(isHidden(b)));

  const saslListeners = forClients.filter(({ sasl }) => sasl !== undefined);
  // Prefer a listener other than the inter-broker listener, whose accounts belong to brokers and not to people.
  const chosen = saslListeners.find(({ name }) => name !== interBrokerListenerName) ?? saslListeners[0];
  if (chosen?.sasl !== undefined) return { mechanisms: chosen.sasl.mechanisms, acceptsCertificates: false };
  if (method === 'BASIC') return { mechanisms: SCRAM_USERS, acceptsCertificates: false };

  const demandCertificates = forClients.some(
    ({ name, securityProtocol }) => securityProtocol === 'SSL' && sslConfig(settings, name).clientAuth === 'required',
  );
  return demandCertificates ? { mechanisms: SCRAM_USERS, acceptsCertificates: true } : null;
}

function saslKeyOf({ originals }: Settings, listener: string): string | undefined {
  return [...originals.keys()].find((key) => key.startsWith(listenerPrefix(listener)) && key.includes('.sasl.'));
}
