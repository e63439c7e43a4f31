import { getHeapStatistics } from 'node:v8';
import type { ConsumedMessage } from '../../../client/messages.ts';
import { countValues } from '../../../common/json/untrusted-json.ts';
import { OBJECT_BYTES } from '../../../common/records/scan-budget.ts';
import { count } from '../../../common/text/wording.ts';
import { RegistryError } from '../errors.ts';
import type { StoreRecord } from './records.ts';
import { indexKey, type RegistryState } from './state.ts';

/** The part of the budget that only deletions may use. Soft-deleting a version rewrites its record, which can grow. */
const DELETION_SHARE = 1 / 32;
const RAISE_ADVICE = 'To raise the limit, restart the brokers with a larger --max-old-space-size in NODE_OPTIONS';

/** An eighth of the heap limit, and at least 128 MiB. The state can take several times what it is charged. */
export function maxRegistryBytes(): number {
  return Math.max(128 * 1024 ** 2, Math.floor(getHeapStatistics().heap_size_limit / 8));
}

/**
 * Limits the memory of the registry's state (ADR 0125). Anyone who may register schemas can also produce compressed
 * records to `_schemas`, so a few requests could otherwise exhaust every broker's heap. A replaced or deleted record is
 * refunded at once, because compaction needs a segment roll, and therefore a write that a full registry would refuse.
 */
export class RegistryBudget {
  readonly #maxBytes: number;
  #usedBytes = 0;
  /** The number of records that did not fit, and are missing from the state. */
  #skippedCount = 0;
  /** The bytes that are refunded when a key is replaced or deleted. */
  readonly #refunds = new Map<string, number>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Applies a record to the state. A record that does not fit is skipped, so that the others can still be read. */
  apply(state: RegistryState, message: ConsumedMessage): void {
    if (message.key === null) return;
    // Karapace uses an empty value as a tombstone.
    const record = { key: message.key.toString(), value: message.value?.toString() || null };
    const key = indexKey(record.key);
    const bytes = bytesOf(record);
    const growth = bytes - (this.#refunds.get(key) ?? 0);
    if (record.value !== null && growth >= 0 && this.#usedBytes + growth > this.#maxBytes) {
      this.#skippedCount++;
      return;
    }
    const { highestIdsBytes } = state;
    const outcome = state.apply(record, message.timestamp);
    // The highest ID of a context outlives its schemas. It is charged separately, because compaction changes which
    // record names the context first, and a reload must not be charged more than the running registry was.
    this.#usedBytes += state.highestIdsBytes - highestIdsBytes;
    if (outcome === undefined) return;
    const before = this.#refunds.get(key) ?? 0;
    const after = outcome === 'replaced' ? bytes : before + bytes;
    this.#usedBytes += after - before;
    if (after === 0) this.#refunds.delete(key);
    else this.#refunds.set(key, after);
  }

  /** Throws OPERATION_NOT_PERMITTED if the registry's own records would exceed the budget. */
  checkFits(records: readonly StoreRecord[], mayUseReserve = false): void {
    // A change that is based on part of the state could reuse an ID or a version, or delete a referenced schema.
    if (this.#skippedCount > 0) {
      const why = `The schema registry is read-only: ${count(this.#skippedCount, 'record')} did not fit in its ${this.#maxBytes} bytes`;
      throw new RegistryError('OPERATION_NOT_PERMITTED', `${why}. ${RAISE_ADVICE}`);
    }
    let addedBytes = 0;
    for (const record of records) {
      addedBytes += Math.max(bytesOf(record) - (this.#refunds.get(indexKey(record.key)) ?? 0), 0);
    }
    const maxBytes = Math.floor(this.#maxBytes * (mayUseReserve ? 1 : 1 - DELETION_SHARE));
    if (addedBytes === 0 || this.#usedBytes + addedBytes <= maxBytes) return;
    const why = `The schema registry is full: it uses ${this.#usedBytes} of ${maxBytes} bytes, and this change needs ${addedBytes} more`;
    const advice = 'Delete unused subjects or versions, and then delete them again with permanent=true';
    throw new RegistryError('OPERATION_NOT_PERMITTED', `${why}. ${advice}. ${RAISE_ADVICE}`);
  }
}

/** Each JSON value counts as an object, because the state holds parsed references, metadata and rules. */
function bytesOf(record: StoreRecord): number {
  if (isDeletionRecord(record)) return 0;
  const { key, value } = record;
  return (
    Buffer.byteLength(key) + Buffer.byteLength(value!) + OBJECT_BYTES * (1 + countValues(key) + countValues(value!))
  );
}

/** Whether deletions write this kind of record. The state does not hold such records. */
function isDeletionRecord({ key, value }: StoreRecord): boolean {
  return value === null || /^\{"keytype":"(?:NOOP|DELETE_SUBJECT)"[,}]/.test(key);
}
