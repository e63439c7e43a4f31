/**
 * Compiles RE2 regular expressions, which match in linear time. Kafka uses RE2 for client-supplied patterns.
 * Compilation can take seconds, so client patterns must be compiled in the sandbox (ADR 0076).
 */
import { createRequire } from 'node:module';
import type { RE2JS } from 're2js';

const require = createRequire(import.meta.url);

/**
 * The maximum number of instructions in a compiled pattern. Matching takes up to 30 ns per instruction for each input
 * character.
 */
const MAX_INSTRUCTIONS = 100_000;

/** Thrown if a pattern is not valid RE2 syntax, or compiles to a program that is too large. */
export class Re2Error extends SyntaxError {
  override readonly name = 'Re2Error';
  /** The error description, without the pattern. */
  readonly description: string;

  constructor(description: string, message: string) {
    super(message);
    this.description = description;
  }
}

/**
 * Compiles a pattern with RE2.
 * @throws Re2Error if the pattern is invalid or too large
 */
export function compileRe2(pattern: string): RE2JS {
  // Load re2js on first use, because loading takes 15 ms and most brokers never need it.
  const re2: typeof import('re2js') = require('re2js');
  let compiled: RE2JS;
  try {
    compiled = re2.RE2JS.compile(pattern);
  } catch (cause) {
    if (!(cause instanceof re2.RE2JSSyntaxException)) throw cause;
    throw new Re2Error(cause.getDescription(), cause.message);
  }
  if (compiled.programSize() <= MAX_INSTRUCTIONS) return compiled;
  const description = 'pattern is too large; use fewer repetitions';
  throw new Re2Error(description, description);
}
