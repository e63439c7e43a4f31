/**
 * Validates option names for callers that do not use TypeScript, so that a misspelled option causes a helpful error
 * instead of being ignored.
 */

import { didYouMean } from './closest-name.ts';
import { codedError } from './coded-errors.ts';

/** Throws a `TypeError` if `given` has a property whose name is not in `known`. */
export function rejectUnknown(whose: string, given: object, known: readonly string[], kind = 'option'): void {
  const unknown = Object.keys(given).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw codedError(
    'UNKNOWN_OPTION',
    `${whose} has no ${kind} ${unknown}; it has ${known.join(', ')}.${didYouMean(unknown, known)}`,
  );
}
