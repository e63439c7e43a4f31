/**
 * Defines the object names and the manifest of a remote segment. The format is that of Aiven's tiered storage plugin
 * for Apache Kafka (`ObjectKeyFactory`, `SegmentManifestV1`; see ADR 0060).
 */
import { decompress } from '../../../protocol/records/compression.ts';
import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { type ByteRange, StoreError } from './store.ts';

/** The index types, in their order in the `.indexes` object. */
export const INDEX_TYPES = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const;
export type IndexType = (typeof INDEX_TYPES)[number];

/**
 * The contents of a segment's index files, in Kafka's format. `transaction` is null if the segment has no aborted
 * transactions.
 */
export type SegmentIndexes = Readonly<Record<Exclude<IndexType, 'transaction'>, Buffer>> & {
  readonly transaction: Buffer | null;
};

/** The suffixes of a segment's objects, in upload order. */
export const SUFFIXES = ['log', 'indexes', 'rsm-manifest'] as const;

export interface SegmentName extends TopicIdPartition {
  /** A UUID that identifies one attempt to upload the segment. */
  readonly id: string;
  readonly startOffset: number;
}

export interface SegmentDescription extends SegmentName {
  /** The segment's last offset (inclusive). */
  readonly endOffset: number;
  readonly maxTimestampMs: number;
  /** The first offset of each leader epoch within this segment, ascending. */
  readonly leaderEpochs: readonly { readonly leaderEpoch: number; readonly offset: number }[];
  /** True if the segment is known to have no aborted transactions. If false, it may or may not have any. */
  readonly txnIndexEmpty: boolean;
  readonly brokerId: number;
  readonly eventTimestampMs: number;
}

export interface Manifest {
  /** The byte range of each index in the `.indexes` object. */
  readonly indexes: ReadonlyMap<IndexType, ByteRange>;
  /**
   * Set if Aiven's plugin compressed the log. The plugin compresses in chunks of `chunkBytes`. `positions` lists the
   * byte position at which each chunk starts, followed by the position of the end of the object.
   */
  readonly compressed: { readonly chunkBytes: number; readonly positions: readonly number[] } | undefined;
}

/** The chunk size in which Aiven's plugin reads and caches a log segment. */
const CHUNK_BYTES = 4 * 1024 ** 2;
/** The maximum size of a manifest's list of chunk sizes. It matches the limit in Aiven's plugin. */
const MAX_CHUNK_LIST_BYTES = 10 * 1024 ** 2;
/** The plugin recommends chunks of 4 MiB. These limits keep a small, forged manifest from taking much memory. */
const MAX_CHUNKS = 200_000;
const MAX_CHUNK_BYTES = 128 * 1024 ** 2;

export function folderOf({ topic, topicId, partition }: TopicIdPartition): string {
  return `${topic}-${topicId}/${partition}/`;
}

export function keyOf(segment: SegmentName, suffix: (typeof SUFFIXES)[number]): string {
  return `${folderOf(segment)}${String(segment.startOffset).padStart(20, '0')}-${segment.id}.${suffix}`;
}

/**
 * Formats the manifest of an uncompressed, unencrypted segment. The manifest includes a copy of the segment's metadata,
 * in case the metadata topic is lost.
 */
export function formatManifest(segment: SegmentDescription, sizeBytes: number, indexes: SegmentIndexes): Buffer {
  let position = 0;
  const segmentIndexes = INDEX_TYPES.map((type) => {
    const size = indexes[type]?.length;
    position += size ?? 0;
    return [type, size === undefined ? null : { position: position - size, size }];
  });

  const { topic, topicId, partition, id } = segment;
  const manifest = {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: CHUNK_BYTES,
      originalFileSize: sizeBytes,
      transformedChunkSize: CHUNK_BYTES,
      finalTransformedChunkSize: ((sizeBytes - 1) % CHUNK_BYTES) + 1,
    },
    segmentIndexes: Object.fromEntries(segmentIndexes),
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: { topicIdPartition: { topicId, topicPartition: { topic, partition } }, id },
      startOffset: segment.startOffset,
      endOffset: segment.endOffset,
      maxTimestampMs: segment.maxTimestampMs,
      brokerId: segment.brokerId,
      eventTimestampMs: segment.eventTimestampMs,
      segmentLeaderEpochs: Object.fromEntries(segment.leaderEpochs.map((each) => [each.leaderEpoch, each.offset])),
      txnIdxEmpty: segment.txnIndexEmpty,
    },
  };

  return Buffer.from(JSON.stringify(manifest));
}

/**
 * Parses a segment manifest. Throws a `StoreError` of kind `invalid` if it cannot be used. `where` identifies the
 * object in error messages.
 */
export function parseManifest(bytes: Buffer, where: string): Manifest {
  try {
    const { version, chunkIndex, segmentIndexes, compression, encryption } = JSON.parse(bytes.toString());
    if (version !== '1') throw new Error(`it has version ${version} instead of 1`);
    if (encryption != null) {
      throw new StoreError(
        'invalid',
        `${where} belongs to a segment that Aiven's plugin has encrypted, and Samsa cannot decrypt it. Read these records with Apache Kafka and the plugin`,
      );
    }

    const indexes = new Map<IndexType, ByteRange>();
    for (const type of INDEX_TYPES) {
      const found = segmentIndexes[type];
      if (type === 'transaction' && found === null) continue;
      indexes.set(type, { position: count(found.position), length: count(found.size) });
    }

    if (compression !== true) return { indexes, compressed: undefined };

    const chunkBytes = count(chunkIndex.originalChunkSize);
    if (chunkBytes > MAX_CHUNK_BYTES) throw new Error(`its chunks exceed ${MAX_CHUNK_BYTES} bytes`);
    const positions = [0];
    for (const size of chunkSizes(chunkIndex.transformedChunks)) positions.push(positions.at(-1)! + size);
    if (positions.length - 1 !== Math.ceil(count(chunkIndex.originalFileSize) / chunkBytes)) {
      throw new Error('its chunk count does not match the segment size');
    }

    return { indexes, compressed: { chunkBytes, positions } };
  } catch (cause) {
    if (cause instanceof StoreError) throw cause;
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new StoreError('invalid', `${where} is not a valid segment manifest: ${reason}. Restore the object`, {
      cause,
    });
  }
}

/**
 * A segment as described by its manifest. The manifest is the only source of metadata when restoring from tiered
 * storage.
 */
export interface StoredSegment
  extends Manifest,
    Pick<SegmentDescription, 'startOffset' | 'endOffset' | 'leaderEpochs' | 'eventTimestampMs' | 'maxTimestampMs'> {
  readonly sizeBytes: number;
}

/** Like `parseManifest`, but also requires the copy of the segment's metadata. */
export function describeSegment(bytes: Buffer, where: string): StoredSegment {
  const manifest = parseManifest(bytes, where);
  try {
    const { chunkIndex, remoteLogSegmentMetadata: metadata } = JSON.parse(bytes.toString());
    const eventTimestampMs = count(Math.floor(metadata.eventTimestampMs));
    return {
      ...manifest,
      sizeBytes: count(chunkIndex.originalFileSize),
      startOffset: count(metadata.startOffset),
      endOffset: count(metadata.endOffset),
      eventTimestampMs,
      maxTimestampMs: Number.isInteger(metadata.maxTimestampMs) ? metadata.maxTimestampMs : eventTimestampMs,
      leaderEpochs: Object.entries(metadata.segmentLeaderEpochs)
        .map(([epoch, offset]) => ({ leaderEpoch: count(Number(epoch)), offset: count(offset) }))
        .sort((a, b) => a.leaderEpoch - b.leaderEpoch),
    };
  } catch (cause) {
    throw new StoreError('invalid', `${where} has no valid segment metadata`, { cause });
  }
}

function count(value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new Error(`${String(value)} is not a valid size`);
}

/**
 * Decodes a list of chunk sizes in the plugin's `ChunkSizesBinaryCodec` format, which is zstd-compressed and
 * base64-encoded. The fields are:
 * - the number of sizes
 * - a base value
 * - the width of each delta
 * - every size except the last, as a delta from the base
 * - the last size
 * If there is only one size, it directly follows the count.
 */
function chunkSizes(text: string): number[] {
  const bytes = decompress('zstd', Buffer.from(text, 'base64'), { maxBytes: MAX_CHUNK_LIST_BYTES });
  const chunks = bytes.readInt32BE(0);
  if (chunks > MAX_CHUNKS) throw new Error(`it has more than ${MAX_CHUNKS} chunks`);
  const sizes: number[] = [];
  for (let chunk = 0; chunk < chunks - 1; chunk++) {
    const width = bytes.readUInt8(8);
    sizes.push(bytes.readInt32BE(4) + bytes.readUIntBE(9 + chunk * width, width));
  }
  return chunks === 0 ? [] : [...sizes, bytes.readInt32BE(bytes.length - 4)];
}
