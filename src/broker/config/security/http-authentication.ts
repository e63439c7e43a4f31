/**
 * Determines whether HTTP requires a login (`http.authentication.method`), which users may log in (those under
 * `listener.name.http.…`, or those of a SASL listener), and whether they also need a client certificate.
 */
import { scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { listenerPrefix } from '../../../common/config/listener-values.ts';
import type { Endpoint } from '../../../common/config/listeners.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { type SslConfig, sslConfig } from '../../../common/security/ssl-config.ts';
import type { ListenerConfig, Listeners } from '../listener-config.ts';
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
  /** The Kafka listener that requires client certificates. HTTPS verifies certificates in the same way. */
  readonly mtlsListener: MtlsListener | null;
  /** Whether the operator has stated that HTTP clients need no certificate, whatever `mtlsListener` requires. */
  readonly waivesCertificates: boolean;
}

/** How a Kafka listener verifies client certificates. */
interface MtlsListener extends Pick<SslConfig, 'truststore' | 'principalMappingRules'> {
  readonly name: string;
}

/** The SCRAM mechanisms, for which users are authenticated against the credentials stored in the cluster metadata. */
const SCRAM_USERS: HttpAuthentication['mechanisms'] = scramMechanisms.map(({ name }) => ({
  name,
  users: new Map(),
  maxReauthMs: 0,
}));

/**
 * Returns null if no login is required. If `http.authentication.method` is unset, a login is required whenever any
 * listener requires authentication, so that HTTP cannot bypass it. Throws `ConfigError`.
 * @param settings the static settings, which alone define the listeners' users and principal mapping rules
 * @param current the settings with dynamic configs applied, which TLS listeners follow
 */
export function httpAuthentication(
  settings: Settings,
  { listeners, advertisedListeners, interBrokerListenerName }: Listeners,
  current = settings,
): HttpAuthentication | null {
  const method = settings.text('http.authentication.method');
  if (method === 'NONE') return null;

  const misplaced = listeners.some(({ name }) => name === 'HTTPS') ? undefined : saslKeyOf(settings, TLS_LISTENER_NAME);
  if (misplaced !== undefined) {
    const key = misplaced.replace(listenerPrefix(TLS_LISTENER_NAME), listenerPrefix(NAME));
    throw new ConfigError(`${misplaced} has no effect: http:// and https:// share the same users. Use ${key}.`);
  }

  const controllerNames = controllerListenerNames(settings);
  const isHidden = ({ name }: Endpoint): boolean => !advertisedListeners.some((each) => each.name === name);
  const isOnlyController = listeners.every(({ name }) => controllerNames.includes(name));
  // Include listeners that are not advertised, because any client that knows the port can still connect to them.
  const forClients = listeners
    .filter(({ name }) => isOnlyController || !controllerNames.includes(name))
    .toSorted((a, b) => Number(isHidden(a)) - Number(isHidden(b)));

  const mutual = forClients.filter((listener) => requiresCertificates(current, listener));
  // Prefer listeners other than the inter-broker listener, whose accounts belong to brokers and not to people.
  const others = forClients.filter(({ name }) => name !== interBrokerListenerName);
  const preferred = others.length > 0 ? others : forClients;

  const ownUsers = saslKeyOf(settings, NAME) === undefined ? undefined : saslConfig(settings, NAME);
  const saslListener = [...preferred, ...forClients].find(({ sasl }) => sasl !== undefined);
  const users = ownUsers ?? saslListener?.sasl;
  const hasPasswords = users !== undefined || method === 'BASIC';
  if (!hasPasswords && mutual.length === 0) return null;

  // If clients can reach Kafka through a SASL listener, HTTP asks for as much as that listener does.
  const models = saslListener !== undefined && preferred.includes(saslListener) ? [saslListener] : preferred;
  // A listener's passwords always come with its certificate rule, also if it is the inter-broker listener.
  const passwordListeners = ownUsers === undefined && saslListener !== undefined ? [saslListener] : [];
  const model = [...passwordListeners, ...models].find((listener) => mutual.includes(listener));
  return {
    mechanisms: users?.mechanisms ?? SCRAM_USERS,
    acceptsCertificates: !hasPasswords,
    mtlsListener: model === undefined ? null : mtlsListener(model.name, settings, current),
    waivesCertificates: waivesCertificates(current),
  };
}

function requiresCertificates(settings: Settings, { name, securityProtocol }: ListenerConfig): boolean {
  if (!securityProtocol.endsWith('SSL')) return false;
  return sslConfig(settings, name, securityProtocol === 'SASL_SSL').clientAuth === 'required';
}

function waivesCertificates(settings: Settings): boolean {
  const isSet = settings.originals.has(`${listenerPrefix(TLS_LISTENER_NAME)}ssl.client.auth`);
  return isSet && sslConfig(settings, TLS_LISTENER_NAME).clientAuth !== 'required';
}

function mtlsListener(name: string, settings: Settings, current: Settings): MtlsListener {
  const { truststore } = sslConfig(current, name);
  const { principalMappingRules } = sslConfig(settings, name);
  return { name, truststore, principalMappingRules };
}

function saslKeyOf({ originals }: Settings, listener: string): string | undefined {
  return [...originals.keys()].find((key) => key.startsWith(listenerPrefix(listener)) && key.includes('.sasl.'));
}
