import { expect, test } from 'vitest';
import { patternOf } from '../../src/schemas/formats/json/patterns.ts';

test('a character beyond 16 bits is one character', () => {
  expect(patternOf('^(?!a).{2}$')?.('😀😀')).toBe(true);
});

test.each([
  ['^(a)\\1$', 'aa', 'ab'],
  ['^(?!b)\\_$', '_', 'b'],
])('%s matches %s and not %s', (source, good, bad) => {
  expect([good, bad].map((text) => patternOf(source)?.(text))).toEqual([true, false]);
});

test.each(['(?=', '[b-a]'])('%s has no verdict', (source) => {
  expect(patternOf(source)).toBeUndefined();
});
