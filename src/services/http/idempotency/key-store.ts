/**
 * A map from idempotency keys to values, shared by all brokers, with compare-and-set and expiry (ADR 0015). The values
 * stay in `__idempotency_keys`, and memory holds only the offset of each key's current record.
 *
 * A record names the offset of the record that it replaces. If two brokers replace the same one, the first in the log
 * wins, and every reader ignores the second:
 *
 *     offset 7: key K, replaces nothing    current
 *     offset 8: key K, replaces nothing    ignored; its writer reads offset 7 instead
 *     offset 9: key K, replaces 7          current
 *
 * A record's key has a format byte (0), the 16-byte hash of the idempotency key, and three big-endian doubles: the
 * replaced offset or −1, the time of writing, and the time of expiry. Its value is JSON, compressed with raw deflate.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { IdempotencyTopic, InternalPartition, StoredInternalRecord } from '../../../broker/node/facade.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import { exponentialBackoff, retry } from '../../../common/async/retry.ts';
import { IDEMPOTENCY_KEYS_TOPIC } from '../../../common/config/system-topics.ts';
import type { LimitUsage } from '../../../common/metrics/limits.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { shellCommand } from '../../../common/text/wording.ts';

export const KEY_HASH_BYTES = 16;
const FORMAT = 0;
const HASH_AT = 1;
const REPLACED_AT = HASH_AT + KEY_HASH_BYTES;
const WRITTEN_AT = REPLACED_AT + 8;
const EXPIRES_AT = WRITTEN_AT + 8;
const RECORD_KEY_BYTES = EXPIRES_AT + 8;

/** The heap usage of one key, whatever the size of its request. */
const ENTRY_BYTES = 160;
/** A `Map` holds at most 2^24 entries, and the index may grow beyond the limit. See `#apply`. */
const MAX_KEYS = 2 ** 22;
/** More keys than the requests in flight can add after the limit has been checked. */
const SPARE_KEYS = 10_000;
/** How long a read is retried. This is longer than a planned change of leader takes. */
const READ_TIMEOUT_MS = 5_000;
const BATCH_BYTES = 256 * 1024;
const EXPIRY_INTERVAL_MS = 1000;

/** Identifies the current record of a key. */
export interface KeyVersion {
  readonly offset: number;
  readonly expiresMs: number;
}

export interface KeyLimits {
  /** `http.idempotence.max.bytes` */
  readonly maxBytes: number;
  /** `http.idempotence.ms` */
  readonly keepMs: number;
}

interface KeyRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Writes that share one append. Each gets the version that it created, or undefined if it lost. */
interface WriteBatch {
  readonly records: KeyRecord[];
  bytes: number;
  readonly versions: Promise<(KeyVersion | undefined)[]>;
}

export class KeyStore<Value> {
  readonly #topic: IdempotencyTopic;
  readonly #partition: InternalPartition<void>;
  readonly #clock: Clock;
  readonly #keepMs: number;
  readonly #maxKeys: number;
  /** By the key's hash, and about in the order of expiry. */
  readonly #index = new Map<string, KeyVersion>();
  readonly #writing = new Mutex();
  /**
   * For each record key of the running append, the outcome of the records with that key, by offset. They may be applied
   * before the append has returned their offsets.
   */
  readonly #outcomes = new Map<string, Map<number, KeyVersion | undefined>>();
  #nextBatch: WriteBatch | undefined;
  #nextExpiryMs = 0;

  constructor(topic: IdempotencyTopic, { maxBytes, keepMs }: KeyLimits, clock: Clock) {
    this.#topic = topic;
    this.#partition = topic.open(
      () => this.#index.clear(),
      (record) => this.#apply(record),
    );
    this.#clock = clock;
    this.#keepMs = keepMs;
    this.#maxKeys = Math.min(Math.floor(maxBytes / ENTRY_BYTES), MAX_KEYS);
  }

  get usage(): LimitUsage {
    this.#removeExpired();
    return { used: this.#index.size, max: this.#maxKeys };
  }

  /** Returns the key's value, as of all writes that any broker has completed. */
  async get(hash: Buffer): Promise<{ readonly version: KeyVersion; readonly value: Value } | undefined> {
    await this.#catchUp();
    const version = this.#index.get(hash.toString('latin1'));
    if (version === undefined || version.expiresMs <= this.#clock.now()) return undefined;

    const record = await this.#retrying(() => this.#partition.readAt(version.offset));
    if (!record?.key || !record.value || hashOf(record.key) !== hash.toString('latin1')) {
      throw new KafkaError('BROKER_NOT_AVAILABLE', `${IDEMPOTENCY_KEYS_TOPIC} has lost the record of this key`);
    }
    return { version, value: JSON.parse(inflateRawSync(record.value).toString()) };
  }

  /** Throws unless a new key can be kept for its whole lifetime. */
  checkCapacity(): void {
    const { used, max } = this.usage;
    if (used >= max) throw this.#full('THROTTLING_QUOTA_EXCEEDED');

    const retentionMs = this.#topic.retentionMs();
    if (retentionMs < 0 || retentionMs >= this.#keepMs) return;
    const fix = shellCommand`samsa config set topic ${IDEMPOTENCY_KEYS_TOPIC} retention.ms=${this.#keepMs}`;
    const why = `${IDEMPOTENCY_KEYS_TOPIC} would delete keys before http.idempotence.ms has passed`;
    throw new KafkaError('BROKER_NOT_AVAILABLE', `${why}. Run: ${fix}`);
  }

  /**
   * Stores a value, unless the key has changed since `replaced` was read. Returns undefined in that case. After a
   * failure, the value may have been stored.
   * @param renews whether the key's lifetime starts again
   */
  async set(hash: Buffer, value: Value, replaced: KeyVersion | undefined, renews: boolean) {
    const nowMs = this.#clock.now();
    const key = Buffer.alloc(RECORD_KEY_BYTES);
    key[0] = FORMAT;
    key.set(hash, HASH_AT);
    key.writeDoubleBE(replaced?.offset ?? -1, REPLACED_AT);
    key.writeDoubleBE(nowMs, WRITTEN_AT);
    key.writeDoubleBE(replaced === undefined || renews ? nowMs + this.#keepMs : replaced.expiresMs, EXPIRES_AT);
    const record = { key, value: deflateRawSync(JSON.stringify(value), { level: 1 }) };

    const batch = this.#openBatch();
    const at = batch.records.push(record) - 1;
    batch.bytes += key.length + record.value.length;
    return (await batch.versions)[at];
  }

  #openBatch(): WriteBatch {
    if (this.#nextBatch !== undefined && this.#nextBatch.bytes < BATCH_BYTES) return this.#nextBatch;
    const records: KeyRecord[] = [];
    const versions = this.#writing.run(() => {
      if (this.#nextBatch?.records === records) this.#nextBatch = undefined;
      return this.#append(records);
    });
    this.#nextBatch = { records, bytes: 0, versions };
    return this.#nextBatch;
  }

  async #append(records: readonly KeyRecord[]): Promise<(KeyVersion | undefined)[]> {
    const keys = records.map(({ key }) => key.toString('latin1'));
    for (const key of keys) this.#outcomes.set(key, new Map());
    try {
      const firstOffset = await this.#partition.append(records).catch((cause) => {
        throw unavailable(cause);
      });
      await this.#catchUp();
      return keys.map((key, at) => {
        const outcomes = this.#outcomes.get(key)!;
        if (!outcomes.has(firstOffset + at)) throw unavailable('it has lost a record');
        return outcomes.get(firstOffset + at);
      });
    } finally {
      this.#outcomes.clear();
    }
  }

  #catchUp(): Promise<void> {
    return this.#retrying(async () => {
      await this.#topic.createIfMissing();
      await this.#partition.catchUp();
    });
  }

  /** The timeout starts at the first failure, because a request to a silent leader fails only once it has a successor. */
  #retrying<T>(read: () => Promise<T>): Promise<T> {
    let endMs: number | undefined;
    return retry(this.#clock, read, (cause, retries) => {
      if (cause instanceof KafkaError && cause.error === 'BROKER_NOT_AVAILABLE') throw cause;
      endMs ??= this.#clock.monotonic() + READ_TIMEOUT_MS;
      if (this.#clock.monotonic() >= endMs) throw unavailable(cause);
      return exponentialBackoff(10, 500, retries);
    });
  }

  #apply({ key, offset }: StoredInternalRecord): void {
    // Brokers with a larger heap can store more keys than this one can hold. It then waits for some to expire,
    // and cannot tell whether a request is a repeat, so this must not be a client error.
    if (this.usage.used > this.#maxKeys + SPARE_KEYS) throw this.#full('BROKER_NOT_AVAILABLE');
    if (key?.length !== RECORD_KEY_BYTES || key[0] !== FORMAT) return;
    const version = this.#compareAndSet(key, offset);
    this.#outcomes.get(key.toString('latin1'))?.set(offset, version);
  }

  /** Returns the record's version, or undefined if it lost. The result does not depend on this broker's clock. */
  #compareAndSet(key: Buffer, offset: number): KeyVersion | undefined {
    const hash = hashOf(key);
    const current = this.#index.get(hash);
    const isLive = current !== undefined && current.expiresMs > key.readDoubleBE(WRITTEN_AT);
    if (isLive && current.offset !== key.readDoubleBE(REPLACED_AT)) return undefined;

    const version = { offset, expiresMs: key.readDoubleBE(EXPIRES_AT) };
    if (current?.expiresMs !== version.expiresMs) this.#index.delete(hash);
    if (version.expiresMs > this.#clock.now()) this.#index.set(hash, version);
    return version;
  }

  /** Runs rarely, because iterating over a `Map` also visits the entries that were recently deleted. */
  #removeExpired(): void {
    if (this.#clock.monotonic() < this.#nextExpiryMs) return;
    this.#nextExpiryMs = this.#clock.monotonic() + EXPIRY_INTERVAL_MS;
    const nowMs = this.#clock.now();
    for (const [hash, { expiresMs }] of this.#index) {
      if (expiresMs > nowMs) return;
      this.#index.delete(hash);
    }
  }

  #full(error: ErrorName): KafkaError {
    return new KafkaError(
      error,
      `this broker can remember only ${this.#maxKeys} idempotency keys; repeat the request later, raise http.idempotence.max.bytes or lower http.idempotence.ms`,
    );
  }
}

/** The error is BROKER_NOT_AVAILABLE, so that no caller mistakes it for one of its own topic. */
function unavailable(cause: unknown): KafkaError {
  const why = cause instanceof Error ? cause.message : String(cause);
  const message = `the topic ${IDEMPOTENCY_KEYS_TOPIC} is not available (${why}); repeat the request with the same Idempotency-Key`;
  return new KafkaError('BROKER_NOT_AVAILABLE', message, { cause });
}

function hashOf(key: Buffer): string {
  return key.toString('latin1', HASH_AT, REPLACED_AT);
}
