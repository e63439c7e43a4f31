/**
 * 64-bit XXH3 with the default secret and seed 0, for machines on which `@node-rs/xxhash` does not load. It follows
 * xxHash's `xxhash_spec.md`, which also names the constants.
 */

const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;
const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
    '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const secret = (at: number): bigint => SECRET.readBigUInt64LE(at);
const xorShift = (value: bigint, bits: bigint): bigint => value ^ (value >> bits);
const rotateLeft = (value: bigint, bits: bigint): bigint => u64(value << bits) | (value >> (64n - bits));
const fold = (a: bigint, b: bigint): bigint => u64(a * b) ^ ((a * b) >> 64n);
const avalanche = (hash: bigint): bigint => xorShift(u64(xorShift(u64(hash), 37n) * PRIME_MX1), 32n);

/** Returns the unsigned hash of at least four bytes. Shorter inputs use other formulas, which no caller needs. */
export function xxh3(data: Buffer): bigint {
  if (data.length <= 8) return hashUpTo8(data);
  if (data.length <= 16) return hashUpTo16(data);
  return data.length <= 240 ? hashUpTo240(data) : hashLong(data);
}

function hashUpTo8(data: Buffer): bigint {
  const words = BigInt(data.readUInt32LE(data.length - 4)) | (BigInt(data.readUInt32LE(0)) << 32n);
  let hash = words ^ secret(8) ^ secret(16);
  hash = u64((hash ^ rotateLeft(hash, 49n) ^ rotateLeft(hash, 24n)) * PRIME_MX2);
  hash = u64((hash ^ ((hash >> 35n) + BigInt(data.length))) * PRIME_MX2);
  return xorShift(hash, 28n);
}

function hashUpTo16(data: Buffer): bigint {
  const low = data.readBigUInt64LE(0) ^ secret(24) ^ secret(32);
  const high = data.readBigUInt64LE(data.length - 8) ^ secret(40) ^ secret(48);
  const swapped = Buffer.alloc(8);
  swapped.writeBigUInt64LE(low);
  return avalanche(BigInt(data.length) + swapped.readBigUInt64BE() + high + fold(low, high));
}

function hashUpTo240(data: Buffer): bigint {
  const { length } = data;
  const mix = (at: number, key: number): bigint =>
    fold(data.readBigUInt64LE(at) ^ secret(key), data.readBigUInt64LE(at + 8) ^ secret(key + 8));
  let hash = BigInt(length) * PRIME64_1;
  if (length <= 128) {
    for (let at = 0; at * 2 < length; at += 16) hash += mix(at, at * 2) + mix(length - at - 16, at * 2 + 16);
    return avalanche(hash);
  }
  for (let at = 0; at < 128; at += 16) hash += mix(at, at);
  hash = avalanche(hash);
  for (let at = 128; at + 16 <= length; at += 16) hash += mix(at, at - 125);
  return avalanche(hash + mix(length - 16, 119));
}

function hashLong(data: Buffer): bigint {
  const lanes = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  );

  const accumulate = (at: number, key: number): void => {
    for (let lane = 0; lane < lanes.length; lane++) {
      const word = data.readBigUInt64LE(at + lane * 8);
      const keyed = word ^ secret(key + lane * 8);
      lanes[lane ^ 1]! += word;
      lanes[lane]! += BigInt.asUintN(32, keyed) * (keyed >> 32n);
    }
  };

  for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < data.length; stripe++) {
    accumulate(stripe * STRIPE_BYTES, (stripe % STRIPES_PER_BLOCK) * 8);
    if ((stripe + 1) % STRIPES_PER_BLOCK !== 0) continue;
    for (const [lane, value] of lanes.entries()) {
      lanes[lane] = (xorShift(value, 47n) ^ secret(128 + lane * 8)) * PRIME32_1;
    }
  }

  // The last stripe is aligned with the end of the data, so it may overlap the previous one.
  accumulate(data.length - STRIPE_BYTES, 121);

  let hash = BigInt(data.length) * PRIME64_1;
  for (let lane = 0; lane < lanes.length; lane += 2) {
    hash += fold(lanes[lane]! ^ secret(11 + lane * 8), lanes[lane + 1]! ^ secret(19 + lane * 8));
  }
  return avalanche(hash);
}
