/** Sets up TLS and SASL for the listeners, and determines their advertised addresses. */

import { SECURITY_PROTOCOLS } from '../../common/config/listeners.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { SaslListener, SaslListenersOptions } from '../dispatch/sasl-listener.ts';
import type { Endpoint } from '../metadata/image/image.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { ListenersTls } from '../security/listener-tls.ts';

/**
 * Loads the TLS configuration of the listeners. Returns null, without importing the TLS code, if no listener uses TLS.
 */
export async function listenersTls(
  config: BrokerConfig,
  clock: Clock,
  logger: Logger,
  expiry: CertificateExpiry,
  hasPeers: () => boolean,
): Promise<ListenersTls | null> {
  if (!config.listeners.some(({ securityProtocol }) => securityProtocol.endsWith('SSL'))) return null;
  const { ListenersTls } = await import('../security/listener-tls.ts');
  return ListenersTls.load(config, clock, logger, expiry, hasPeers);
}

/** Sets up the SASL listeners. Returns an empty map, without importing the SASL code, if no listener uses SASL. */
export async function openSaslListeners(options: SaslListenersOptions): Promise<ReadonlyMap<string, SaslListener>> {
  if (!options.listeners.some(({ sasl }) => sasl !== undefined)) return new Map();
  const { saslListeners } = await import('../dispatch/sasl-listener.ts');
  return saslListeners(options);
}

export function advertisedEndpoints(config: BrokerConfig, bound: readonly BoundListener[]): Endpoint[] {
  return config.advertisedListeners.map((listener) => registered(listener, config, bound));
}

/** The endpoints advertised to the other quorum nodes. */
export function controllerEndpoints(config: BrokerConfig, bound: readonly BoundListener[]): Endpoint[] {
  return config.controllerEndpoints.map((listener) => registered(listener, config, bound));
}

/** Converts a listener to the endpoint that is registered in the cluster metadata. */
function registered(
  listener: BrokerConfig['advertisedListeners'][number],
  { securityProtocols }: BrokerConfig,
  bound: readonly BoundListener[],
): Endpoint {
  const securityProtocol = SECURITY_PROTOCOLS.indexOf(securityProtocols.get(listener.name) ?? 'PLAINTEXT');
  return { ...withBoundPort(listener, bound), securityProtocol };
}

/** If the listener is configured with port 0, substitutes the port that it was actually bound to. */
function withBoundPort(
  { name, host, port }: { readonly name: string; readonly host: string; readonly port: number },
  bound: readonly BoundListener[],
) {
  return { name, host, port: port === 0 ? (bound.find((listener) => listener.name === name)?.port ?? 0) : port };
}
