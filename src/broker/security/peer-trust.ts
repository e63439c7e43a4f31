/** Checks that other nodes would accept a renewed certificate, assuming that they are configured alike (ADR 0220). */
import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { ClientTls } from '../../common/platform/network/network.ts';
import type { ListenerTls } from '../../common/platform/network/tls-front.ts';
import { trialHandshake } from '../../common/platform/network/trial-handshake.ts';
import { sslConfig } from '../../common/security/ssl-config.ts';
import type { BrokerConfig } from '../config/broker-config.ts';

/** Rejects with `ConfigError` if a handshake between nodes works with `current`, but would fail with `next`. */
export async function checkPeersAccept<Tls extends ListenerTls | ClientTls>(
  config: BrokerConfig,
  settings: Settings,
  listener: string,
  current: Tls,
  next: Tls,
): Promise<void> {
  const isForNodes = [config.interBrokerListenerName, ...config.controllerListenerNames].includes(listener);
  if (!isForNodes || current.cert === undefined || JSON.stringify(current) === JSON.stringify(next)) return;

  const { clientAuth, truststore } = sslConfig(settings, listener, config.securityProtocols.get(listener) !== 'SSL');
  const isInUse = { server: config.listeners.some(({ name }) => name === listener), client: clientAuth !== 'none' };
  const before = await trialHandshake(current);
  const after = await trialHandshake(next);

  // Other nodes may still have certificates like the current one. That does not hold if a dynamic config overrides the
  // truststore, because a restarted node begins with its static configs, which may predate a CA rotation.
  const isStatic = JSON.stringify(truststore) === JSON.stringify(sslConfig(config.settings, listener).truststore);
  const mixed = isStatic ? await trialHandshake(current, next) : after;

  for (const role of ['server', 'client'] as const) {
    if (!isInUse[role] || before[role] !== undefined) continue;
    if (after[role] !== undefined) {
      const needs = `It needs the ${role}Auth usage, and a CA that is in the truststore`;
      throw new ConfigError(`Other nodes would reject the new certificate (${after[role]}). ${needs}.`);
    }
    if (mixed[role] !== undefined) {
      const advice =
        'Put both CAs in the truststore until all nodes have loaded new certificates, or restart all nodes at once';
      throw new ConfigError(`The new truststore rejects the current certificate (${mixed[role]}). ${advice}.`);
    }
  }
}
