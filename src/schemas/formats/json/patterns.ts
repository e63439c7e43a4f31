/**
 * The regular expressions of JSON Schema. RE2 matches most of them, in linear time. JavaScript's engine matches the others, such as
 * lookarounds; if it backtracks for too long, the sandbox ends it.
 */
import { compileRe2 } from '../../../config/re2.ts';

/** Undefined if the pattern is invalid. */
export function patternOf(source: string): ((text: string) => boolean) | undefined {
  const linear = unlessInvalid(() => compileRe2(source));
  if (linear !== undefined) return (text) => linear.matcher(text).find();
  // Unicode mode refuses needless escapes such as `\_`, which Java allows.
  const native = unlessInvalid(() => new RegExp(source, 'u')) ?? unlessInvalid(() => new RegExp(source));
  return native && ((text) => native.test(text));
}

function unlessInvalid<T>(compile: () => T): T | undefined {
  try {
    return compile();
  } catch (failure) {
    if (failure instanceof SyntaxError) return undefined;
    throw failure;
  }
}
