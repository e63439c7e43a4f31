/** Sandbox tasks for client-supplied regular expressions. */
import type { Task } from '../platform/workers/sandbox.ts';
import { JavaPattern } from './java-pattern.ts';
import { compileRe2, Re2Error } from './re2.ts';

/**
 * The regex syntax of a pattern. Kafka uses RE2 for subscriptions and ListTransactions. It uses `java.util.regex` for
 * client metrics, as does the REST Proxy.
 */
export type PatternSyntax = 're2' | 'java';

interface PatternAndTexts {
  readonly syntax: PatternSyntax;
  readonly pattern: string;
  readonly texts: readonly string[];
}

/** Reports, for each string, whether it fully matches the pattern. Throws `SyntaxError` if the pattern is invalid. */
export const matchTexts: Task<PatternAndTexts, boolean[]> = {
  name: 'patterns/match',
  errors: [Re2Error],
  run({ syntax, pattern, texts }) {
    const compiled = syntax === 're2' ? compileRe2(pattern) : new JavaPattern(pattern, { isLinear: true });
    return texts.map((text) => compiled.matches(text));
  },
};
