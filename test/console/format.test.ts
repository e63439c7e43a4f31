import { expect, test } from 'vitest';
import { timelineOf } from '../../console/cluster/timeline.ts';
import { appliesTo, principalText } from '../../console/format/acls.ts';
import { alarmOf } from '../../console/format/alarm.ts';
import { areBinary, asShown } from '../../console/format/binary.ts';
import { csv } from '../../console/format/export.ts';
import { headerNumber } from '../../console/format/header-numbers.ts';
import { hexDump } from '../../console/format/hex.ts';
import { escaped, splitHidden } from '../../console/format/hidden.ts';
import { fieldsOf, indented, isJsonDocument } from '../../console/format/json-text.ts';
import { bytes, count, milliseconds } from '../../console/format/numbers.ts';
import { firstOffset } from '../../console/format/offsets.ts';
import { clockTime, dayOf, isoTime, kindOfDay } from '../../console/format/times.ts';
import { excerpt } from '../../console/topic/excerpt.ts';

function textOf(json: string): string {
  return indented(json)
    .map(({ text }) => text)
    .join('');
}

test('indents JSON like JSON.stringify', () => {
  const value = { a: [1, { b: 'x,{}[]: "y" \\' }], empty: {}, none: [], c: [true, false, null], 'd"e': -1.5e-7 };
  for (const json of [JSON.stringify(value), JSON.stringify(value, null, 4)]) {
    expect(textOf(json)).toBe(JSON.stringify(value, null, 2));
  }
});

test('preserves number precision and duplicate keys', () => {
  expect(textOf('{"id":12345678901234567890,"id":1.0}')).toBe('{\n  "id": 12345678901234567890,\n  "id": 1.0\n}');
});

test('classifies JSON tokens by kind', () => {
  expect(indented('{"key":["text",1,null]}').filter(({ kind }) => kind !== 'plain')).toEqual([
    { kind: 'key', text: '"key"' },
    { kind: 'string', text: '"text"' },
    { kind: 'number', text: '1' },
    { kind: 'literal', text: 'null' },
  ]);
});

test('only objects and arrays are treated as JSON documents', () => {
  expect([' {"a":1}', '[]', '42', '"text"', '{a:1}', '[log] started'].map(isJsonDocument)).toEqual([
    true,
    true,
    false,
    false,
    false,
    false,
  ]);
});

test('a hex dump shows offsets and ASCII characters', () => {
  expect(hexDump(new TextEncoder().encode('Hello,\nSamsa'))).toBe(
    '000000  48 65 6c 6c 6f 2c 0a 53  Hello,·S\n000008  61 6d 73 61              amsa',
  );
});

test('an excerpt from a long text starts just before the search term', () => {
  const text = `${'a'.repeat(5000)}\n  before NEEDLE after`;
  expect(excerpt(text, 'needle')).toEqual({ before: '… before ', found: 'NEEDLE', after: ' after' });
  expect(excerpt('all\n of it', '')).toEqual({ before: '', found: '', after: 'all of it' });
});

test.each([
  ['invoice\u202egnp.exe', ['invoice', '\\u202e', 'gnp.exe']],
  ['\u0000\u0007\ufeff', ['', '\\u0000\\u0007\\ufeff', '']],
  ['a\rb\u{e0041}', ['a', '\\u000d', 'b', '\\u{e0041}', '']],
  ['lines\r\nand\n\ttabs', ['lines\r\nand\n\ttabs']],
  // A family emoji, a heart emoji, and a Persian word.
  ['👨\u200d👩\u200d👧 ❤\ufe0f می\u200cخواهم', ['👨\u200d👩\u200d👧 ❤\ufe0f می\u200cخواهم']],
])('escapes only the hidden characters in %j', (text, shown) => {
  const parts = splitHidden(text);
  expect(parts.join('')).toBe(text);
  expect(parts.map((part, at) => (at % 2 === 0 ? part : escaped(part)))).toEqual(shown);
});

test('a formatted date includes the year only if it is not the current year', () => {
  const now = new Date(2026, 11, 24, 12).getTime();
  const days = [new Date(2026, 11, 24), new Date(2026, 11, 23, 23, 59), new Date(2025, 11, 24, 12)];
  expect(days.map((day) => kindOfDay(day.getTime(), now))).toEqual(['today', 'this-year', 'other-year']);
  expect(dayOf(new Date(1970, 0, 1).getTime())).toBe('Jan 1, 1970');
});

test('a timestamp that is too large or too small for a Date is shown as a number', () => {
  const nanoseconds = 1.7e18;
  expect([dayOf(nanoseconds), clockTime(nanoseconds), isoTime(nanoseconds)]).toEqual(['', '–', '1700000000000000000']);
});

test('rounds numbers to a few significant digits', () => {
  expect([0, 1023, 1024, 150 * 1024, 1.5 * 1024 ** 3].map(bytes)).toEqual([
    '0 B',
    '1023 B',
    '1.0 KB',
    '150 KB',
    '1.5 GB',
  ]);
  expect([0, 0.42, 12.3, 1500].map(milliseconds)).toEqual(['0 ms', '0.4 ms', '12 ms', '1.5 s']);
  expect(count(1234567)).toBe('1,234,567');
});

test.each([
  [0, 300],
  [-5, 300],
  [Number.NaN, 300],
  [301.5, 301],
  [500, 500],
])('clamps start offset %d to %d for a partition with offsets 300 to 500', (wanted, begins) => {
  expect(firstOffset(wanted, { partition: 1, earliest: 300, latest: 500 })).toBe(begins);
});

test('rejects an offset past the end and reports the valid range', () => {
  const from = (latest: number) => () => firstOffset(1e6, { partition: 1, earliest: 300, latest });
  expect(from(500)).toThrow('Partition 1 has no offset 1,000,000 yet. Its offsets are 300 to 499.');
  expect(from(300)).toThrow('Partition 1 has no offset 1,000,000 yet. It is empty.');
});

test('an excerpt highlights the search term in the field that was searched', () => {
  expect(excerpt('{"a":"error","level":"error"}', '-a level:error')).toMatchObject({ found: 'error', after: '"}' });
});

test('an excerpt ends with an ellipsis only if the text goes on', () => {
  expect(excerpt(`{${' '.repeat(400)}}`, '').after).toBe('{ …');
  expect(excerpt('{   }', '').after).toBe('{ }');
});

test("only integers in Spring's format are decoded in its origin headers", () => {
  expect(headerNumber('kafka_original-partition', Uint8Array.of(0, 0, 0, 10))).toBe('10');
  expect(headerNumber('kafka_dlt-original-partition', Uint8Array.of(0, 10))).toBeUndefined();
  expect(headerNumber('kafka_dlt-original-partition', new TextEncoder().encode('1024'))).toBeUndefined();
});

test('binary values display as bytes even if they happen to be valid UTF-8', () => {
  expect(asShown('\0\0\0\0\x01', false)).toEqual({ base64: 'AAAAAAE=' });
  expect(asShown('\x1b[31mred\r\n', false)).toBe('\x1b[31mred\r\n');
  expect(areBinary([{ base64: '/w==' }, '\0', 'AB', null, null])).toBe(true);
  expect(areBinary([{ base64: '/w==' }, 'AB'])).toBe(false);
  expect(['AB', '{"a":1}'].map((data) => asShown(data, true))).toEqual([{ base64: 'QUI=' }, '{"a":1}']);
});

test('CSV export quotes cells and escapes spreadsheet formulas', () => {
  const message = { topic: 't', partition: 1, offset: 2, timestamp: 0 };
  const messages = [
    { ...message, key: '=1+1', value: 'a,"b"\nc', headers: {} },
    { ...message, key: '-5', value: null, headers: { h: 'x' } },
  ];
  expect(csv(messages).split('\r\n')).toEqual([
    '\ufefftime,partition,offset,key,value,headers',
    `1970-01-01T00:00:00.000Z,1,2,'=1+1,"a,""b""\nc",`,
    '1970-01-01T00:00:00.000Z,1,2,-5,,"{""h"":""x""}"',
    '',
  ]);
});

test('aligns the metric histories of all brokers on one time axis, with gaps for missing samples', () => {
  const history = (seconds: number[], values: number[]) => ({
    intervalMs: 10_000,
    seconds,
    messagesIn: values,
    bytesIn: [],
    bytesOut: [],
    produceMs: [],
    fetchMs: [],
    residentBytes: [],
    cpu: [],
  });
  const { seconds, columns } = timelineOf([
    history([103, 113], [1, 2]),
    history([120, 131, 140], [7, 8, 9]),
    history([], []),
  ]);
  expect(seconds).toEqual([110, 120, 130, 140]);
  expect(columns('messagesIn')).toEqual([
    [1, 2, null, null],
    [null, 7, 7, 9],
    [null, null, null, null],
  ]);
  expect(timelineOf([history([], [])]).seconds).toEqual([]);
});

test('JSON fields have dotted paths, and keep the digits of large numbers', () => {
  const text =
    '{"id": 9007199254740993, "data": {"to": {"city": "a:\\"}"}, "items": [{"n": 1}, []], "none": {}}, "ok": null}';
  expect(Object.fromEntries(fieldsOf(text))).toEqual({
    id: '9007199254740993',
    'data.to.city': 'a:"}',
    'data.items': '[{"n":1},[]]',
    ok: 'null',
  });
  for (const other of ['[{"a":1}]', '{"a":', 'a:b']) expect(fieldsOf(other).size).toBe(0);
});

test('the banner reports a lost quorum first, even if other problems precede it', () => {
  const findings = [
    { status: 'problem', text: 'broker 2 is not responding', cause: 'broker-2-unresponsive' },
    { status: 'problem', text: 'cannot describe the controller quorum', cause: 'no-quorum' },
  ] as const;
  expect(alarmOf({ nodes: [], findings })?.text).toMatch(
    /^the controller quorum is lost.*; broker 2 is not responding$/,
  );
  expect(alarmOf({ nodes: [{ id: 3, state: 'down' }], findings: [] })).toEqual({
    text: 'node 3 is down',
    isProblem: false,
  });
  expect(alarmOf({ nodes: [{ id: 3, state: 'up' }], findings: [] })).toBeUndefined();
});

test('the ACLs of a user include those for all users, and a space around a name is visible', () => {
  const principals = ['User:ann', 'User:anna', 'User:*', 'User:ann '];
  expect(principals.filter((principal) => appliesTo({ principal }, 'User:ann'))).toEqual(['User:ann', 'User:*']);
  expect(['User:ann', 'User:ann '].map(principalText)).toEqual(['User:ann', '“User:ann ”']);
});
