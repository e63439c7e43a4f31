/** Tests the search query language that is described in docs/guides/developing/http.md. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { batchFilterOf, filterOf } from '../../../src/services/records/search/filter.ts';
import { contentOf } from '../../../src/services/records/search/searched-message.ts';

const MESSAGES: Readonly<Record<string, readonly [key: string | null, value: string | null, source?: string]>> = {
  paid: ['customer-7', '{"status":"paid","amount":4.50,"customer":{"city":"Kraków"},"id":"ord_1234"}', 'web'],
  unpaid: ['customer-70', '{"status":"unpaid","amount":120,"items":[{"tea":"Assam"},{"tea":"Earl Grey"}]}', 'app'],
  escaped: ['{"shop":3}', String.raw`{"customer": {"city": "Krak\u00f3w"}, "log.level": "ERROR", "gift": true}`],
  large: [null, '{"id":12345678901234567891,"note":null,"amount":"100"}'],
  text: [null, 'level:error connection lost to https://example.org/a at -5 °C'],
  tombstone: ['gone', null],
};

function found(search: string): string[] {
  const matches = filterOf(search);
  const mayBeIn = batchFilterOf(search);
  const bytes = (text: string | null) => (text === null ? null : Buffer.from(text));
  return Object.entries(MESSAGES).flatMap(([name, [key, value, source]]) => {
    const headers = source === undefined ? [] : [{ key: 'source', value: bytes(source) }];
    if (!matches(contentOf({ key: bytes(key), value: bytes(value), headers }))) return [];
    expect(mayBeIn(Buffer.from(`${key}${value}source${source}`)), `the batch of ${name}`).toBe(true);
    return [name];
  });
}

test.each<[string, string]>([
  ['PAID', 'paid unpaid'],
  ['paid assam', 'unpaid'],
  ['lost connection', 'text'],
  ['"lost connection"', ''],
  ['"connection lost"', 'text'],
  ['kraków', 'paid escaped'],
  ['status:paid', 'paid'],
  ['"status": "paid",', 'paid'],
  ['customer.city:Kraków', 'paid escaped'],
  ['city:Kraków', ''],
  ['customer:Kraków', 'paid escaped'],
  ['items.tea:grey', 'unpaid'],
  ['items.tea:"earl grey"', 'unpaid'],
  ['log.level:error', 'escaped'],
  ['level:error', 'text'],
  ['gift:true', 'escaped'],
  ['"gift": true,', 'escaped'],
  ['"note": null,', 'large'],
  ['"amount": 120,', 'unpaid'],
  ['"amount": 4.50, "status": "paid",', 'paid'],
  ['amount: 120', 'unpaid'],
  ['amount: >100', 'unpaid'],
  ['status: paid', 'paid'],
  ['items.tea: "earl grey"', 'unpaid'],
  ['customer -status: paid', 'unpaid escaped'],
  // A label in a log line is not a field.
  ['level: lost', 'text'],
  ['level: -nothing', 'text'],
  ['level: /lo.t/', 'text'],
  ['level: key:null', 'text'],
  ['note:null', 'large'],
  ['amount:4.5', 'paid'],
  ['amount:4', ''],
  ['amount:>100', 'unpaid'],
  ['amount:>=100', 'unpaid large'],
  ['amount:<100', 'paid'],
  ['id:12345678901234567891', 'large'],
  ['id:12345678901234567892', ''],
  ['key:customer-7', 'paid'],
  ['key.shop:3', 'escaped'],
  ['value:null', 'large tombstone'],
  ['source:web', 'paid'],
  ['header.source:app', 'unpaid'],
  ['https://example.org/a', 'text'],
  ['-5', 'text'],
  ['customer -status:paid', 'unpaid escaped'],
  [String.raw`/ord_\d{4}"/`, 'paid'],
  ['/ASSAM/', ''],
  ['/ASSAM/i', 'unpaid'],
  ['/lost to/', 'text'],
  ['key:/^customer-7$/', 'paid'],
  ['-/[a-z]{5}/', 'tombstone'],
  ['"/a"', 'text'],
])('the search %s matches [%s]', (search, names) => expect(found(search).join(' ')).toBe(names));

test.each<[search: string, json: string, isMatch: boolean]>([
  ['n:5', '"5.00"', true],
  ['n:5', '"5.99"', false],
  ['n:5', '"-5"', false],
  ['n:5', '"5 apples"', true],
  ['n:0', '-0.0', true],
  ['n:1e2', '"100"', true],
  ['n:7', '"007"', false],
  ['n:007', '"7"', false],
  ['n:007', '"007"', true],
  ['n:>6', '"007"', true],
  ['n:12e9999', '"12e9999"', true],
  ['n:12e9999', '"13e9999"', false],
  ['n:1', '1.000000000000000001', false],
  ['n:>1', '1.000000000000000001', true],
  ['n:<1.000000000000000001', '1', true],
  ['n:<-9007199254740992', '[1,-9007199254740993]', true],
  ['n:<10000000000000000000', '"9999999999999999999"', true],
  ['n:>2027-01-08', '"2027-01-09"', true],
  ['n:>2027-01-08', '"2027-01-08T23:59:59Z"', false],
  ['n:>=2027-01-08', '"2027-01-08T00:30:00+01:00"', true],
  ['n:<=2027-01-08', '"2027-01-08 23:59:59.999"', true],
  ['n:<2027-01-08', '"1969-12-31T00:00:00Z"', true],
  ['n:>2027-01-08T12:00', '"2027-01-08T12:00:00.000000001Z"', true],
  ['n:>2027-01-08T12:00:00Z', '"2027-01-08T12:30:00+01:00"', false],
  ['n:>2027-01-08T12:00+01:00', '"2027-01-08 11:30:00+00"', true],
  ['n:>2027-01-08', '1999999999999', false],
  ['n:>2027-01-08', '"soon"', false],
  ['n:<2027-02-30', '"2027-01-08"', false],
  ['n:2027-01-08', '"2027-01-08T12:00:00Z"', true],
  ['n:2027-01-08', '"2027-01-09T12:00:00Z"', false],
  ['n:4.99', '4.9900000000000002', true],
  ['n:4.9900000000000002', '4.9900000000000002', true],
])('the search %s for the value %s returns %s', (search, json, isMatch) => {
  expect(filterOf(search)([null, `{"n":${json}}`])).toBe(isMatch);
  expect(filterOf(`key.${search}`)([`{"n":${json}}`, null])).toBe(isMatch);
});

test.each<[search: string, text: string, isMatch: boolean]>([
  ['n:paid', 'not_paid', false],
  ['n:paid', 'paid_late', false],
  ['n:paid', 'partially-paid', false],
  ['n:paid', 'invoice.paid', false],
  ['n:paid', 'It was paid. Thanks', true],
  ['n:paid', 'not_paid, then (paid) - at last', true],
  ['n:partially-paid', 'partially-paid', true],
  ['n:user:7', 'user:7:cart', false],
  ['n:/orders/7', '/orders/7/items', false],
  ['n:ann@example.com', 'mary.ann@example.com', false],
  ['n:ann@example.com', 'ann@example.com.au', false],
  ['n:ann@example.com', 'Ann <ann@example.com>', true],
  ['n:@example.com', 'ann@example.com', true],
  ['ann@example.com', 'mary+ann@example.com', false],
  ['ann@example.com', 'Write to mailto:ann@example.com.', true],
  ['example.com', 'ann@example.com.au', true],
  ['https://example.com', 'https://example.com/a', true],
])('the search %s for the text %s returns %s', (search, text, isMatch) => {
  const content = [null, JSON.stringify({ n: text })] as const;
  expect(filterOf(search)(content)).toBe(isMatch);
  expect(filterOf(`-${search}`)(content)).toBe(!isMatch);
});

test.each<[search: string, stored: string, isMatch: boolean]>([
  [String.raw`"said \"hello\""`, String.raw`{"n":"she said \"hello\""}`, true],
  [String.raw`value:"said \"hello\""`, String.raw`{"n":"she said \"hello\""}`, true],
  [String.raw`"C:\temp"`, String.raw`{"n":"C:\\temp\\a"}`, true],
  [String.raw`C:\temp`, String.raw`{"n":"C:\\temp\\a"}`, true],
  ['example.com/a', String.raw`{"n":"https:\/\/example.com\/a"}`, true],
  ['value:second', String.raw`{"n":"first\nsecond"}`, true],
  ['name', String.raw`{"n":"first\name"}`, false],
  ['u00e9', String.raw`{"n":"caf\u00e9"}`, false],
  ['é', String.raw`{"n":"\\u00e9"}`, false],
  [String.raw`"C:\temp"`, String.raw`[INFO] opened C:\temp`, true],
  ['café', String.raw`INFO {"n":"caf\u00e9"}`, true],
  ['/first.*second|other/', String.raw`{"n":"first \"second\""}`, true],
  ['/first.*second/', String.raw`{"n":"first\nsecond"}`, false],
  ['/first..second/', String.raw`{"n":"first \"second\""}`, true],
  [String.raw`/first\ssecond/`, String.raw`{"n":"first\nsecond"}`, true],
  ['/name/', String.raw`{"n":"first\name"}`, false],
  [String.raw`/[A-Z]{2}-[\d_]+/`, String.raw`{"n":"\"AB-12\""}`, true],
  ['/[m-o]ame/', String.raw`{"n":"first\name"}`, false],
  ['/a[ -z]b/', String.raw`{"n":"a\"b"}`, true],
  ['/a[A-z]b/', String.raw`{"n":"a\\b"}`, true],
  ['/a[^x]b/', String.raw`{"n":"a\"b"}`, true],
  ['/a@b/', String.raw`{"n":"a\u0040b"}`, true],
])('the search %s for the stored value %s returns %s', (search, stored, isMatch) => {
  expect(filterOf(search)([null, stored]) && batchFilterOf(search)(Buffer.from(stored))).toBe(isMatch);
});

test('a phrase is found in a JSON string exactly if the parsed string contains it', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'nu09eé"\\/\n\t'), maxLength: 8 });
  const phrase = fc.string({ unit: fc.constantFrom(...'nu09eé\\/'), minLength: 1, maxLength: 3 });
  const property = fc.property(text, phrase, fc.boolean(), (value, wanted, escapesAll) => {
    const json = JSON.stringify([value]);
    const stored = escapesAll ? json.replaceAll('é', String.raw`\u00e9`).replaceAll('/', String.raw`\/`) : json;
    expect(filterOf(JSON.stringify(wanted))([null, stored])).toBe(value.includes(wanted));
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('an invalid search query is rejected with an error that explains the problem', () => {
  expect(() => filterOf(String.raw`/(a)\1/`)).toThrow(/cannot be used as a regular expression.*put it in quotes/);
  expect(() => filterOf('a '.repeat(21))).toThrow('20 terms');
  expect(() => filterOf('/a/ '.repeat(5))).toThrow('4 regular expressions');
});

test('JSON that is nested deeply enough to overflow the call stack can be searched', () => {
  expect(filterOf('a:7')([null, `{"a":${'['.repeat(50_000)}7${']'.repeat(50_000)}}`])).toBe(true);
});

test('a regular expression finds a match of any length', () => {
  expect(filterOf('/^xa+y$/')([null, `x${'a'.repeat(100_000)}y`])).toBe(true);
});

test('the batch prefilter finds terms that are far apart, or that cross the boundary of a chunk', () => {
  const mayBeIn = batchFilterOf('first order-0123456789');
  const padded = (length: number, end: string) => Buffer.from('first'.padEnd(length) + end);
  for (let length = 65_536 - 20; length <= 65_536; length++) {
    expect(mayBeIn(padded(length, 'ORDER-0123456789'))).toBe(true);
    expect(mayBeIn(padded(length, 'ORDER-012345678'))).toBe(false);
  }
});
