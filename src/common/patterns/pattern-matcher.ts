/**
 * Compiles and matches client-supplied regular expressions in the sandbox, so that they never run on the event loop
 * (ADR 0076).
 */
import { type Sandbox, SandboxError } from '../platform/workers/sandbox.ts';
import { matchTexts, type PatternSyntax } from './pattern-tasks.ts';
import { Re2Error } from './re2.ts';

/** The limits on the input of one sandbox task. The input must stay small because it is copied on the event loop. */
const MAX_TEXTS = 2000;
const MAX_CHARACTERS = 512 * 1024;

/** Thrown if a pattern is invalid or too expensive to evaluate, or if the sandbox is busy. */
export class PatternError extends Error {
  override readonly name = 'PatternError';
  /** The reason for the failure. Only `BUSY` is retriable. */
  readonly code: 'INVALID' | 'TOO_EXPENSIVE' | 'BUSY';
  /** The same text as `message`, but without the part of the pattern that RE2 quotes in its errors. */
  readonly description: string;

  constructor(cause: SyntaxError | SandboxError) {
    super(cause.message, { cause });
    if (cause instanceof SandboxError) this.code = cause.code === 'QUEUE_FULL' ? 'BUSY' : 'TOO_EXPENSIVE';
    else this.code = 'INVALID';
    this.description = cause instanceof Re2Error ? cause.description : cause.message;
  }
}

/**
 * Returns the strings that fully match the pattern. If no strings are given, it only validates the pattern. Rejects
 * with a `PatternError` on failure.
 */
export type PatternMatcher = (pattern: string, texts: Iterable<string>) => Promise<string[]>;

/**
 * Creates a matcher that runs in the sandbox.
 * @param owner the client on whose behalf the work runs; the sandbox uses it for scheduling
 */
export function patternMatcher(sandbox: Sandbox, owner: string, syntax: PatternSyntax): PatternMatcher {
  return async (pattern, all) => {
    const matching: string[] = [];
    try {
      for (const texts of chunksOf(all)) {
        const isMatch = await sandbox.run(matchTexts, { syntax, pattern, texts }, { owner });
        matching.push(...texts.filter((_, index) => isMatch[index]));
      }
    } catch (cause) {
      throw cause instanceof SyntaxError || cause instanceof SandboxError ? new PatternError(cause) : cause;
    }
    return matching;
  };
}

/**
 * Splits the strings into chunks that each fit in one sandbox task. Always yields at least one chunk, even if it is
 * empty, so that the pattern is still validated.
 */
function* chunksOf(texts: Iterable<string>): Generator<string[]> {
  let chunk: string[] = [];
  let characters = 0;
  for (const text of texts) {
    if (chunk.length === MAX_TEXTS || characters >= MAX_CHARACTERS) {
      yield chunk;
      chunk = [];
      characters = 0;
    }
    chunk.push(text);
    characters += text.length;
  }
  yield chunk;
}
