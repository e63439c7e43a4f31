import { KafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, MAGIC, PRODUCER_ID } from '../../../protocol/records/layout.ts';
import { copyOf } from '../../../protocol/wire/copy.ts';
import { readInt64 } from '../../../protocol/wire/integers.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import type { FetchData, ReadLimits } from './fetch-data.ts';
import { baseOffsetAt, checkedSizeAt, cutBatches } from './segments/batch-walk.ts';
import type { AbortedCollector, AbortedTransaction, WithinBudget } from './segments/transaction-index.ts';

/** A list of up to this many transactions is the same as Kafka's. */
const MAX_COMPLETE = 500;
/** A read with a longer list ends after this many bytes, or after its first batch. Clients ask for as much by default. */
export const LONG_READ_BYTES = 1024 ** 2;

type AbortedList = NonNullable<FetchData['abortedTransactions']>;
type Batches = Pick<FetchData, 'records' | 'sizeInBytes' | 'nextOffset'>;
/** Offers the transactions that overlap `[from, to)`, in any order. It may offer one more than once. */
type Collect = (from: number, to: number, into: AbortedCollector) => Promise<void>;

/**
 * Finds the aborted transactions that come with the records of a `read_committed` read. A list has at most
 * `MAX_COMPLETE` entries, or one per batch of at most `LONG_READ_BYTES`, whatever the log contains.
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

  /** Returns Kafka's list for a read that ends at `to`, or undefined if it is too long. */
  async completeList(to: number): Promise<AbortedList | undefined> {
    const found: AbortedTransaction[] = [];
    await this.#collect(this.#from, to, {
      withinBudget: this.#withinBudget,
      add: (index, entry) => found.push(index.at(entry)) <= MAX_COMPLETE,
    });
    return found.length > MAX_COMPLETE ? undefined : inMarkerOrder(found);
  }

  /** Adds the list to `read`. If that ends the read early, the result has a copy of the remaining records. */
  async withList(read: Batches): Promise<FetchData> {
    const complete = read.sizeInBytes === 0 ? [] : await this.completeList(read.nextOffset);
    if (complete !== undefined) return { ...read, abortedTransactions: complete };
    const head = read.sizeInBytes > LONG_READ_BYTES ? this.#headOf(read) : read;
    const firstBatches = await this.#withinBudget(() => firstBatchesOf(head.records));
    const found: AbortedTransaction[] = [];
    await this.#collect(this.#from, head.nextOffset, {
      withinBudget: this.#withinBudget,
      add: (index, entry) => {
        if (firstBatches.has(integerKey(index.producerIdAt(entry)))) found.push(index.at(entry));
        return firstBatches.size > 0;
      },
    });
    return {
      ...head,
      abortedTransactions: await this.#withinBudget(() => neededBy(firstBatches, inMarkerOrder(found))),
    };
  }

  #headOf(read: Batches): Batches {
    const firstBytes = checkedSizeAt(read.records[0]!, 0);
    if (firstBytes === read.sizeInBytes) return read;
    const bytes = Buffer.concat(read.records, Math.max(LONG_READ_BYTES, firstBytes));
    const { end, nextOffset } = cutBatches(bytes, this.#from, read.nextOffset, LONG_READ_BYTES, true);
    return { records: [copyOf(bytes, 0, end)], sizeInBytes: end, nextOffset };
  }
}

/** The error of a read whose client has disconnected. */
export function abandoned(): KafkaError {
  return new KafkaError('NETWORK_EXCEPTION', 'the client disconnected during the read');
}

/** Returns the list for `head`, the first batches of a read that had `list`. */
export function listForHead(list: AbortedList, { records, nextOffset }: Batches): AbortedList {
  if (records.length === 0) return [];
  if (list.length <= MAX_COMPLETE) return list;
  return neededBy(
    firstBatchesOf(records),
    list.filter(({ firstOffset }) => firstOffset < nextOffset),
  );
}

function inMarkerOrder(found: AbortedTransaction[]): AbortedList {
  return found
    .sort((a, b) => a.lastOffset - b.lastOffset)
    .filter(({ lastOffset }, at) => lastOffset !== found[at + 1]?.lastOffset)
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset }));
}

/**
 * Any number of transactions can span a read without having a batch in it. A long list therefore keeps only the
 * producers of the returned batches. Readers need no others, because they start afresh with each read. Markers count as
 * batches, since librdkafka expects an entry for each abort marker. kafkajs does not sort the list, and takes at most
 * one entry per record, so the entries are in the order in which it needs them.
 */
function neededBy(firstBatches: Map<IntegerKey, number>, list: AbortedList): AbortedList {
  return list
    .map((entry) => ({
      entry,
      at: Math.max(entry.firstOffset, firstBatches.get(integerKey(entry.producerId)) ?? Infinity),
    }))
    .filter(({ at }) => at < Infinity)
    .sort((a, b) => a.at - b.at)
    .map(({ entry }) => entry);
}

/** Returns the offset of each producer's first batch. */
function firstBatchesOf(records: readonly Buffer[]): Map<IntegerKey, number> {
  const offsets = new Map<IntegerKey, number>();
  for (const buffer of records) {
    for (let at = 0; at + BATCH_HEADER_BYTES <= buffer.length; at += checkedSizeAt(buffer, at)) {
      const producerId = buffer[at + MAGIC]! < 2 ? -1 : readInt64(buffer, at + PRODUCER_ID);
      if (producerId === -1) continue;
      const key = integerKey(producerId);
      if (!offsets.has(key)) offsets.set(key, baseOffsetAt(buffer, at));
    }
  }
  return offsets;
}
