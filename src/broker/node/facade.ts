/**
 * The node's interface for `src/services`, and the only broker module that services may import. Services read and write
 * data through `localClient()`, so the same ACLs, quotas and validation apply as for Kafka clients. Add members only
 * for what the Kafka protocol cannot provide. Implemented by `create-facade.ts`.
 */
import type { BrokerReports, ReportName } from '../../../protocol/samsa/broker-reports.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Windows } from '../../common/collections/sampled-rate.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Limits } from '../../common/metrics/limits.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ConnectionLimits } from '../../common/net/limits.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Principal } from '../../common/security/principal.ts';
import type { HttpLogins } from '../../common/security/sasl-mechanism.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Reconfigurable } from '../config/reconfigurable.ts';
import type { HttpAuthentication } from '../config/security/http-authentication.ts';
import type { LocalClientOptions } from '../dispatch/local-clients.ts';
import type { Endpoint } from '../metadata/image/image.ts';
import type { Activity } from '../metrics/activity.ts';
import type { InternalPartition, StoredInternalRecord } from '../peers/internal-partition.ts';
import type { Requester } from '../security/authorizer.ts';
import type { QuotaUsage } from '../security/quotas/budget.ts';

/**
 * The startup configuration that services read: all `http.*` and `schema.registry.*` keys, and a few others. It omits
 * the authentication requirements, because dynamic configs can change them.
 */
export type ServiceConfig = Pick<
  BrokerConfig,
  | Exclude<Extract<keyof BrokerConfig, `http${string}` | `schemaRegistry${string}`>, 'httpAuthentication'>
  | 'nodeId'
  | 'roles'
  | 'advertisedListeners'
  | 'authorizerClassName'
  | 'accessControlAllowOrigin'
  | 'connectionsMaxIdleMs'
  | 'connectionFailedAuthenticationDelayMs'
  | 'groupMinSessionTimeoutMs'
  | 'groupMaxSessionTimeoutMs'
>;

/** The interface that every node provides to services, including controller-only nodes. */
export interface NodeFacade {
  readonly timeBudget: TimeBudget;
  readonly executor: Executor;
  readonly sandbox: Sandbox;

  /** The current settings, including dynamic changes. */
  settings(): Settings;
  /** Notifies `component` of dynamic config changes. Returns a function that unsubscribes it. */
  addReconfigurable(component: Reconfigurable): () => void;

  metrics(): Promise<MetricFamily[]>;
  /**
   * Returns a message for each problem that is degrading the node, including how to fix it. The list is empty if the
   * node is healthy.
   */
  problems(): string[];
  /** Why it is not safe to stop another node yet, or undefined if it is. */
  whyNotReady(): string | undefined;

  /** What HTTP clients must present under `settings`, by default the current ones. Null if they need nothing. */
  httpAuthentication(settings?: Settings): HttpAuthentication | null;
  /** Returns one authenticator for each HTTP authentication scheme. */
  httpLogins(
    required: HttpAuthentication,
    ports: { readonly clock: Clock; readonly logger: Logger; readonly stopping: AbortSignal },
  ): HttpLogins[];
  /**
   * Checks whether the ACLs allow an operation. If they do not, the denial is written to the audit log together with
   * `route`, for example `GET /metrics`.
   */
  authorize(route: string, requester: Requester, operation: number, resourceType: number, name: string): boolean;
  /** Whether the principal's ACLs are the same at both hosts. Always true if ACLs are not enforced. */
  hasSameAcls(principal: Principal, host: string, otherHost: string): boolean;
  /** Starts monitoring a listener's certificate, so that the node warns before it expires. */
  trackCertificate(listener: string, pem: string): void;

  readonly quotaWindows: Windows;
  connectionLimits(settings: Settings): ConnectionLimits;
  /**
   * Records a new connection from `ip`, and returns the time for which to throttle it. The time is positive only if the
   * `connection_creation_rate` quota is exceeded.
   */
  connectionThrottleMs(ip: string): number;
}

/** The interface of a node with the broker role. */
export interface BrokerFacade extends NodeFacade {
  readonly clusterId: string;
  readonly advertisedListeners: readonly Endpoint[];

  /** Opens an in-process Kafka client. The caller must close it. */
  localClient(options: LocalClientOptions): LocalClient;
  /** The topic with the idempotency keys of HTTP requests, which is closed to clients. */
  readonly idempotencyTopic: IdempotencyTopic;
  /** kafka_exporter's metrics for the whole cluster. */
  clusterMetrics(): Promise<MetricFamily[]>;
  /**
   * Aborts the open transactions whose IDs match, with the broker's own authority. Rejects if a coordinator stays
   * unavailable, or ACLs forbid it.
   */
  abortTransactions(isAbandoned: (transactionalId: string) => boolean): Promise<void>;
  quotaUsage(): readonly QuotaUsage[];
  /** Traffic counters and request latencies. The first call enables request timing. */
  watchActivity(): Activity;
  /** Publishes a report that DescribeBrokerStatus returns. */
  report<Name extends ReportName>(name: Name, read: () => BrokerReports[Name]): void;
  /** Reports the usage of a limit in the metrics and in health checks. */
  readonly watchLimit: Limits['watch'];
  /** Reports a client's lookup of a schema by its ID, because a failed one explains why a consumer is stuck. */
  schemaLookedUp(schemaId: number, isFound: boolean): void;
  /** The feature levels of a Kafka release. Throws if the release is unknown. */
  levelsOfRelease(release: string): Map<string, number>;
}

export interface IdempotencyTopic {
  /** The topic's `retention.ms`, where −1 means no limit. */
  retentionMs(): number;
  createIfMissing(): Promise<void>;
  /** Returns a new reader and writer of the topic's one partition. */
  open(reset: () => void, apply: (record: StoredInternalRecord) => void): InternalPartition<void>;
}

export type { Activity, HttpAuthentication, InternalPartition, QuotaUsage, StoredInternalRecord };
