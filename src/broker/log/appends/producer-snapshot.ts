/**
 * Encodes and decodes Kafka's `.snapshot` files. Each one stores a log's producer state as of the offset in its file
 * name.
 */
import { codec } from '../../../../protocol/codec.ts';
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { producerSnapshot } from '../../../../protocol/schema/records/producer-snapshot.ts';
import { writeInt16, writeInt32, writeInt64 } from '../../../../protocol/wire/integers.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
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

/** Returns `undefined` if the snapshot is corrupt or empty, or has an unknown version. */
export function decodeProducerSnapshot(bytes: Buffer): ProducerEntry[] | undefined {
  if (bytes.length < ENTRIES_AT || bytes.readInt16BE(0) !== VERSION) return undefined;
  if (bytes.readUInt32BE(CRC_AT) !== crc32c(bytes, ENTRIES_AT)) return undefined;
  const { producerEntries } = codec(producerSnapshot, VERSION).decode(new Reader(bytes, VERSION_BYTES));
  return producerEntries.map((entry) => ({
    producerId: entry.producerId,
    producerEpoch: entry.epoch,
    coordinatorEpoch: entry.coordinatorEpoch,
    lastTimestamp: entry.timestamp,
    currentTransactionFirstOffset: entry.currentTxnFirstOffset,
    batches:
      entry.lastOffset < 0
        ? []
        : [
            {
              lastSequence: entry.lastSequence,
              lastOffset: entry.lastOffset,
              offsetDelta: entry.offsetDelta,
              timestamp: entry.timestamp,
            },
          ],
  }));
}
