/**
 * Seed and duration handling shared by the fuzz tests. In `npm test`, each test runs a short, fixed set of rounds. If
 * `FUZZ_SECONDS` is set (`npm run fuzz` sets it to 60), each test runs for that many seconds, with a seed taken from
 * the clock. A failure reports its seed; to run that seed first, use `FUZZ_SEED=… npm run fuzz`.
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { messageNamed } from '../../protocol/messages.ts';
import type { Message } from '../../protocol/schema/table.ts';
import { type Random, seededRandom } from '../../src/common/platform/random.ts';
import { POLL_TIMEOUT_MS, TEST_TIMEOUT_MS } from '../support/timeouts.ts';

export const isLong = process.env.FUZZ_SECONDS !== undefined;
const longMs = Number(process.env.FUZZ_SECONDS ?? 0) * 1000;
const firstSeed = process.env.FUZZ_SEED === undefined ? defaultSeed() : Number(process.env.FUZZ_SEED);

/** The Vitest timeout for one test. */
export const timeoutMs = isLong ? longMs + 120_000 : TEST_TIMEOUT_MS;

function defaultSeed(): number {
  return isLong ? Date.now() >>> 0 : 1;
}

/**
 * Calls `round` repeatedly, each time with a new random generator. A normal test run makes `rounds` calls; a long run
 * continues until `FUZZ_SECONDS` have elapsed.
 */
export async function fuzz(rounds: number, round: (random: FuzzRandom) => void | Promise<void>): Promise<void> {
  const endMs = performance.now() + longMs;
  for (let index = 0; isLong ? performance.now() < endMs : index < rounds; index++) {
    const seed = firstSeed + index;
    try {
      await round(new FuzzRandom(seededRandom(seed)));
    } catch (cause) {
      throw new Error(`FUZZ_SEED=${seed}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    }
  }
}

/** Matches errors that can only result from a bug in the broker, as they appear in stack traces and logs. */
export const PROGRAMMING_ERROR = /\b(TypeError|RangeError|ReferenceError|EncodeError|AssertionError)\b/;

const HANG_MS = isLong ? 45_000 : POLL_TIMEOUT_MS;

/** Waits for `work`, and rejects if it takes so long that it is considered hung. */
export function inTime<T>(what: string, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`a hang in ${what}`)), HANG_MS);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

const LENGTHS = [0, 1, -1, -2, 0x7f, 0x80, 0xff, 0x7fff, 0x8000, 0xffff, 0x7fffffff, -0x80000000, 0x10000000, 100];

export class FuzzRandom {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** An integer in [0, `limit`). */
  below(limit: number): number {
    return Math.floor(this.#random.float() * limit);
  }

  /** True with a probability of 1/`odds`. */
  oneIn(odds: number): boolean {
    return this.below(odds) === 0;
  }

  one<T>(from: readonly T[]): T {
    return from[this.below(from.length)]!;
  }

  bytes(size: number): Buffer {
    return this.#random.bytes(size);
  }

  /** A corrupted copy of `bytes`, with changed bits, bytes or lengths, truncations, insertions or duplicated ranges. */
  mutated(bytes: Buffer): Buffer {
    let damaged: Buffer = Buffer.from(bytes);
    for (let count = 1 + this.below(4); count > 0; count--) damaged = this.#damage(damaged);
    return damaged;
  }

  #damage(bytes: Buffer): Buffer {
    const at = this.below(bytes.length + 1);
    switch (this.below(8)) {
      case 0:
        if (at < bytes.length) bytes[at]! ^= 1 << this.below(8);
        return bytes;
      case 1:
        if (at < bytes.length) bytes[at] = this.below(256);
        return bytes;
      case 2:
        if (at + 4 <= bytes.length) bytes.writeInt32BE(this.one(LENGTHS), at);
        return bytes;
      case 3:
        if (at + 2 <= bytes.length) bytes.writeInt16BE(this.one([0, -1, -2, 0x7fff, -0x8000]), at);
        return bytes;
      case 4:
        return bytes.subarray(0, at);
      case 5:
        return Buffer.concat([bytes.subarray(0, at), this.bytes(this.below(9)), bytes.subarray(at)]);
      case 6:
        return Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + this.below(9))]);
      default:
        return Buffer.concat([bytes.subarray(0, at), this.one(VARINTS), bytes.subarray(at + 1)]);
    }
  }
}

/** 2^32 − 1, 2^31, 2^28, an oversized varint, an unterminated varint, and an overlong encoding of zero. */
const VARINTS = ['ffffffff0f', '8080808008', '8080808001', 'ffffffff7f', 'ffffffffffff', '808000'].map((hex) =>
  Buffer.from(hex, 'hex'),
);

export interface Vector {
  readonly message: Message;
  readonly version: number;
  readonly bytes: Buffer;
}

/** Reference messages encoded by Apache Kafka. */
export function goldenVectors(): Vector[] {
  const file = new URL('../golden/messages.jsonl.gz', import.meta.url);
  const lines = gunzipSync(readFileSync(file)).toString().trimEnd().split('\n');
  return lines.map((line) => {
    const { name, version, hex }: { name: string; version: number; hex: string } = JSON.parse(line);
    return { message: messageNamed(name)!, version, bytes: Buffer.from(hex, 'hex') };
  });
}
