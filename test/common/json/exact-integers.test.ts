import { expect, test } from 'vitest';
import { parseExactly, stringifyExactly } from '../../../src/common/json/exact-integers.ts';

test.each([
  ['{"a":1,"b":"x"}', { a: 1, b: 'x' }],
  ['[9007199254740991,9007199254740992,-9007199254740993]', [2 ** 53 - 1, '9007199254740992', '-9007199254740993']],
  ['9223372036854775807', '9223372036854775807'],
  ['{"9007199254740993": "a \\" 9007199254740993"}', { '9007199254740993': 'a " 9007199254740993' }],
  ['[0.12345678901234567, 12345678901234567e2]', [Number('0.12345678901234567'), Number('12345678901234567e2')]],
])('%s is parsed without rounding an integer', (json, value) => {
  expect(parseExactly(json)).toEqual(value);
});

test('a bigint is written with all its digits, and other values as usual', () => {
  expect(stringifyExactly({ id: 2n ** 63n - 1n, name: '1' })).toBe('{"id":9223372036854775807,"name":"1"}');
  expect(stringifyExactly({ at: new Date(0) })).toBe('{"at":"1970-01-01T00:00:00.000Z"}');
});

test('a circular value is rejected', () => {
  const value: { self?: object } = {};
  value.self = value;
  expect(() => stringifyExactly(value)).toThrow('circular');
});
