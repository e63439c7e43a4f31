import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { BrokerReports, ReportName } from '../../../protocol/samsa/broker-reports.ts';
import type { ScramMechanism } from '../../../protocol/sasl/scram.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import { RunningParts } from '../../common/async/running-parts.ts';
import type { Limits } from '../../common/metrics/limits.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { Diagnostics } from '../diagnostics/diagnostics.ts';
import type { LocalClientOptions } from '../dispatch/local-clients.ts';
import { dataSafetyProblems } from '../health/data-safety.ts';
import { brokerDiskProblems, stallProblems } from '../health/disk-problems.ts';
import { partitionProblems } from '../health/partition-faults.ts';
import { quorumProblems } from '../health/quorum-problems.ts';
import { strayProblems } from '../health/stray-logs.ts';
import { tierProblems } from '../health/tier-problems.ts';
import { unusableConfigProblems } from '../health/unusable-configs.ts';
import { resetMetadata, restoreLeaders } from '../metadata/control/reset-control.ts';
import type { Endpoint, MetadataImage } from '../metadata/image/image.ts';
import { type ScramCredential, scramKey } from '../metadata/image/scram-credentials.ts';
import { type Activity, watchActivity } from '../metrics/activity.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { IdempotencyTopic } from './facade.ts';
import { type BrokerOptions, type OpenBroker, openBroker } from './open-broker.ts';
import { RunningNode } from './running-node.ts';

export type { BrokerOptions };

/** A running broker. See `open-broker.ts` for the startup sequence. */
export class Broker extends RunningNode {
  /** The time that the broker took to become ready to serve requests, in milliseconds since `start` was called. */
  readonly readyMs: number;
  /** The advertised endpoints; the first is the default for clients. */
  readonly advertisedListeners: readonly Endpoint[];
  readonly clusterId: string;
  readonly quotas: Pick<Quotas, 'usage' | 'connectionThrottleMs'>;
  /** The partitions on this broker. */
  readonly replicas: ReplicaManager;
  readonly diagnostics: Pick<
    Diagnostics,
    'findings' | 'suspicions' | 'awaitedTopics' | 'clients' | 'fetchers' | 'schemaLookedUp' | 'reset'
  >;
  readonly idempotencyTopic: IdempotencyTopic;
  readonly limits: Limits;
  readonly #opened: OpenBroker;

  private constructor(opened: OpenBroker) {
    const { node, parts } = opened;
    super(node, opened.running, parts.authorizer);
    this.readyMs = opened.readyMs;
    this.limits = node.ports.limits;
    this.advertisedListeners = parts.advertisedListeners;
    this.clusterId = parts.metadata.clusterId;
    this.quotas = parts.quotas;
    this.replicas = parts.replicas;
    this.diagnostics = opened.diagnostics;
    this.idempotencyTopic = parts.idempotencyTopic;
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

  /** Runs `work` with a client that has the broker's own principal. */
  withClient<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    return this.#opened.parts.withClient(work);
  }

  scramCredential({ type }: ScramMechanism, user: string): ScramCredential | undefined {
    return this.credentials.image().scramCredentials.get(scramKey(type, user));
  }

  /** The partition logs, for a test's `compact()` and `reset()`. */
  get logs(): Pick<OpenBroker['parts']['logs'], 'get' | 'compactNow' | 'purgeDeleted'> {
    return this.#opened.parts.logs;
  }

  /** The stored value of a cluster-wide config. */
  clusterConfig(name: string): string | undefined {
    return this.credentials.image().configs(ConfigResourceType.BROKER, '').get(name);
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

  /** After a reset, gives recreated topics the leaders and epochs that they had in `before`. Needs the active controller. */
  async restoreLeaders(before: MetadataImage): Promise<void> {
    const { metadata } = this.#opened.parts;
    await metadata.controller.write((state) => restoreLeaders(state, before));
    await metadata.caughtUp();
  }

  /**
   * The offset of the last metadata record that has been applied to this broker's replicas, coordinators and configs.
   */
  get appliedMetadataOffset(): number {
    return this.#opened.parts.metadata.appliedImage().offset;
  }

  /** After a test has advanced the clock, waits for the retention checks and the timeouts that have become due. */
  async catchUp(): Promise<void> {
    const { logs, groups, transactions, shareStates } = this.#opened.parts;
    await Promise.all([logs, groups, transactions, shareStates].map((each) => each.catchUp()));
  }

  /** Describes work that was due at a time, and is still waiting for a partition's leader. */
  overdueWork(at: { readonly nowMs: number; readonly monotonicMs: number }): string | undefined {
    const { messageScheduler, transactions } = this.#opened.parts;
    const topic = messageScheduler.overdueTopic(at.nowMs);
    if (topic !== undefined) return `a delayed message has not been delivered to ${topic}`;
    const transactionalId = transactions.stillAborting(at.monotonicMs);
    return transactionalId === undefined ? undefined : `the transaction of ${transactionalId} has not been aborted`;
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

  async metrics(): Promise<MetricFamily[]> {
    const { brokerMetrics } = await import('../metrics/scrapes.ts');
    const { parts, apis, diagnostics } = this.#opened;
    const node = this.observed();
    return brokerMetrics({ ...node, ...parts, diagnostics, logins: [...node.logins, ...apis.logins] });
  }

  async clusterMetrics(): Promise<MetricFamily[]> {
    const { wholeClusterMetrics } = await import('../metrics/scrapes.ts');
    return wholeClusterMetrics(this.#opened.parts);
  }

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

  /** Returns the counters from which the broker's activity history is built. The first call enables request timing. */
  watchActivity(): Activity {
    return watchActivity(this.#opened.node.stats, this.replicas);
  }

  /** Publishes a report that other brokers can read with DescribeConfigs. */
  report<Name extends ReportName>(name: Name, read: () => BrokerReports[Name]): void {
    this.#opened.parts.reports.provide(name, read);
  }
}
