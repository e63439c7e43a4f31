import type { RunningParts } from '../../common/async/running-parts.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Reconfigurable } from '../config/reconfigurable.ts';
import type { AuditLog } from '../dispatch/audit-log.ts';
import { whyNotReady } from '../health/readiness.ts';
import type { ObservedNode } from '../metrics/observed-parts.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import type { OpenNode } from './open-node.ts';

/** What a running node offers in every role. */
export abstract class RunningNode {
  readonly boundListeners: readonly BoundListener[];
  /** The source of SCRAM credentials and delegation tokens for authentication. */
  readonly credentials: MetadataCredentialsOptions;
  /** The authorizer, or null if ACLs are not enforced. */
  readonly authorizer: Authorizer | null;
  readonly audit: Pick<AuditLog, 'refusedRoute'> | null;
  readonly certificates: Pick<CertificateExpiry, 'track'>;
  readonly timeBudget: TimeBudget;
  readonly executor: Executor;
  readonly sandbox: Sandbox;
  protected readonly node: OpenNode;
  readonly #running: RunningParts;

  protected constructor(node: OpenNode, running: RunningParts, authorizer = node.parts.authorizer) {
    this.boundListeners = node.boundListeners;
    this.credentials = node.credentials;
    this.authorizer = authorizer;
    this.audit = node.parts.audit;
    this.certificates = node.parts.certificates;
    this.timeBudget = node.ports.timeBudget;
    this.executor = node.ports.executor;
    this.sandbox = node.ports.sandbox;
    this.node = node;
    this.#running = running;
  }

  /** The node's Prometheus metrics. The first call enables request timing. */
  abstract metrics(): Promise<MetricFamily[]>;

  /** Problems that impair the node, each with advice on how to fix it. */
  abstract problems(): string[];

  get settings(): Settings {
    return this.node.ports.view.current().settings;
  }

  /**
   * Subscribes `component` to config changes, and returns an unsubscribe function. A controller-only node never calls
   * `component.validateReconfiguration`.
   */
  addReconfigurable(component: Reconfigurable): () => void {
    return this.node.reconfigurables.add(component);
  }

  /** A logger for code outside the node, with a level that can be changed at runtime. */
  loggerNamed(name: string): Logger {
    return this.node.ports.loggers.named(name);
  }

  /** Starts warning about event loop stalls. This is intended for processes that run nothing but this node. */
  watchEventLoop(): void {
    this.node.loopWatch.start();
  }

  /** Why it is not safe to stop another node yet, or undefined if it is. */
  whyNotReady(): string | undefined {
    const { config, metadata } = this.node.parts;
    return whyNotReady(config, metadata, this.node.ports.diskStalls);
  }

  /**
   * Shuts the node down gracefully: completes the requests it has accepted, hands over leadership, and flushes and
   * closes the logs. This method is idempotent.
   */
  stop(): Promise<void> {
    return this.#running.stop();
  }

  protected observed(): ObservedNode {
    const { parts, ports, stats, sockets, controllers, loopWatch } = this.node;
    const slices = ports.timeBudget.slices();
    return { ...ports, ...parts, stats, sockets, slices, logins: controllers.logins, loopHolds: loopWatch.holds };
  }
}
