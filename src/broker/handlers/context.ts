import type { KafkaError } from '../../../protocol/errors.ts';
import type { Decoded, Encodable, ListenerType, Message } from '../../../protocol/schema/table.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { Scheduler } from '../../common/async/scheduler.ts';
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
import type { LogManager } from '../log/directories/log-manager.ts';
import type { Controller } from '../metadata/controller.ts';
import type { ControllerConfig } from '../metadata/controller-config.ts';
import type { CreatableTopic } from '../metadata/controller-requests.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { FetchSessionCache } from '../replication/fetch-session.ts';
import type { LogDirMoves } from '../replication/log-dir-moves.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { TransactionalWrites } from '../replication/transactions/transactional-writes.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { SharePartitions } from '../share/share-partitions.ts';
import type { RequestContext } from './request-context.ts';
import type { clientDescription } from './shared/client-description.ts';

/** A broker with its address for clients of one listener. */
export interface LiveBroker {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

export interface ServedApi {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
  /** Whether ApiVersions lists the API. `clientSoftware` is the name in the request (KIP-511). */
  readonly isAdvertised?: ((broker: ControllerContext, clientSoftware: string) => boolean) | undefined;
}

export interface SupportedFeature {
  readonly name: string;
  readonly minVersion: number;
  readonly maxVersion: number;
}

/** The attributes of a client that client metrics subscriptions can match. */
export type ClientDescription = ReturnType<typeof clientDescription>;

/** What a client instance must push. */
export interface InstanceSubscription {
  readonly clientInstanceId: string;
  readonly subscriptionId: number;
  readonly pushIntervalMs: number;
  /** Prefixes of names; `*` means all. */
  readonly metrics: readonly string[];
}

export interface Push {
  readonly clientInstanceId: string;
  readonly subscriptionId: number;
  readonly terminating: boolean;
  readonly compressionType: number;
  readonly metrics: Buffer;
}

/** The result for a topic that a client has mentioned: created or an error. */
export interface AutoCreation {
  readonly name: string;
  readonly error: KafkaError | null;
}

/** Creates topics automatically. */
export interface TopicCreation {
  isValidName(name: string): boolean;
  /** Creates missing topics. Internal ones get their own settings. */
  createMissing(names: readonly string[]): Promise<readonly AutoCreation[]>;
  /** Resolves when the internal topic exists and its coordinators are loaded. */
  ensureInternal(name: string): Promise<void>;
}

/** Where a share group is in a partition. Offset and lag are −1 while they are unknown. */
export interface SharePosition {
  readonly startOffset: number;
  readonly leaderEpoch: number;
  /** The number of records that are neither acknowledged nor archived. */
  readonly lag: number;
}

/** Resolves with a position or an error for each partition. */
export type SharePositions = (
  groupId: string,
  partitions: readonly TopicPartition[],
) => Promise<(SharePosition | KafkaError)[]>;

export interface FailedCreation {
  readonly name: string;
  readonly message: string;
}

/** Creates topics with the permissions of a client. */
export interface ClientTopicCreation {
  /** Starts the creations, and does not wait for them. Returns earlier failures, which are kept for `retryAfterMs`. */
  create(topics: readonly CreatableTopic[], context: RequestContext, retryAfterMs: number): FailedCreation[];
}

/** Changes to a broker's own configs; null removes one. */
export interface ListenerConfigChanges {
  readonly changes: ReadonlyMap<string, string | null>;
  /** Whether configs that are not named are removed. */
  readonly replacesAll: boolean;
}

/**
 * The parts that handlers may use on a controller listener, where there may be no broker. Handlers translate the
 * request, call one of these, and translate the result.
 */
export interface ControllerContext {
  /** The kind of listener that received the request. */
  readonly listenerType: ListenerType;
  /** Null if `authorizer.class.name` is unset, which means that everything is allowed. */
  readonly authorizer: Authorizer | null;
  /** Null for the node's own requests. */
  readonly quotas: Pick<Quotas, 'begin'> | null;
  /** See `AuditLog`. Null for the node's own requests. */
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
  /** For work that may take longer than half a millisecond. */
  readonly scheduler: Scheduler;
  /** For clients' regular expressions. */
  readonly sandbox: Sandbox;
  readonly logger: Logger;
  readonly warnings: RepeatedWarnings;
  /** The node's loggers by name. */
  readonly loggers: Pick<LoggerLevels, 'has' | 'setLevel'>;
  /** The pool for large frames and cached batches. */
  readonly buffers: BufferPool;
  readonly controller: Controller;
  readonly quorum: KRaftNode;
  readonly clientMetrics: { readonly isConfigured: boolean };
  readonly servedApis: readonly ServedApi[];
  supportedFeatures(apiVersion: number): SupportedFeature[];
  /** The latest committed metadata. */
  image(): MetadataImage;
  /** All brokers that are not fenced, with their address on that listener. */
  liveBrokers(listenerName: string): LiveBroker[];
  /** Whether a host name or address can be resolved. */
  isKnownHost(host: string): Promise<boolean>;
  /** Rejects with `KafkaError` if a listener cannot use TLS with the changed configs. */
  checkListenerConfigs(changes: ListenerConfigChanges): Promise<void>;
  /** How this node checks changes of configs. */
  readonly configRules: ControllerConfig;
  /** Throws `KafkaError` for an unknown resource or type. */
  describeConfigs(resourceType: number, resourceName: string): ConfigEntry[];
  /** What this broker reports about itself under these keys, which are no configs (ADR 0054). */
  describeReports(keys: readonly string[]): ConfigEntry[];
  /** The configs of a new topic, for the CreateTopics response. */
  describeNewTopic(
    name: string,
    wanted: readonly { readonly name: string; readonly value: string | null }[],
  ): ConfigEntry[];
  /** Answers a request inside an envelope. Throws `KafkaError` if it may not be forwarded. */
  dispatchForwarded(frame: Buffer, context: RequestContext): Promise<readonly MessagePart[]>;
}

/** The parts that serve every request, whatever its handler does. */
export type ServingContext = Pick<
  ControllerContext,
  'listenerType' | 'authorizer' | 'quotas' | 'audit' | 'scheduler' | 'buffers' | 'logger' | 'warnings'
>;

/** The parts that handlers may use on a broker listener. */
export interface BrokerContext extends ControllerContext {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly moves: Pick<LogDirMoves, 'begin'>;
  readonly coordinators: Pick<Coordinators, 'ofKeyType'>;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareStates: ShareCoordinator;
  readonly sharePositions: SharePositions;
  readonly transactionalWrites: TransactionalWrites;
  readonly fetchSessions: FetchSessionCache;
  readonly fetchMemory: FetchMemory;
  readonly parked: ParkedRequests;
  readonly shares: SharePartitions;
  readonly topics: TopicCreation;
  readonly clientTopics: ClientTopicCreation;
  /** See `ClientMetrics`. */
  readonly clientMetrics: {
    readonly isConfigured: boolean;
    readonly maxBytes: number;
    subscribe(clientInstanceId: string, client: ClientDescription): Promise<InstanceSubscription>;
    push(push: Push, client: ClientDescription): Promise<void>;
  };
  readonly producerIds: { next(): Promise<number> };
  /**
   * Sends a client's request to the active controller. When it resolves, the changes can be used on this broker.
   * Rejects with a `KafkaError` if no controller answers.
   */
  forward<Req extends Message, Res extends Message>(
    api: { readonly request: Req; readonly response: Res },
    request: Encodable<Req>,
    context: RequestContext,
  ): Promise<Decoded<Res>>;
}
