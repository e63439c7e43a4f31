/** Names the output of an item, for the lines that the user is advised to add. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { describeValues } from './allowed-values.ts';
import { type ExpectedOutput, valueAt, valuesAt } from './expected.ts';
import { tokensIn } from './generated.ts';
import { fieldsOf, type Item, isCall, isRow, nameOf } from './item.ts';
import { segmentsOf } from './scope.ts';

/**
 * Returns the narrowest name that also covers the same effect of other input: a topic, a table, or a method and path
 * with a `*` for each parameter.
 */
export function outputNameOf(item: Item, reference: readonly ExpectedOutput[]): string {
  if (!isCall(item)) {
    return nameOf(item);
  }
  const expected = reference.find(({ topic }) => topic === item.topic);
  const segments = segmentsOf(item);
  return segments.map((each, index) => (expected && isParameter(segments, index, expected) ? '*' : each)).join('/');
}

/** The `ignore` entry for a field, limited to the item's output. The path of a column already names its table. */
export function ignoreEntry(path: string, item: Item, reference: readonly ExpectedOutput[]): string {
  return isRow(item) ? path : `${path} in ${outputNameOf(item, reference)}`;
}

/** The `ignore` entries for those items that have the field. */
export function ignoreEntries(path: string, items: readonly Item[], reference: readonly ExpectedOutput[]): string[] {
  return items.filter((item) => valueAt(item, path) !== 'null').map((item) => ignoreEntry(path, item, reference));
}

/** Like `ignoreEntries`, but each entry allows only values like those that its items have. */
export function limitedIgnoreEntries(
  path: string,
  items: readonly Item[],
  reference: readonly ExpectedOutput[],
): string[] {
  const byEntry = Map.groupBy(items, (item) => ignoreEntries(path, [item], reference)[0]);
  return [...byEntry].flatMap(([entry, alike]) => {
    if (entry === undefined) return [];
    // The entry for the path of a call already names its route.
    return path === 'api.path' ? entry : limitedTo(valuesAt(alike.flatMap(fieldsOf), path), entry);
  });
}

export function limitedTo(values: readonly string[], entry: string): string {
  const allowed = describeValues(values);
  return allowed === undefined ? entry : `${entry} = ${allowed}`;
}

function isParameter(segments: readonly string[], index: number, expected: ExpectedOutput): boolean {
  const { constants, inputValues } = expected;
  const segment = segments[index]!;
  const isGenerated = tokensIn(segment).some(({ text }) => !constants.has(text));
  if (hasNumber(segment) && (isGenerated || inputValues.has(segment))) {
    return true;
  }

  // Any other segment is a parameter only if the reference has the same call with another value in its place.
  const values = segmentsByRoute(expected).get(routeOf(segments, expected))?.[index];
  return mayVary(segment, expected) && values !== undefined && values.size > Number(values.has(segment));
}

/** For each route of the reference, the values that each of its segments has. */
const segmentsByRoute = memoize((expected: ExpectedOutput) => {
  const routes = Map.groupBy(expected.items.map(segmentsOf), (segments) => routeOf(segments, expected));
  const valuesIn = (calls: readonly string[][]) =>
    calls[0]!.map((_, index) => new Set(calls.map((each) => each[index])));
  return new Map(Array.from(routes, ([route, calls]) => [route, valuesIn(calls)]));
});

function routeOf(segments: readonly string[], expected: ExpectedOutput): string {
  return segments.map((each) => (mayVary(each, expected) ? '*' : each)).join('/');
}

function mayVary(segment: string, { inputValues }: ExpectedOutput): boolean {
  return hasNumber(segment) || inputValues.has(segment);
}

function hasNumber(segment: string): boolean {
  return /\d/.test(segment) && !/^v\d+$/.test(segment);
}
