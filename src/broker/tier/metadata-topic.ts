import { CONSUMER_REPLICA_ID, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, NO_LEADER } from '../../../protocol/constants.ts';
import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { produce } from '../../../protocol/produce.ts';
import { records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { REMOTE_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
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

export interface MetadataTopicPorts {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  /** Creates the topic, and resolves when it appears in the metadata image. */
  readonly createTopic: () => Promise<void>;
  /** Sends a request to any broker, including this one. Responses on the same `connection` arrive in order. */
  readonly send: <Req extends Message, Res extends Message>(
    brokerId: number,
    api: readonly [Req, Res],
    body: Encodable<Req>,
    connection: string,
  ) => Promise<Decoded<Res>>;
}

/**
 * The maximum fetch size. It is kept small because all records from one fetch are applied in a single event loop iteration.
 */
const FETCH_BYTES = 64 * 1024;
const READING = 'remote metadata reader';

/** The read state of one `__remote_log_metadata` partition that this broker consumes. */
interface Followed {
  topicId: string;
  nextOffset: number;
  isLoaded: boolean;
  running: Promise<void>;
  /** The next read, which starts when the current one finishes. All callers that arrive in the meantime share it. */
  next: Promise<void> | undefined;
}

/**
 * Writes to and reads from `__remote_log_metadata`. Each partition is read on demand, up to its current end. A write
 * changes the in-memory state only once it has been read back from the topic, so all brokers see the same state
 * transitions in the same order.
 */
export class MetadataTopic {
  readonly #ports: MetadataTopicPorts;
  readonly #state = new RemoteMetadata();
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
    const segments = this.#state.of(partition);
    if (segments === undefined) return NO_SEGMENTS;
    return getOrInsert(this.#sorted, segments, () => segments.all());
  }

  /** The current metadata of a segment. Undefined before its copy has started, and after its deletion. */
  find(segment: SegmentId): RemoteSegment | undefined {
    return this.#state.of(segment)?.get(segment.id);
  }

  /** Whether a partition's remote metadata has been fully read at least once since the broker started. */
  isLoaded(partition: TopicIdPartition): boolean {
    return this.#topic !== undefined && this.#followed.get(this.#indexOf(partition))?.isLoaded === true;
  }

  /**
   * Reads all of a partition's metadata records that were committed before the call. Creates the topic if it is
   * missing.
   */
  async catchUp(partition: TopicIdPartition): Promise<void> {
    if (this.#topic === undefined) await this.#ports.createTopic();
    await this.#catchUp(this.#indexOf(partition));
  }

  /** Like `catchUp`, for all tiered partitions of the cluster. */
  async catchUpWithAll(): Promise<void> {
    for (const index of this.#requireTopic().partitions.keys()) await this.#catchUp(index);
  }

  /** The tiered partitions whose remote metadata is loaded. */
  loadedPartitions(): TopicIdPartition[] {
    return Array.from(this.#state.partitions(), ({ partition }) => partition).filter((each) => this.isLoaded(each));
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
      const read = this.#catchUp(partition).then(() => isOwn && own.add(partition));
      const failed = (err: unknown): void => this.#ports.logger.debug({ err }, 'reading remote metadata failed');
      await read.catch(failed);
    }
    const known = Array.from(this.#state.partitions(), ({ partition }) => partition);
    for (const partition of known) if (this.segmentsOf(partition).length === 0) this.#state.forget(partition);
    return this.#topic === undefined ? [] : known.filter((partition) => own.has(this.#indexOf(partition)));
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
    return this.#state.of(partition)?.markedForDeletionMs;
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
    const { send } = this.#ports;
    const timestamp = record.value.eventTimestampMs;
    const index = this.#indexOf(record.value);
    const { topicId, leader } = this.#leaderOf(index);
    const batch = buildBatch([{ key: null, value: encodeRemoteRecord(record), timestamp }]);
    const topic = { name: REMOTE_METADATA_TOPIC, topicId, partitionData: [{ index, records: batch }] };
    const [response] = await produce((api, body) => send(leader, api, body, 'remote metadata writer'), topic);
    check(response?.errorCode, index);
    await this.#catchUp(index);
  }

  get #topic(): TopicImage | undefined {
    return this.#ports.image().topicsByName.get(REMOTE_METADATA_TOPIC);
  }

  #requireTopic(): TopicImage {
    const topic = this.#topic;
    if (topic !== undefined) return topic;
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${REMOTE_METADATA_TOPIC} does not exist yet`);
  }

  #indexOf(partition: TopicIdPartition): number {
    return metadataPartition(partition, this.#requireTopic().partitions.size);
  }

  #leaderOf(index: number): { readonly topicId: string; readonly leader: number; readonly leaderEpoch: number } {
    const { id: topicId, partitions } = this.#requireTopic();
    const { leader = NO_LEADER, leaderEpoch = -1 } = partitions.get(index) ?? {};
    if (leader === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE, index);
    return { topicId, leader, leaderEpoch };
  }

  #catchUp(index: number): Promise<void> {
    const followed = this.#followed.get(index) ?? {
      topicId: this.#requireTopic().id,
      nextOffset: 0,
      isLoaded: false,
      running: Promise.resolve(),
      next: undefined,
    };
    this.#followed.set(index, followed);
    followed.next ??= followed.running.then(() => {
      followed.next = undefined;
      const read = this.#read(index, followed);
      // Ignore errors here, because the callers receive them through `read`.
      followed.running = read.catch(() => {});
      return read;
    });
    return followed.next;
  }

  async #read(index: number, followed: Followed): Promise<void> {
    const { topicId, leader, leaderEpoch } = this.#leaderOf(index);
    if (topicId !== followed.topicId) Object.assign(followed, { topicId, nextOffset: 0 });
    // Get the end offset with ListOffsets rather than from a fetch response. A new leader's high watermark can be out
    // of date, and only ListOffsets waits for it to catch up.
    const endOffset = await this.#offsetAt(index, LATEST_TIMESTAMP);
    // The end offset can move backwards after an unclean leader election.
    followed.nextOffset = Math.min(followed.nextOffset, endOffset);
    while (followed.nextOffset < endOffset) {
      const fetchOffset = followed.nextOffset;
      const wanted = { partition: index, currentLeaderEpoch: leaderEpoch, fetchOffset, partitionMaxBytes: FETCH_BYTES };
      const topics = [{ topic: REMOTE_METADATA_TOPIC, topicId, partitions: [wanted] }];
      const request = { maxWaitMs: 0, minBytes: 0, maxBytes: FETCH_BYTES, topics };
      const response = (await this.#ports.send(leader, FETCH, request, READING)).responses[0]?.partitions[0];
      if (response?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        followed.nextOffset = await this.#offsetAt(index, EARLIEST_TIMESTAMP);
      } else {
        check(response?.errorCode, index);
        if (response?.records) this.#apply(response.records, index, followed);
      }
      if (followed.nextOffset <= fetchOffset) check(ErrorCode.OFFSET_NOT_AVAILABLE, index);
    }
    followed.isLoaded = true;
  }

  async #offsetAt(index: number, timestamp: number): Promise<number> {
    const { leader, leaderEpoch } = this.#leaderOf(index);
    const partitions = [{ partitionIndex: index, currentLeaderEpoch: leaderEpoch, timestamp: BigInt(timestamp) }];
    const request = { replicaId: CONSUMER_REPLICA_ID, topics: [{ name: REMOTE_METADATA_TOPIC, partitions }] };
    const response = (await this.#ports.send(leader, LIST_OFFSETS, request, READING)).topics[0]?.partitions[0];
    check(response?.errorCode, index);
    return response!.offset;
  }

  #apply(bytes: Buffer, index: number, followed: Followed): void {
    for (const batch of verifiedBatches(bytes, `${REMOTE_METADATA_TOPIC}-${index}`, followed.nextOffset)) {
      for (const { offset, value } of batch.isControl ? [] : records(batch)) {
        if (offset >= followed.nextOffset && value !== null) this.#applyRecord(value, offset);
      }
      followed.nextOffset = batch.nextOffset;
    }
  }

  /**
   * Applies one record. A record that cannot be decoded, for example one written by another program, is skipped so that
   * it does not halt tiering for every partition that shares this metadata partition.
   */
  #applyRecord(value: Buffer, offset: number): void {
    let record: RemoteRecord;
    try {
      record = decodeRemoteRecord(value);
    } catch (err) {
      this.#ports.logger.error({ err, offset }, `ignoring an unreadable record in ${REMOTE_METADATA_TOPIC}`);
      return;
    }
    const before = this.#state.of(record.value);
    if (this.#state.apply(record) && before !== undefined) this.#sorted.delete(before);
  }
}

const NO_SEGMENTS: readonly RemoteSegment[] = [];

/**
 * Throws REPLICA_NOT_AVAILABLE for any error code from the metadata topic. If a code such as FENCED_LEADER_EPOCH were
 * passed on to a follower, the follower would assume that it concerned its own partition, and would stop fetching.
 */
function check(errorCode: number | undefined, index: number): void {
  if (errorCode === ErrorCode.NONE) return;
  const error = errorName(errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR);
  throw new KafkaError('REPLICA_NOT_AVAILABLE', `${REMOTE_METADATA_TOPIC}-${index} is not available: ${error}`);
}
