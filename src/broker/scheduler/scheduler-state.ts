/** The state of one __scheduled_messages partition. It changes only through `replay` and `endTransaction`. */
import { NO_PRODUCER_ID } from '../../../protocol/records/record.ts';
import { partitionKey } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { MessageIndex } from './message-index.ts';
import type { Delivery, Receipts, SchedulerRecord, TargetKey } from './records.ts';

/** A partition that has scheduled messages, or had some recently. */
export interface Target {
  readonly key: TargetKey;
  /** The number that identifies this target in the `MessageIndex`. */
  readonly number: number;
  readonly receipts: Map<IntegerKey, Receipts & { readonly producerId: number }>;
  /** The number of messages scheduled for this target, including those in open transactions. */
  count: number;
  delivery: Delivery | null;
}

/**
 * The cost of storing one producer's receipts, expressed as a number of messages that use about the same memory. It
 * counts toward the scheduler's message limit.
 */
const RECEIPTS_WEIGHT = 10;

export class SchedulerState {
  readonly index = new MessageIndex();
  /** Called when the time of a target's next delivery may have moved earlier. */
  onQueued: (target: Target) => void = () => {};
  readonly #targets = new Map<string, Target>();
  readonly #numbered = new Map<number, Target>();
  /** The IDs of the messages that were scheduled in transactions that are still open, keyed by producer ID. */
  readonly #uncommitted = new Map<IntegerKey, number[]>();
  readonly #usage = new Map<string, number>();
  #totalUsage = 0;
  #nextNumber = 0;

  get targets(): Iterable<Target> {
    return this.#targets.values();
  }

  find(key: TargetKey): Target | undefined {
    return this.#targets.get(partitionKey(key));
  }

  /**
   * Returns the usage that counts toward `samsa.scheduler.max.messages` for the given topic, or for all topics if
   * `topicId` is omitted.
   */
  usage(topicId?: string): number {
    return topicId === undefined ? this.#totalUsage : (this.#usage.get(topicId) ?? 0);
  }

  replay(offset: number, producerId: number, record: SchedulerRecord): void {
    if (record.kind === 'message') {
      const { key, value, heldDueMs } = record;
      this.#remove(key.id);
      if (value !== null) this.#add(key.id, offset, heldDueMs ?? value.dueMs, this.#target(value), producerId);
      return;
    }
    const target = this.#target(record.key);
    if (record.kind === 'delivery') target.delivery = record.value;
    else this.#setReceipts(target, record.key.producerId, record.value);
    this.#forgetIfEmpty(target);
  }

  endTransaction(producerId: number, committed: boolean): void {
    const ids = this.#uncommitted.get(integerKey(producerId)) ?? [];
    this.#uncommitted.delete(integerKey(producerId));
    for (const id of ids) {
      if (committed) this.#enqueue(id);
      else this.#remove(id);
    }
  }

  #add(id: number, offset: number, dueMs: number, target: Target, producerId: number): void {
    this.index.add(id, { offset, dueMs, target: target.number });
    target.count++;
    this.#use(target, 1);
    if (producerId === NO_PRODUCER_ID) this.#enqueue(id);
    else getOrInsert(this.#uncommitted, integerKey(producerId), () => []).push(id);
  }

  #enqueue(id: number): void {
    const target = this.#targetOf(id);
    if (target === undefined) return;
    this.index.enqueue(id);
    this.onQueued(target);
  }

  #remove(id: number): void {
    const target = this.#targetOf(id);
    if (target === undefined) return;
    this.index.delete(id);
    target.count--;
    this.#use(target, -1);
    this.#forgetIfEmpty(target);
  }

  /**
   * Stores a producer's receipts. They take effect immediately, even inside a transaction, because they record which
   * batches were stored rather than which messages will be delivered.
   */
  #setReceipts(target: Target, producerId: number, receipts: Receipts | null): void {
    const { size } = target.receipts;
    if (receipts === null) target.receipts.delete(integerKey(producerId));
    else target.receipts.set(integerKey(producerId), { ...receipts, producerId });
    this.#use(target, (target.receipts.size - size) * RECEIPTS_WEIGHT);
  }

  #use({ key: { topicId } }: Target, amount: number): void {
    this.#totalUsage += amount;
    const usage = this.usage(topicId) + amount;
    if (usage === 0) this.#usage.delete(topicId);
    else this.#usage.set(topicId, usage);
  }

  #targetOf(id: number): Target | undefined {
    const entry = this.index.get(id);
    return entry && this.#numbered.get(entry.target);
  }

  #target({ topicId, partition }: TargetKey): Target {
    const key = { topicId, partition };
    return getOrInsert(this.#targets, partitionKey(key), () => {
      const target = { key, number: this.#nextNumber++ % 2 ** 31, receipts: new Map(), count: 0, delivery: null };
      this.#numbered.set(target.number, target);
      return target;
    });
  }

  #forgetIfEmpty(target: Target): void {
    if (target.count > 0 || target.delivery !== null || target.receipts.size > 0) return;
    this.#targets.delete(partitionKey(target.key));
    this.#numbered.delete(target.number);
  }
}
