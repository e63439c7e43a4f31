import { KafkaError } from '../../../protocol/errors.ts';
import type { PartitionId, TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { REMOTE_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import type { TopicImage } from '../metadata/image/image.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import {
  decodeRemoteRecord,
  encodeRemoteRecord,
  metadataPartition,
  type RemoteRecord,
  type RemoteSegment,
  type SegmentId,
  type SegmentState,
} from './metadata/records.ts';
import { RemoteMetadata } from './metadata/remote-metadata.ts';
import type { RemoteSegments } from './metadata/remote-segments.ts';

interface StoredRecord {
  readonly offset: number;
  readonly value: Buffer | null;
}

/** What this uses of `InternalPartition`, which belongs to a higher layer and documents these members. */
interface Followed {
  readonly state: RemoteMetadata | undefined;
  append(records: readonly { key: null; value: Buffer }[]): Promise<unknown>;
  catchUp(): Promise<void>;
}

export interface MetadataTopicPorts extends ImagePorts {
  readonly openPartition: (
    index: number,
    reset: () => RemoteMetadata,
    apply: (record: StoredRecord, state: RemoteMetadata) => void,
  ) => Followed;
  /** Creates the topic, and resolves when it appears in the metadata image. */
  readonly createTopic: () => Promise<void>;
}

/**
 * Writes to and reads from `__remote_log_metadata`. Each partition is read on demand, up to its current end. A write
 * changes the in-memory state only once it has been read back from the topic, so all brokers see the same state
 * transitions in the same order.
 */
export class MetadataTopic {
  readonly #ports: MetadataTopicPorts;
  readonly #sorted = new WeakMap<RemoteSegments, readonly RemoteSegment[]>();
  readonly #followed = new Map<number, Followed>();

  constructor(ports: MetadataTopicPorts) {
    this.#ports = ports;
  }

  /**
   * Returns a partition's remote segments, whatever their state, sorted by start offset. The same array is returned
   * until one of the segments changes.
   */
  segmentsOf(partition: TopicIdPartition): readonly RemoteSegment[] {
    const segments = this.#stateOf(partition)?.of(partition);
    if (segments === undefined) return NO_SEGMENTS;
    return getOrInsert(this.#sorted, segments, () => segments.all());
  }

  /** The current metadata of a segment. Undefined before its copy has started, and after its deletion. */
  find(segment: SegmentId): RemoteSegment | undefined {
    return this.#stateOf(segment)?.of(segment)?.get(segment.id);
  }

  /** Whether a partition's remote metadata has been fully read at least once since the broker started. */
  isLoaded(partition: TopicIdPartition): boolean {
    return this.#stateOf(partition) !== undefined;
  }

  /**
   * Reads all of a partition's metadata records that were committed before the call. Creates the topic if it is
   * missing.
   */
  async catchUp(partition: TopicIdPartition): Promise<void> {
    if (this.#topic === undefined) await this.#ports.createTopic();
    await this.#follow(this.#indexOf(partition)).catchUp();
  }

  /** Like `catchUp`, for all tiered partitions of the cluster. */
  async catchUpWithAll(): Promise<void> {
    for (const index of this.#requireTopic().partitions.keys()) await this.#follow(index).catchUp();
  }

  /** The tiered partitions whose remote metadata is loaded. */
  loadedPartitions(): TopicIdPartition[] {
    const loaded = [...this.#followed.values()].flatMap(({ state }) => [...(state?.partitions() ?? [])]);
    return loaded.map(({ partition }) => partition).filter((each) => this.isLoaded(each));
  }

  /**
   * Reads any new records from the metadata partitions that this broker leads or has read before, skipping those that
   * are unavailable. Returns the tiered partitions whose metadata is stored in a partition that this broker leads.
   */
  async catchUpWithOwn(): Promise<TopicIdPartition[]> {
    const own = new Set<number>();
    for (const { partition, leader } of this.#topic?.partitions.values() ?? []) {
      const isOwn = leader === this.#ports.nodeId;
      if (!isOwn && !this.#followed.has(partition)) continue;
      const read = this.#follow(partition)
        .catchUp()
        .then(() => isOwn && own.add(partition));
      const failed = (err: unknown): void => this.#ports.logger.debug({ err }, 'reading remote metadata failed');
      await read.catch(failed);
    }
    const known = this.loadedPartitions();
    for (const each of known) if (this.segmentsOf(each).length === 0) this.#stateOf(each)?.forget(each);
    return known.filter((partition) => own.has(this.#indexOf(partition)));
  }

  /**
   * Writes a segment's state transition and reads it back. A conflicting transition from another broker may have been
   * written first, so use `find` to check the resulting state. The transition may have been written even if the
   * returned promise rejects.
   */
  async record(segment: RemoteSegment, state: SegmentState): Promise<void> {
    const value = { ...segment, state, brokerId: this.#ports.nodeId, eventTimestampMs: this.#ports.clock.now() };
    await this.#write({ type: state === 'copyStarted' ? 'segment' : 'update', value });
  }

  /**
   * Returns the time at which any broker first marked the partition for deletion, or undefined if it has not been
   * marked.
   */
  markedForDeletionMs(partition: TopicIdPartition): number | undefined {
    return this.#stateOf(partition)?.of(partition)?.markedForDeletionMs;
  }

  /**
   * Records that the partition's topic has been deleted. This starts the grace period after which its remote segments
   * are deleted.
   */
  markForDeletion(partition: TopicIdPartition): Promise<void> {
    const event = { brokerId: this.#ports.nodeId, eventTimestampMs: this.#ports.clock.now() };
    return this.#write({ type: 'partitionDeletion', value: { ...partition, ...event, state: 'marked' } });
  }

  async #write(record: RemoteRecord): Promise<void> {
    const followed = this.#follow(this.#indexOf(record.value));
    await followed.append([{ key: null, value: encodeRemoteRecord(record) }]);
    await followed.catchUp();
  }

  get #topic(): TopicImage | undefined {
    return this.#ports.image().topicsByName.get(REMOTE_METADATA_TOPIC);
  }

  #requireTopic(): TopicImage {
    const topic = this.#topic;
    if (topic !== undefined) return topic;
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${REMOTE_METADATA_TOPIC} does not exist yet`);
  }

  #indexOf(partition: PartitionId): number {
    return metadataPartition(partition, this.#requireTopic().partitions.size);
  }

  #stateOf(partition: PartitionId): RemoteMetadata | undefined {
    return this.#topic && this.#followed.get(this.#indexOf(partition))?.state;
  }

  #follow(index: number): Followed {
    const reset = () => new RemoteMetadata();
    const open = () => this.#ports.openPartition(index, reset, (record, state) => this.#apply(record, state));
    return getOrInsert(this.#followed, index, open);
  }

  /**
   * Applies one record. A record that cannot be decoded, for example one written by another program, is skipped so that
   * it does not halt tiering for every partition that shares this metadata partition.
   */
  #apply({ value, offset }: StoredRecord, state: RemoteMetadata): void {
    if (value === null) return;
    let record: RemoteRecord;
    try {
      record = decodeRemoteRecord(value);
    } catch (err) {
      this.#ports.logger.error({ err, offset }, `ignoring an unreadable record in ${REMOTE_METADATA_TOPIC}`);
      return;
    }
    const before = state.of(record.value);
    if (state.apply(record) && before !== undefined) this.#sorted.delete(before);
  }
}

const NO_SEGMENTS: readonly RemoteSegment[] = [];
