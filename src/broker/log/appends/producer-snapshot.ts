/**
 * Encodes and decodes Kafka's `.snapshot` files. Each one stores a log's producer state as of the offset in its file
 * name.
 */
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import {
  readInt16,
  readInt32,
  readInt64,
  writeInt16,
  writeInt32,
  writeInt64,
} from '../../../../protocol/wire/integers.ts';
import type { ProducerEntry } from './producer-entry.ts';

const VERSION = 1;
const VERSION_BYTES = 2;
const CRC_AT = VERSION_BYTES;
const ENTRIES_AT = CRC_AT + 4;
const HEADER_BYTES = ENTRIES_AT + 4;
const ENTRY_BYTES = 46;

export function producerSnapshotBytes(producerCount: number): number {
  return HEADER_BYTES + producerCount * ENTRY_BYTES;
}

/**
 * Encodes a producer snapshot. The format stores only the last batch of each producer. This bypasses the codec, which
 * needs an object per producer and a second copy of the bytes.
 */
export function encodeProducerSnapshot(entries: Iterable<ProducerEntry>): Buffer {
  const all = [...entries];
  const bytes = Buffer.alloc(producerSnapshotBytes(all.length));
  writeInt16(bytes, VERSION, 0);
  writeInt32(bytes, all.length, ENTRIES_AT);
  let at = HEADER_BYTES;
  for (const entry of all) {
    const last = entry.batches.at(-1);
    writeInt64(bytes, entry.producerId, at);
    writeInt16(bytes, entry.producerEpoch, at + 8);
    writeInt32(bytes, last?.lastSequence ?? -1, at + 10);
    writeInt64(bytes, last?.lastOffset ?? -1, at + 14);
    writeInt32(bytes, last?.offsetDelta ?? 0, at + 22);
    writeInt64(bytes, entry.lastTimestamp, at + 26);
    writeInt32(bytes, entry.coordinatorEpoch, at + 34);
    writeInt64(bytes, entry.currentTransactionFirstOffset, at + 38);
    at += ENTRY_BYTES;
  }
  bytes.writeUInt32BE(crc32c(bytes, ENTRIES_AT), CRC_AT);
  return bytes;
}

/** Returns false if the snapshot is corrupt or empty, or has an unknown version. */
export function isValidProducerSnapshot(bytes: Buffer): boolean {
  if (bytes.length < HEADER_BYTES || readInt16(bytes, 0) !== VERSION) return false;
  const count = readInt32(bytes, ENTRIES_AT);
  return count >= 0 && bytes.length >= producerSnapshotBytes(count) && hasValidChecksum(bytes);
}

export function hasValidChecksum(bytes: Buffer): boolean {
  return bytes.length >= ENTRIES_AT && bytes.readUInt32BE(CRC_AT) === crc32c(bytes, ENTRIES_AT);
}

/**
 * Returns the entries for which `isWanted` holds, or `undefined` if the snapshot is not valid. They are decoded one at a
 * time, because together they may not fit in memory.
 */
export function decodeProducerSnapshot(
  bytes: Buffer,
  isWanted: (entry: ProducerEntry) => boolean = () => true,
): Iterable<ProducerEntry> | undefined {
  return isValidProducerSnapshot(bytes) ? entriesOf(bytes).filter(isWanted) : undefined;
}

function* entriesOf(bytes: Buffer): Generator<ProducerEntry> {
  const end = producerSnapshotBytes(readInt32(bytes, ENTRIES_AT));
  for (let at = HEADER_BYTES; at < end; at += ENTRY_BYTES) yield entryAt(bytes, at);
}

function entryAt(bytes: Buffer, at: number): ProducerEntry {
  const last = {
    lastSequence: readInt32(bytes, at + 10),
    lastOffset: readInt64(bytes, at + 14),
    offsetDelta: readInt32(bytes, at + 22),
    timestamp: readInt64(bytes, at + 26),
  };
  return {
    producerId: readInt64(bytes, at),
    producerEpoch: readInt16(bytes, at + 8),
    coordinatorEpoch: readInt32(bytes, at + 34),
    lastTimestamp: last.timestamp,
    currentTransactionFirstOffset: readInt64(bytes, at + 38),
    batches: last.lastOffset < 0 ? [] : [last],
  };
}
