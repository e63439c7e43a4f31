/** Reads partitions like a consumer, and verifies every batch and record against what was written. */
import assert from 'node:assert/strict';
import { crc32c } from '@node-rs/crc32';
import { batches, type Record as LogRecord, records } from 'samsa-kafka/protocol';
import type { Raw } from '../../harness/raw/connection.ts';
import { type Partition, recordAt, retentionBytes, retentionMs } from './partitions.ts';

const OFFSET_OUT_OF_RANGE = 1;
const CRC_AT = 17;
const CRC_FROM = 21;

/**
 * Reads and verifies a whole partition, once all of its records have been acknowledged. Returns the record numbers that
 * it found.
 */
export async function checkPartition(raw: Raw, partition: Partition) {
  const start = await offsetOf(raw, partition, -2);
  const end = await offsetOf(raw, partition, -1);
  assert.equal(end, partition.next, `${partition.name}: its end`);
  const found = [];
  for (let at = start; at < end;) {
    const read = await readFrom(raw, partition, at);
    // Retention or compaction has advanced the log start offset, so start over.
    if (read === undefined) {
      at = await offsetOf(raw, partition, -2);
      found.length = 0;
      continue;
    }
    assert.ok(read.nextOffset > at, `${partition.name}: no records at offset ${at} of ${end}`);
    found.push(...read.numbers);
    at = read.nextOffset;
  }
  if (partition.topic === 'compacted') checkCompacted(partition, found);
  else checkWhole(partition, found, Date.now());
  return found;
}

/** Reads once from a random offset and verifies the records. This runs while the producers are still writing. */
export async function checkSomewhere(raw: Raw, partition: Partition, random: () => number) {
  const at = Math.floor(random() * partition.acknowledged);
  await readFrom(raw, partition, at);
}

async function offsetOf(raw: Raw, { topic, index, name }: Partition, timestamp: number) {
  const response = await raw.request('ListOffsets', 6, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [
      { name: topic, partitions: [{ partitionIndex: index, currentLeaderEpoch: -1, timestamp: BigInt(timestamp) }] },
    ],
  });
  const { errorCode, offset } = response.topics[0]!.partitions[0]!;
  assert.equal(errorCode, 0, `${name}: ListOffsets`);
  return offset;
}

/** Reads and verifies records from an offset. Returns `undefined` if it is out of range or the broker is down. */
async function readFrom(raw: Raw, partition: Partition, fetchOffset: number) {
  const { topic, index, name } = partition;
  const response = await raw.requestOrClosed('Fetch', 12, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1 << 21,
    sessionEpoch: -1,
    topics: [{ topic, partitions: [{ partition: index, fetchOffset, partitionMaxBytes: 1 << 20 }] }],
  });
  if (response === 'closed') return undefined;
  const { errorCode, records: bytes } = response.responses[0]!.partitions[0]!;
  if (errorCode === OFFSET_OUT_OF_RANGE) return undefined;
  assert.equal(errorCode, 0, `${name}: Fetch at ${fetchOffset}`);
  assert.ok(bytes);
  const numbers = [];
  let nextOffset = fetchOffset;
  for (const batch of batches(bytes)) {
    const whole: Buffer = bytes.subarray(batch.start, batch.start + batch.sizeInBytes);
    assert.equal(
      whole.readUInt32BE(CRC_AT),
      crc32c(whole.subarray(CRC_FROM)),
      `${name}: checksum at ${batch.baseOffset}`,
    );
    for (const record of records(batch)) {
      if (record.offset < fetchOffset) continue;
      assert.ok(record.offset >= nextOffset, `${name}: ${record.offset} after ${nextOffset - 1}`);
      checkRecord(partition, record);
      numbers.push(record.offset);
      nextOffset = record.offset + 1;
    }
    nextOffset = batch.nextOffset;
  }
  return { numbers, nextOffset };
}

function checkRecord({ topic, index, name }: Partition, { offset, key, value, headers }: LogRecord) {
  const wanted = recordAt(topic, index, offset);
  const number = headers.find((header) => header.key === 'n')?.value;
  assert.equal(String(number), `${offset}`, `${name}: the record at ${offset}`);
  for (const [what, found, is] of [
    ['key', key, wanted.key],
    ['value', value, wanted.value],
  ] as const) {
    const isSame = is === null || found === null ? is === found : is.equals(found);
    assert.ok(isSame, `${name}: ${what} at ${offset} is ${String(found).slice(0, 80)}`);
  }
}

/**
 * Checks that every record number appears exactly once and in order. Records may be missing only at the start of the
 * log, and only if retention was allowed to delete them.
 */
function checkWhole(partition: Partition, found: number[], readToMs: number) {
  const first = found[0] ?? partition.next;
  for (const [at, number] of found.entries()) {
    assert.equal(number, first + at, `${partition.name}: after ${first + at - 1}`);
  }
  assert.equal(first + found.length, partition.next, `${partition.name}: its last record`);
  const gone = partition.batches.filter((batch) => batch.first + batch.count <= first);
  if (partition.topic === 'kept') assert.equal(first, 0, `${partition.name}: its first record`);
  if (partition.topic === 'aged-by-size' && gone.length > 0) {
    const left = partition.batches
      .filter((batch) => batch.first >= first)
      .reduce((sum, batch) => sum + batch.sizeInBytes, 0);
    assert.ok(left >= retentionBytes, `${partition.name}: ${left} bytes are left of ${retentionBytes}`);
  }
  if (partition.topic === 'aged-by-time' && gone.length > 0) {
    const age = readToMs - gone.at(-1)!.timestamp;
    assert.ok(age >= retentionMs, `${partition.name}: a record was deleted at an age of ${age} ms`);
  }
}

/**
 * Checks a compacted partition. The last record of each key must exist, unless it is a tombstone. If compaction removed
 * the tombstone, no older record with that key may remain.
 */
function checkCompacted(partition: Partition, found: number[]) {
  const last = new Map<string, number>();
  for (let number = 0; number < partition.next; number++) {
    last.set(String(recordAt(partition.topic, partition.index, number).key), number);
  }
  const read = new Map<string, number>();
  for (const number of found) read.set(String(recordAt(partition.topic, partition.index, number).key), number);
  for (const [key, number] of last) {
    const isTombstone = recordAt(partition.topic, partition.index, number).value === null;
    if (isTombstone && !read.has(key)) continue;
    assert.equal(read.get(key), number, `${partition.name}: the last record of ${key}`);
  }
}
