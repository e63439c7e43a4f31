/**
 * Produces batches that have a valid header and checksum but contain malformed or unusual records. Each batch is sent
 * to its own partition.
 */
import { gzipSync } from 'node:zlib';
import { GZIP, LOG_APPEND_TIME, type RawBatchOptions, rawBatch, varint } from '../../harness/raw/batch.ts';
import type { Ask, Target } from './target.ts';

type Case = [what: string, batch: Buffer];

const NOW = Date.now();
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const LARGEST_RECORD = 'max.decompressed.message.bytes';

export async function records({ ask }: Target) {
  const topics: Record<string, { cases: Case[]; configs?: Record<string, string> }> = {
    plain: { cases: [...structures(), ...offsets(), ...codecs()] },
    times: { cases: timestamps() },
    compacted: { cases: keys(), configs: { 'cleanup.policy': 'compact' } },
    recent: { cases: lowerBound(), configs: { 'message.timestamp.before.max.ms': String(DAY_MS) } },
    stamped: { cases: appendTime(), configs: { 'message.timestamp.type': 'LogAppendTime' } },
    converted: { cases: conversions(), configs: { 'compression.type': 'lz4' } },
    limited: { cases: sizes(), configs: { [LARGEST_RECORD]: String(record().length - 1) } },
  };
  for (const [name, { cases, configs = {} }] of Object.entries(topics)) {
    const topic = `records-${name}`;
    await ask(null, 'CreateTopics', 7, {
      topics: [
        {
          name: topic,
          numPartitions: cases.length,
          replicationFactor: 1,
          configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
        },
      ],
      timeoutMs: 10_000,
    });
    await untilLed(ask, topic, cases.length);
    for (const [index, [what, batch]] of cases.entries()) {
      await ask(`${name}: ${what}`, 'Produce', 9, {
        acks: -1,
        timeoutMs: 5000,
        transactionalId: null,
        topicData: [{ name: topic, partitionData: [{ index, records: batch }] }],
      });
      if (name !== 'times') continue;
      // Query the largest timestamp that the broker recorded for the batch.
      const partitions = [{ partitionIndex: index, currentLeaderEpoch: -1, timestamp: -3n }];
      await ask(`${name}: ${what}: max`, 'ListOffsets', 8, { replicaId: -1, topics: [{ name: topic, partitions }] });
    }
  }
  await lowerLimit(ask);
}

/** Runs timestamp lookups on a compressed batch that was written before the record size limit was lowered. */
async function lowerLimit(ask: Ask) {
  const name = 'records-limited';
  const lowered = { name: LARGEST_RECORD, configOperation: 0, value: '5' };
  const resources = [{ resourceType: 2, resourceName: name, configs: [lowered] }];
  await ask(null, 'IncrementalAlterConfigs', 1, { resources, validateOnly: false });
  const search = (what: string | null, timestamp: bigint) => {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }];
    return ask(what, 'ListOffsets', 8, { replicaId: -1, topics: [{ name, partitions }] });
  };
  // Poll until the new limit takes effect, because Apache Kafka responds before it applies the config to its logs.
  for (let tries = 0; tries < 1000; tries++) {
    const { topics } = await search(null, -3n);
    if (topics[0]!.partitions[0]!.errorCode !== 0) break;
  }
  await search('limited: by timestamp, after lowering the limit', BigInt(NOW));
  await search('limited: max timestamp, after lowering the limit', -3n);
}

/** Waits for partition leaders, since Apache Kafka responds to CreateTopics before its broker has the partitions. */
async function untilLed(ask: Ask, name: string, count: number) {
  const partitions = Array.from({ length: count }, (_, partitionIndex) => ({
    partitionIndex,
    currentLeaderEpoch: -1,
    timestamp: -1n,
  }));
  for (;;) {
    const { topics } = await ask(null, 'ListOffsets', 8, { replicaId: -1, topics: [{ name, partitions }] });
    if (topics[0]!.partitions.every(({ errorCode }) => errorCode === 0)) return;
  }
}

function sizes(): Case[] {
  const large = record({ value: bytes('values') });
  return [
    ['as large as allowed, compressed', gzipped([record()])],
    ['too large, compressed', gzipped([record(), large])],
    ['too large', batch([large])],
    ['size below 0, compressed', gzipped([Buffer.concat([varint(-7), record().subarray(1)])])],
  ];
}

function structures(): Case[] {
  const huge = 2 ** 31 - 1;
  return [
    ['good', batch([record()])],
    ['50 bytes of 0xFF', batch([Buffer.alloc(50, 0xff)])],
    ['50 bytes of 0', batch([Buffer.alloc(50)])],
    ['no bytes for a record', batch([], { count: 1 })],
    ['one record fewer than declared', batch([record()], { count: 2 })],
    ['one record more than declared', batch([record(), record({ offset: 1 })], { count: 1 })],
    ['record count 2^31 − 1', batch([record()], { count: huge })],
    ['last offset delta 2^31 − 1', batch([record()], { lastOffsetDelta: huge })],
    ['count below 0', batch([record()], { count: -2 })],
    ['count 0 with a record', batch([record()], { count: 0 })],
    ['size too large', batch([record({ grows: 1 })])],
    ['size far too large', batch([record({ grows: 1000 })])],
    ['size too small', batch([record({ grows: -1 })])],
    ['size 0', batch([varint(0)])],
    ['size below 0', batch([Buffer.concat([varint(-7), record().subarray(1)])])],
    ['6-byte size varint', batch([Buffer.concat([Buffer.alloc(5, 0x80), record()])])],
    ['truncated record', batch([record().subarray(0, -1)])],
    ['trailing bytes', batch([record(), Buffer.alloc(3)], { count: 1 })],
    ['all record attributes set', batch([record({ attributes: 0xff })])],
    ['11-byte timestamp varint', batch([record({ timestamp: Buffer.alloc(11, 0x80) })])],
    ['6-byte offset varint', batch([record({ offset: Buffer.alloc(6, 0x80) })])],
    ['key longer than the record', batch([record({ key: varint(100) })])],
    ['key of 2^31 − 1 bytes', batch([record({ key: varint(huge) })])],
    ['key of −5 bytes', batch([record({ key: varint(-5) })])],
    ['value longer than the record', batch([record({ value: varint(100) })])],
    ['value of −5 bytes', batch([record({ value: varint(-5) })])],
    ['negative header count', batch([record({ headers: varint(-1) })])],
    ['more headers than bytes', batch([record({ headers: varint(1000) })])],
    ['one header fewer than declared', batch([record({ headers: [varint(2), bytes('k'), bytes('v')] })])],
    ['header without a key', batch([record({ headers: [varint(1), varint(-1), bytes('v')] })])],
    ['header key too long', batch([record({ headers: [varint(1), varint(50), bytes('v')] })])],
    ['header value too long', batch([record({ headers: [varint(1), bytes('k'), varint(50)] })])],
    ['header value null', batch([record({ headers: [varint(1), bytes('k'), varint(-1)] })])],
    ['header key not UTF-8', batch([record({ headers: [varint(1), varint(1), Buffer.of(0xff), varint(-1)] })])],
  ];
}

function offsets(): Case[] {
  return [
    ['first offset 1', batch([record({ offset: 1 })])],
    ['equal offsets', batch([record(), record()])],
    ['offset below 0', batch([record({ offset: -1 })])],
    ['offsets in reverse', batch([record({ offset: 1 }), record()])],
    ['first offset 1, compressed', gzipped([record({ offset: 1 })])],
    ['equal offsets, compressed', gzipped([record(), record()])],
  ];
}

function timestamps(): Case[] {
  const late = record({ timestamp: 2 * DAY_MS });
  const flags = LOG_APPEND_TIME;
  return [
    ['largest timestamp too low', batch([record({ timestamp: 5000 })])],
    ['largest timestamp too high', batch([record({ timestamp: 5000 })], { maxTimestamp: NOW + 6000 })],
    ['largest timestamp out of range', batch([record()], { maxTimestamp: NOW + 2 * DAY_MS })],
    ['largest timestamp too low, compressed', gzipped([record({ timestamp: 5000 })])],
    ['one too far ahead', batch([record(), record({ offset: 1, timestamp: 2 * DAY_MS }), record({ offset: 2 })])],
    ['all too far ahead, compressed', gzipped([late, record({ offset: 1, timestamp: 3 * DAY_MS })])],
    ['no timestamp', batch([record()], { baseTimestamp: -1, maxTimestamp: -1 })],
    ['timestamp below -1', batch([record()], { baseTimestamp: -1000, maxTimestamp: -1000 })],
    ['one record without a timestamp', batch([record(), record({ offset: 1, timestamp: -NOW - 1 })])],
    ['in nanoseconds', batch([record()], { baseTimestamp: 1_700_000_000_000_000_001n })],
    ['LogAppendTime', batch([record()], { flags })],
    ['LogAppendTime without a time', batch([record()], { flags, maxTimestamp: -1 })],
    ['LogAppendTime too far ahead', batch([record()], { flags, maxTimestamp: NOW + 2 * DAY_MS })],
    ['LogAppendTime, compressed', gzipped([record()], { flags })],
  ];
}

function codecs(): Case[] {
  const good = gzipSync(record());
  const garbage = Buffer.from('these bytes are of no codec at all, whatever the header says');
  const of = (body: Buffer, codec: number) => batch([body], { count: 1, flags: codec });
  return [
    ['gzip, good', gzipped([record()])],
    ['plain records as gzip', of(record(), GZIP)],
    ['gzip as plain records', of(good, 0)],
    ['gzip, truncated', of(good.subarray(0, -12), GZIP)],
    ['gzip, truncated trailer', of(good.subarray(0, -4), GZIP)],
    ['gzip, trailing bytes', of(Buffer.concat([good, Buffer.alloc(5, 1)]), GZIP)],
    [
      'gzip, in two parts',
      of(Buffer.concat([record().subarray(0, 3), record().subarray(3)].map((part) => gzipSync(part))), GZIP),
    ],
    ['gzip, empty', of(gzipSync(Buffer.alloc(0)), GZIP)],
    ['gzip, 50 bytes of 0xFF', of(gzipSync(Buffer.alloc(50, 0xff)), GZIP)],
    ['gzip, one record too few', gzipped([record()], { count: 2 })],
    ['gzip, one record too many', gzipped([record(), record({ offset: 1 })], { count: 1 })],
    ['gzip, size too large', gzipped([record({ grows: 1 })])],
    ['gzip, size too small', gzipped([record({ grows: -1 })])],
    ['gzip, key too long', gzipped([record({ key: varint(100) })])],
    ['gzip, header without a key', gzipped([record({ headers: [varint(1), varint(-1), bytes('v')] })])],
    ['gzip, negative header count', gzipped([record({ headers: varint(-1) })])],
    ['gzip, 11-byte timestamp varint', gzipped([record({ timestamp: Buffer.alloc(11, 0x80) })])],
    ...[1, 2, 3, 4].map((codec): Case => [`garbage of codec ${codec}`, of(garbage, codec)]),
    ...[5, 7].map((codec): Case => [`codec ${codec}`, of(record(), codec)]),
    ['delete horizon', batch([record()], { flags: 0x40 })],
    ['undefined batch attributes', batch([record()], { flags: 0x0180 })],
  ];
}

function keys(): Case[] {
  const withKey = (offset: number) => record({ offset, key: bytes('k') });
  return [
    ['keys', batch([withKey(0), withKey(1)])],
    ['empty key', batch([record({ key: varint(0) })])],
    ['one without a key', batch([withKey(0), record({ offset: 1 }), withKey(2)])],
    ['one without a key, compressed', gzipped([withKey(0), record({ offset: 1 }), withKey(2)])],
    [
      'without a key, and too far ahead',
      batch([record({ timestamp: 2 * DAY_MS }), record({ offset: 1, key: bytes('k'), timestamp: 2 * DAY_MS })]),
    ],
  ];
}

function lowerBound(): Case[] {
  return [
    ['in range', batch([record({ timestamp: -HOUR_MS })])],
    ['one timestamp too old', batch([record(), record({ offset: 1, timestamp: -2 * DAY_MS })])],
    ['one timestamp too old, compressed', gzipped([record(), record({ offset: 1, timestamp: -2 * DAY_MS })])],
    ['no timestamp', batch([record()], { baseTimestamp: -1, maxTimestamp: -1 })],
  ];
}

function appendTime(): Case[] {
  return [
    ['out of range', batch([record({ timestamp: 9 * DAY_MS })])],
    ['LogAppendTime', batch([record(), record({ offset: 1 })], { flags: LOG_APPEND_TIME })],
    ['malformed', batch([Buffer.alloc(50, 0xff)])],
  ];
}

function conversions(): Case[] {
  return [
    ['plain', batch([record(), record({ offset: 1 })])],
    ['gzip', gzipped([record(), record({ offset: 1 })])],
    ['malformed', batch([record({ key: varint(100) })])],
    ['gzip, size too large', gzipped([record({ grows: 1 })])],
    ['equal offsets', batch([record(), record()])],
    ['equal offsets, compressed', gzipped([record(), record()])],
  ];
}

interface RecordFields {
  readonly attributes?: number;
  readonly timestamp?: number | Buffer;
  readonly offset?: number | Buffer;
  readonly key?: Buffer;
  readonly value?: Buffer;
  readonly headers?: Buffer | Buffer[];
  readonly grows?: number;
}

/**
 * Encodes a record. Each field is a number, or raw bytes that replace the valid encoding. `grows` is added to the
 * declared size.
 */
function record({
  attributes = 0,
  timestamp = 0,
  offset = 0,
  key = varint(-1),
  value = bytes('value'),
  headers = varint(0),
  grows = 0,
}: RecordFields = {}) {
  const body = Buffer.concat(
    [Buffer.of(attributes), timestamp, offset, key, value, headers]
      .flat()
      .map((field) => (typeof field === 'number' ? varint(field) : field)),
  );
  return Buffer.concat([varint(body.length + grows), body]);
}

function bytes(text: string) {
  return Buffer.concat([varint(text.length), Buffer.from(text)]);
}

function batch(parts: Buffer[], options?: RawBatchOptions) {
  return rawBatch(parts, { baseTimestamp: NOW, ...options });
}

function gzipped(parts: Buffer[], { count = parts.length, flags = 0 } = {}) {
  return batch([gzipSync(Buffer.concat(parts))], { count, flags: flags | GZIP });
}
