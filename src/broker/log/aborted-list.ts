import { KafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, COUNT, MAGIC, PRODUCER_ID } from '../../../protocol/records/layout.ts';
import { readInt32, readInt64 } from '../../../protocol/wire/integers.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import type { FetchData, ReadLimits } from './fetch-data.ts';
import { checkedSizeAt, lastOffsetAt } from './segments/batch-walk.ts';
import type { AbortedCollector, AbortedTransaction, WithinBudget } from './segments/transaction-index.ts';

type AbortedList = NonNullable<FetchData['abortedTransactions']>;
type Batches = Pick<FetchData, 'records' | 'sizeInBytes' | 'nextOffset'>;
/** Offers the transactions that overlap `[from, to)`, in any order. It may offer one more than once. */
type Collect = (from: number, to: number, into: AbortedCollector) => Promise<void>;

/**
 * Finds the aborted transactions that come with the records of a `read_committed` read, in reading order: the order in
 * which a reader meets each one's first record or marker. kafkajs does not sort the list, and activates at most one
 * entry per record, so any other order makes it deliver aborted records.
 */
export class AbortedSearch {
  readonly #from: number;
  readonly #collect: Collect;
  readonly #withinBudget: WithinBudget;

  /** @param from the offset at which the read starts */
  constructor(from: number, { client = '', isAbandoned }: ReadLimits, timeBudget: TimeBudget, collect: Collect) {
    this.#from = from;
    this.#collect = collect;
    this.#withinBudget = (step) =>
      timeBudget.call(client, () => {
        if (isAbandoned?.() === true) throw abandoned();
        return step();
      });
  }

  /**
   * Returns the list for a read that ends at `to`, or undefined if it has several producers. The transactions of one
   * producer cannot overlap, so their order is known without the records.
   */
  async listOfOneProducer(to: number): Promise<AbortedList | undefined> {
    const found: AbortedTransaction[] = [];
    const hasOneProducer = (): boolean => found[0]?.producerId === found.at(-1)?.producerId;
    await this.#collect(this.#from, to, {
      withinBudget: this.#withinBudget,
      add: (index, entry) => {
        if (hasOneProducer()) found.push(index.at(entry));
        return hasOneProducer();
      },
    });
    return hasOneProducer() ? inMarkerOrder(found) : undefined;
  }

  async withList(read: Batches): Promise<FetchData> {
    const list = read.sizeInBytes === 0 ? [] : await this.listOfOneProducer(read.nextOffset);
    return { ...read, abortedTransactions: list ?? (await this.#listFor(read)) };
  }

  /**
   * Any number of transactions can span a read without having a batch in it. They are left out, because readers start
   * afresh with each read. So the list has at most one entry per batch.
   */
  async #listFor({ records, nextOffset }: Batches): Promise<AbortedList> {
    const producers = await this.#withinBudget(() => new Set(producerBatches(records).map(({ producer }) => producer)));
    const found: AbortedTransaction[] = [];
    await this.#collect(this.#from, nextOffset, {
      withinBudget: this.#withinBudget,
      add: (index, entry) => {
        if (producers.has(integerKey(index.producerIdAt(entry)))) found.push(index.at(entry));
        return producers.size > 0;
      },
    });
    return this.#withinBudget(() => inReadingOrder(inMarkerOrder(found), records));
  }
}

/** The error of a read whose client has disconnected. */
export function abandoned(): KafkaError {
  return new KafkaError('NETWORK_EXCEPTION', 'the client disconnected during the read');
}

function inMarkerOrder(found: AbortedTransaction[]): AbortedList {
  return found
    .sort((a, b) => a.lastOffset - b.lastOffset)
    .filter(({ lastOffset }, at) => lastOffset !== found[at + 1]?.lastOffset)
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset }));
}

/** Markers count as batches of their transaction, because librdkafka expects an entry for each abort marker. */
function inReadingOrder(list: AbortedList, records: readonly Buffer[]): AbortedList {
  const unmet = Map.groupBy(list.toReversed(), ({ producerId }) => integerKey(producerId));
  const met: AbortedList = [];
  for (const { producer, lastOffset } of producerBatches(records)) {
    const own = unmet.get(producer) ?? [];
    while (own.length > 0 && own.at(-1)!.firstOffset <= lastOffset) met.push(own.pop()!);
  }
  return met;
}

/** Yields the batches that have a producer ID, except those that compaction has emptied. */
function* producerBatches(records: readonly Buffer[]): Generator<{ producer: IntegerKey; lastOffset: number }> {
  for (const buffer of records) {
    for (let at = 0; at + BATCH_HEADER_BYTES <= buffer.length; at += checkedSizeAt(buffer, at)) {
      const producerId = buffer[at + MAGIC]! < 2 ? -1 : readInt64(buffer, at + PRODUCER_ID);
      if (producerId === -1 || readInt32(buffer, at + COUNT) === 0) continue;
      yield { producer: integerKey(producerId), lastOffset: lastOffsetAt(buffer, at) };
    }
  }
}
