/**
 * The `.samsa-checkpoint` file (ADR 0221): a CRC-32C of all later bytes, an int16 version, and this message. Any change
 * needs a new version. A broker ignores a file whose version it does not know.
 */
import { array, bytes, int16, int32, int64, message, struct, uint32, uuid } from '../schema/table.ts';

const batch = { lastSequence: int32('0'), lastOffset: int64('0'), offsetDelta: int32('0'), timestamp: int64('0') };

export const segmentCheckpoint = message({
  name: 'SegmentCheckpoint',
  versions: '0',
  flexible: 'none',
  fields: {
    topicId: uuid('0'),
    partition: int32('0'),
    baseOffset: int64('0'),
    /** Where the batches that the checkpoint covers end. */
    end: struct('0', { offset: int64('0'), position: int64('0'), leaderEpoch: int32('0') }),
    lastBatch: struct('0', { sizeInBytes: int32('0'), checksum: uint32('0') }),
    firstTimestamp: int64('0'),
    largest: struct('0', { timestamp: int64('0'), offset: int64('0') }),
    /** The indexes have the formats of Kafka's `.index`, `.timeindex` and `.txnindex` files. */
    offsets: bytes('0'),
    times: bytes('0'),
    transactions: bytes('0'),
    producers: array('0', {
      producerId: int64('0'),
      producerEpoch: int16('0'),
      coordinatorEpoch: int32('0'),
      lastTimestamp: int64('0'),
      currentTransactionFirstOffset: int64('0'),
      batches: array('0', batch),
      previousLeaderBatches: array('0', batch),
    }),
  },
});
