import { createHash } from 'node:crypto';
import { KafkaError } from '../../../protocol/errors.ts';
import { NO_PRODUCER_ID } from '../../../protocol/records/record.ts';
import { partitionKey } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import type { Random } from '../../common/platform/random.ts';
import { MessageIndex } from './message-index.ts';
import {
  type Delivery,
  packReceipts,
  type Receipts,
  type ScheduledMessage,
  type SchedulerRecord,
  type SchedulerRequest,
  sizeOf,
  type TargetKey,
} from './records.ts';
import { ENTRY_WEIGHT, Usage, type UsageAccount } from './usage.ts';

/** One producer's `Receipts`, in a form that fits in `ENTRY_WEIGHT` whatever their number and their owner's name. */
interface StoredReceipts {
  readonly producerId: number;
  readonly timestampMs: number;
  readonly account: UsageAccount;
  /** See `packReceipts`. */
  readonly packed: string;
}

/** A partition that has scheduled messages, or had some recently. */
export interface Target {
  readonly key: TargetKey;
  /** The number that identifies this target in the `MessageIndex`. */
  readonly number: number;
  readonly receipts: Map<IntegerKey, StoredReceipts>;
  /** The number of messages scheduled for this target, including those in open transactions. */
  count: number;
  delivery: Delivery | null;
}

/** The state of one __scheduled_messages partition. It changes only through `replay`, `join` and `endTransaction`. */
export class SchedulerState {
  readonly index = new MessageIndex();
  readonly usage = new Usage();
  /** Called when the time of a target's next delivery may have moved earlier. */
  onQueued: (target: Target) => void = () => {};
  readonly #targets = new Map<string, Target>();
  readonly #numbered = new Map<number, Target>();
  /** The IDs of the messages that were scheduled in transactions that are still open, keyed by producer ID. */
  readonly #uncommitted = new Map<IntegerKey, { readonly owner: string; readonly ids: number[] }>();
  /** Their number, by the owner of each transaction's first message. */
  readonly #uncommittedCounts = new Map<string, number>();
  /** The open transactions that have sent a request since the partition was loaded, by producer ID. Not stored. */
  readonly #joined = new Map<IntegerKey, { readonly idDigest: string; readonly token: number }>();
  #nextNumber = 0;

  get targets(): Iterable<Target> {
    return this.#targets.values();
  }

  find(key: TargetKey): Target | undefined {
    return this.#targets.get(partitionKey(key));
  }

  replay(offset: number, producerId: number, record: SchedulerRecord): void {
    if (record.kind === 'message') {
      const { key, value, heldDueMs } = record;
      this.#remove(key.id);
      if (value !== null) this.#add(key.id, offset, heldDueMs ?? value.dueMs, value, producerId);
      return;
    }
    const target = this.#target(record.key);
    if (record.kind === 'delivery') target.delivery = record.value;
    else this.#setReceipts(target, record.key.producerId, record.value);
    this.#forgetIfEmpty(target);
  }

  /**
   * Admits a verified request to its producer's transaction. The log does not verify requests for an open transaction,
   * so anyone who guesses the producer ID gets this far. Returns a token that is valid until the transaction ends or
   * the partition is reloaded, because a producer may use the same epoch for its next transaction.
   * @throws INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE
   */
  join(
    { producerId, transactionalId, owner }: Pick<SchedulerRequest, 'producerId' | 'transactionalId' | 'owner'>,
    random: Pick<Random, 'bytes'>,
  ): number {
    const key = integerKey(producerId);
    // An ID can take 64 KB, and nobody is charged for this entry.
    const idDigest = createHash('sha256').update(String(transactionalId)).digest('base64');
    const joined = getOrInsert(this.#joined, key, () => {
      // The log has no transactional IDs, so only its owner identifies a transaction that was loaded.
      if ((this.#uncommitted.get(key)?.owner || owner) !== owner) {
        const message = `another user or address began the transaction of producer ${producerId}; abort it and retry`;
        throw new KafkaError('INVALID_TXN_STATE', message);
      }
      return { idDigest, token: random.bytes(6).readUIntBE(0, 6) };
    });
    if (joined.idDigest === idDigest) return joined.token;
    throw new KafkaError('INVALID_PRODUCER_ID_MAPPING', `producer ${producerId} has another transactional ID`);
  }

  /** @throws CONCURRENT_TRANSACTIONS if the request has a token from `join` that is no longer valid */
  checkToken({ producerId, transactionToken }: SchedulerRequest): void {
    if (transactionToken < 0 || this.#joined.get(integerKey(producerId))?.token === transactionToken) return;
    throw new KafkaError('CONCURRENT_TRANSACTIONS', `the transaction of producer ${producerId} may have ended`);
  }

  endTransaction(producerId: number, committed: boolean): void {
    this.#joined.delete(integerKey(producerId));
    const { owner = '', ids = [] } = this.#uncommitted.get(integerKey(producerId)) ?? {};
    this.#uncommitted.delete(integerKey(producerId));
    this.#countUncommitted(owner, -ids.length);
    for (const id of ids) {
      if (committed) this.#enqueue(id);
      else this.#remove(id);
    }
  }

  /** The number of messages in all open transactions of the user that a producer's transaction belongs to. */
  uncommittedCount(producerId: number, owner: string): number {
    return this.#uncommittedCounts.get(this.#uncommitted.get(integerKey(producerId))?.owner ?? owner) ?? 0;
  }

  #countUncommitted(owner: string, change: number): void {
    const count = (this.#uncommittedCounts.get(owner) ?? 0) + change;
    if (count > 0) this.#uncommittedCounts.set(owner, count);
    else this.#uncommittedCounts.delete(owner);
  }

  #add(id: number, offset: number, dueMs: number, message: ScheduledMessage, producerId: number): void {
    const target = this.#target(message);
    const account = this.usage.open(message.topicId, message.owner, (message.originalId ?? -1) >= 0);
    const bytes = sizeOf(message);
    this.index.add(id, { offset, dueMs, target: target.number, account: account.number, bytes });
    target.count++;
    this.usage.charge(account, 1, bytes);
    if (producerId === NO_PRODUCER_ID) {
      this.#enqueue(id);
      return;
    }
    const open = getOrInsert(this.#uncommitted, integerKey(producerId), () => ({
      owner: message.owner ?? '',
      ids: [],
    }));
    open.ids.push(id);
    this.#countUncommitted(open.owner, 1);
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
    const { account, bytes } = this.index.get(id)!;
    this.index.delete(id);
    target.count--;
    this.usage.charge(this.usage.numbered(account), -1, -bytes);
    this.#forgetIfEmpty(target);
  }

  /**
   * Stores a producer's receipts. They take effect immediately, even inside a transaction, because they record which
   * batches were stored rather than which messages will be delivered.
   */
  #setReceipts(target: Target, producerId: number, receipts: Receipts | null): void {
    const key = integerKey(producerId);
    const previous = target.receipts.get(key);
    if (receipts === null) target.receipts.delete(key);
    else {
      const { timestampMs, owner, batches } = receipts;
      const account = this.usage.open(target.key.topicId, owner);
      this.usage.charge(account, ENTRY_WEIGHT, 0);
      target.receipts.set(key, { producerId, timestampMs, account, packed: packReceipts(batches) });
    }
    if (previous !== undefined) this.usage.charge(previous.account, -ENTRY_WEIGHT, 0);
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
