import type { KafkaError } from '../../../protocol/errors.ts';
import type { BrokerReports } from '../../../protocol/samsa/broker-reports.ts';
import type { ApplicationFinding, ConnectedClient, TracePage } from '../../../protocol/samsa/diagnostics.ts';
import type { Rebalances } from '../../../protocol/samsa/rebalances.ts';
import type { DESCRIBE_LAG } from '../../../protocol/samsa/schema/describe-lag.ts';
import type { DESCRIBE_TRAFFIC } from '../../../protocol/samsa/schema/describe-traffic.ts';
import type { FIND_NEXT_RECORDS } from '../../../protocol/samsa/schema/find-next-records.ts';
import type { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import type { READ_METRIC_SHARE } from '../../../protocol/samsa/schema/read-metric-share.ts';
import type { BrokerTraceFilter, GroupFetcher } from '../../../protocol/samsa/schema/read-trace.ts';
import type { PUSH_TELEMETRY } from '../../../protocol/schema/72-push-telemetry.ts';
import type { Decoded, Encodable, ListenerType, Message } from '../../../protocol/schema/table.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
import type { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { ConfigEntry } from '../config/describe.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { ProducerConnections } from '../log/admission/producer-connections.ts';
import type { TransactionalWrites } from '../log/admission/transactional-writes.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { ControllerConfig } from '../metadata/controller-config.ts';
import type { CreatableTopic } from '../metadata/controller-requests.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { QuorumController } from '../metadata/quorum-controller.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { FetchSessionCache } from '../replication/fetch-session.ts';
import type { LogDirMoves } from '../replication/log-dir-moves.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { MessageScheduler } from '../scheduler/message-scheduler.ts';
import type { SchedulerClient } from '../scheduler/scheduler-client.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { SharePartitions } from '../share/share-partitions.ts';
import type { RequestContext } from './request-context.ts';
import type { clientDescription } from './shared/client-description.ts';

export interface ServedApi {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
  /**
   * Whether ApiVersions lists the API. `clientSoftware` is the client software name from the ApiVersions request
   * (KIP-511).
   */
  readonly isAdvertised?: ((broker: ControllerContext, clientSoftware: string) => boolean) | undefined;
}

export interface SupportedFeature {
  readonly name: string;
  readonly minVersion: number;
  readonly maxVersion: number;
}

/** The attributes of a client that client metrics subscriptions can match. */
export type ClientDescription = ReturnType<typeof clientDescription>;

/** The metrics subscription of one client instance. */
export interface InstanceSubscription {
  readonly clientInstanceId: string;
  readonly subscriptionId: number;
  readonly pushIntervalMs: number;
  /** The prefixes of the metric names that the client should push. `*` matches all metrics. */
  readonly metrics: readonly string[];
}

export type Push = Decoded<(typeof PUSH_TELEMETRY)[0]>;

export interface AutoCreation {
  readonly name: string;
  readonly error: KafkaError | null;
}

export interface TopicCreation {
  readonly deleted: {
    /** If the topic was deleted, schedules its creation and returns true. */
    createLater(name: string): boolean;
    /** Whether this broker has seen the deletion of a topic with this name, which may exist again. */
    includes(name: string): boolean;
  };
  isValidName(name: string): boolean;
  /**
   * Creates those of the topics that do not exist yet. Internal topics are created with their own settings instead of
   * the defaults.
   */
  createMissing(names: readonly string[]): Promise<readonly AutoCreation[]>;
  /** Resolves when the internal topic exists. If this broker is loading the key's partition, waits briefly for it. */
  ensureInternal(name: string, key?: string): Promise<void>;
}

/** A share group's position in a partition. Offset and lag are −1 while unknown. */
export interface SharePosition {
  readonly startOffset: number;
  readonly leaderEpoch: number;
  /** The number of records that are neither acknowledged nor archived. */
  readonly lag: number;
}

/**
 * Looks up a share group's position in each of the given partitions. Resolves with a position or an error for each one.
 */
export type SharePositions = (
  groupId: string,
  partitions: readonly TopicPartition[],
) => Promise<(SharePosition | KafkaError)[]>;

export interface FailedCreation {
  readonly name: string;
  readonly message: string;
}

/** Creates topics on behalf of a client, subject to that client's permissions. */
export interface ClientTopicCreation {
  /**
   * Starts creating the topics in the background. Returns the failures of earlier attempts, which are remembered for
   * `retryAfterMs`.
   */
  create(topics: readonly CreatableTopic[], context: RequestContext, retryAfterMs: number): FailedCreation[];
}

/** Changes to the dynamic configs that apply only to this broker. A null value deletes the config. */
export interface ListenerConfigChanges {
  readonly changes: ReadonlyMap<string, string | null>;
  /** Whether existing configs that do not appear in `changes` are removed. */
  readonly replacesAll: boolean;
}

/**
 * The components available to handlers on a controller listener, whose node may not run a broker. A handler translates
 * the request, calls one of these components and translates the result.
 */
export interface ControllerContext {
  readonly listenerType: ListenerType;
  /** The authorizer. It is null if `authorizer.class.name` is not set, in which case every operation is allowed. */
  readonly authorizer: Authorizer | null;
  /** The client quotas, or null when the node is handling a request from itself. */
  readonly quotas: Pick<Quotas, 'begin'> | null;
  /** The audit log (`AuditLog`), or null when the node is handling a request from itself. */
  readonly audit: {
    responded(
      api: { readonly request: Message },
      request: object,
      context: RequestContext,
      response: object | null,
      isChange: boolean,
    ): Generator<undefined, void>;
  } | null;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  /** The time budget for work that could block the event loop for more than half a millisecond. */
  readonly timeBudget: TimeBudget;
  /** The sandbox in which client-supplied regular expressions are evaluated. */
  readonly sandbox: Sandbox;
  readonly logger: Logger;
  readonly warnings: RepeatedWarnings;
  readonly loggers: Pick<LoggerLevels, 'has' | 'setLevel'>;
  /** The buffer pool used for large network frames and cached record batches. */
  readonly buffers: BufferPool;
  readonly controller: QuorumController;
  readonly quorum: KRaftNode;
  readonly clientMetrics: { readonly isConfigured: boolean };
  readonly servedApis: readonly ServedApi[];
  supportedFeatures(apiVersion: number): SupportedFeature[];
  /** The latest committed metadata. */
  image(): MetadataImage;
  /** Whether a host name or address can be resolved. */
  isKnownHost(host: string): Promise<boolean>;
  /**
   * Validates changes to listener configs. Rejects with a `KafkaError` if the changes would leave a listener unable to
   * use TLS.
   */
  checkListenerConfigs(changes: ListenerConfigChanges): Promise<void>;
  /** The rules this node uses to validate config changes. */
  readonly configRules: ControllerConfig;
  /** Returns the configs of a resource. Throws `KafkaError` if the resource or its type is unknown. */
  describeConfigs(resourceType: number, resourceName: string): ConfigEntry[];
  /** The configs of a new topic, for the CreateTopics response. */
  describeNewTopic(
    name: string,
    wanted: readonly { readonly name: string; readonly value: string | null }[],
    replicationFactor: number,
  ): ConfigEntry[];
  /** Handles the request inside an envelope. Throws `KafkaError` if the request is not forwardable. */
  dispatchForwarded(frame: Buffer, context: RequestContext): Promise<readonly MessagePart[]>;
}

/** The components needed to serve any request, regardless of its handler. */
export type ServingContext = Pick<
  ControllerContext,
  'listenerType' | 'authorizer' | 'quotas' | 'audit' | 'clock' | 'timeBudget' | 'buffers' | 'logger' | 'warnings'
>;

/** The components available to handlers on a broker listener. */
export interface BrokerContext extends ControllerContext {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly moves: Pick<LogDirMoves, 'begin'>;
  readonly losses: { accept(partition: { readonly topic: string; readonly partition: number }): Promise<void> };
  readonly coordinators: Pick<Coordinators, 'ofKeyType'>;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareStates: ShareCoordinator;
  readonly sharePositions: SharePositions;
  readonly messageScheduler: MessageScheduler;
  readonly schedulerClient: SchedulerClient;
  readonly transactionalWrites: TransactionalWrites;
  readonly producerConnections: ProducerConnections;
  readonly fetchSessions: FetchSessionCache;
  readonly fetchMemory: FetchMemory;
  readonly parked: ParkedRequests;
  readonly shares: SharePartitions;
  readonly queueRetention: { deletedJobs(queue: string, partition: Partition): number };
  readonly topics: TopicCreation;
  readonly clientTopics: ClientTopicCreation;
  /**
   * Manages client metrics subscriptions and receives the metrics that clients push (KIP-714). It is implemented by
   * `ClientMetrics`.
   */
  readonly clientMetrics: {
    readonly isConfigured: boolean;
    checkAdvertised(): void;
    readonly maxBytes: number;
    subscribe(clientInstanceId: string, client: ClientDescription): Promise<InstanceSubscription>;
    push(push: Push, client: ClientDescription): Promise<void>;
  };
  readonly reports: { read(names: readonly string[]): Partial<BrokerReports> };
  readonly diagnostics: {
    recentFindings(): Promise<readonly ApplicationFinding[]>;
    clients(): readonly ConnectedClient[];
    trace(filter: BrokerTraceFilter): TracePage;
    fetchers(groupId: string): readonly GroupFetcher[];
    explainRebalance(groupId: string, last: Rebalances['last']): Rebalances['last'];
    evidence(request: Decoded<(typeof READ_EVIDENCE)[0]>): Promise<Encodable<(typeof READ_EVIDENCE)[1]>>;
  };
  /** Implemented by `LagMonitor`. */
  readonly lag: {
    describe(
      groupIds: readonly string[],
      options: { isVisible(topic: string): boolean; readonly withPartitions: boolean; readonly withHistory: boolean },
    ): Promise<Decoded<(typeof DESCRIBE_LAG)[1]>['groups']>;
    offsetsAltered(groupId: string): void;
    readonly traffic: {
      describe(topic: string | null, isVisible: (topic: string) => boolean): Encodable<(typeof DESCRIBE_TRAFFIC)[1]>;
    };
    readonly nextRecords: {
      find(
        positions: readonly (TopicPartition & { offset: number })[],
      ): Promise<Decoded<(typeof FIND_NEXT_RECORDS)[1]>['records']>;
    };
  };
  metricShare(): Promise<Decoded<(typeof READ_METRIC_SHARE)[1]>['families']>;
  readonly producerIds: { next(): Promise<number> };
  /**
   * Forwards a client's request to the active controller. Resolves once the changes are visible on this broker. Rejects
   * with `KafkaError` if no controller responds.
   */
  forward<Req extends Message, Res extends Message>(
    api: readonly [Req, Res],
    request: Encodable<Req>,
    context: RequestContext,
  ): Promise<Decoded<Res>>;
}
