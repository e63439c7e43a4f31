/** Loads automatic balancing when it is turned on. Other brokers do not pay for it. */
import type { MetadataNode } from '../../metadata/metadata-node.ts';
import type { ConfigFollowers } from '../config/config-followers.ts';
import type { BrokerPorts } from '../ports.ts';
import type { RunningParts } from '../running-parts.ts';

/** Resolves when the balancer runs, or at once if it is off. */
export async function watchAutoBalance(
  ports: BrokerPorts,
  metadata: MetadataNode,
  configs: ConfigFollowers,
  running: RunningParts,
): Promise<void> {
  const stopping = new AbortController();
  running.add('automatic balancing', () => stopping.abort());
  ports.view.report('autoBalance', () => null);
  let isLoaded = false;
  const check = async (): Promise<void> => {
    const { samsaAutoBalance, samsaAutoBalanceMoves } = ports.view.current();
    // Moves and throttles of an earlier run must end, even if balancing is off now.
    if (isLoaded || (!samsaAutoBalance && samsaAutoBalanceMoves === null)) return;
    isLoaded = true;
    const logger = ports.loggers.named('samsa.broker');
    try {
      const { AutoBalancer } = await import('./auto-balancer.ts');
      if (!stopping.signal.aborted) await new AutoBalancer(ports, metadata, logger, stopping.signal).start();
    } catch (err) {
      logger.error({ err }, 'starting automatic balancing failed');
    }
  };
  configs.add({ check: async () => {}, altered: () => void check() });
  await check();
}
