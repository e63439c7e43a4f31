import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { patternOf } from '../../../src/services/schema-registry/formats/json/patterns.ts';

const { sequence } = fc.letrec<{ part: string; sequence: string }>((tie) => ({
  part: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom('a', 'b', '.', '[^a]', '[(|\\]]', '\\d', '\\u0061', '\\p{L}', '😀', 'a*', 'b+?', '^', '$', '\\b'),
    fc.tuple(fc.constantFrom('=', '!', '<=', '<!'), tie('sequence')).map(([kind, inner]) => `(?${kind}${inner})`),
    fc
      .tuple(tie('sequence'), tie('sequence'), fc.constantFrom('', '?', '*', '+', '{2}', '{1,2}', '{2,}', '{0}'))
      .map(([one, other, quantifier]) => `(${one}|${other})${quantifier}`),
  ),
  sequence: fc.array(tie('part'), { maxLength: 3 }).map((parts) => parts.join('')),
}));

test('patterns with lookarounds match the same strings as RegExp', async () => {
  const texts = fc.array(fc.string({ unit: fc.constantFrom(...'aab1 ]'), maxLength: 6 }), { minLength: 10 });
  await fc.assert(
    fc.property(sequence, texts, (given, all) => {
      // The empty lookahead forces the use of the fallback matcher, because RE2 does not support lookaheads.
      const source = `(?=)${given}`;
      const pattern = patternOf(source);
      const reference = new RegExp(source, 'u');
      expect(all.map((text) => pattern?.(text))).toEqual(all.map((text) => reference.test(text)));
    }),
    { numRuns: 500 },
  );
});

test('a surrogate pair counts as one character', () => {
  expect(patternOf('^(?!a).{2}$')?.('😀😀')).toBe(true);
});

test('patterns with lookarounds are matched without backtracking', () => {
  expect(patternOf('^(?=a)(a+)+$')?.(`${'a'.repeat(100)}!`)).toBe(false);
});

test.each(['(a)\\1', '(?=', '[b-a]'])('the pattern %s is rejected as unsupported', (source) => {
  expect(patternOf(source)).toBeUndefined();
});

test('a pattern may escape characters that do not need escaping', () => {
  expect(['_', 'b'].map((text) => patternOf('^(?!b)\\_$')?.(text))).toEqual([true, false]);
});

test('a pattern that would crash the RegExp compiler is rejected as unsupported', () => {
  expect(patternOf(`${'(?='.repeat(100_000)}a${')'.repeat(100_000)}`)).toBeUndefined();
});

test('a pattern can be matched even if compiling it as a RegExp would take exponential time', () => {
  const pattern = patternOf(`(?=a)${'(?:\\b|\\B|)'.repeat(99)}abcd`);
  expect(['a', 'abcd'].map((text) => pattern?.(text))).toEqual([false, true]);
});
