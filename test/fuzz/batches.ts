/**
 * Builds corrupt record batches that have valid checksums, so that the corruption reaches the code that parses records.
 */

import { allBatches } from '../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch, withCodec } from '../../protocol/records/builder.ts';
import { type CompressionType, compress } from '../../protocol/records/compression.ts';
import { crc32c } from '../../protocol/records/crc32c.ts';
import * as layout from '../../protocol/records/layout.ts';
import { NUMBERS } from './corpus/values.ts';
import type { FuzzRandom } from './support.ts';

const { ATTRIBUTES, BATCH_HEADER_BYTES, CRC, LENGTH, LOG_OVERHEAD_BYTES } = layout;
const CODECS: readonly CompressionType[] = ['gzip', 'snappy', 'lz4', 'zstd'];
const HEADER_FIELDS = [
  0,
  4,
  layout.PARTITION_LEADER_EPOCH,
  ATTRIBUTES,
  layout.LAST_OFFSET_DELTA,
  layout.BASE_TIMESTAMP,
  layout.MAX_TIMESTAMP,
  layout.PRODUCER_ID,
  layout.PRODUCER_ID + 4,
  layout.BASE_SEQUENCE,
  layout.COUNT,
];

export function validBatch(random: FuzzRandom, options: BatchOptions = {}): Buffer {
  const bytes = () => (random.oneIn(8) ? null : Buffer.alloc(random.one([0, 1, 10, 200]), random.bytes(3)));
  const records = Array.from({ length: 1 + random.below(4) }, () => ({
    timestamp: random.one([-1, 0, 1_000, 1_700_000_000_000]),
    key: bytes(),
    value: bytes(),
    headers: Array.from({ length: random.below(3) }, () => ({ key: 'h', value: bytes() })),
  }));
  return buildBatch(records, options);
}

/** Corrupts a header field or the records, then fixes the size and checksum. */
export function damagedBatch(random: FuzzRandom, batch: Buffer): Buffer {
  const header = Buffer.from(batch.subarray(0, BATCH_HEADER_BYTES));
  let records = batch.subarray(BATCH_HEADER_BYTES);
  if (random.oneIn(2)) records = random.mutated(records);
  else if (random.oneIn(4)) header[ATTRIBUTES + 1]! ^= 1 << random.below(8);
  else header.writeInt32BE(random.one(NUMBERS) | 0, random.one(HEADER_FIELDS));
  const damaged = Buffer.concat([header, records]);
  damaged.writeInt32BE(damaged.length - LOG_OVERHEAD_BYTES, LENGTH);
  damaged.writeUInt32BE(crc32c(damaged, ATTRIBUTES), CRC);
  return damaged;
}

/**
 * Builds a batch with a random compression codec, and corrupts its records, its compressed bytes or its decompressed
 * size.
 */
export function compressedBatch(random: FuzzRandom, batch: Buffer): Buffer {
  const codec = random.one(CODECS);
  let records = batch.subarray(BATCH_HEADER_BYTES);
  if (random.oneIn(3)) records = random.mutated(records);
  if (random.oneIn(300)) records = Buffer.concat([records, Buffer.alloc(4 << 20)]);
  let stored = compress(codec, records);
  if (random.oneIn(10)) stored = Buffer.concat([stored, stored]);
  // Focus on the first bytes, which hold the codec's sizes and flags.
  if (random.oneIn(4)) stored = Buffer.concat([random.mutated(stored.subarray(0, 24)), stored.subarray(24)]);
  else if (random.oneIn(2)) stored = random.mutated(stored);
  return withCodec(allBatches(batch)[0]!, codec, stored);
}
