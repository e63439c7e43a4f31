import { expect, test, vi } from 'vitest';
import { allBatches, BATCH_HEADER_BYTES, records } from '../../protocol/records/batch.ts';
import type { NewRecord } from '../../protocol/records/record.ts';
import { mirrorAppends } from '../../protocol/samsa/mirror.ts';
import { buildLegacy, type LegacyOptions } from '../support/legacy-messages.ts';

const recordAt = (offsetDelta: number) => ({
  offsetDelta,
  timestamp: 1000 + offsetDelta,
  key: null,
  value: Buffer.from('a'),
});

function copied(messages: readonly NewRecord[], options: LegacyOptions) {
  const source = allBatches(buildLegacy(messages, { baseOffset: 5, compression: 'gzip', ...options }));
  return [...mirrorAppends(source, 5)].flatMap((append) => allBatches(append.records));
}

test.each([
  [{ magic: 0 }, [-1, -1]],
  [{ magic: 1 }, [1000, 1002]],
  [{ magic: 1, timestampType: 'LogAppendTime' }, [1002, 1002]],
] as const)(
  'a compressed legacy message is copied as a batch, whose offsets need no decompression: %j',
  (options, times) => {
    const [batch, ...others] = copied([0, 2].map(recordAt), options);
    expect([batch!.magic, batch!.compression, batch!.isValid(), batch!.nextOffset, others]).toEqual([
      2,
      'gzip',
      true,
      8,
      [],
    ]);
    expect([...records(batch!)].map(({ offset, timestamp, value }) => [offset, timestamp, `${value}`])).toEqual([
      [5, times[0], 'a'],
      [7, times[1], 'a'],
    ]);
  },
);

test.each([
  ['more than 10,000 messages', Array.from({ length: 10_001 }, (_, at) => at)],
  ['offsets that do not increase', [0, 2, 1, 3]],
  ['offsets that a batch cannot span', [0, 2 ** 31]],
])('a compressed legacy message with %s is refused', (_, deltas) => {
  expect(() => copied(deltas.map(recordAt), { magic: 1 })).toThrow('refusing to copy the legacy message');
});

test('a legacy message that is far larger than its content is refused without decompressing it', () => {
  const small = buildLegacy([recordAt(0)], { magic: 1, compression: 'gzip' });
  const padded = Buffer.concat([small, Buffer.alloc(3 * 1024 ** 2)]);
  padded.writeInt32BE(padded.length - 12, 8);
  const source = allBatches(padded);
  const decoded = vi.spyOn(source[0]!, 'legacyMessages');
  expect(() => [...mirrorAppends(source, 0)]).toThrow('refusing to copy the legacy message');
  expect(decoded).not.toHaveBeenCalled();
});

test('large legacy messages are converted one per append, at the fastest gzip level', () => {
  const large = [{ ...recordAt(0), value: Buffer.alloc(1024 ** 2) }];
  const wrappers = [0, 1].map((baseOffset) => buildLegacy(large, { magic: 1, compression: 'gzip', baseOffset }));
  const source = allBatches(Buffer.concat(wrappers));
  const decoded = vi.spyOn(source[1]!, 'legacyMessages');
  const [first] = mirrorAppends(source, 0);
  // The second one has only been checked.
  expect(decoded).toHaveBeenCalledTimes(1);
  // The XFL field of the gzip header (RFC 1952).
  expect(first!.records[BATCH_HEADER_BYTES + 8]).toBe(4);
});

test('a legacy message is decompressed once to be checked and converted', () => {
  const source = allBatches(buildLegacy([recordAt(0)], { magic: 1, compression: 'gzip' }));
  const decoded = vi.spyOn(source[0]!, 'legacyMessages');
  expect([...mirrorAppends(source, 0)]).toHaveLength(1);
  expect(decoded).toHaveBeenCalledTimes(1);
});

test('a partition that has received 100,000 records per second for a year can be copied', () => {
  const endOffset = 100_000 * 365 * 86_400;
  expect([...mirrorAppends([], 0, endOffset)].at(-1)!.nextOffset).toBe(endOffset);
});
