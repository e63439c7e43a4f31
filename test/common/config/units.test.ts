import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { unitOf, withoutUnit, withUnit } from '../../../src/common/config/units.ts';

test.each([
  ['retention.ms', '604800000', '7 days'],
  ['retention.ms', '3600000', '1 hour'],
  ['retention.ms', '90000', '90 seconds'],
  ['retention.ms', '1001', '1001 ms'],
  ['retention.ms', '-1', '-1'],
  ['flush.ms', '9223372036854775807', '9223372036854775807'],
  ['segment.bytes', '1073741824', '1 GB'],
  ['max.message.bytes', '1048588', '1048588 bytes'],
  ['producer_byte_rate', '2048', '2 KB'],
  ['min.insync.replicas', '1000', '1000'],
])('%s=%s is displayed as %s', (name, stored, shown) => {
  expect(withUnit(stored, unitOf(name))).toBe(shown);
  expect(withoutUnit(shown, unitOf(name))).toBe(stored);
});

test('a value round-trips through formatting and parsing', async () => {
  const values = fc.tuple(fc.nat(), fc.constantFrom(1, 1000, 1024, 3_600_000)).map(([a, b]) => String(a * b));
  const isKept = (text: string, unit: 'ms' | 'bytes') => withoutUnit(withUnit(text, unit), unit) === text;
  await fc.assert(fc.property(values, fc.constantFrom('ms', 'bytes'), isKept));
});

test('values that have an unknown unit or are too large are passed through for the broker to reject', () => {
  for (const text of ['7 months', '1 GB', '9999999999999 days']) expect(withoutUnit(text, 'ms')).toBe(text);
});
