import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { withChanges } from '../../../common/collections/layered-map.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import { type ClientQuotas, quotaEntity, quotaKey, replayClientQuota } from './client-quotas.ts';
import {
  type BrokerRegistration,
  type Change,
  type Configs,
  type ControllerRegistration,
  configKey,
  type MetadataDelta,
  type MetadataImage,
  makeImage,
  type PartitionRegistration,
} from './image.ts';
import type { MetadataRecord, RecordOf } from './records.ts';
import { type ScramCredential, scramKey } from './scram-credentials.ts';
import { deriveSecurityRecords } from './security-records.ts';
import { TopicsBuilder } from './topics-builder.ts';

/** Values of the `fenced` field in BrokerRegistrationChangeRecord. */
export const Fencing = { UNFENCE: -1, NONE: 0, FENCE: 1 } as const;

/**
 * Applies metadata records to an image, producing the next image and a delta that describes the changes. This is the
 * only code that interprets the records; the controller and the broker both use it.
 */
export class ImageBuilder {
  readonly #from: MetadataImage;
  readonly #topics: TopicsBuilder;
  readonly #brokers: Changes<number, BrokerRegistration>;
  readonly #controllers: Changes<number, ControllerRegistration>;
  readonly #features: Changes<string, number>;
  readonly #configs: Changes<string, Configs>;
  /**
   * The maps in `#configs` that do not belong to a published image yet. They are modified in place, because copying a
   * map for every record would take quadratic time.
   */
  readonly #unpublishedConfigs = new Map<Configs | undefined, Map<string, string>>();
  readonly #clientQuotas: Changes<string, ClientQuotas>;
  readonly #scramCredentials: Changes<string, ScramCredential>;
  readonly #kept: Changes<string, MetadataRecord>;
  #nextProducerId: number;

  constructor(from: MetadataImage) {
    this.#from = from;
    this.#topics = new TopicsBuilder(from);
    this.#brokers = new Changes(from.brokers);
    this.#controllers = new Changes(from.controllers);
    this.#features = new Changes(from.features);
    this.#configs = new Changes(from.configsByResource);
    this.#clientQuotas = new Changes(from.clientQuotas);
    this.#scramCredentials = new Changes(from.scramCredentials);
    this.#kept = new Changes(from.kept);
    this.#nextProducerId = from.nextProducerId;
  }

  /** Whether a replayed record has added or changed the topic. */
  hasEdited(topicId: string): boolean {
    return this.#topics.hasEdited(topicId);
  }

  /** A partition as of the last replayed record. */
  partition(topicId: string, partition: number): PartitionRegistration | undefined {
    return this.#topics.partition(topicId, partition);
  }

  /** Applies a record. Throws if it is inconsistent with earlier records, which indicates a corrupt log or a bug. */
  replay(record: MetadataRecord): void {
    switch (record.type) {
      case 'TopicRecord':
        this.#topics.add(record.value.topicId, record.value.name);
        break;
      case 'PartitionRecord':
        this.#topics.addPartition(record.value);
        break;
      case 'PartitionChangeRecord':
        this.#topics.changePartition(record.value);
        break;
      case 'RemoveTopicRecord':
        this.#configs.delete(configKey(ConfigResourceType.TOPIC, this.#topics.remove(record.value.topicId)));
        break;
      case 'ClearElrRecord':
        this.#topics.clearElr(record.value.topicName);
        break;
      case 'ConfigRecord':
        this.#replayConfig(record);
        break;
      case 'RegisterBrokerRecord':
        this.#registerBroker(record);
        break;
      case 'UnregisterBrokerRecord':
        this.#brokers.delete(this.#brokerAt(record.value.brokerId, record.value.brokerEpoch, record.type).id);
        break;
      case 'BrokerRegistrationChangeRecord':
        this.#changeBroker(record);
        break;
      case 'FenceBrokerRecord':
        this.#setFenced(record.value.id, record.value.epoch, true, record.type);
        break;
      case 'UnfenceBrokerRecord':
        this.#setFenced(record.value.id, record.value.epoch, false, record.type);
        break;
      case 'RegisterControllerRecord':
        this.#registerController(record);
        break;
      case 'UnregisterControllerRecord':
        this.#controllers.delete(record.value.controllerId);
        break;
      case 'FeatureLevelRecord':
        this.setFeature(record.value.name, record.value.featureLevel);
        break;
      case 'ProducerIdsRecord':
        this.#nextProducerId = record.value.nextProducerId;
        break;
      case 'ClientQuotaRecord':
        this.#replayClientQuota(record);
        break;
      case 'UserScramCredentialRecord': {
        const { name, ...credential } = record.value;
        this.#scramCredentials.set(scramKey(credential.mechanism, name), { user: name, ...credential });
        break;
      }
      case 'RemoveUserScramCredentialRecord':
        this.#scramCredentials.delete(scramKey(record.value.mechanism, record.value.name));
        break;
      case 'AccessControlEntryRecord':
        this.#kept.set(keptKey('acl', record.value.id), record);
        break;
      case 'RemoveAccessControlEntryRecord':
        this.#kept.delete(keptKey('acl', record.value.id));
        break;
      case 'DelegationTokenRecord':
        this.#kept.set(keptKey('token', record.value.tokenId), record);
        break;
      case 'RemoveDelegationTokenRecord':
        this.#kept.delete(keptKey('token', record.value.tokenId));
        break;
      case 'ZkMigrationStateRecord':
        this.#kept.set('zk-migration', record);
        break;
      case 'NoOpRecord':
      case 'BeginTransactionRecord':
      case 'EndTransactionRecord':
      case 'AbortTransactionRecord':
        break;
    }
  }

  /** Sets a feature's level. A level of 0 removes the feature. */
  setFeature(name: string, level: number): void {
    if (level === 0) this.#features.delete(name);
    else this.#features.set(name, level);
  }

  /** The image at `offset`, and the changes since the image that this builder started with. */
  build(position: { readonly offset: number; readonly epoch: number; readonly controllerId: number }): {
    readonly image: MetadataImage;
    readonly delta: MetadataDelta;
  } {
    const from = this.#from;
    this.#unpublishedConfigs.clear();

    const { topicsByName, topicsById, changes } = this.#topics.build();
    const image = makeImage({
      ...position,
      clusterId: from.clusterId,
      topicsByName,
      topicsById,
      brokers: this.#brokers.result(),
      controllers: this.#controllers.result(),
      features: this.#features.result(),
      nextProducerId: this.#nextProducerId,
      configsByResource: this.#configs.result(),
      clientQuotas: this.#clientQuotas.result(),
      scramCredentials: this.#scramCredentials.result(),
      kept: this.#kept.result(),
    });

    const delta: MetadataDelta = {
      from,
      topics: changes,
      configs: this.#configs.changes(),
      brokers: this.#brokers.changes(),
      scramCredentials: this.#scramCredentials.changes(),
      kept: this.#kept.changes(),
    };
    deriveSecurityRecords(from.kept, image.kept, delta.kept.values());

    return { image, delta };
  }

  #replayConfig({ value }: RecordOf<'ConfigRecord'>): void {
    const key = configKey(value.resourceType, value.resourceName);
    const current = this.#configs.get(key);
    const configs = this.#unpublishedConfigs.get(current) ?? new Map(current);
    this.#unpublishedConfigs.set(configs, configs);
    if (value.value === null) configs.delete(value.name);
    else configs.set(value.name, value.value);
    if (configs.size === 0) this.#configs.delete(key);
    else this.#configs.set(key, configs);
  }

  #replayClientQuota(record: RecordOf<'ClientQuotaRecord'>): void {
    const key = quotaKey(quotaEntity(record.value.entity));
    const quotas = replayClientQuota(this.#clientQuotas.get(key), record);
    if (quotas === undefined) this.#clientQuotas.delete(key);
    else this.#clientQuotas.set(key, quotas);
  }

  #registerBroker({ value }: RecordOf<'RegisterBrokerRecord'>): void {
    this.#brokers.set(value.brokerId, {
      id: value.brokerId,
      epoch: value.brokerEpoch,
      incarnationId: value.incarnationId,
      endpoints: value.endPoints,
      features: value.features,
      rack: value.rack,
      fenced: value.fenced,
      inControlledShutdown: value.inControlledShutdown,
      directories: value.logDirs,
      cordonedDirectories: value.cordonedLogDirs,
    });
  }

  #changeBroker({ type, value }: RecordOf<'BrokerRegistrationChangeRecord'>): void {
    const broker = this.#brokerAt(value.brokerId, value.brokerEpoch, type);
    if (value.hasDroppedFormerLogs) this.#topics.forgetFormerReplica(broker.id);
    this.#brokers.set(broker.id, {
      ...broker,
      fenced: value.fenced === Fencing.NONE ? broker.fenced : value.fenced === Fencing.FENCE,
      inControlledShutdown: broker.inControlledShutdown || value.inControlledShutdown === 1,
      directories: value.logDirs.length === 0 ? broker.directories : value.logDirs,
      cordonedDirectories: value.cordonedLogDirs ?? broker.cordonedDirectories,
    });
  }

  #setFenced(id: number, epoch: number, fenced: boolean, type: string): void {
    this.#brokers.set(id, { ...this.#brokerAt(id, epoch, type), fenced });
  }

  #brokerAt(id: number, epoch: number, type: string): BrokerRegistration {
    const broker = this.#brokers.get(id);
    if (broker === undefined) throw new Error(`${type} for broker ${id}, which is not registered`);
    if (broker.epoch !== epoch) {
      throw new Error(`${type} for broker ${id} has epoch ${epoch}, expected ${broker.epoch}`);
    }
    return broker;
  }

  #registerController({ value }: RecordOf<'RegisterControllerRecord'>): void {
    this.#controllers.set(value.controllerId, {
      id: value.controllerId,
      incarnationId: value.incarnationId,
      endpoints: value.endPoints,
      features: value.features,
    });
  }
}

/** Tracks changes to a map without mutating it. */
class Changes<K, V> {
  readonly #from: ReadonlyMap<K, V>;
  /** The new value of each changed entry, or undefined if the entry was removed. */
  readonly #edited = new Map<K, V | undefined>();

  constructor(from: ReadonlyMap<K, V>) {
    this.#from = from;
  }

  get(key: K): V | undefined {
    return this.#edited.has(key) ? this.#edited.get(key) : this.#from.get(key);
  }

  set(key: K, value: V): void {
    this.#edited.set(key, value);
  }

  delete(key: K): void {
    if (this.get(key) !== undefined) this.#edited.set(key, undefined);
  }

  result(): ReadonlyMap<K, V> {
    return withChanges(this.#from, this.#edited);
  }

  changes(): ReadonlyMap<K, Change<V>> {
    const changes = new Map<K, Change<V>>();
    for (const [key, value] of this.#edited) {
      const before = this.#from.get(key) ?? null;
      const after = value ?? null;
      if (before !== after) changes.set(key, { before, after });
    }
    return changes;
  }
}

/** Computes the delta between two images. Used for newly added listeners and after loading a snapshot. */
export function deltaBetween(from: MetadataImage, to: MetadataImage): MetadataDelta {
  const topics = changesBetween(from.topicsById, to.topicsById);
  return {
    from,
    topics: new Map(
      Array.from(topics, ([id, { before, after }]) => [
        id,
        {
          before,
          after,
          partitions: changesBetween(before?.partitions ?? NO_PARTITIONS, after?.partitions ?? NO_PARTITIONS),
        },
      ]),
    ),
    configs: changesBetween(from.configsByResource, to.configsByResource),
    brokers: changesBetween(from.brokers, to.brokers),
    scramCredentials: changesBetween(from.scramCredentials, to.scramCredentials),
    kept: changesBetween(from.kept, to.kept),
  };
}

const NO_PARTITIONS: ReadonlyMap<number, PartitionRegistration> = new Map();

function changesBetween<K, V>(from: ReadonlyMap<K, V>, to: ReadonlyMap<K, V>): ReadonlyMap<K, Change<V>> {
  const changes = new Map<K, Change<V>>();
  for (const [key, before] of from) if (!to.has(key)) changes.set(key, { before, after: null });
  for (const [key, after] of to) {
    const before = from.get(key) ?? null;
    if (before !== after) changes.set(key, { before, after });
  }
  return changes;
}

/** The key of a record that the image stores without interpreting it. */
function keptKey(kind: 'acl' | 'token', id: string): string {
  return textKey(`${kind}:${JSON.stringify([id])}`);
}
