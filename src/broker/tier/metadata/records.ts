/**
 * The records of `__remote_log_metadata`, which describe the contents of remote storage. They have no key. Values use
 * the same framing as metadata log records.
 */

import {
  remoteLogSegmentMetadataRecord,
  remoteLogSegmentMetadataUpdateRecord,
  remotePartitionDeleteMetadataRecord,
} from '../../../../protocol/schema/records/remote-log-metadata.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import type { TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { murmur2 } from '../../../common/collections/java-hash.ts';
import { REMOTE_METADATA_TOPIC } from '../../../common/config/system-topics.ts';
import type { SegmentDescription } from '../../../common/storage/manifest.ts';
import { openFrame, writeFrame } from '../../metadata/image/record-frame.ts';

/** The segment states. A state's index in this array is the numeric ID that is stored in records. */
const SEGMENT_STATES = ['copyStarted', 'copyFinished', 'deleteStarted', 'deleteFinished'] as const;
const DELETION_STATES = ['marked', 'started', 'finished'] as const;

export type SegmentState = (typeof SEGMENT_STATES)[number];

/** Identifies one attempt to upload a segment. `id` is a UUID. */
export interface SegmentId extends TopicIdPartition {
  readonly id: string;
}

/** The broker that wrote a record, and when it did so. */
interface Event {
  readonly brokerId: number;
  readonly eventTimestampMs: number;
}

export interface SegmentUpdate extends SegmentId, Event {
  /** Opaque segment metadata from Kafka's storage plugin. */
  readonly customMetadata: Buffer | null;
  readonly state: SegmentState;
}

export interface RemoteSegment extends SegmentUpdate, SegmentDescription {
  readonly sizeBytes: number;
}

export interface PartitionDeletion extends TopicIdPartition, Event {
  readonly state: (typeof DELETION_STATES)[number];
}

export type RemoteRecord =
  | { readonly type: 'segment'; readonly value: RemoteSegment }
  | { readonly type: 'update'; readonly value: SegmentUpdate }
  | { readonly type: 'partitionDeletion'; readonly value: PartitionDeletion };

export function encodeRemoteRecord({ type, value }: RemoteRecord): Buffer {
  const { brokerId, eventTimestampMs } = value;
  const topicIdPartition = { name: value.topic, id: value.topicId, partition: value.partition };
  if (type === 'partitionDeletion') {
    return writeFrame(remotePartitionDeleteMetadataRecord, 0, {
      topicIdPartition,
      brokerId,
      eventTimestampMs,
      remotePartitionDeleteState: DELETION_STATES.indexOf(value.state),
    });
  }
  const update = {
    remoteLogSegmentId: { topicIdPartition, id: value.id },
    brokerId,
    eventTimestampMs,
    customMetadata: value.customMetadata,
    remoteLogSegmentState: SEGMENT_STATES.indexOf(value.state),
  };
  if (type === 'update') return writeFrame(remoteLogSegmentMetadataUpdateRecord, 0, update);
  return writeFrame(remoteLogSegmentMetadataRecord, 0, {
    ...update,
    startOffset: value.startOffset,
    endOffset: value.endOffset,
    maxTimestampMs: value.maxTimestampMs,
    segmentLeaderEpochs: value.leaderEpochs,
    segmentSizeInBytes: value.sizeBytes,
    txnIndexEmpty: value.txnIndexEmpty,
  });
}

/**
 * Decodes a record. The result keeps no reference to `bytes`. Throws `DecodeError` for invalid records and for snapshot
 * records (type 3), which Kafka never writes to the topic.
 */
export function decodeRemoteRecord(bytes: Buffer): RemoteRecord {
  const frame = openFrame(bytes);
  switch (frame.apiKey) {
    case remoteLogSegmentMetadataRecord.apiKey: {
      const found = frame.decode(remoteLogSegmentMetadataRecord);
      const value = {
        ...updateOf(found),
        startOffset: found.startOffset,
        endOffset: found.endOffset,
        maxTimestampMs: found.maxTimestampMs,
        sizeBytes: found.segmentSizeInBytes,
        leaderEpochs: found.segmentLeaderEpochs
          .map(({ leaderEpoch, offset }) => ({ leaderEpoch, offset }))
          .sort((a, b) => a.leaderEpoch - b.leaderEpoch),
        txnIndexEmpty: found.txnIndexEmpty,
      };
      return { type: 'segment', value };
    }
    case remoteLogSegmentMetadataUpdateRecord.apiKey:
      return { type: 'update', value: updateOf(frame.decode(remoteLogSegmentMetadataUpdateRecord)) };
    case remotePartitionDeleteMetadataRecord.apiKey: {
      const found = frame.decode(remotePartitionDeleteMetadataRecord);
      const { name: topic, id: topicId, partition } = found.topicIdPartition;
      const { brokerId, eventTimestampMs } = found;
      const state = stateAt(DELETION_STATES, found.remotePartitionDeleteState);
      return { type: 'partitionDeletion', value: { topic, topicId, partition, brokerId, eventTimestampMs, state } };
    }
    default:
      throw new DecodeError(`unknown record type ${frame.apiKey} in ${REMOTE_METADATA_TOPIC}`);
  }
}

function updateOf(found: Decoded<typeof remoteLogSegmentMetadataUpdateRecord>): SegmentUpdate {
  const { topicIdPartition, id } = found.remoteLogSegmentId;
  return {
    topic: topicIdPartition.name,
    topicId: topicIdPartition.id,
    partition: topicIdPartition.partition,
    id,
    brokerId: found.brokerId,
    eventTimestampMs: found.eventTimestampMs,
    customMetadata: found.customMetadata === null ? null : Buffer.from(found.customMetadata),
    state: stateAt(SEGMENT_STATES, found.remoteLogSegmentState),
  };
}

function stateAt<State>(states: readonly State[], id: number): State {
  const state = states[id];
  if (state === undefined) throw new DecodeError(`a record of ${REMOTE_METADATA_TOPIC} has the unknown state ${id}`);
  return state;
}

/**
 * Maps a partition to the `__remote_log_metadata` partition that holds its records
 * (`RemoteLogMetadataTopicPartitioner`).
 */
export function metadataPartition(of: Omit<TopicIdPartition, 'topic'>, partitionCount: number): number {
  const id = Buffer.from(of.topicId, 'base64url');
  // Java's `Objects.hash` of the topic ID's low 64 bits, its high 64 bits and the partition. Java hashes a long by
  // XORing its halves.
  const parts = [id.readInt32BE(8) ^ id.readInt32BE(12), id.readInt32BE(0) ^ id.readInt32BE(4), of.partition];
  const key = Buffer.alloc(4);
  key.writeInt32BE(parts.reduce((hash, part) => (Math.imul(hash, 31) + part) | 0, 1));
  return (murmur2(key) & 0x7fffffff) % partitionCount;
}
