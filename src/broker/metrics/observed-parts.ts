import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import type { Limits } from '../../common/metrics/limits.ts';
import type { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { RequestStats } from '../dispatch/request-stats.ts';
import type { AuthenticationCounts } from '../dispatch/sasl-listener.ts';
import type { LagMonitor } from '../lag/lag-monitor.ts';
import type { DiskStalls } from '../log/directories/disk-stalls.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { ExpiryClock } from '../log/expiry-clock.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { MirrorWatch } from '../mirroring/watch.ts';
import type { SocketServer } from '../network/server.ts';
import type { VerificationStats } from '../peers/transaction-checks.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { FetchSessionCache } from '../replication/fetch-session.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Scrub } from '../replication/scrub.ts';
import type { SegmentRepair } from '../replication/segment-repair.ts';
import type { MessageScheduler } from '../scheduler/message-scheduler.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { SharePartitions } from '../share/share-partitions.ts';
import type { Tier } from '../tier/tier.ts';
import type { ClientMetrics } from './client-metrics.ts';
import type { LoopHolds } from './loop-watch.ts';

/** The metric sources common to all nodes. */
export interface ObservedNode {
  readonly config: BrokerConfig;
  readonly fs: Pick<FileSystem, 'space'>;
  readonly diskStalls: Pick<DiskStalls, 'directories'>;
  /** Used to yield to the event loop while collecting metrics. */
  readonly slices: Slices;
  readonly stats: RequestStats;
  /** Event loop stalls, keyed by the API that caused them. Empty if the event loop is not monitored. */
  readonly loopHolds: ReadonlyMap<string, LoopHolds>;
  readonly sockets: Pick<SocketServer, 'connections' | 'queuedRequestBytes'>;
  /** Authentication counters of the SASL listeners. */
  readonly logins: readonly AuthenticationCounts[];
  readonly certificates: Pick<CertificateExpiry, 'all'>;
  readonly quotas: Pick<Quotas, 'usage'>;
  readonly limits: Limits;
  readonly metadata: MetadataNode;
}

/** The metric sources of a broker. */
export interface ObservedParts extends ObservedNode {
  readonly clock: Clock;
  /** Reports a forward jump of the system clock that data expiry is ignoring (ADR 0085). */
  readonly expiryClock: Pick<ExpiryClock, 'jump'>;
  /** Likely mistakes detected in client applications. */
  readonly diagnostics: { latestFindings(): readonly ApplicationFinding[] };
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  /** The background scan of segments for disk corruption (ADR 0087). */
  readonly scrub: Pick<Scrub, 'scrubbedBytes'>;
  readonly repair: SegmentRepair;
  readonly groups: GroupCoordinator;
  readonly lag: Pick<LagMonitor, 'measure'>;
  readonly transactions: Pick<TransactionCoordinator, 'summary'>;
  readonly shareStates: Pick<ShareCoordinator, 'summary'>;
  readonly messageScheduler: Pick<MessageScheduler, 'summary' | 'stats'>;
  /** The durations of the share coordinator's writes. */
  readonly shareWriteTimes: TimeHistogram;
  /** Transaction verification statistics, for Kafka's `AddPartitionsToTxnManager` metrics. */
  readonly verifications: VerificationStats;
  /** Delayed requests (Kafka's purgatory). */
  readonly parked: Pick<ParkedRequests, 'sizes'>;
  readonly shares: SharePartitions;
  /** The tiered storage component, or null if the broker has no remote storage. */
  readonly tier: Tier | null;
  readonly mirrorWatch: Pick<MirrorWatch, 'mirrors'>;
  readonly clientMetrics: Pick<ClientMetrics, 'samples'>;
  readonly fetchMemory: Pick<FetchMemory, 'heldBytes'>;
  readonly fetchSessions: Pick<FetchSessionCache, 'size'>;
}
