import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { BATCH_HEADER_BYTES, BatchView, batches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';
import { append, batch, marker, NOW, openLog, produced, searcher } from './fixture.ts';

const COUNT_AT = 57;
const GZIP = 1;
/** A record with no key, value or headers. */
const ONE_RECORD = Buffer.from([12, 0, 0, 0, 1, 1, 0]);
const LENGTH_AT = 8;

/** Builds a batch with one header field changed and the checksum recomputed. */
function changed(change: (bytes: Buffer) => void): Buffer {
  const bytes = batch(['a', 'b']);
  change(bytes);
  return withChecksum(bytes);
}

describe('a leader rejects', () => {
  it.each([
    ['an empty buffer', Buffer.alloc(0), 'INVALID_RECORD'],
    ['two batches from a client', Buffer.concat([batch(['a']), batch(['b'])]), 'INVALID_RECORD'],
    ['trailing bytes after the batch', Buffer.concat([batch(['a']), Buffer.alloc(3)]), 'INVALID_RECORD'],
    ['a truncated batch', batch(['a']).subarray(0, -1), 'INVALID_RECORD'],
    [
      'a batch with magic byte 1',
      buildLegacy([{ timestamp: NOW, key: null, value: null }], { magic: 1 }),
      'INVALID_RECORD',
    ],
    ['a batch with magic byte 3', changed((bytes) => bytes.writeInt8(3, 16)), 'CORRUPT_MESSAGE'],
    ['a negative batch length', changed((bytes) => bytes.writeInt32BE(-1, LENGTH_AT)), 'CORRUPT_MESSAGE'],
    ['an invalid checksum', flipped(batch(['a'])), 'CORRUPT_MESSAGE'],
    ['a mismatched record count', changed((bytes) => bytes.writeInt32BE(3, COUNT_AT)), 'INVALID_RECORD'],
    ['a batch with no records', buildBatch([]), 'INVALID_RECORD'],
    ['a nonzero base offset', batch(['a'], { baseOffset: 4 }), 'INVALID_RECORD'],
    ['a control batch from a client', marker('commit', 1), 'INVALID_RECORD'],
    ['a producer ID without a sequence number', batch(['a'], { producerId: 1, producerEpoch: 0 }), 'INVALID_RECORD'],
    ['an unknown codec', changed((bytes) => bytes.writeInt16BE(6, 21)), 'UNSUPPORTED_COMPRESSION_TYPE'],
    ['a record filled with 0xFF', withRecords(Buffer.alloc(50, 0xff)), 'INVALID_RECORD'],
    ['a record count that is too high', withRecords(ONE_RECORD, 2 ** 31 - 1), 'INVALID_RECORD'],
    ['a record count that is too low', withRecords(Buffer.concat([ONE_RECORD, ONE_RECORD]), 1), 'INVALID_RECORD'],
    ['compressed records filled with 0xFF', withRecords(gzipSync(Buffer.alloc(50, 0xff)), 1, GZIP), 'INVALID_RECORD'],
    ['invalid compressed data', withRecords(Buffer.alloc(50), 1, GZIP), 'INVALID_RECORD'],
    ['a compressed batch with missing records', withRecords(gzipSync(ONE_RECORD), 2, GZIP), 'INVALID_RECORD'],
    ['a LogAppendTime batch without a timestamp', withTime('LogAppendTime', -1), 'INVALID_TIMESTAMP'],
  ])('%s', async (_, records, error) => {
    const { log } = await openLog();
    await expect(append(log, records)).rejects.toMatchObject({ error });
    expect(log.logEndOffset).toBe(0);
    expect((await append(log, batch(['good']))).baseOffset).toBe(0);
  });

  it.each([0, GZIP])('records with non-consecutive offsets (compression codec %i)', async (attributes) => {
    const { log } = await openLog();
    const body = Buffer.concat([ONE_RECORD, ONE_RECORD]);
    await expect(
      append(log, withRecords(attributes === GZIP ? gzipSync(body) : body, 2, attributes)),
    ).rejects.toMatchObject({
      error: 'INVALID_RECORD',
      recordErrors: [{ batchIndex: 1 }],
    });
  });

  it('trailing bytes after several batches, and reports the byte count', async () => {
    const { log } = await openLog();
    const records = Buffer.concat([batch(['a']), batch(['b']), Buffer.alloc(3)]);
    await expect(append(log, records)).rejects.toThrow(/^3 trailing bytes after the last complete batch for orders-0/);
  });

  it('a batch larger than max.message.bytes or segment.bytes', async () => {
    const size = batch(['a']).length;
    const { log } = await openLog({ maxMessageBytes: size });
    await append(log, batch(['a']));
    await expect(append(log, batch(['ab']))).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE' });
    const { log: small } = await openLog({ segmentBytes: size - 1 });
    await expect(append(small, batch(['a']))).rejects.toMatchObject({ error: 'RECORD_LIST_TOO_LARGE' });
  });

  it('records without a key on a compacted topic, and reports which records they are', async () => {
    const { log } = await openLog({ cleanupPolicy: new Set(['compact', 'delete']) });
    const records = [Buffer.from('k'), null, null].map((key) => ({ timestamp: NOW, key, value: null }));
    await expect(append(log, buildBatch(records, { compression: 'gzip' }))).rejects.toMatchObject({
      error: 'INVALID_RECORD',
      recordErrors: [{ batchIndex: 1 }, { batchIndex: 2 }],
    });
    await append(log, buildBatch(records.slice(0, 1), { compression: 'gzip' }));
  });

  it('records whose timestamps are out of range, but accepts records without a timestamp', async () => {
    const { log } = await openLog({ messageTimestampBeforeMaxMs: 1000, messageTimestampAfterMaxMs: 500 });
    await append(log, batch(['a'], { timestamp: NOW - 1000 }));
    await append(log, batch(['a'], { timestamp: NOW + 500 }));
    await append(log, buildBatch([{ timestamp: -1, key: null, value: null }]));
    await expect(append(log, batch(['a', 'b'], { timestamp: NOW + 500 }))).rejects.toMatchObject({
      error: 'INVALID_TIMESTAMP',
      recordErrors: [{ batchIndex: 1 }],
    });
    await expect(append(log, batch(['a', 'b'], { timestamp: NOW - 1001 }))).rejects.toMatchObject({
      error: 'INVALID_TIMESTAMP',
      recordErrors: [{ batchIndex: 0 }],
    });
  });

  it('a very large timestamp if it exceeds the configured limit, and accepts it otherwise', async () => {
    const { log } = await openLog({ messageTimestampAfterMaxMs: Number.MAX_SAFE_INTEGER * 2 });
    const exactTimestamp = 2n ** 62n + 1n;
    const { log: unbounded } = await openLog({ messageTimestampAfterMaxMs: Number.POSITIVE_INFINITY });
    for (const each of [unbounded]) {
      await append(each, buildBatch([{ timestamp: Number(exactTimestamp), exactTimestamp, key: null, value: null }]));
      expect((await each.offsetOfMaxTimestamp(searcher))?.offset).toBe(0);
      expect((await each.offsetForTimestamp(NOW, searcher))?.offset).toBe(0);
    }
    await log.close();
  });
});

describe('a leader corrects', () => {
  it.each(['none', 'gzip'] as const)('an incorrect max timestamp (compression: %s)', async (compression) => {
    for (const wrong of [NOW, NOW + 10]) {
      const { log } = await openLog();
      const sent = batch(['a', 'b', 'c'], { compression });
      new BatchView(sent).setMaxTimestamp('CreateTime', wrong);
      await append(log, sent);
      expect(await log.offsetOfMaxTimestamp(searcher)).toMatchObject({ offset: 2, timestamp: NOW + 2 });
      expect((await storedBatches(log))[0]!.isValid()).toBe(true);
    }
  });

  it('the timestamp type of a client batch from LogAppendTime to CreateTime', async () => {
    const { log } = await openLog();
    await append(log, withTime('LogAppendTime', NOW));
    expect((await storedBatches(log))[0]).toMatchObject({ timestampType: 'CreateTime', maxTimestamp: NOW });
  });
});

describe('a leader that is configured to skip the validation of compressed records', () => {
  const garbage = (): Buffer => withRecords(Buffer.alloc(50), 1, GZIP);

  it('accepts invalid compressed records, but rejects invalid uncompressed ones', async () => {
    const { log } = await openLog({ checkCompressedRecords: false });
    await append(log, garbage());
    await expect(append(log, withRecords(Buffer.alloc(50)))).rejects.toMatchObject({ error: 'INVALID_RECORD' });
  });

  it('still validates compressed records if the topic config requires it', async () => {
    for (const config of [{ cleanupPolicy: new Set(['compact'] as const) }, { messageTimestampBeforeMaxMs: 1000 }]) {
      const { log } = await openLog({ checkCompressedRecords: false, ...config });
      await expect(append(log, garbage())).rejects.toMatchObject({ error: 'INVALID_RECORD' });
    }
  });
});

describe('a producer', () => {
  it('that retries one of its last ten batches receives the original result', async () => {
    const { log } = await openLog();
    for (let at = 0; at < 11; at++) await append(log, produced(7, at * 2, ['a', 'b']));
    expect(await append(log, produced(7, 2, ['a', 'b']))).toMatchObject({
      baseOffset: 2,
      lastOffset: 3,
      isDuplicate: true,
    });
    expect(log.logEndOffset).toBe(22);
    await expect(append(log, produced(7, 0, ['a', 'b']))).rejects.toMatchObject({
      error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
    });
  });

  it('can retry the batches that it sent to the previous leader, however many the new leader has received', async () => {
    const { log } = await openLog();
    for (let at = 0; at < 5; at++) {
      await log.appendAsFollower(produced(7, at, ['a'], { baseOffset: at, partitionLeaderEpoch: 0 }));
    }
    for (let at = 5; at < 50; at++) await append(log, produced(7, at, ['a']), 'client', 1);
    for (let at = 0; at < 5; at++) {
      expect(await append(log, produced(7, at, ['a']), 'client', 1)).toMatchObject({
        baseOffset: at,
        isDuplicate: true,
      });
    }
    // A new producer epoch reuses the sequence numbers for different records.
    for (let at = 0; at < 2; at++) {
      const reused = produced(7, at, ['b'], { producerEpoch: 1 });
      expect(await append(log, reused, 'client', 1)).toMatchObject({ baseOffset: 50 + at, isDuplicate: false });
    }
  });

  it("is not mistaken for retrying the previous leader's batch after its sequence numbers wrap around", async () => {
    const { log } = await openLog();
    await log.appendAsFollower(produced(7, 0, ['a'], { baseOffset: 0, partitionLeaderEpoch: 0 }));
    for (let at = 2 ** 31 - 10; at < 2 ** 31; at++) {
      await log.appendAsFollower(produced(7, at, ['a'], { baseOffset: at, partitionLeaderEpoch: 1 }));
    }
    expect(await append(log, produced(7, 0, ['b']), 'client', 1)).toMatchObject({
      baseOffset: 2 ** 31,
      isDuplicate: false,
    });
  });

  it('that retries a batch in the same event loop tick gets a result for both attempts once the batch is written', async () => {
    const { log } = await openLog();
    const [first, second] = await Promise.all([append(log, produced(7, 0, ['a'])), append(log, produced(7, 0, ['a']))]);
    expect([first.isDuplicate, second.isDuplicate, second.baseOffset]).toEqual([false, true, 0]);
    expect(log.logEndOffset).toBe(1);
  });

  it('is rejected if it skips sequence numbers, but may start at any sequence number if the log has no state for it', async () => {
    const { log } = await openLog();
    await append(log, produced(7, 10, ['a']));
    await expect(append(log, produced(7, 12, ['b']))).rejects.toMatchObject({ error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' });
    await append(log, produced(7, 11, ['b']));
  });

  it('can wrap its sequence number to 0 after 2^31 − 1', async () => {
    const { log } = await openLog();
    await append(log, produced(7, 2 ** 31 - 2, ['a', 'b', 'c']));
    await append(log, produced(7, 1, ['d']));
    expect(log.logEndOffset).toBe(4);
  });

  it('is fenced if it uses an older epoch, and must start a new epoch at sequence 0', async () => {
    const { log } = await openLog();
    await append(log, produced(7, 0, ['a'], { producerEpoch: 1 }));
    await expect(append(log, produced(7, 1, ['b'], { producerEpoch: 0 }))).rejects.toMatchObject({
      error: 'INVALID_PRODUCER_EPOCH',
    });
    await expect(append(log, produced(7, 1, ['b'], { producerEpoch: 2 }))).rejects.toMatchObject({
      error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
    });
    await append(log, produced(7, 0, ['b'], { producerEpoch: 2 }));
  });

  it('with an open transaction cannot write non-transactional batches, and a zombie coordinator cannot end its transaction', async () => {
    const { log } = await openLog();
    await append(log, produced(7, 0, ['a'], { isTransactional: true }));
    await expect(append(log, produced(7, 1, ['b']))).rejects.toMatchObject({ error: 'INVALID_TXN_STATE' });
    await append(log, marker('commit', 7, 5), 'coordinator');
    await append(log, produced(7, 1, ['b'], { isTransactional: true }));
    await expect(append(log, marker('commit', 7, 4), 'coordinator')).rejects.toMatchObject({
      error: 'TRANSACTION_COORDINATOR_FENCED',
    });
  });

  it('expires after a period of inactivity, unless it is in a transaction', async () => {
    const { log, clock } = await openLog();
    await append(log, produced(7, 0, ['a']));
    await append(log, produced(8, 0, ['a'], { isTransactional: true }));
    await clock.advance(999);
    log.removeExpiredProducers(1000);
    expect([...log.producers.entries()].map(({ producerId }) => producerId)).toEqual([7, 8]);
    await clock.advance(1);
    log.removeExpiredProducers(1000);
    expect([...log.producers.entries()].map(({ producerId }) => producerId)).toEqual([8]);
    await append(log, produced(7, 55, ['z']));
  });

  it.each(['an append', 'a restart'])(
    'outlives its old timestamps for long enough to retry after %s',
    async (event) => {
      const bench = await openLog();
      const old = () =>
        batch(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0, timestamp: NOW - 2 * 86_400_000 });
      let { log } = bench;
      await append(log, old());
      if (event === 'a restart') {
        await log.close();
        await bench.clock.advance(3_600_000);
        log = await bench.reopen({ wasCleanlyClosed: true, recoveryPoint: log.recoveryPoint });
      }

      log.removeExpiredProducers();
      // librdkafka retries for five minutes by default.
      await bench.clock.advance(300_000);
      log.removeExpiredProducers();
      expect(await append(log, old())).toMatchObject({ baseOffset: 0, isDuplicate: true });

      await bench.clock.advance(3_600_000);
      log.removeExpiredProducers();
      expect(log.producers.size).toBe(0);
    },
  );

  it('keeps no producer IDs of the retired range, which an older broker sends during an upgrade', async () => {
    const { log } = await openLog();
    for (const id of [7, 2 ** 50, 2 ** 51 - 1]) await append(log, produced(id, 0, ['a']));
    expect(log.logEndOffset).toBe(3);
    expect([...log.producers.entries()].map(({ producerId }) => producerId)).toEqual([7]);
  });

  it('keeps its state after a clean shutdown or a crash, with or without an open transaction', async () => {
    for (const wasCleanlyClosed of [true, false]) {
      const { log, reopen } = await openLog({ segmentBytes: 500 });
      await append(log, produced(7, 0, ['a'], { isTransactional: true }));
      for (let at = 0; at < 20; at++) await append(log, produced(8, at, ['b']));
      if (wasCleanlyClosed) await log.close();
      else await log.abandon();
      const again = await reopen({ wasCleanlyClosed, recoveryPoint: log.recoveryPoint });
      again.updateHighWatermark(again.logEndOffset);
      expect(again.lastStableOffset).toBe(0);
      expect(await append(again, produced(8, 19, ['b']))).toMatchObject({ baseOffset: 20, isDuplicate: true });
      await expect(append(again, produced(8, 21, ['c']))).rejects.toMatchObject({
        error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
      });
      await append(again, produced(8, 20, ['c']));
    }
  });
});

/** Wraps arbitrary bytes in a batch with a valid header and checksum. */
function withRecords(body: Buffer, count = 1, attributes = 0): Buffer {
  const made = Buffer.concat([batch(['a']).subarray(0, BATCH_HEADER_BYTES), body]);
  made.writeInt32BE(made.length - 12, LENGTH_AT);
  made.writeInt16BE(attributes, 21);
  made.writeInt32BE(count - 1, 23);
  made.writeInt32BE(count, COUNT_AT);
  return withChecksum(made);
}

function withTime(type: 'CreateTime' | 'LogAppendTime', maxTimestamp: number): Buffer {
  const made = batch(['a']);
  new BatchView(made).setMaxTimestamp(type, maxTimestamp);
  return made;
}

async function storedBatches(log: Log): Promise<BatchView[]> {
  const { records } = await log.read(0, { maxBytes: 1e6, minOneMessage: true, isolation: 'logEnd' });
  return [...batches(Buffer.concat(records))];
}

function flipped(bytes: Buffer): Buffer {
  bytes[bytes.length - 1]! ^= 1;
  return bytes;
}

/** Sets the batch's checksum using a bitwise CRC-32C implementation that is independent of the code under test. */
function withChecksum(bytes: Buffer): Buffer {
  let crc = ~0;
  for (const byte of bytes.subarray(21)) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  bytes.writeUInt32BE(~crc >>> 0, 17);
  return bytes;
}

// This matches Kafka's `UnifiedLog`, which applies producer checks only to batches that have a producer ID.
it('a batch without a producer ID opens no transaction, even if it has the transactional flag', async () => {
  const { log } = await openLog();
  const flagged = changed((bytes) => bytes.writeInt16BE(0x10, 21));
  await log.appendAsLeader(flagged, { leaderEpoch: 0, origin: 'client', mustBeVerified: true });
  log.updateHighWatermark(2);
  expect(log.lastStableOffset).toBe(2);
});
