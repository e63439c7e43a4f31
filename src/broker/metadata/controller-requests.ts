/** Request and response types for the methods in `controller.ts`. */
import type { KafkaError } from '../../../protocol/errors.ts';
import type { MissingHeadReport } from '../../../protocol/samsa/missing-heads.ts';
import type { QuotaEntity } from './image/client-quotas.ts';
import type { Endpoint, SupportedFeature } from './image/image.ts';
import type { LogEnd } from './log-ends.ts';

export interface CreatableTopic {
  readonly name: string;
  /** The number of partitions, or −1 to use the default. Must be −1 if `assignments` is given. */
  readonly numPartitions: number;
  /** The replication factor, or −1 to use the default. Must be −1 if `assignments` is given. */
  readonly replicationFactor: number;
  readonly assignments: readonly { readonly partitionIndex: number; readonly brokerIds: readonly number[] }[];
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

export interface CreatedTopic {
  readonly name: string;
  /** The ID of the new topic. This is the zero UUID if creation failed or the request was validate-only. */
  readonly topicId: string;
  readonly error: KafkaError | null;
  readonly numPartitions: number;
  readonly replicationFactor: number;
}

export type TopicReference = { readonly name: string } | { readonly topicId: string };

export interface DeletedTopic {
  /** The topic name. It is null if the request specified only a topic ID and no topic has that ID. */
  readonly name: string | null;
  readonly topicId: string;
  readonly error: KafkaError | null;
}

export interface CreatablePartitions {
  readonly name: string;
  /** The new total partition count. */
  readonly count: number;
  readonly assignments: readonly { readonly brokerIds: readonly number[] }[] | null;
}

export interface AlterConfigsResource {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly {
    readonly name: string;
    readonly configOperation: number;
    readonly value: string | null;
  }[];
}

export interface LegacyAlterConfigsResource {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

export interface AlteredConfigs {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly error: KafkaError | null;
}

export interface QuotaAlteration {
  readonly entity: QuotaEntity;
  /** A null `value` removes the quota. */
  readonly ops: readonly { readonly key: string; readonly value: number | null }[];
}

export interface AlteredQuotas {
  readonly entity: QuotaEntity;
  readonly error: KafkaError | null;
}

export interface ScramDeletion {
  readonly name: string;
  readonly mechanism: number;
}

export interface ScramUpsertion extends ScramDeletion {
  readonly iterations: number;
  readonly salt: Buffer;
  readonly saltedPassword: Buffer;
}

export interface ScramAlterations {
  readonly deletions: readonly ScramDeletion[];
  readonly upsertions: readonly ScramUpsertion[];
}

export interface AlteredScramUser {
  readonly user: string;
  readonly error: KafkaError | null;
}

export interface ProducerIdBlock {
  readonly first: number;
  readonly count: number;
}

export interface BrokerRegistrationRequest {
  readonly brokerId: number;
  readonly clusterId: string;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | null;
  readonly directories: readonly string[];
  readonly features: readonly SupportedFeature[];
  /**
   * The broker epoch from the broker's previous run, if that run ended in a clean shutdown or lost no writes. Otherwise
   * −1.
   */
  readonly previousBrokerEpoch: number;
}

export interface ControllerRegistrationRequest {
  readonly controllerId: number;
  readonly incarnationId: string;
  readonly zkMigrationReady: boolean;
  readonly endPoints: readonly Endpoint[];
  readonly features: readonly SupportedFeature[];
}

export interface BrokerHeartbeatRequest {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  /** The offset of the last metadata record that the broker has applied. */
  readonly currentMetadataOffset: number;
  readonly wantFence: boolean;
  readonly wantShutDown: boolean;
  /** IDs of the directories that failed since registration (KIP-858). */
  readonly offlineLogDirs: readonly string[];
  /** Directories that accept no new replicas (KIP-1066); null means no change. */
  readonly cordonedDirectories: readonly string[] | null;
  /** The IDs of the brokers that this broker replicates from but cannot reach (ADR 0034). */
  readonly unreachableBrokers?: readonly number[];
  /**
   * Where the broker's logs end, for partitions that have no leader. Undefined for a broker that never reports this,
   * such as an Apache Kafka broker.
   */
  readonly logEnds?: readonly LogEnd[] | undefined;
  readonly missingHeads?: readonly MissingHeadReport[] | undefined;
}

export interface BrokerHeartbeatReply {
  readonly isCaughtUp: boolean;
  readonly isFenced: boolean;
  readonly inControlledShutdown: boolean;
  readonly shouldShutDown: boolean;
}

export interface ReplicaAssignment {
  readonly topicId: string;
  readonly partition: number;
  readonly directoryId: string;
}

export interface AssignReplicasRequest {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  readonly assignments: readonly ReplicaAssignment[];
}

export interface AssignedReplica extends ReplicaAssignment {
  readonly error: KafkaError | null;
}
