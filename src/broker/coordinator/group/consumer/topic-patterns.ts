/** Subscriptions by regular expression: RE2's syntax, held against whole topic names. */
import { KafkaError } from '../../../../../protocol/errors.ts';
import { PatternError, type PatternMatcher } from '../../../../common/patterns/pattern-matcher.ts';

/** The error for a heartbeat that brings this pattern into a group, or null if the pattern is valid. */
export async function validatePattern(match: PatternMatcher, pattern: string): Promise<KafkaError | null> {
  try {
    await match(pattern, []);
    return null;
  } catch (cause) {
    if (!(cause instanceof PatternError)) throw cause;
    if (cause.code === 'BUSY') return new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', cause.message, { cause });
    return new KafkaError(
      'INVALID_REGULAR_EXPRESSION',
      `SubscribedTopicRegex \`${pattern}\` is not a valid regular expression: ${cause.description}.`,
      { cause },
    );
  }
}

/**
 * Finds the topics of each pattern. Invalid ones, which another broker may have accepted, match nothing. The result is null
 * for a pattern that exceeded the sandbox's limits, and missing if the sandbox was busy.
 */
export async function resolvePatterns(
  match: PatternMatcher,
  patterns: Iterable<string>,
  topics: { keys(): Iterable<string> },
): Promise<Map<string, readonly string[] | null>> {
  const resolved = new Map<string, readonly string[] | null>();
  for (const pattern of patterns) {
    try {
      resolved.set(pattern, await match(pattern, topics.keys()));
    } catch (cause) {
      if (!(cause instanceof PatternError)) throw cause;
      if (cause.code !== 'BUSY') resolved.set(pattern, cause.code === 'INVALID' ? [] : null);
    }
  }
  return resolved;
}
