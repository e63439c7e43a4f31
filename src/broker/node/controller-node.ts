import { ConfigResourceType } from '../../../protocol/constants.ts';
import { RunningParts } from '../../common/async/running-parts.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import { controllerDiskProblems, stallProblems } from '../health/disk-problems.ts';
import { quorumProblems } from '../health/quorum-problems.ts';
import { configResource } from '../metadata/image/image.ts';
import { type NodeOptions, type OpenNode, openNode } from './open-node.ts';
import { RunningNode } from './running-node.ts';

/**
 * A controller-only node (`process.roles=controller`). It stores the metadata log and accepts connections from other
 * nodes. It hosts no topics, serves no clients, and is not listed as a broker in the metadata.
 */
export class ControllerNode extends RunningNode {
  /** Starts the node, and resolves once the quorum has a leader. Rejects in the same cases as `Broker.start`. */
  static start(options: NodeOptions): Promise<ControllerNode> {
    return RunningParts.start(options.logger, async (running) => {
      const node = await openNode(options, running);
      await followCertificates(node);
      return new ControllerNode(node, running);
    });
  }

  async metrics(): Promise<MetricFamily[]> {
    const { nodeMetrics } = await import('../metrics/scrapes.ts');
    return nodeMetrics(this.observed());
  }

  problems(): string[] {
    const { parts, ports } = this.node;
    return [
      ...stallProblems(ports.diskStalls),
      ...quorumProblems(parts.metadata.quorum),
      ...controllerDiskProblems(ports.diskSpaces),
      ...parts.certificates.problems(),
      ...ports.limits.problems(),
    ];
  }
}

/**
 * Watches for certificate changes made with `kafka-configs --bootstrap-controller … --entity-type brokers`, and uses
 * the new certificates for new connections.
 */
function followCertificates({ ports, parts, reconfigurables }: OpenNode): Promise<void> {
  return parts.metadata.addListener(async (_, { configs }) => {
    if (![...configs.keys()].some((key) => configResource(key).type === ConfigResourceType.BROKER)) return;
    reconfigurables.reconfigure(ports.view.current().settings);
  });
}
