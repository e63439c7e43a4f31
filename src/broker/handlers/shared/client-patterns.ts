import type { Sandbox } from '../../../common/platform/workers/sandbox.ts';
import { type PatternMatcher, patternMatcher } from '../../config/pattern-matcher.ts';
import type { PatternSyntax } from '../../config/pattern-tasks.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';

/** Matches patterns on behalf of the request's client. */
export function matcherFor(
  { sandbox }: { readonly sandbox: Sandbox },
  context: RequestContext,
  syntax: PatternSyntax,
): PatternMatcher {
  return patternMatcher(sandbox, poolClientOf(context), syntax);
}
