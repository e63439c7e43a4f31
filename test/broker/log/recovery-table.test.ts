/** Enumerates the cells of the recovery table, and the facts from which its evidence is computed. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { type LogFault, remedyFor } from '../../../src/broker/log/recovery/decision.ts';
import { type Evidence, evidenceOf, type Witnesses } from '../../../src/broker/log/recovery/evidence.ts';
import type { LogFacts } from '../../../src/broker/log/recovery/manifest.ts';
import { ascending, OrderedMap } from '../../../src/common/collections/ordered-map.ts';

const ALL = Number.POSITIVE_INFINITY;

/** The evidence for a log with three segments of 100 bytes, at the offsets 0, 20 and 40. */
function evidence(witnesses: Witnesses, listed?: LogFacts['segments']): Evidence {
  const segments = new OrderedMap<number, { sizeInBytes: number }>(ascending);
  for (const baseOffset of [0, 20, 40]) segments.set(baseOffset, { sizeInBytes: 100 });
  const manifest = listed && { logStartOffset: 0, mayHaveGaps: false, segments: listed };
  return evidenceOf({ recoveryPoint: 10, highWatermark: 50, ...witnesses }, manifest, segments);
}

it.each<[string, Witnesses, Partial<Evidence>]>([
  [
    'a power failure',
    {},
    { flushedBelow: 10, knownEnd: 10, verifyFrom: 10, acceptsGapsBelow: 10, cleanEnd: undefined },
  ],
  ['a power failure of a durable log', { wasDurable: true }, { flushedBelow: 50, knownEnd: 50, verifyFrom: 10 }],
  ['a replay of the journal', { replayedOffset: 55 }, { flushedBelow: 55, knownEnd: 55, verifyFrom: 10 }],
  ['a kill', { keptWrites: true }, { flushedBelow: ALL, knownEnd: 50, verifyFrom: 10 }],
  ['a clean shutdown', { wasCleanlyClosed: true }, { flushedBelow: ALL, knownEnd: 10, verifyFrom: 0, cleanEnd: 10 }],
  [
    'Apache Kafka',
    { wasUsedByKafka: true },
    { flushedBelow: 10, knownEnd: 0, highWatermark: 0, acceptsGapsBelow: ALL },
  ],
])('the evidence after %s', (_, witnesses, expected) => {
  expect(evidence(witnesses)).toMatchObject(expected);
});

it.each([
  ['flushed', 100, { flushedBelow: 40, verifyFrom: 25 }],
  ['longer than it is', 200, { flushedBelow: 40, verifyFrom: 25 }],
  ['shorter than it is', 50, { flushedBelow: 25, verifyFrom: 25 }],
  ['unflushed', 0, { flushedBelow: 25, verifyFrom: 20 }],
])('the evidence of a manifest that lists the second segment as %s', (_, flushedBytes, expected) => {
  const listed: LogFacts['segments'] = [
    [0, 100],
    [20, flushedBytes],
  ];
  expect(evidence({ recoveryPoint: 25 }, listed)).toMatchObject(expected);
});

describe('the table in docs/maintainers/storage.md', () => {
  const text = readFileSync(new URL('../../../docs/maintainers/storage.md', import.meta.url), 'utf8');
  const rows = Array.from(
    text.matchAll(/^\| ([a-z ]+) ((?:\| (?:hole|truncate|refuse) ){5})/gm),
    ([, fault, cells]) => ({
      fault: fault as LogFault,
      cells: cells!.match(/\w+/g),
    }),
  );
  const durable = evidence({ wasDurable: true, highWatermark: 0 });
  const buffered = evidence({});
  const metadata = evidence({ refusesDamage: true });
  const FLUSHED = 9;
  const UNFLUSHED = 10;

  it('has a row for each fault', () => {
    expect(new Set(rows.map(({ fault }) => fault)).size).toBe(8);
  });

  it.each(rows)('decides on the fault "$fault"', ({ fault, cells }) => {
    expect([
      remedyFor(fault, durable, FLUSHED),
      remedyFor(fault, durable, UNFLUSHED),
      remedyFor(fault, buffered, UNFLUSHED),
      remedyFor(fault, metadata, FLUSHED),
      remedyFor(fault, metadata, UNFLUSHED),
    ]).toEqual(cells);
    expect(remedyFor(fault, buffered, FLUSHED)).toBe(cells![0]);
    expect(remedyFor(fault, evidence({ refusesDamage: true, committedOffset: UNFLUSHED }), UNFLUSHED)).toBe('refuse');
  });
});
