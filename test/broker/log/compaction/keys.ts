import type { Key } from '../../../../src/broker/log/compaction/key-hash.ts';

/** Places a key between other bytes, as in a record. */
export function keyOf(key: Buffer): Key {
  const other = Buffer.from('abc');
  return { bytes: Buffer.concat([other, key, other]), start: other.length, end: other.length + key.length };
}
