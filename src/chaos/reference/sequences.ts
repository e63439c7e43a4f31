/**
 * Finds the IDs that come from a database sequence. They are the same in all runs without faults, but a rollback skips
 * a value. Candidates are chosen by their name and consecutive values, and confirmed by a run with less input.
 */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { valuesByPath } from '../outputs/compare.ts';
import { type Expected, ID_PATH, identifier, ignoring, lastNumberIn, valueAt } from '../outputs/expected.ts';
import { type Item, isWithin } from '../outputs/item.ts';

/** Returns the ID fields with consecutive values, except for those that are needed to tell the items apart. */
export function suspectedSequences(expected: Expected): string[] {
  const paths = [...valuesByPath(expected.items)].flatMap(([path, values]) => {
    const numbers = [...new Set(values)].map((json) => lastNumberIn(json)).sort((a, b) => a - b);
    const isConsecutive = numbers.length > 1 && numbers.every((number, index) => number === numbers[0]! + index);
    return isConsecutive && ID_PATH.test(path) && !isWithin(path, expected.ignored) ? [path] : [];
  });
  const distinct = (ignored: string[]) => new Set(expected.items.map(identifier(ignoring(expected, ignored)))).size;
  const suspects: string[] = [];
  // A plain `id` is more likely to be generated than a key or an `orderId`.
  const rank = (path: string): number => (path === 'key' ? 'value.id'.length + 1 : path.length);
  for (const path of paths.sort((a, b) => rank(a) - rank(b))) {
    if (distinct([path, ...suspects]) === distinct([])) suspects.push(path);
  }
  return suspects;
}

export function assumingSequences(expected: Expected): Expected {
  return ignoring(expected, suspectedSequences(expected));
}

/** Ignores the suspected fields that have other values in `partial`, the output for only the end of the input. */
export function withProvenSequences(expected: Expected, partial: readonly Item[]): Expected {
  const identify = identifier(assumingSequences(expected));
  const originals = groupBy(expected.items, identify);
  const hasShifted = (path: string): boolean =>
    partial.some((item) => originals.get(identify(item))?.every((each) => valueAt(each, path) !== valueAt(item, path)));
  return ignoring(expected, suspectedSequences(expected).filter(hasShifted));
}
