/**
 * The records that every client produces and must read back, derived from the topic name and the offset. The Go, Java
 * and Python versions of this file generate the same records.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';

export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export type Codec = (typeof CODECS)[number];
/** The codec that ends a topic's name, as in `orders.lz4`. */
export const codecOf = (topic: string): Codec => CODECS.find((codec) => topic.endsWith(`.${codec}`)) ?? 'none';

export const recordCount = 200;
const firstTimestamp = 1_700_000_000_000;
const binary = Buffer.from([0x00, 0xff, 0x80]);

export interface TestRecord {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: [name: string, value: Buffer][];
  readonly timestamp: number;
}

export function recordAt(topic: string, offset: number): TestRecord {
  const text = `value ${offset} of ${topic} `;
  // The value at offset 50 is made larger than the block size of every compression codec.
  const times = offset === 50 ? 4000 : 1 + (offset % 40);
  return {
    key: offset % 10 === 9 ? null : Buffer.from(`${topic}-${offset}`),
    value: offset % 25 === 23 ? null : Buffer.from(text.repeat(times)),
    headers:
      offset % 7 === 6
        ? []
        : [
            ['n', Buffer.from(String(offset))],
            ['binary', binary],
          ],
    timestamp: firstTimestamp + offset * 1000,
  };
}

/** Throws if the record read at an offset differs from `recordAt`. */
export function verify(topic: string, offset: number, read: Record<keyof TestRecord, unknown>): void {
  assert.deepEqual(read, recordAt(topic, offset), `${topic}@${offset} was read as ${inspect(read)}`);
}
