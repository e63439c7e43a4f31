/**
 * The cluster's metadata at a committed offset. Images are immutable. Consecutive images share everything that did not
 * change, and `MetadataDelta` contains the changes.
 */
import { LeaderRecoveryState } from '../../../../protocol/constants.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import { checkStoredConfigs } from '../../config/stored-configs.ts';
import type { ClientQuotas } from './client-quotas.ts';
import type { MetadataRecord } from './records.ts';
import type { ScramCredential } from './scram-credentials.ts';

/**
 * Reserved directory IDs. MIGRATING: the replica predates directory IDs. UNASSIGNED: it has no directory yet. LOST: its
 * directory is offline.
 */
export const DirectoryId = {
  MIGRATING: ZERO_UUID,
  UNASSIGNED: 'AAAAAAAAAAAAAAAAAAAAAQ',
  LOST: 'AAAAAAAAAAAAAAAAAAAAAg',
} as const;

export interface PartitionRegistration {
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  /** The broker ID of the leader, or `NO_LEADER` if the partition is offline. */
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  /** The ID of the log directory that holds each replica, in the same order as `replicas`. */
  readonly directories: readonly string[];
  /**
   * The leader recovery state: 0 if the leader has recovered, or 1 if it is still recovering from an unclean election.
   */
  readonly leaderRecoveryState: number;
  /** Eligible leader replicas (KIP-966). */
  readonly elr: readonly number[];
  readonly lastKnownElr: readonly number[];
  /** The brokers that the partition was reassigned away from, and that may still have its log (ADR 0004). */
  readonly formerReplicas: readonly number[];
  /** The last leader epoch whose leader may have lacked committed records when it was elected, or −1 (ADR 0345). */
  readonly lossEpoch: number;
}

export interface TopicImage {
  readonly name: string;
  readonly id: string;
  /** The topic's partitions, keyed by partition index. Indexes start at 0 and have no gaps. */
  readonly partitions: ReadonlyMap<number, PartitionRegistration>;
}

export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /**
   * Kafka's numeric ID for the security protocol: 0 for PLAINTEXT, 1 for SSL, 2 for SASL_PLAINTEXT and 3 for SASL_SSL.
   */
  readonly securityProtocol: number;
}

export interface SupportedFeature {
  readonly name: string;
  readonly minSupportedVersion: number;
  readonly maxSupportedVersion: number;
}

export interface BrokerRegistration {
  readonly id: number;
  /** The broker epoch, which is the offset of the broker's RegisterBrokerRecord. */
  readonly epoch: number;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  readonly features: readonly SupportedFeature[];
  readonly rack: string | null;
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  readonly directories: readonly string[];
  /** Null until the broker has reported its cordoned directories. */
  readonly cordonedDirectories: readonly string[] | null;
}

/**
 * Whether a broker's directory is online (KIP-858). If the broker registered before metadata.version supported
 * directory IDs, all directories count as online.
 */
export function isOnlineDirectory(broker: Pick<BrokerRegistration, 'directories'>, directory: string): boolean {
  if (directory === DirectoryId.UNASSIGNED || directory === DirectoryId.MIGRATING) return true;
  if (directory === DirectoryId.LOST) return false;
  return broker.directories.length === 0 || broker.directories.includes(directory);
}

/** Whether the directory that holds a broker's replica is online. */
export function hasOnlineDirectory(
  broker: Pick<BrokerRegistration, 'id' | 'directories'>,
  { replicas, directories }: PartitionRegistration,
): boolean {
  const directory = directories[replicas.indexOf(broker.id)];
  return directory === undefined || isOnlineDirectory(broker, directory);
}

/** Whether a broker has an uncordoned directory for new replicas (KIP-1066). */
export function hasOpenDirectory({ directories, cordonedDirectories }: BrokerRegistration): boolean {
  return directories.length === 0 || directories.some((id) => cordonedDirectories?.includes(id) !== true);
}

export function findPartition(
  { topicsByName }: MetadataImage,
  { topic, partition }: TopicPartition,
): PartitionRegistration | undefined {
  return topicsByName.get(topic)?.partitions.get(partition);
}

/** Whether the leader has just won an unclean election, and may lack records that another replica has. */
export function isUncleanlyElected({ leaderRecoveryState, replicas }: PartitionRegistration): boolean {
  return leaderRecoveryState === LeaderRecoveryState.RECOVERING && replicas.length > 1;
}

/** Whether clients see a replica as offline: its broker is fenced or gone, or its directory failed. */
export function isReplicaOffline(image: MetadataImage, partition: PartitionRegistration, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId);
  return broker === undefined || broker.fenced || !hasOnlineDirectory(broker, partition);
}

export interface ControllerRegistration {
  readonly id: number;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  readonly features: readonly SupportedFeature[];
}

/** The configs that have been explicitly set on a resource, keyed by config name. */
export type Configs = ReadonlyMap<string, string>;

export interface MetadataImage {
  /** The offset of the last record included in this image, or −1 if the image is empty. */
  readonly offset: number;
  /** The leader epoch of the record at `offset`. */
  readonly epoch: number;
  readonly clusterId: string;
  /** The quorum's leader when the image was created; −1 if unknown. */
  readonly controllerId: number;
  readonly topicsByName: ReadonlyMap<string, TopicImage>;
  readonly topicsById: ReadonlyMap<string, TopicImage>;
  readonly brokers: ReadonlyMap<number, BrokerRegistration>;
  readonly controllers: ReadonlyMap<number, ControllerRegistration>;
  /** Finalized feature levels, including `metadata.version` and `kraft.version`. */
  readonly features: ReadonlyMap<string, number>;
  /** The first producer ID that is not in any allocated block. */
  readonly nextProducerId: number;
  /**
   * The dynamic configs of each resource as they are stored, including unusable ones, keyed by `configKey`. Resources
   * without configs have no entry.
   */
  readonly configsByResource: ReadonlyMap<string, Configs>;
  /** The quotas of each client entity, keyed by `quotaKey`. Entities without quotas have no entry. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuotas>;
  /** Keyed by `scramKey`. */
  readonly scramCredentials: ReadonlyMap<string, ScramCredential>;
  /**
   * Records that the image stores without interpreting them, such as ACLs and delegation tokens. Only the latest record
   * for each key is kept.
   */
  readonly kept: ReadonlyMap<string, MetadataRecord>;
  /**
   * Returns the usable dynamic configs of a resource, which may be empty: every value is valid for its key. To get the
   * cluster-wide broker defaults, pass an empty string as the name.
   */
  configs(resourceType: number, name: string): Configs;
}

export function configKey(resourceType: number, name: string): string {
  return `${resourceType}:${name}`;
}

export function configResource(key: string): { readonly type: number; readonly name: string } {
  const colon = key.indexOf(':');
  return { type: Number(key.slice(0, colon)), name: key.slice(colon + 1) };
}

const NO_CONFIGS: Configs = new Map();

export type ImageFields = Omit<MetadataImage, 'configs'>;

export function makeImage(fields: ImageFields): MetadataImage {
  return {
    ...fields,
    configs: (resourceType, name) =>
      checkStoredConfigs(resourceType, name, storedConfigs(fields, resourceType, name)).usable,
  };
}

/** Returns the configs of a resource as they are stored. To apply them, use `MetadataImage.configs` instead. */
export function storedConfigs({ configsByResource }: ImageFields, resourceType: number, name: string): Configs {
  return configsByResource.get(configKey(resourceType, name)) ?? NO_CONFIGS;
}

export function emptyImage(clusterId: string): MetadataImage {
  return makeImage({
    offset: -1,
    epoch: 0,
    clusterId,
    controllerId: -1,
    topicsByName: new Map(),
    topicsById: new Map(),
    brokers: new Map(),
    controllers: new Map(),
    features: new Map(),
    nextProducerId: 0,
    configsByResource: new Map(),
    clientQuotas: new Map(),
    scramCredentials: new Map(),
    kept: new Map(),
  });
}

/**
 * The value of an entry before and after a change. `before` is null if the entry was added, and `after` is null if it
 * was removed.
 */
export interface Change<T> {
  readonly before: T | null;
  readonly after: T | null;
}

export interface TopicChange extends Change<TopicImage> {
  /** The added, changed and removed partitions. */
  readonly partitions: ReadonlyMap<number, Change<PartitionRegistration>>;
}

/** The changes between two images. A topic that was deleted and recreated counts as two changes. */
export interface MetadataDelta {
  readonly from: MetadataImage;
  /** The changed topics, keyed by topic ID. */
  readonly topics: ReadonlyMap<string, TopicChange>;
  /** The changed configs of each resource, keyed by `configKey`. */
  readonly configs: ReadonlyMap<string, Change<Configs>>;
  readonly brokers: ReadonlyMap<number, Change<BrokerRegistration>>;
  /** Keyed by `scramKey`. */
  readonly scramCredentials: ReadonlyMap<string, Change<ScramCredential>>;
  readonly kept: ReadonlyMap<string, Change<MetadataRecord>>;
}

/**
 * A callback that receives each new metadata image. Listeners are called in the order in which they were registered,
 * and each one is called only after the previous listener's promise has settled.
 */
export type ImageListener = (image: MetadataImage, delta: MetadataDelta) => void | Promise<void>;
