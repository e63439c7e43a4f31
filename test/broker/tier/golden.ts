/**
 * Loads the reference output of Apache Kafka with Aiven's tiered storage plugin, and the input that produced it (see
 * `golden/generators/TieredStorage.java`).
 */
import { readFileSync } from 'node:fs';
import type { RemoteSegment } from '../../../src/broker/tier/metadata/records.ts';

export const golden: {
  records: { hex: string; text: string }[];
  partitions: { topicId: string; partition: number; count: number; result: number }[];
  uploads: { name: string; sizeBytes: number; objects: Record<string, string> }[];
} = JSON.parse(readFileSync(new URL('../../golden/tiered-storage.json', import.meta.url), 'utf8'));

export const PARTITION = { topic: 'orders', topicId: 'MWJ6FHTfRYy67jzwZdeqSQ', partition: 7 };

export const SEGMENT: RemoteSegment = {
  ...PARTITION,
  id: 'tqimKeZwStOEOwRzT3L5oQ',
  startOffset: 1234,
  endOffset: 5_000_000_000,
  maxTimestampMs: 1_700_000_000_000,
  brokerId: 3,
  eventTimestampMs: 1_700_000_000_500,
  sizeBytes: 10_000,
  leaderEpochs: [
    { leaderEpoch: 2, offset: 1234 },
    { leaderEpoch: 11, offset: 2000 },
  ],
  txnIndexEmpty: true,
  customMetadata: null,
  state: 'copyStarted',
};

export const INDEXES = {
  offset: Buffer.from('offsets'),
  timestamp: Buffer.alloc(0),
  producerSnapshot: Buffer.from('producers'),
  leaderEpoch: Buffer.from('epochs'),
  transaction: Buffer.from('aborted'),
};

export function logOf(sizeBytes: number): Buffer {
  return Buffer.from(Array.from({ length: sizeBytes }, (_, i) => ((i * i) >> 9) % 7));
}
