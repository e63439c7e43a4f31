/** Chooses partitions as the Java client does (`BuiltInPartitioner`, KIP-794), or as librdkafka does. */
import { crc32 } from '../../../protocol/records/crc32c.ts';
import { murmur2 } from '../../common/collections/java-hash.ts';
import type { Random } from '../../common/platform/random.ts';

/** The Java client's default `batch.size`. The partitioner switches partitions after this many bytes. */
const STICKY_BYTES = 16_384;
/** The maximum number of topics to track. When it is exceeded, the state of all topics is reset. */
const MAX_TOPICS = 10_000;

const NO_KEY = Buffer.alloc(0);

/** The values of librdkafka's `partitioner`. Its default is `consistent_random`; `murmur2_random` matches Java. */
export const PARTITIONER_NAMES = [
  'murmur2_random',
  'murmur2',
  'consistent_random',
  'consistent',
  'fnv1a_random',
  'fnv1a',
  'random',
] as const;

export type PartitionerName = (typeof PARTITIONER_NAMES)[number];

/** Returns the partition for a key, or undefined if any partition will do. */
type Partitioner = (key: Uint8Array | null, numPartitions: number) => number | undefined;

export const PARTITIONERS: Readonly<Record<PartitionerName, Partitioner>> = {
  murmur2_random: (key, count) => (key === null ? undefined : partitionForKey(key, count)),
  murmur2: (key, count) => partitionForKey(key ?? NO_KEY, count),
  consistent_random: (key, count) => (key === null || key.length === 0 ? undefined : crc32(key) % count),
  consistent: (key, count) => crc32(key ?? NO_KEY) % count,
  fnv1a_random: (key, count) => (key === null ? undefined : fnv1a(key) % count),
  fnv1a: (key, count) => fnv1a(key ?? NO_KEY) % count,
  random: () => undefined,
};

/** The absolute value of the signed 32-bit FNV-1a hash, as in librdkafka and Sarama. */
function fnv1a(key: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (const byte of key) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return Math.abs(hash);
}

export function partitionForKey(key: Uint8Array, numPartitions: number): number {
  return (murmur2(key) & 0x7fffffff) % numPartitions;
}

/**
 * Chooses partitions for messages without a key. It keeps using one partition until `STICKY_BYTES` have been sent to
 * it, then picks another at random.
 */
export class StickyPartitions {
  readonly #random: Random;
  readonly #byTopic = new Map<string, { partition: number; bytes: number }>();

  constructor(random: Random) {
    this.#random = random;
  }

  next(topic: string, numPartitions: number, sizeBytes: number): number {
    let current = this.#byTopic.get(topic);
    if (current === undefined || current.bytes >= STICKY_BYTES || current.partition >= numPartitions) {
      if (this.#byTopic.size >= MAX_TOPICS) this.#byTopic.clear();
      current = { partition: Math.floor(this.#random.float() * numPartitions), bytes: 0 };
      this.#byTopic.set(topic, current);
    }
    current.bytes += sizeBytes;
    return current.partition;
  }
}
