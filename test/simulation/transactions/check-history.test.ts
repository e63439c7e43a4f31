/** Tests the history checker with hand-written histories. */
import { describe, expect, it } from 'vitest';
import { changesOf, deduplicatedWrites, faultsOf } from './check-history.ts';
import type { History, Read, Transaction, Write } from './history.ts';

const NEVER = Number.POSITIVE_INFINITY;

/** A write to p-0 that was acknowledged at `offset`. */
function write(value: string, offset: number, sentAt: number, more: Partial<Write> = {}): Write {
  return { value, partition: 'p-0', copyOf: undefined, offset, sentAt, acknowledgedAt: sentAt + 1, ...more };
}

function transaction(name: string, writes: readonly Write[], more: Partial<Transaction> = {}): Transaction {
  return { name, writes, commitAt: 50, outcome: 'committed', ...more };
}

/** A read from the start of a partition that returned `values`, keyed by offset. */
function read(values: Readonly<Record<number, string>>, more: Partial<Read> = {}): Read {
  const messages = Object.entries(values).map(([offset, value]) => ({ offset: Number(offset), value }));
  return { reader: 'r', partition: 'p-0', from: 0, next: 10, messages, respondedAt: 100, ...more };
}

function check(history: Partial<History>): string[] {
  return faultsOf({ transactions: [], reads: [], finalReads: [], copiedPartitions: [], ...history });
}

const A = transaction('A', [write('a1', 0, 1), write('a2', 1, 3)]);
const B = transaction('B', [write('b1', 3, 5)], { outcome: 'aborted', commitAt: NEVER });
const C = transaction('C', [write('c1', 5, 7), write('c2', 0, 9, { partition: 'p-1' })], { outcome: 'unknown' });
const TRANSACTIONS = [A, B, C];
/** The reads expected at the end of the run if transaction C was committed. */
const IN_THE_END = [read({ 0: 'a1', 1: 'a2', 5: 'c1' }), read({ 0: 'c2' }, { partition: 'p-1' })];

it('accepts a history in which readers see exactly the committed writes', () => {
  const reads = [read({ 0: 'a1', 1: 'a2' }, { next: 5 }), read({ 5: 'c1' }, { from: 5 })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([]);
});

it('accepts a transaction with an unknown outcome if none of its writes are visible', () => {
  const finalReads = [read({ 0: 'a1', 1: 'a2' }), read({}, { partition: 'p-1' })];
  expect(check({ transactions: TRANSACTIONS, finalReads })).toEqual([]);
});

it('detects a lost committed write', () => {
  expect(check({ transactions: [A], finalReads: [read({ 0: 'a1' })] })).toEqual([
    'lost write: A was committed without a2',
  ]);
});

it('detects a committed write that a reader skipped', () => {
  const reads = [read({ 0: 'a1' }, { next: 5 })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([
    'lost write: r passed p-0:1 without a2',
  ]);
});

it('detects that a reader saw a record from an aborted transaction', () => {
  const reads = [read({ 0: 'a1', 1: 'a2', 3: 'b1' }, { next: 5 })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([
    'aborted read: r got b1 at p-0:3, and B was aborted',
  ]);
});

it('detects that a reader saw a record from an open transaction, even if the transaction was committed later', () => {
  const reads = [read({ 0: 'a1', 1: 'a2' }, { next: 2, respondedAt: 49 })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([
    'uncommitted read: r got a1 at p-0:0 while A was open',
    'uncommitted read: r got a2 at p-0:1 while A was open',
  ]);
});

it('detects a transaction that is committed in only one partition', () => {
  const finalReads = [IN_THE_END[0]!, read({}, { partition: 'p-1' })];
  expect(check({ transactions: TRANSACTIONS, finalReads })).toEqual([
    'torn transaction: 1 of 2 writes of C are missing',
  ]);
});

it('detects a duplicate message', () => {
  expect(check({ transactions: [A], finalReads: [read({ 0: 'a1', 1: 'a2', 2: 'a2' })] })).toEqual([
    'duplicate: a2 is at p-0:1 and at p-0:2',
  ]);
});

it('detects a message that is not at its acknowledged offset, and a message that no client wrote', () => {
  expect(check({ transactions: [A], finalReads: [read({ 0: 'a1', 2: 'a2', 3: 'x' })] })).toEqual([
    'moved write: a2 was acknowledged at p-0:1, and is at p-0:2',
    'unknown message: nobody wrote x, which is at p-0:3',
  ]);
});

it('detects a message that changed after it was read', () => {
  const reads = [read({ 0: 'a1', 1: 'c1' }, { next: 2 })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([
    'changed message: r got c1 at p-0:1, where a2 is in the end',
  ]);
});

it('detects writes that are stored in a different order from the one in which they were acknowledged', () => {
  const finalReads = [read({ 0: 'b1', 1: 'a1' })];
  const second = transaction('B', [write('b1', -1, 3)]);
  const ordered = transaction('A', [write('a1', -1, 1, { acknowledgedAt: 2 })]);
  const concurrent = transaction('A', [write('a1', -1, 1, { acknowledgedAt: 4 })]);
  expect(check({ transactions: [ordered, second], finalReads })).toEqual([
    'reordering: a1 is behind b1 in p-0, and was written before it',
  ]);
  expect(check({ transactions: [concurrent, second], finalReads })).toEqual([]);
});

it('detects reordered writes within a transaction, even if they were in flight at the same time', () => {
  const writes = [write('a1', -1, 1, { acknowledgedAt: 4 }), write('a2', -1, 2, { acknowledgedAt: 5 })];
  expect(check({ transactions: [transaction('A', writes)], finalReads: [read({ 0: 'a2', 1: 'a1' })] })).toEqual([
    'reordering: a1 is behind a later write of A in p-0',
  ]);
});

it('detects a response with decreasing offsets', () => {
  const messages = [
    { offset: 1, value: 'a2' },
    { offset: 0, value: 'a1' },
  ];
  const reads = [read({}, { next: 2, messages })];
  expect(check({ transactions: TRANSACTIONS, reads, finalReads: IN_THE_END })).toEqual([
    'reordering: r got p-0:0 after 1',
  ]);
});

it('detects messages that were copied twice, copied out of order, or never copied', () => {
  const copy = (value: string, copyOf: string, sentAt: number) =>
    write(value, -1, sentAt, { copyOf, partition: 'copies-0', acknowledgedAt: NEVER });
  const copies = [copy('1 of a2', 'a2', 20), copy('1 of a1', 'a1', 21), copy('2 of a1', 'a1', 22)];
  const transactions = [...TRANSACTIONS, transaction('copying', copies)];
  const finalReads = [...IN_THE_END, read({ 0: '1 of a2', 1: '1 of a1', 2: '2 of a1' }, { partition: 'copies-0' })];
  expect(check({ transactions, finalReads, copiedPartitions: ['p-0'] })).toEqual([
    'reordering: 1 of a1 is behind the copy of a later message',
    'duplicate copy: a1 was copied 2 times',
    'lost copy: c1 was not copied',
  ]);
});

describe('when record a2 at p-0:1 and a marker at p-0:2 were unavoidably lost', () => {
  const lost = [
    { partition: 'p-0', offset: 1, value: 'a2' },
    { partition: 'p-0', offset: 2, value: undefined },
  ];

  it('accepts a history in which both records are missing and their offsets are reused', () => {
    const later = transaction('L', [write('l1', 1, 60), write('l2', 2, 62)]);
    const reads = [read({ 0: 'a1', 1: 'a2' }, { next: 3 })];
    const finalReads = [read({ 0: 'a1', 1: 'l1', 2: 'l2' })];
    expect(changesOf(reads, finalReads, [A, later], lost)).toEqual([]);
    expect(changesOf(reads, finalReads, [A, later])).toEqual([
      'changed message: r got a2 at p-0:1, where l1 is in the end',
      'lost write: r passed p-0:2 without l2',
      'lost write: a2 was acknowledged at p-0:1',
    ]);
  });

  it.each([
    ['an earlier record', write('x', 0, 1), 'p-0:0'],
    ['a later record', write('x', 3, 60), 'p-0:3'],
    ['a later record that reused the offset', write('x', 1, 60), 'p-0:1'],
    ['a record at the same offset of another partition', write('x', 1, 3, { partition: 'p-1' }), 'p-1:1'],
  ])('detects the loss of %s', (_, other, place) => {
    const transactions = [transaction('A', [write('a2', 1, 3)]), transaction('X', [other])];
    expect(changesOf([], [], transactions, lost)).toEqual([`lost write: x was acknowledged at ${place}`]);
  });

  it('detects a reader that skipped the record that replaced a2', () => {
    const later = transaction('L', [write('l1', 1, 60)]);
    expect(changesOf([read({ 0: 'a1' })], [read({ 0: 'a1', 1: 'l1' })], [A, later], lost)).toEqual([
      'lost write: r passed p-0:1 without l1',
    ]);
  });
});

it.each([
  ['a later producer of the same transactional ID', 'copier.3#0', 60, true],
  ['the same producer', 'copier.1#1', 60, false],
  ['another transactional ID', 'writer.3#0', 60, false],
  ['a non-transactional producer', 'plain#3', 60, false],
  ['an earlier producer, whose record was replaced', 'copier.0#0', 1, false],
])(
  'tolerates a write that was acknowledged at an already used offset only if the producer epoch was reused: %s',
  (_, name, sentAt, isDeduplicated) => {
    const transactions = [transaction('copier.1#0', [write('a', 0, 10)]), transaction(name, [write('b', 0, sentAt)])];
    const expected = isDeduplicated ? [{ partition: 'p-0', offset: 0, value: 'b' }] : [];
    expect(deduplicatedWrites([read({ 0: 'a' })], transactions)).toEqual(expected);
  },
);
