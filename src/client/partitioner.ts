/** Chooses partitions as the Java client does (`BuiltInPartitioner`, KIP-794). */
import { murmur2 } from '../common/collections/java-hash.ts';
import type { Random } from '../common/platform/random.ts';

/** `batch.size`, the default of the Java client. After this many bytes another partition is chosen. */
const STICKY_BYTES = 16_384;
/** The number of topics to remember. Above it, all topics start again. */
const MAX_TOPICS = 10_000;

/** The partition of a message with a key. */
export function partitionForKey(key: Uint8Array, numPartitions: number): number {
  return (murmur2(key) & 0x7fffffff) % numPartitions;
}

/** Chooses partitions for messages without a key: the same one for `STICKY_BYTES`, then another at random. */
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
