import { ConfigResourceType } from '../../../protocol/constants.ts';
import { RunningParts } from '../../common/async/running-parts.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Reconfigurable } from '../config/reconfigurable.ts';
import type { AuditLog } from '../dispatch/audit-log.ts';
import { controllerDiskProblems, stallProblems } from '../health/disk-problems.ts';
import { quorumProblems } from '../health/quorum-problems.ts';
import { whyNotReady } from '../health/readiness.ts';
import { configResource } from '../metadata/image/image.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import { type NodeOptions, type OpenNode, openNode } from './open-node.ts';

/**
 * A controller-only node (`process.roles=controller`). It stores the metadata log and accepts connections from other
 * nodes. It hosts no topics, serves no clients, and is not listed as a broker in the metadata.
 */
export class ControllerNode {
  readonly #node: OpenNode;
  readonly #running: RunningParts;

  private constructor(node: OpenNode, running: RunningParts) {
    this.#node = node;
    this.#running = running;
  }

  /** Starts the node, and resolves once the quorum has a leader. Rejects in the same cases as `Broker.start`. */
  static start(options: NodeOptions): Promise<ControllerNode> {
    return RunningParts.start(options.logger, async (running) => {
      const node = await openNode(options, running);
      await followCertificates(node);
      return new ControllerNode(node, running);
    });
  }

  get boundListeners(): readonly BoundListener[] {
    return this.#node.boundListeners;
  }

  /** The source of SCRAM credentials and delegation tokens for authentication. */
  get credentials(): MetadataCredentialsOptions {
    return this.#node.credentials;
  }

  /** The authorizer, or null if ACLs are not enforced. */
  get authorizer(): Authorizer | null {
    return this.#node.parts.authorizer;
  }

  get audit(): Pick<AuditLog, 'refusedRoute'> | null {
    return this.#node.parts.audit;
  }

  get certificates(): Pick<CertificateExpiry, 'track'> {
    return this.#node.parts.certificates;
  }

  get executor(): Executor {
    return this.#node.ports.executor;
  }

  get sandbox(): Sandbox {
    return this.#node.ports.sandbox;
  }

  get timeBudget(): TimeBudget {
    return this.#node.parts.timeBudget;
  }

  get settings(): Settings {
    return this.#node.ports.view.current().settings;
  }

  /**
   * Subscribes `component` to config changes, and returns an unsubscribe function. A controller-only node never calls
   * `component.validateReconfiguration`.
   */
  addReconfigurable(component: Reconfigurable): () => void {
    return this.#node.reconfigurables.add(component);
  }

  /** Returns a named logger for use by code that is not part of the node itself. */
  loggerNamed(name: string): Logger {
    return this.#node.ports.loggers.named(name);
  }

  /** The node's Prometheus metrics. The first call enables request timing. */
  async metrics(): Promise<MetricFamily[]> {
    const { nodeMetrics } = await import('../metrics/broker-metrics.ts');
    const { parts, ports, stats, sockets, controllers, loopWatch } = this.#node;
    return nodeMetrics({
      ...parts,
      fs: ports.fs,
      diskStalls: ports.diskStalls,
      stats,
      sockets,
      limits: this.#node.ports.limits,
      logins: controllers.logins,
      slices: parts.timeBudget.slices(),
      loopHolds: loopWatch.holds,
    });
  }

  /**
   * Returns a message for each problem that threatens the controller's operation, including advice on how to fix it.
   */
  problems(): string[] {
    const { parts, ports } = this.#node;
    return [
      ...stallProblems(ports.diskStalls),
      ...quorumProblems(parts.metadata.quorum),
      ...controllerDiskProblems(ports.diskSpaces),
      ...parts.certificates.problems(),
      ...ports.limits.problems(),
    ];
  }

  /** Starts warning about event loop stalls. This is intended for processes that run nothing but this node. */
  watchEventLoop(): void {
    this.#node.loopWatch.start();
  }

  /** Why it is not safe to stop another node yet, or undefined if it is. */
  whyNotReady(): string | undefined {
    const { config, metadata } = this.#node.parts;
    return whyNotReady(config, metadata, this.#node.ports.diskStalls);
  }

  /** Shuts down gracefully: hands over leadership, flushes and closes everything. Idempotent. */
  stop(): Promise<void> {
    return this.#running.stop();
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
