/** Edge-case values known to break programs. They can be used for any field of any target. */

/**
 * Placeholders for the maximum and minimum int64 values, which a JavaScript number cannot represent. `requests.ts`
 * substitutes the real values when it sends a request.
 */
export const HIGHEST_INT64 = Number.MAX_SAFE_INTEGER - 1;
export const LOWEST_INT64 = Number.MIN_SAFE_INTEGER + 1;

export const NUMBERS = [
  0,
  1,
  2,
  3,
  4,
  5,
  7,
  100,
  -1,
  -2,
  -3,
  -6,
  0x7ffe,
  0x7fff,
  0x7ffffffe,
  0x7fffffff,
  -0x80000000,
  2 ** 32,
  Number.MAX_SAFE_INTEGER,
  HIGHEST_INT64,
  LOWEST_INT64,
];

export const STRINGS = [
  '',
  ' ',
  '.',
  '..',
  '../x',
  '*',
  ':',
  'a:b',
  'a,b',
  'a=b',
  '%',
  '%00',
  '\0',
  '\n',
  'ü',
  '😀',
  '__proto__',
  'constructor',
  'toString',
  '(',
  '(a+)+$',
  'a{1000}{1000}',
  '-1',
  '1e999',
  '9223372036854775807',
  'x'.repeat(249),
  'x'.repeat(300),
  'x'.repeat(0x7fff),
  '€'.repeat(10_922),
];

/** Edge-case JSON values, stored as text because `JSON.stringify` cannot produce all of them. */
export const JSON_TEXTS = [
  'null',
  'true',
  '[]',
  '{}',
  '[null]',
  '[[]]',
  '0.5',
  '-0',
  '1e999',
  '9007199254740993',
  '"\\ud800"',
  '{"toString":1}',
  '{"__proto__":{"x":1}}',
  '{"length":1e9}',
  '{"base64":"?"}',
  '{"json":null}',
  `${'['.repeat(20_000)}${']'.repeat(20_000)}`,
  `${'{"a":'.repeat(900)}1${'}'.repeat(900)}`,
];
