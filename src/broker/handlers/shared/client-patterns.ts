import { type PatternMatcher, patternMatcher } from '../../../common/patterns/pattern-matcher.ts';
import type { PatternSyntax } from '../../../common/patterns/pattern-tasks.ts';
import type { Sandbox } from '../../../common/platform/workers/sandbox.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';

/**
 * Returns a pattern matcher that evaluates regular expressions in the sandbox on behalf of the client that sent the
 * request.
 */
export function matcherFor(
  { sandbox }: { readonly sandbox: Sandbox },
  context: RequestContext,
  syntax: PatternSyntax,
): PatternMatcher {
  return patternMatcher(sandbox, poolClientOf(context), syntax);
}
