/** Chooses partitions as the Java client does (`BuiltInPartitioner`, KIP-794). */
import { murmur2 } from '../../common/collections/java-hash.ts';
import type { Random } from '../../common/platform/random.ts';

/** The Java client's default `batch.size`. The partitioner switches partitions after this many bytes. */
const STICKY_BYTES = 16_384;
/** The maximum number of topics to track. When it is exceeded, the state of all topics is reset. */
const MAX_TOPICS = 10_000;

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
