import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { BrokerReports, ReportName } from '../../../protocol/samsa/broker-reports.ts';
import type { ScramMechanism } from '../../../protocol/sasl/scram.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import { RunningParts } from '../../common/async/running-parts.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Limits } from '../../common/metrics/limits.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Reconfigurable } from '../config/reconfigurable.ts';
import type { Diagnostics } from '../diagnostics/diagnostics.ts';
import type { AuditLog } from '../dispatch/audit-log.ts';
import type { LocalClientOptions } from '../dispatch/local-clients.ts';
import { dataSafetyProblems } from '../health/data-safety.ts';
import { brokerDiskProblems, stallProblems } from '../health/disk-problems.ts';
import { partitionProblems } from '../health/partition-faults.ts';
import { quorumProblems } from '../health/quorum-problems.ts';
import { whyNotReady } from '../health/readiness.ts';
import { strayProblems } from '../health/stray-logs.ts';
import { tierProblems } from '../health/tier-problems.ts';
import { unusableConfigProblems } from '../health/unusable-configs.ts';
import { resetMetadata, restoreLeaderEpochs } from '../metadata/control/reset-control.ts';
import type { Endpoint, MetadataImage } from '../metadata/image/image.ts';
import { type ScramCredential, scramKey } from '../metadata/image/scram-credentials.ts';
import { type Activity, watchActivity } from '../metrics/activity.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import type { IdempotencyTopic } from './facade.ts';
import { type BrokerOptions, type OpenBroker, openBroker } from './open-broker.ts';

export type { BrokerOptions };

/** A running broker. See `open-broker.ts` for the startup sequence. */
export class Broker {
  /** The time that the broker took to become ready to serve requests, in milliseconds since `start` was called. */
  readonly readyMs: number;
  readonly boundListeners: readonly BoundListener[];
  /** The advertised endpoints; the first is the default for clients. */
  readonly advertisedListeners: readonly Endpoint[];
  readonly clusterId: string;
  /** The source of SCRAM credentials and delegation tokens for authentication. */
  readonly credentials: MetadataCredentialsOptions;
  /** The authorizer, or null if ACLs are not enforced. */
  readonly authorizer: Authorizer | null;
  readonly audit: Pick<AuditLog, 'refusedRoute'> | null;
  readonly quotas: Pick<Quotas, 'usage' | 'connectionThrottleMs'>;
  readonly certificates: Pick<CertificateExpiry, 'track'>;
  /** The partitions on this broker. */
  readonly replicas: ReplicaManager;
  readonly diagnostics: Pick<Diagnostics, 'findings' | 'suspicions' | 'clients' | 'reset'>;
  readonly idempotencyTopic: IdempotencyTopic;
  readonly limits: Limits;
  readonly timeBudget: TimeBudget;
  readonly executor: Executor;
  readonly sandbox: Sandbox;
  readonly #opened: OpenBroker;

  private constructor(opened: OpenBroker) {
    const { node, parts } = opened;
    this.readyMs = opened.readyMs;
    this.limits = node.ports.limits;
    this.boundListeners = node.boundListeners;
    this.advertisedListeners = parts.advertisedListeners;
    this.clusterId = parts.metadata.clusterId;
    this.credentials = node.credentials;
    this.authorizer = parts.authorizer;
    this.audit = parts.audit;
    this.quotas = parts.quotas;
    this.certificates = parts.certificates;
    this.replicas = parts.replicas;
    this.diagnostics = opened.diagnostics;
    this.idempotencyTopic = parts.idempotencyTopic;
    this.timeBudget = parts.timeBudget;
    this.executor = node.ports.executor;
    this.sandbox = parts.sandbox;
    this.#opened = opened;
  }

  /**
   * Starts a broker. If startup fails, for example because a directory belongs to another cluster or a port is in use,
   * the promise rejects with an error that explains the problem.
   */
  static start(options: BrokerOptions): Promise<Broker> {
    return RunningParts.start(options.logger, async (running) => new Broker(await openBroker(options, running)));
  }

  /**
   * Opens an in-process client, whose requests are handled as if they had arrived over the network. The client is
   * closed when the broker stops, but code that opens many clients should close each one after use.
   */
  localClient(options: LocalClientOptions = {}): LocalClient {
    return this.#opened.localClients.open(options);
  }

  scramCredential({ type }: ScramMechanism, user: string): ScramCredential | undefined {
    return this.credentials.image().scramCredentials.get(scramKey(type, user));
  }

  /** The partition logs, for a test's `compact()`. */
  get logs(): Pick<OpenBroker['parts']['logs'], 'get' | 'compactNow'> {
    return this.#opened.parts.logs;
  }

  /** The stored value of a cluster-wide config. */
  clusterConfig(name: string): string | undefined {
    return this.credentials.image().configs(ConfigResourceType.BROKER, '').get(name);
  }

  /** A logger for code outside the broker, with a level that can be changed at runtime. */
  loggerNamed(name: string): Logger {
    return this.#opened.parts.loggers.named(name);
  }

  /**
   * Removes everything that clients have created since the directory was formatted: topics, groups and offsets,
   * configs, quotas, SCRAM users, ACLs, delegation tokens, log levels and pushed metrics. Connections and feature
   * levels are kept. Resolves with the names of the removed topics.
   */
  async reset(): Promise<string[]> {
    const { loggers, clientMetrics, metadata, quotas } = this.#opened.parts;
    loggers.reset();
    clientMetrics.reset();
    this.beforeReset();
    const topics = await metadata.controller.write((state, ports) => resetMetadata(state, ports.config));
    await metadata.caughtUp();
    quotas.reset();
    this.diagnostics.reset();
    this.#opened.localClients.throttles.clear();
    return topics;
  }

  /** In a cluster, call this on every broker before one of them is reset. See `DeletedTopics.beforeReset`. */
  beforeReset(): void {
    const { topics, metadata } = this.#opened.parts;
    topics.deleted.beforeReset(metadata.committedImage());
    this.credentials.revocations?.beforeReset(metadata.committedImage());
  }

  /** After a reset, raises the leader epochs of recreated topics to those in `before`. Needs the active controller. */
  async restoreLeaderEpochs(before: MetadataImage): Promise<void> {
    const { metadata } = this.#opened.parts;
    await metadata.controller.write((state) => restoreLeaderEpochs(state, before));
    await metadata.caughtUp();
  }

  /**
   * The offset of the last metadata record that has been applied to this broker's replicas, coordinators and configs.
   */
  get appliedMetadataOffset(): number {
    return this.#opened.parts.metadata.appliedImage().offset;
  }

  /** Resolves when the coordinators have loaded the partitions that this broker leads. Startup does not wait for it. */
  coordinatorsLoaded(): Promise<void> {
    return this.#opened.parts.coordinators.allLoaded();
  }

  /**
   * Sends a heartbeat to the controller immediately. Resolves to true if this broker can reach the leaders of all the
   * partitions that it replicates.
   */
  renewSession(): Promise<boolean> {
    return this.#opened.parts.life.renewSession();
  }

  /** Calls back whenever a partition or the metadata changes. Returns an unsubscribe function. */
  onChange(callback: () => void): () => void {
    this.#opened.parts.changeListeners.add(callback);
    return () => void this.#opened.parts.changeListeners.delete(callback);
  }

  get settings(): Settings {
    return this.#opened.parts.view.current().settings;
  }

  /** Notifies `component` of broker config changes. Returns an unsubscribe function. */
  addReconfigurable(component: Reconfigurable): () => void {
    return this.#opened.parts.reconfigurables.add(component);
  }

  /** The broker's Prometheus metrics. The first call enables request timing. */
  async metrics(): Promise<MetricFamily[]> {
    const { brokerMetrics } = await import('../metrics/broker-metrics.ts');
    const { node, parts, apis, diagnostics } = this.#opened;
    const { stats, sockets, controllers, loopWatch } = node;
    const logins = [...controllers.logins, ...apis.logins];
    return brokerMetrics({
      ...parts,
      fs: node.ports.fs,
      diskStalls: node.ports.diskStalls,
      limits: this.limits,
      stats,
      loopHolds: loopWatch.holds,
      sockets,
      logins,
      diagnostics,
      slices: this.timeBudget.slices(),
    });
  }

  /** Problems that impair the broker, each with advice on how to fix it. */
  problems(): string[] {
    const { node, parts } = this.#opened;
    return [
      ...stallProblems(node.ports.diskStalls),
      ...quorumProblems(node.parts.metadata.quorum),
      ...brokerDiskProblems(node.ports.diskSpaces, parts.logs),
      ...partitionProblems(parts),
      ...tierProblems(parts.tier, this.replicas),
      ...dataSafetyProblems(parts),
      ...strayProblems(parts.logs),
      ...parts.transactionWatch.problems(),
      ...node.parts.certificates.problems(),
      ...unusableConfigProblems(parts),
      ...this.limits.problems(),
    ];
  }

  /** Starts warning about event loop stalls. This is intended for processes that run nothing but this node. */
  watchEventLoop(): void {
    this.#opened.node.loopWatch.start();
  }

  /** Why it is not safe to stop another node yet, or undefined if it is. */
  whyNotReady(): string | undefined {
    const { config, metadata } = this.#opened.parts;
    return whyNotReady(config, metadata, this.#opened.node.ports.diskStalls);
  }

  /** Returns the counters from which the broker's activity history is built. The first call enables request timing. */
  watchActivity(): Activity {
    return watchActivity(this.#opened.node.stats, this.replicas);
  }

  /** Publishes a report that other brokers can read with DescribeConfigs. */
  report<Name extends ReportName>(name: Name, read: () => BrokerReports[Name]): void {
    this.#opened.parts.reports.provide(name, read);
  }

  /**
   * Shuts the broker down gracefully: completes the requests it has accepted, hands over partition leadership, and
   * flushes and closes the logs. This method is idempotent.
   */
  stop(): Promise<void> {
    return this.#opened.running.stop();
  }
}
