import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonBytes, jsonLines, RawJson } from '../../../src/common/json/json-bytes.ts';

const expectedBytes = fc.nat(400);

test('plain data has the bytes of JSON.stringify, whatever size was expected', async () => {
  const value = fc.oneof(
    fc.jsonValue(),
    fc.jsonValue({ stringUnit: 'binary-ascii' }),
    fc.jsonValue({ stringUnit: 'binary' }),
  );
  const property = fc.property(value, expectedBytes, (data, bytes) => {
    expect(jsonBytes(data, bytes).toString()).toBe(JSON.stringify(data));
  });
  await fc.assert(property, { numRuns: 2000, seed: 1 });
});

test('a buffer becomes the string that it encodes', async () => {
  const unit = fc.oneof(fc.string({ unit: 'binary-ascii' }), fc.string({ unit: 'binary' }));
  const property = fc.property(fc.string({ unit }), expectedBytes, (text, bytes) => {
    expect(jsonBytes({ value: Buffer.from(text) }, bytes).toString()).toBe(JSON.stringify({ value: text }));
  });
  await fc.assert(property, { numRuns: 2000, seed: 1 });
});

test('values that JSON lacks are treated as in JSON.stringify', () => {
  const value = { a: undefined, b: [undefined, Number.NaN, -0, 1e21], c: '\ud800', d: Object.create({ inherited: 1 }) };
  expect(jsonBytes(value).toString()).toBe('{"b":[null,null,0,1e+21],"c":"\\ud800","d":{}}');
});

test.each([0, 100])('each value gets a line of its own, if %i bytes are expected', (bytes) => {
  expect(jsonLines([{ a: Buffer.from('x\ny') }, []], bytes).toString()).toBe('{"a":"x\\ny"}\n[]\n');
});

test('raw JSON is emitted unchanged', () => {
  expect(jsonBytes({ json: new RawJson('[1e999,"€"]') }).toString()).toBe('{"json":[1e999,"€"]}');
});

test('a map keeps the order of its names, even if they are numbers', () => {
  const map = new Map<string, unknown>().set('b', new Map()).set('1', [null]);
  expect(jsonBytes(map).toString()).toBe('{"b":{},"1":[null]}');
});

test('JSON that is larger than expected has memory of its own, of the exact size', () => {
  const bytes = jsonBytes(Buffer.alloc(100_000, 1), 150_000);
  expect([bytes.length, bytes.buffer.byteLength]).toEqual([600_002, 600_002]);
});
