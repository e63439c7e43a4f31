/** The codecs read and write JSON as bytes. These tests compare that with JavaScript's own conversions. */
import { isUtf8 } from 'node:buffer';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { JsonIndex, ROOT } from '../../../src/services/schema-registry/formats/bytes/json-index.ts';
import {
  endMap,
  writeDateTime,
  writeFloat,
  writeInteger,
  writeString,
} from '../../../src/services/schema-registry/formats/bytes/json-output.ts';
import { Output } from '../../../src/services/schema-registry/formats/bytes/output.ts';
import { exactFloat, floatText } from '../../../src/services/schema-registry/formats/scalars.ts';

const RUNS = { numRuns: 2000, seed: 164 };
const kinds = fc.constantFrom('float', 'double');
const decimals = fc
  .tuple(fc.constantFrom('', '-'), fc.oneof(fc.nat(99), fc.nat()), fc.stringMatching(/^(\.0{0,7}\d{1,8})?(e-?\d)?$/))
  .map((parts) => parts.join(''));

function written(write: (output: Output) => void): string {
  const output = new Output(1);
  write(output);
  return output.bytes.toString('utf8', 0, output.length);
}

function isJson(bytes: Buffer): boolean {
  try {
    JSON.parse(bytes.toString());
    return isUtf8(bytes);
  } catch {
    return false;
  }
}

test('the index accepts the texts that JSON.parse accepts, and reads nothing beyond their end', async () => {
  const insertions = fc.array(fc.constantFrom(...Buffer.from('{}[],:"\\u0e.-+ \t\n\0é')), { maxLength: 2 });
  const property = fc.property(fc.json(), fc.nat(), fc.nat(1), insertions, (json, position, removed, added) => {
    const whole = [...Buffer.from(json)];
    const bytes = Buffer.from(whole.toSpliced(position % (whole.length + 1), removed, ...added));
    expect(new JsonIndex().read(Buffer.concat([bytes, Buffer.from('1"]}')]), 0, bytes.length)).toBe(isJson(bytes));
  });
  await fc.assert(property, RUNS);
});

test('a number is read as its text would be', async () => {
  const property = fc.property(decimals, kinds, (text, kind) => {
    expect(JsonIndex.of(text).float(ROOT, kind)).toBe(exactFloat(text, kind));
  });
  await fc.assert(property, RUNS);

  const texts = ['-0', '9007199254740991', '-9007199254740991', '9007199254740993', '1.0', '""', '"-"', '"012"'];
  const expected = [0, 2 ** 53 - 1, 1 - 2 ** 53, Number.NaN, Number.NaN, Number.NaN, Number.NaN, 12];
  expect(texts.map((text) => JsonIndex.of(text).safeInteger(ROOT))).toEqual(expected);
});

test('strings, numbers and times are written as JavaScript prints them', async () => {
  const texts = fc.oneof(fc.string({ unit: 'binary-ascii' }), fc.string({ unit: 'binary' }));
  const numbers = fc.oneof(decimals.map(Number), fc.double());
  const times = fc.integer({ min: -62_167_219_200, max: 253_402_300_799 });
  const property = fc.property(
    texts,
    fc.maxSafeInteger(),
    numbers,
    kinds,
    times,
    (text, integer, number, kind, time) => {
      const bytes = Buffer.from(text);
      const float = kind === 'float' ? Math.fround(number) : number;
      expect([
        written((output) => writeString(output, bytes, 0, bytes.length)),
        written((output) => writeInteger(output, integer)),
        written((output) => writeFloat(output, float, kind)),
        written((output) => writeDateTime(output, time)),
      ]).toEqual([
        JSON.stringify(text),
        String(integer),
        floatText(float, kind),
        new Date(time * 1000).toISOString().slice(0, 19),
      ]);
    },
  );
  await fc.assert(property, RUNS);
});

test.each([3, 40])('a key that is repeated in a map of %d keeps its first position and its last value', (count) => {
  const entries = Array.from({ length: count }, (_, at) => [`k${at % (count - 1)}`, at] as const);
  const text = written((output) => {
    const keys: number[] = [];
    for (const [key, value] of entries) {
      output.ascii(keys.length === 0 ? '{' : ',');
      keys.push(output.length, output.length + key.length + 2);
      output.ascii(`"${key}":${value}`);
    }
    endMap(output, keys);
  });
  expect(text).toBe(JSON.stringify(Object.fromEntries(entries)));
});
