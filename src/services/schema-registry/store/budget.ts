/**
 * Charges the records of `_schemas` for as long as the state may hold them (ADR 0125). The charge does not wait for
 * compaction, which needs a segment roll, and therefore a write that a full registry would refuse.
 */
import type { ConsumedMessage } from '../../../client/messages.ts';
import { jsonRecordBytes, ScanBudget } from '../../../common/records/scan-budget.ts';
import { RegistryError } from '../errors.ts';
import type { StoreRecord } from './records.ts';
import { indexKey, type RegistryState } from './state.ts';

/** The part of the budget that only deletions may use. Soft-deleting a version rewrites its record, which can grow. */
const DELETION_SHARE = 1 / 32;

export class RegistryBudget {
  readonly #maxBytes: number;
  readonly #scan: ScanBudget;
  /** The bytes that are refunded when a key is replaced or deleted. */
  readonly #refunds = new Map<string, number>();

  constructor(topic: string, maxBytes: number) {
    this.#maxBytes = maxBytes;
    const advice = 'Write tombstones for the records that are not needed, and wait for compaction';
    this.#scan = new ScanBudget(topic, maxBytes, advice);
  }

  /** @throws MESSAGE_TOO_LARGE once the budget is exceeded; the state must then be discarded */
  apply(state: RegistryState, message: ConsumedMessage): void {
    if (message.key === null) {
      this.#scan.spendOnJson(message);
      return;
    }
    // Karapace uses an empty value as a tombstone.
    const record = { key: message.key.toString(), value: message.value?.toString() || null };
    const { highestIdsBytes } = state;
    const outcome = state.apply(record, message.timestamp);
    const key = indexKey(record.key);
    if (outcome === 'replaced') {
      this.#scan.refund(this.#refunds.get(key) ?? 0);
      this.#refunds.delete(key);
    }
    // The highest ID of a context outlives its schemas. It is charged by itself, because compaction changes which
    // record names the context first, and a reload must not be charged more than the running registry was.
    this.#scan.spendBytes(state.highestIdsBytes - highestIdsBytes);
    if (outcome === undefined ? isDeletionRecord(record) : record.value === null) return;
    const before = this.#scan.spentBytes;
    this.#scan.spendOnJson(message);
    if (outcome !== undefined) this.#refunds.set(key, (this.#refunds.get(key) ?? 0) + this.#scan.spentBytes - before);
  }

  /** Throws OPERATION_NOT_PERMITTED if the registry's own records would exceed the budget. */
  checkFits(records: readonly StoreRecord[], mayUseReserve = false): void {
    let addedBytes = 0;
    for (const { key, value } of records.filter((each) => !isDeletionRecord(each))) {
      const bytes = jsonRecordBytes({ key: Buffer.from(key), value: Buffer.from(value ?? '') });
      addedBytes += Math.max(bytes - (this.#refunds.get(indexKey(key)) ?? 0), 0);
    }
    const maxBytes = Math.floor(this.#maxBytes * (mayUseReserve ? 1 : 1 - DELETION_SHARE));
    const { spentBytes } = this.#scan;
    if (addedBytes === 0 || spentBytes + addedBytes <= maxBytes) return;
    const why = `The schema registry is full: it uses ${spentBytes} of ${maxBytes} bytes, and this change needs ${addedBytes} more`;
    const advice = 'Delete unused subjects or versions, and then delete them again with permanent=true';
    throw new RegistryError('OPERATION_NOT_PERMITTED', `${why}. ${advice}`);
  }
}

/** Whether deletions write this kind of record. The state does not hold such records. */
function isDeletionRecord({ key, value }: StoreRecord): boolean {
  return value === null || /^\{"keytype":"(?:NOOP|DELETE_SUBJECT)"[,}]/.test(key);
}
