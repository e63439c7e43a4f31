import { patternMatcher } from '../../src/common/patterns/pattern-matcher.ts';
import { InlineSandbox } from '../../src/common/platform/workers/sandbox.ts';

export const matchRe2 = patternMatcher(new InlineSandbox(), 'test', 're2');
export const matchJava = patternMatcher(new InlineSandbox(), 'test', 'java');
