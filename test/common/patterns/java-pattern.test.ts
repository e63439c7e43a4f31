import { expect, test } from 'vitest';
import { JavaPattern } from '../../../src/common/patterns/java-pattern.ts';

/** What Java 17 answers. */
test.each([
  ['[].]', ']', true],
  ['[].]', '.', true],
  ['[].]', 'a', false],
  ['[^].]', ']', false],
  ['[^].]', '.', false],
  ['[^].]', 'a', true],
  ['(?!b)[].]', '.', true],
  ['(?!b)[^].]', 'a', true],
  ['[a{]', '{', true],
  ['a}', 'a}', true],
  ['\\pL\\PL', 'é1', true],
  ['\\Qa{b.\\E', 'a{b.', true],
  ['\\Qa.b\\E+', 'a.bb', true],
  ['[\\Q]-\\E]', ']', true],
  ['[\\s-_]', 'A', false],
  ['[\\s-_]', '-', true],
  ['(?!b)[\\s-_]', 'A', false],
  ['(?!b)[\\s-_]', '-', true],
])('%s, held against %s: %s', (pattern, text, isMatch) => {
  expect(new JavaPattern(pattern).matches(text)).toBe(isMatch);
});

test.each(['a{', 'a{,3}', 'a{1,2', 'a{1, 2}', '{a', '(?!b)a{,3}', '[]'])('%s is refused, as by Java', (pattern) => {
  expect(() => new JavaPattern(pattern)).toThrow(SyntaxError);
});

test.each(['a(?i)+', 'a(?-i)+', 'a(?-i){2}', '(a)[\\1]'])(
  '%s, which the engines take for something else than Java, is refused',
  (pattern) => {
    expect(() => new JavaPattern(pattern)).toThrow(SyntaxError);
  },
);

test('a pattern may compile to 100,000 instructions', () => {
  expect(new JavaPattern('a{1000}'.repeat(99)).groupCount).toBe(0);
  expect(() => new JavaPattern('a{1000}'.repeat(101))).toThrow('too large');
  expect(() => new JavaPattern(`(?:${'a'.repeat(100)}\\Q(\\E){1000}`)).toThrow('too large');
});

test('a class that is not closed is refused at once, however many escapes are in it', () => {
  // Were each read in two ways, these would take longer than a test may.
  expect(() => new JavaPattern(`[${'\\.'.repeat(32)}`)).toThrow(SyntaxError);
});

test('a bracket in a class is no group', () => {
  expect(new JavaPattern('(?!b)[(](a)[)]').groupCount).toBe(1);
});
