import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { resolvePatterns, validatePattern } from '../../../../src/broker/coordinator/group/consumer/topic-patterns.ts';
import { matchRe2 } from '../../../support/patterns.ts';

/** Written by `golden/generators/TopicPatterns.java`: for each pattern which topics it matches, or Kafka's error message. */
const golden: { readonly topics: readonly string[]; readonly patterns: Readonly<Record<string, string>> } = JSON.parse(
  readFileSync(new URL('../../../golden/topic-patterns.json', import.meta.url), 'utf8'),
);

async function response(pattern: string): Promise<string> {
  const failure = await validatePattern(matchRe2, pattern);
  if (failure !== null) return failure.error === 'INVALID_REGULAR_EXPRESSION' ? failure.message : failure.error;
  const matching = (await resolvePatterns(matchRe2, [pattern], new Set(golden.topics))).get(pattern)!;
  return golden.topics.map((topic) => (matching.includes(topic) ? '1' : '0')).join('');
}

/** Faults that are described differently: RE2J calls an open `)` an internal error, and has higher limits. */
const described = {
  ')': 'unexpected )',
  'a)': 'unexpected )',
  '(a{500}){3}': 'invalid repeat count',
  '((a{100}){100}){100}': 'invalid repeat count',
};

test('patterns match the same topics as in Apache Kafka, and invalid ones get the same message', async () => {
  const expected = { ...golden.patterns };
  for (const [pattern, fault] of Object.entries(described)) {
    expected[pattern] = `SubscribedTopicRegex \`${pattern}\` is not a valid regular expression: ${fault}.`;
  }
  const responses = await Promise.all(Object.keys(expected).map(async (pattern) => [pattern, await response(pattern)]));
  expect(Object.fromEntries(responses)).toEqual(expected);
});

test('a pattern that only Apache Kafka accepts matches nothing, and the others still match', async () => {
  const resolved = await resolvePatterns(matchRe2, ['(a{500}){3}', 'a.*'], new Set(['a', 'ab', 'b']));
  expect([...resolved.values()]).toEqual([[], ['a', 'ab']]);
});

test('more topics than fit in one task are all matched', async () => {
  const names = Array.from({ length: 4500 }, (_, index) => `t${index}`);
  expect(await matchRe2('t.*', names)).toEqual(names);
  expect(await matchRe2('t(1999|2000|4499)', names)).toEqual(['t1999', 't2000', 't4499']);
});
