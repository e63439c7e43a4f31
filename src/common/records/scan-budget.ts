import { KafkaError } from '../../../protocol/errors.ts';
import type { Record } from '../../../protocol/records/batch.ts';
import { countValues } from '../collections/untrusted-json.ts';

/** The bytes charged for each record or header object, which needs far more memory than its encoded form. */
export const OBJECT_BYTES = 64;

/** What `spendOnJson` charges for a record without headers. */
export function jsonRecordBytes(record: Pick<Record, 'key' | 'value'>): number {
  return OBJECT_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0) + parsedBytes(record);
}

function parsedBytes({ key, value }: Pick<Record, 'key' | 'value'>): number {
  return OBJECT_BYTES * (countValues(key?.toString('latin1') ?? '') + countValues(value?.toString('latin1') ?? ''));
}

/**
 * Limits the decompressed size of all records that are read to build one piece of state, such as the content of a
 * compacted topic. An `Unpacker` limits only a single fetch.
 */
export class ScanBudget {
  readonly #topic: string;
  readonly #maxBytes: number;
  readonly #advice: string;
  #spentBytes = 0;

  /** @param advice a sentence for the error message that explains the fix */
  constructor(topic: string, maxBytes: number, advice: string) {
    this.#topic = topic;
    this.#maxBytes = maxBytes;
    this.#advice = advice;
  }

  get spentBytes(): number {
    return this.#spentBytes;
  }

  /** Returns the charge for records that are no longer held. */
  refund(bytes: number): void {
    this.#spentBytes -= bytes;
  }

  /** Like `spend`, for a record whose key and value will be parsed. Each JSON value counts as an object. */
  spendOnJson(record: Pick<Record, 'key' | 'value' | 'headers'>): void {
    this.#spentBytes += parsedBytes(record);
    this.spend([record]);
  }

  /** @throws MESSAGE_TOO_LARGE once the budget is exceeded */
  spend(records: Iterable<Pick<Record, 'key' | 'value' | 'headers'>>): void {
    for (const { key, value, headers } of records) {
      for (const header of headers) this.#spentBytes += OBJECT_BYTES + header.key.length + (header.value?.length ?? 0);
      this.spendBytes(OBJECT_BYTES + (key?.length ?? 0) + (value?.length ?? 0));
    }
  }

  /** @throws MESSAGE_TOO_LARGE once the budget is exceeded */
  spendBytes(bytes: number): void {
    this.#spentBytes += bytes;
    if (this.#spentBytes <= this.#maxBytes) return;
    const excess = `${this.#topic} has more than ${this.#maxBytes / 1024 ** 2} MiB of records after decompression`;
    throw new KafkaError('MESSAGE_TOO_LARGE', `${excess}. ${this.#advice}`);
  }
}
