/**
 * Stores a CRC-32C for each index of a remote segment in the segment's custom metadata. Aiven's tiered storage plugin
 * parses that metadata as Kafka tagged fields and skips unknown tags, so the checksums are encoded as one field with a
 * Samsa-specific tag (ADR 0088).
 */
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { INDEX_TYPES, type IndexType, type SegmentIndexes } from '../../../common/storage/manifest.ts';

const TAG = 83;
const CRC_BYTES = 4;
const FIELD_BYTES = CRC_BYTES * INDEX_TYPES.length;
/** The tagged field header: the field count, the tag and the field size, each encoded as a one-byte varint. */
const HEADER = Buffer.of(1, TAG, FIELD_BYTES);

export function formatIndexChecksums(indexes: SegmentIndexes): Buffer {
  const field = Buffer.alloc(FIELD_BYTES);
  for (const [at, type] of INDEX_TYPES.entries()) {
    field.writeUInt32BE(crc32c(indexes[type] ?? Buffer.alloc(0)), CRC_BYTES * at);
  }
  return Buffer.concat([HEADER, field]);
}

/**
 * Whether an index matches its stored checksum. Also returns true if the segment has no checksums because it was
 * uploaded by Apache Kafka.
 */
export function matchesChecksum(customMetadata: Buffer | null, type: IndexType, index: Buffer): boolean {
  if (customMetadata?.length !== HEADER.length + FIELD_BYTES) return true;
  if (!HEADER.equals(customMetadata.subarray(0, HEADER.length))) return true;
  return customMetadata.readUInt32BE(HEADER.length + CRC_BYTES * INDEX_TYPES.indexOf(type)) === crc32c(index);
}
