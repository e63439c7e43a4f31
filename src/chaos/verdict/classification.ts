/** The result of classifying the differences of one output, which each step of `diff-outputs.ts` refines. */
import type { Problem } from '../options.ts';
import type { Comparison, Reordering } from '../outputs/compare.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';

/** An entry that the user can add to an option. It names the output of `item`. */
export type Answer =
  | { readonly option: 'accept'; readonly problem: Problem; readonly item: Item }
  | { readonly option: 'ignore'; readonly path: string; readonly item: Item; readonly values?: readonly string[] }
  | { readonly option: 'dead-letters'; readonly item: Item };

/** A difference that only the user can judge. */
export interface Question {
  /** The problem that `item` has if the answer is no. */
  readonly problem: Problem;
  readonly item: Item;
  /** What the report shows then. By default, `item` is missing if it is lost, and otherwise unexpected. */
  readonly shown?: Partial<Pick<OutputDiff, 'missing' | 'unexpected' | 'reorderings'>>;
  readonly text: string;
  /** The entry that answers yes. Undefined if the text says what to do. */
  readonly answer?: Answer;
}

/** An item of the run whose generated ID equals one of `target` in the reference, but not in the run. */
export interface IdMismatch {
  readonly item: Item;
  readonly path: string;
  readonly target: Item;
}

/**
 * How one output of a run differs from the reference. The lists inherited from `Difference` hold only the differences
 * that are neither excused nor in question.
 */
export interface OutputDiff extends Comparison {
  readonly expected: ExpectedOutput;
  /** What the run has written to this output. */
  readonly actual: readonly Item[];
  /** Maps missing items to the unexpected ones that are other versions of them. */
  readonly changes: ReadonlyMap<Item, Item>;
  /** The unexpected items that are not another version of any expected item. */
  readonly extra: readonly Item[];
  /** The missing items for which the run has an older version instead. */
  readonly outdated: readonly Item[];
  /** The items that are missing because their `--drive` request was not acknowledged. */
  readonly unacknowledged: readonly Item[];
  /** The totals to which a failed request may or may not have contributed. */
  readonly uncertain: readonly Item[];
  readonly deadLettered: readonly Item[];
  readonly reorderings: readonly Reordering[];
  readonly idMismatches: readonly IdMismatch[];
  readonly questions: readonly Question[];
  /** Describes what was excused, for the summary. */
  readonly excuses: readonly string[];
}

export function accepting(problem: Problem, item: Item): Answer {
  return { option: 'accept', problem, item };
}
