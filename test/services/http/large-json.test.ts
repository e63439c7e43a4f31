/**
 * Large JSON must not be passed to `JSON.parse` in one piece. These tests check the amount of work done; the
 * `hostile-input` suite measures elapsed time.
 */
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { stringify } from '../../../src/common/json/json-bytes.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { parseKeepingText } from '../../../src/services/records/json/json-skeleton.ts';
import { JsonText } from '../../../src/services/records/json/json-text.ts';
import { isJsonValue } from '../../../src/services/records/json/json-values.ts';
import { parseInSlices, parseRequestJson } from '../../../src/services/records/json/request-json.ts';
import { JSON_SHAPES } from '../../fuzz/corpus/hostile.ts';

const SHAPES = ['many keys', 'many objects', 'white space', 'deep nesting'] as const;

function succeeds(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return false;
  }
}

test('parseKeepingText accepts the same texts as JSON.parse', async () => {
  const piece = fc.constantFrom(...'{}[]",:\\ \t\n\r\f\u00a0\0-+.01eEux', '', 'true', 'null', '"a"', '\\u00e', '"a":');
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(2), piece), { maxLength: 2 });
  const property = fc.property(fc.jsonValue({ maxDepth: 3 }), fc.nat(1), damage, (value, indent, edits) => {
    let text = JSON.stringify([{ a: value }], null, indent);
    for (const [position, removed, inserted] of edits) {
      const at = position % (text.length + 1);
      text = text.slice(0, at) + inserted + text.slice(at + removed);
    }
    const isJson = succeeds(() => JSON.parse(text));
    for (const isKept of [true, false]) {
      expect(succeeds(() => runToEnd(parseKeepingText(text, () => isKept)))).toBe(isJson);
    }
    if (isJson) expect(JSON.parse(stringify(runToEnd(parseKeepingText(text, () => true))))).toEqual(JSON.parse(text));
  });
  await fc.assert(property, { numRuns: 5000, seed: 58 });
});

test.each([
  '[1,]',
  '{"a":1,}',
  '[1}',
  '{"a":1]',
  '[01]',
  '[01,1]',
  '[1.]',
  '["\\x"]',
  '["\n"]',
  '[1] 1',
  '[',
  '{1:1}',
  '',
])('parseKeepingText rejects %j', (text) => {
  // Inside a kept value, `JSON.parse` never sees the text.
  for (const json of [text, `{"kept":${text}}`]) {
    expect(() => runToEnd(parseKeepingText(json, () => true))).toThrow(SyntaxError);
  }
});

test('values that are kept as raw text do not count towards the JSON parsing limits', () => {
  const json = '{"a": [{"v": [1, {"b": 2}]}, {"\\u0076": {} }], "v": [3]}';
  const within = (values: number, names: number) =>
    runToEnd(parseKeepingText(json, (path) => ['a,0,v', 'a,1,v'].includes(path.join()), { values, names }));
  expect(within(8, 3)).toEqual({ a: [{ v: new JsonText('[1,{"b":2}]') }, { v: new JsonText('{}') }], v: [3] });
  expect([within(7, 3), within(8, 2)]).toEqual([undefined, undefined]);
});

test.each(SHAPES)('record data that contains %s is kept as text without being parsed', (shape) => {
  const data = JSON_SHAPES[shape](1_000_000);
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  const body = parseRequestJson(`{"records":[{"value":{"json":${data}}}]}`, isJsonValue);
  expect(Math.max(...parse.mock.calls.map(([text]) => text.length))).toBeLessThan(100);
  expect(stringify(body) === `{"records":[{"value":{"json":${data.replaceAll(' ', '')}}}]}`).toBe(true);
});

test.each(SHAPES)('JSON that contains %s outside the record data is rejected', (shape) => {
  expect(() => parseRequestJson(JSON_SHAPES[shape](1_000_000), isJsonValue)).toThrow(/the JSON has more than \d+ /);
});

test('a request with 10,000 records of ten headers each does not exceed the JSON parsing limits', () => {
  const headers = Object.fromEntries([...'abcdefghij'].map((name) => [name, 'v']));
  const record = { topic: 't', key: 'k', value: { json: { a: [1] } }, partition: 0, timestamp: 1, headers };
  const text = JSON.stringify({ records: Array(10_000).fill(record) });
  expect(stringify(parseRequestJson(text, isJsonValue)) === text).toBe(true);
});

test.each([
  ['a large value', `{"value":{"json":${JSON_SHAPES['many objects'](1_000_000)}}}`, 100, Infinity],
  ['many records', JSON.stringify({ records: Array(10_000).fill({ value: { json: [1] } }) }), 50, Infinity],
  ['a small body', '{"value":{"json":[1]}}', 0, 0],
])('parsing %s takes the expected number of event loop iterations', async (_name, text, min, max) => {
  let nowMs = 0;
  let turns = 0;
  const nextIteration = (run: () => void): void => {
    turns++;
    setImmediate(run);
  };
  // With this clock, every parsing step uses up a whole time slice.
  const timeBudget = new TimeBudget({ monotonic: () => nowMs++, nextIteration } as Clock);
  expect(stringify(await parseInSlices(text, isJsonValue, timeBudget.slices())) === text).toBe(true);
  expect(turns).toBeGreaterThanOrEqual(min);
  expect(turns).toBeLessThanOrEqual(max);
});

test('whitespace is removed between tokens but not inside strings', () => {
  expect(new JsonText('{ "a \\" ü\\\\" :\n[ "😀 \u00a0" ,\t1 ] }').text).toBe('{"a \\" ü\\\\":["😀 \u00a0",1]}');
});
