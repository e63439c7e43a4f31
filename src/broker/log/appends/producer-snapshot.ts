/**
 * Encodes and decodes Kafka's `.snapshot` files. Each one stores a log's producer state as of the offset in its file
 * name.
 */
import { codec, encodeWhole } from '../../../../protocol/codec.ts';
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { producerSnapshot } from '../../../../protocol/schema/records/producer-snapshot.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import type { ProducerEntry } from './producer-entry.ts';

const VERSION = 1;
const VERSION_BYTES = 2;
const CRC_AT = VERSION_BYTES;
const ENTRIES_AT = CRC_AT + 4;

/** Encodes a producer snapshot. The format stores only the last batch of each producer. */
export function encodeProducerSnapshot(entries: Iterable<ProducerEntry>): Buffer {
  const producerEntries = Array.from(entries, (entry) => {
    const last = entry.batches.at(-1);
    return {
      producerId: entry.producerId,
      epoch: entry.producerEpoch,
      lastSequence: last?.lastSequence ?? -1,
      lastOffset: last?.lastOffset ?? -1,
      offsetDelta: last?.offsetDelta ?? 0,
      timestamp: entry.lastTimestamp,
      coordinatorEpoch: entry.coordinatorEpoch,
      currentTxnFirstOffset: entry.currentTransactionFirstOffset,
    };
  });
  const body = encodeWhole(producerSnapshot, VERSION, { crc: 0, producerEntries });
  const bytes = Buffer.concat([Buffer.alloc(VERSION_BYTES), body]);
  bytes.writeInt16BE(VERSION, 0);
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
