/** Checks a history against the transactional guarantees, in the style of Jepsen's Kafka workload. */
import { Violation } from '../../broker/raft/simulation/safety.ts';
import type { History, LostRecord, Read, Transaction, Write } from './history.ts';

interface Written {
  readonly write: Write;
  /** The position of this write among the writes of its transaction. */
  readonly index: number;
  readonly transaction: Transaction;
}

/** The committed messages of each partition, as a map from offset to value in offset order. */
type Contents = ReadonlyMap<string, ReadonlyMap<number, string>>;

/** Returns whether this record is one of those whose loss the simulation accepts as unavoidable. */
type IsLost = (partition: string, offset: number, value: string | undefined) => boolean;

const NONE_LOST: IsLost = () => false;

/**
 * Returns one message for each violation of a guarantee. Each message starts with the kind of violation, such as "lost
 * write", "aborted read" or "torn transaction".
 */
export function faultsOf({ transactions, reads, finalReads, copiedPartitions }: History): string[] {
  const written = writtenIn(transactions);
  const contents = contentsOf(finalReads);
  return [
    ...[...reads, ...finalReads].flatMap((read) => readFaults(read, contents, written)),
    ...placeFaults(contents, written),
    ...transactionFaults(transactions, contents),
    ...orderFaults(contents, written),
    ...copiedPartitions.flatMap((partition) => copyFaults(partition, contents, written)),
  ];
}

/**
 * Returns the anomalies seen by read_uncommitted readers. Such readers receive every fully replicated record, including
 * those of aborted and open transactions. Neither these records nor writes acknowledged with acks=all may ever change.
 * @param lost the only records that are allowed to be missing
 */
export function changesOf(
  reads: readonly Read[],
  finalReads: readonly Read[],
  transactions: readonly Transaction[],
  lost: readonly LostRecord[] = [],
): string[] {
  const contents = contentsOf(finalReads);
  const isLost: IsLost = (partition, offset, value) =>
    lost.some((each) => each.partition === partition && each.offset === offset && each.value === value);
  // Skip writes whose outcome is unknown, which includes those made with acks=1.
  const missing = transactions
    .flatMap(({ writes, outcome }) => (outcome === 'unknown' ? [] : writes))
    .filter(({ partition, offset, value }) => offset >= 0 && contents.get(partition)?.get(offset) !== value)
    .filter(({ partition, offset, value }) => !isLost(partition, offset, value));
  return [
    ...reads.flatMap((read) => readFaults(read, contents, new Map(), isLost)),
    ...placeFaults(contents, writtenIn(transactions), isLost),
    ...missing.map(({ partition, offset, value }) => `lost write: ${value} was acknowledged at ${partition}:${offset}`),
    ...orderFaults(contents, writtenIn(transactions.filter(({ outcome }) => outcome === 'committed'))),
  ];
}

/**
 * Returns the writes that were wrongly dropped as duplicates of writes from an earlier producer with the same
 * transactional ID. This happens when a coordinator that has lost its latest records reuses a producer epoch, and the
 * leader then mistakes the new producer's first batch for a retry.
 */
export function deduplicatedWrites(finalReads: readonly Read[], transactions: readonly Transaction[]): LostRecord[] {
  const contents = contentsOf(finalReads);
  const written = writtenIn(transactions);
  // Transactions are named `ID.PRODUCER#NUMBER`.
  const producerOf = ({ name }: Transaction) => /^(\w+)\.(\d+)#/.exec(name)?.slice(1) ?? [];
  return [...written.values()].flatMap(({ write: { partition, offset, value, sentAt }, transaction }) => {
    const stored = written.get(contents.get(partition)?.get(offset) ?? '');
    if (stored === undefined || stored.write.sentAt >= sentAt) return [];
    const [id, producer] = producerOf(transaction);
    const [storedId, storedProducer] = producerOf(stored.transaction);
    return id === storedId && producer !== storedProducer ? [{ partition, offset, value }] : [];
  });
}

/**
 * If `faults` is not empty, throws a `Violation` that lists the first fault of each kind. Several kinds are listed
 * because one bug often breaks several guarantees.
 */
export function throwIfAny(faults: readonly string[]): void {
  const byKind = new Map(faults.toReversed().map((fault) => [fault.split(':')[0], fault]));
  if (byKind.size > 0) throw new Violation([...byKind.values()].join('; '));
}

/** Returns the part of a history that involves the given partitions. */
export function within(partitions: readonly string[], history: History): History {
  const isInside = ({ partition }: Read | Write): boolean => partitions.includes(partition);
  return {
    transactions: history.transactions.map((each) => ({ ...each, writes: each.writes.filter(isInside) })),
    reads: history.reads.filter(isInside),
    finalReads: history.finalReads.filter(isInside),
    copiedPartitions: history.copiedPartitions,
  };
}

function writtenIn(transactions: readonly Transaction[]): Map<string, Written> {
  const written = new Map<string, Written>();
  for (const transaction of transactions) {
    for (const [index, write] of transaction.writes.entries()) written.set(write.value, { write, index, transaction });
  }
  return written;
}

function contentsOf(reads: readonly Read[]): Contents {
  const contents = new Map<string, Map<number, string>>();
  for (const { partition, messages } of reads) {
    const known = contents.get(partition) ?? new Map<number, string>();
    for (const { offset, value } of messages) known.set(offset, value);
    contents.set(partition, known);
  }
  return contents;
}

/** Checks that a reader saw all committed messages, in order, and nothing else. */
function readFaults(
  read: Read,
  contents: Contents,
  written: ReadonlyMap<string, Written>,
  isLost = NONE_LOST,
): string[] {
  const { reader, partition, from, next, messages, respondedAt } = read;
  const faults: string[] = [];
  const committed = contents.get(partition);
  const seen = new Set<number>();
  let expected = from;
  for (const { offset, value } of messages) {
    const place = `${partition}:${offset}`;
    if (offset < expected || offset >= next) faults.push(`reordering: ${reader} got ${place} after ${expected - 1}`);
    expected = offset + 1;
    seen.add(offset);
    const transaction = written.get(value)?.transaction;
    const lasting = committed?.get(offset);
    if (transaction?.outcome === 'aborted') {
      faults.push(`aborted read: ${reader} got ${value} at ${place}, and ${transaction.name} was aborted`);
    } else if (transaction !== undefined && transaction.commitAt > respondedAt) {
      faults.push(`uncommitted read: ${reader} got ${value} at ${place} while ${transaction.name} was open`);
    } else if (lasting !== value && !isLost(partition, offset, value)) {
      faults.push(`changed message: ${reader} got ${value} at ${place}, where ${lasting ?? 'nothing'} is in the end`);
    }
  }
  for (let offset = from; offset < next; offset++) {
    const value = committed?.get(offset);
    // Tolerate the gap if this offset held a transaction marker that the reader skipped and that was later lost.
    if (value !== undefined && !seen.has(offset) && !isLost(partition, offset, undefined)) {
      faults.push(`lost write: ${reader} passed ${partition}:${offset} without ${value}`);
    }
  }
  return faults;
}

/** Checks that each value appears exactly once, at its acknowledged offset. */
function placeFaults(contents: Contents, written: ReadonlyMap<string, Written>, isLost = NONE_LOST): string[] {
  const faults: string[] = [];
  const places = new Map<string, string>();
  for (const [partition, messages] of contents) {
    for (const [offset, value] of messages) {
      const place = `${partition}:${offset}`;
      const earlier = places.get(value);
      places.set(value, place);
      const write = written.get(value)?.write;
      if (earlier !== undefined) faults.push(`duplicate: ${value} is at ${earlier} and at ${place}`);
      else if (write === undefined) faults.push(`unknown message: nobody wrote ${value}, which is at ${place}`);
      else if (
        write.offset >= 0 &&
        place !== `${write.partition}:${write.offset}` &&
        !isLost(write.partition, write.offset, value)
      ) {
        faults.push(`moved write: ${value} was acknowledged at ${write.partition}:${write.offset}, and is at ${place}`);
      }
    }
  }
  return faults;
}

/**
 * Checks that all writes of a committed transaction are present. If the outcome of a transaction is unknown, either all
 * of its writes or none of them must be present.
 */
function transactionFaults(transactions: readonly Transaction[], contents: Contents): string[] {
  const values = new Set([...contents.values()].flatMap((messages) => [...messages.values()]));
  return transactions.flatMap(({ name, writes, outcome }) => {
    const missing = writes.filter(({ value }) => !values.has(value));
    if (outcome === 'committed') {
      return missing.map(({ value }) => `lost write: ${name} was committed without ${value}`);
    }
    if (outcome === 'aborted' || missing.length === 0 || missing.length === writes.length) return [];
    return [`torn transaction: ${missing.length} of ${writes.length} writes of ${name} are missing`];
  });
}

/**
 * Checks that the writes of a transaction keep their order within each partition, and that a write sent after another
 * one was acknowledged comes later in the log.
 */
function orderFaults(contents: Contents, written: ReadonlyMap<string, Written>): string[] {
  const faults: string[] = [];
  for (const [partition, messages] of contents) {
    let latest: Write | undefined;
    const indexes = new Map<Transaction, number>();
    for (const value of messages.values()) {
      const found = written.get(value);
      if (found === undefined) continue;
      const { write, index, transaction } = found;
      if (index < (indexes.get(transaction) ?? 0)) {
        faults.push(`reordering: ${value} is behind a later write of ${transaction.name} in ${partition}`);
      } else if (latest !== undefined && write.acknowledgedAt < latest.sentAt) {
        faults.push(`reordering: ${value} is behind ${latest.value} in ${partition}, and was written before it`);
      }
      indexes.set(transaction, index);
      if (latest === undefined || write.sentAt > latest.sentAt) latest = write;
    }
  }
  return faults;
}

/**
 * Checks that each message in `partition` has exactly one committed copy, and that the copies within a partition are in
 * the same order as their originals.
 */
function copyFaults(partition: string, contents: Contents, written: ReadonlyMap<string, Written>): string[] {
  const faults: string[] = [];
  const copies = new Map([...(contents.get(partition)?.values() ?? [])].map((value) => [value, 0]));
  const places = new Map([...copies.keys()].map((value, place) => [value, place]));
  for (const messages of contents.values()) {
    let last = -1;
    for (const value of messages.values()) {
      const original = written.get(value)?.write.copyOf;
      const place = places.get(original ?? '');
      if (original === undefined || place === undefined) continue;
      copies.set(original, copies.get(original)! + 1);
      if (place < last) faults.push(`reordering: ${value} is behind the copy of a later message`);
      last = place;
    }
  }
  for (const [value, count] of copies) {
    if (count === 0) faults.push(`lost copy: ${value} was not copied`);
    else if (count > 1) faults.push(`duplicate copy: ${value} was copied ${count} times`);
  }
  return faults;
}
