/** Computes Java's `String.hashCode`, which hashes UTF-16 code units and wraps around at 32 bits. */
export function javaStringHash(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return hash;
}

const INT_MIN = -(2 ** 31);

/**
 * Maps a key to a partition like Kafka's `Utils.abs(hash) % partitions`. A hash of `Integer.MIN_VALUE`, whose absolute
 * value does not fit in 32 bits, maps to partition 0.
 */
export function partitionForKey(key: string, partitions: number): number {
  const hash = javaStringHash(key);
  return hash === INT_MIN ? 0 : Math.abs(hash) % partitions;
}

/** Sorts the items into the iteration order of a default-sized Java `HashMap` with the same keys. */
export function inHashMapOrder<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  let capacity = 16;
  while (items.length > capacity * 0.75) capacity *= 2;
  const placed = items.map((item) => {
    const hash = javaStringHash(keyOf(item));
    return { item, bucket: (hash ^ (hash >>> 16)) & (capacity - 1) };
  });
  return placed.sort((a, b) => a.bucket - b.bucket).map(({ item }) => item);
}

/** Kafka's murmur2 key hash, as a signed 32-bit number (`Utils.murmur2`). */
export function murmur2(data: Uint8Array): number {
  const { length } = data;
  const m = 0x5bd1e995;
  let h = 0x9747b28c ^ length;
  const whole = length & ~3;
  for (let at = 0; at < whole; at += 4) {
    let k = data[at]! | (data[at + 1]! << 8) | (data[at + 2]! << 16) | (data[at + 3]! << 24);
    k = Math.imul(k, m);
    k ^= k >>> 24;
    k = Math.imul(k, m);
    h = Math.imul(h, m) ^ k;
  }
  const rest = length - whole;
  if (rest >= 3) h ^= data[whole + 2]! << 16;
  if (rest >= 2) h ^= data[whole + 1]! << 8;
  if (rest >= 1) h = Math.imul(h ^ data[whole]!, m);
  h ^= h >>> 13;
  h = Math.imul(h, m);
  return h ^ (h >>> 15);
}
