import { codec } from '../../../protocol/codec.ts';
import { producerSnapshot } from '../../../protocol/schema/records/producer-snapshot.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { hasValidChecksum, isValidProducerSnapshot } from '../../broker/log/appends/producer-snapshot.ts';
import { count } from '../../common/text/wording.ts';
import { optionalLong } from './java-text.ts';
import type { Verdict } from './verdict.ts';

const VERSION = 1;
const VERSION_BYTES = 2;
const REMEDY =
  'If the broker needs this snapshot at startup, it deletes the file and rebuilds producer state from an older snapshot and the log.';

/** Dumps a producer snapshot, yielding the same lines as `kafka-dump-log`. */
export function* dumpProducerSnapshot(bytes: Buffer): Generator<string, Verdict> {
  const what = faultOf(bytes);
  if (what !== undefined) return { faults: [{ what }], content: '', remedy: REMEDY };
  // Decode in exact mode, which keeps full 64-bit precision, because a timestamp can be any 64-bit value.
  const { producerEntries } = codec(producerSnapshot, VERSION, { exact: true }).decode(
    new Reader(bytes, VERSION_BYTES),
  );
  for (const entry of producerEntries) {
    const { producerId, epoch, coordinatorEpoch, currentTxnFirstOffset, timestamp, lastSequence, lastOffset } = entry;
    const { offsetDelta } = entry;
    const inTransaction = Number(currentTxnFirstOffset) >= 0;
    const last =
      Number(lastOffset) < 0
        ? ''
        : ` firstSequence: ${decrementSequence(lastSequence, offsetDelta)} lastSequence: ${lastSequence}` +
          ` lastOffset: ${lastOffset} offsetDelta: ${offsetDelta} timestamp: ${timestamp}`;
    yield `producerId: ${producerId} producerEpoch: ${epoch} coordinatorEpoch: ${coordinatorEpoch}` +
      ` currentTxnFirstOffset: ${optionalLong(inTransaction ? String(currentTxnFirstOffset) : undefined)}` +
      ` lastTimestamp: ${timestamp}${last}`;
  }
  return { faults: [], content: count(producerEntries.length, 'producer') };
}

/** Returns the reason the broker cannot use the file, or undefined if it is valid. */
function faultOf(bytes: Buffer): string | undefined {
  if (bytes.length < VERSION_BYTES) return `it has ${bytes.length} bytes, too few for a snapshot`;
  const version = bytes.readInt16BE(0);
  if (version !== VERSION) return `it has version ${version}, expected ${VERSION}`;
  if (!hasValidChecksum(bytes)) return 'its checksum is invalid';
  return isValidProducerSnapshot(bytes) ? undefined : 'it cannot be read: its producer count does not match its size';
}

/** Decrements a sequence number, wrapping around from 0 to 2^31 − 1. */
function decrementSequence(sequence: number, decrement: number): number {
  return sequence >= decrement ? (sequence - decrement) | 0 : (0x7fffffff - (decrement - sequence) + 1) | 0;
}
