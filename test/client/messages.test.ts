import { describe, expect, test } from 'vitest';
import { buildBatch } from '../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../protocol/records/control.ts';
import { readRecords, toRecord } from '../../src/client/messages.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';

const NOW_MS = 1_700_000_000_000;

describe('converting messages to records', () => {
  test('encodes strings as UTF-8, maps missing fields to null, and uses the current time as the default timestamp', () => {
    expect(toRecord({ value: 'żółw' }, NOW_MS)).toEqual({
      timestamp: NOW_MS,
      key: null,
      value: Buffer.from('c5bcc3b3c58277', 'hex'),
      headers: [],
    });
  });

  test('preserves an empty key and accepts a Date as the timestamp', () => {
    const record = toRecord({ key: '', value: null, timestamp: new Date(5) }, NOW_MS);
    expect(record).toMatchObject({ key: Buffer.alloc(0), value: null, timestamp: 5 });
  });

  test('accepts headers as a list, or as an object with arrays for repeated keys', () => {
    const wanted = [
      { key: 'a', value: Buffer.from('1') },
      { key: 'b', value: null },
      { key: 'a', value: Buffer.from('2') },
    ];
    const list = [
      { key: 'a', value: '1' },
      { key: 'b', value: null },
      { key: 'a', value: Buffer.from('2') },
    ];
    expect(toRecord({ headers: list }, NOW_MS).headers).toEqual(wanted);
    expect(toRecord({ headers: { a: ['1', Buffer.from('2')], b: null } }, NOW_MS).headers).toEqual([
      wanted[0],
      wanted[2],
      wanted[1],
    ]);
  });

  test('throws a descriptive error for values that are neither strings nor bytes', () => {
    // Simulates an untyped JavaScript caller.
    const record = (message: unknown): unknown => Reflect.apply(toRecord, undefined, [message, NOW_MS]);
    expect(() => record('hello')).toThrow('a message must be an object, { value: … }, not a string');
    expect(() => record({ value: { id: 1 } })).toThrow("a message's value must be a string or bytes, not an object");
    expect(() => record({ key: 5 })).toThrow("a message's key must be a string or bytes, not a number");
    expect(() => record({ headers: { h: 5 } })).toThrow("a message's header h must be a string or bytes");
    expect(() => record({ timestamp: 'yesterday' })).toThrow('not yesterday');
  });

  test('uses only the bytes of a Uint8Array view, not its whole underlying buffer', () => {
    const bytes = new Uint8Array([1, 2, 3, 4]).subarray(1, 3);
    expect(toRecord({ value: bytes }, NOW_MS).value).toEqual(Buffer.from([2, 3]));
  });
});

const record = (value: string) => ({ timestamp: NOW_MS, key: null, value: Buffer.from(value) });

/**
 * Offsets 0 and 1 are non-transactional. Producer 7 writes offset 2 (abort marker at offset 4) and offset 5 (commit
 * marker at offset 7). Producer 8 writes offset 3 (commit marker at offset 6).
 */
const log = Buffer.concat([
  buildBatch([record('a'), record('b')], { baseOffset: 0, compression: 'gzip' }),
  buildBatch([record('aborted')], { baseOffset: 2, ...producer(7) }),
  buildBatch([record('c')], { baseOffset: 3, ...producer(8) }),
  marker('abort', 7, 4),
  buildBatch([record('d')], { baseOffset: 5, ...producer(7) }),
  marker('commit', 8, 6),
  marker('commit', 7, 7),
]);

function producer(producerId: number) {
  return { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
}

function marker(type: 'abort' | 'commit', producerId: number, baseOffset: number): Buffer {
  return buildEndTxnMarker({ type, coordinatorEpoch: 0, producerId, producerEpoch: 0, timestamp: NOW_MS, baseOffset });
}

function read(
  fetchOffset: number,
  maxMessages = 100,
  abortedTransactions: { producerId: number; firstOffset: number }[] | null = null,
) {
  const { records, nextOffset } = runToEnd(readRecords({ bytes: log, fetchOffset, maxMessages, abortedTransactions }));
  return { values: records.map(({ offset, value }) => `${offset}${value}`), nextOffset };
}

describe('converting records to messages', () => {
  test('starts at the requested offset, even mid-batch, and resumes after the last transaction marker', () => {
    expect(read(1)).toEqual({ values: ['1b', '2aborted', '3c', '5d'], nextOffset: 8 });
  });

  test('stops after the requested number of messages, and resumes at the next record', () => {
    expect(read(0, 1)).toEqual({ values: ['0a'], nextOffset: 1 });
    expect(read(0, 0)).toEqual({ values: [], nextOffset: 0 });
  });

  test('excludes aborted records, but not later committed records from the same producer', () => {
    expect(read(0, 100, [{ producerId: 7, firstOffset: 2 }])).toEqual({
      values: ['0a', '1b', '3c', '5d'],
      nextOffset: 8,
    });
  });

  test('leaves a truncated final batch for the next read', () => {
    const cut = log.subarray(0, log.length - 1);
    expect(
      runToEnd(readRecords({ bytes: cut, fetchOffset: 0, maxMessages: 100, abortedTransactions: null })).nextOffset,
    ).toBe(7);
  });
});
