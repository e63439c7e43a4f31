/** Regular expression subscriptions. Patterns use RE2 syntax and must match the whole topic name. */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { PatternError, type PatternMatcher } from '../../../../common/patterns/pattern-matcher.ts';
import { abridged } from '../../../../common/text/wording.ts';

/** Returns the error for a heartbeat that adds this pattern to a group, or null if the pattern is valid. */
export async function validatePattern(match: PatternMatcher, pattern: string): Promise<KafkaError | null> {
  try {
    await match(pattern, []);
    return null;
  } catch (cause) {
    if (!(cause instanceof PatternError)) throw cause;
    if (cause.code === 'BUSY') return new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', cause.message, { cause });
    return new KafkaError(
      'INVALID_REGULAR_EXPRESSION',
      `cannot subscribe to the pattern ${abridged(pattern)}: ${cause.description}; patterns use RE2 syntax`,
      { cause },
    );
  }
}

/**
 * Finds the topics that match each pattern. An invalid pattern (which another broker may have accepted) matches
 * nothing. Matching runs in a sandbox: a pattern maps to null if it exceeded the sandbox's limits, and is omitted from
 * the result if the sandbox was busy.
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
