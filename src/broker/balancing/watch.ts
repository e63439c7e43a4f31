/** Loads automatic balancing lazily, so that it costs nothing on brokers where it is disabled. */

import type { RunningParts } from '../../common/async/running-parts.ts';
import type { Reconfigurables } from '../config/reconfigurable.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerPorts } from '../ports.ts';

/** Resolves once the balancer is running, or immediately if it is disabled. */
export async function watchAutoBalance(
  ports: BrokerPorts,
  metadata: MetadataNode,
  configs: Reconfigurables,
  running: RunningParts,
): Promise<void> {
  const stopping = new AbortController();
  running.add('automatic balancing', () => stopping.abort());
  ports.reports.provide('autoBalance', () => null);
  let isLoaded = false;
  const check = async (): Promise<void> => {
    const { samsaAutoBalance, samsaAutoBalanceMoves } = ports.view.current();
    // Reassignments and throttles from an earlier run must be cleaned up, even if balancing is now disabled.
    if (isLoaded || (!samsaAutoBalance && samsaAutoBalanceMoves === null)) return;
    isLoaded = true;
    const logger = ports.loggers.named('samsa.broker');
    try {
      const { AutoBalancer } = await import('./auto-balancer.ts');
      if (!stopping.signal.aborted) await new AutoBalancer(ports, metadata, logger, stopping.signal).start();
    } catch (err) {
      logger.error({ err }, 'failed to start automatic balancing');
    }
  };
  configs.add({ validateReconfiguration: async () => {}, reconfigure: () => void check() });
  await check();
}
