/** Compares one output of a run with the same output of the reference. */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { fieldsOf, type Item, identityOf, isWithin, keyOf } from './item.ts';

/** One output of the reference, and how to compare another run with it. */
export interface Expected {
  readonly topic: string;
  readonly items: readonly Item[];
  /** The `--ignore` flags, and the fields that differ between runs without faults. */
  readonly ignored: readonly string[];
  /** A topic of updates, where correct runs may differ in everything but the last record of each key. */
  readonly isTable: boolean;
  /** Whether later requests replace the items of earlier ones, as with a total. Then no request has its own effect. */
  readonly isCumulative: boolean;
  /** Whether the runs without faults agree on the order of each key's records. */
  readonly isOrdered: boolean;
}

export interface Difference {
  readonly missing: readonly Item[];
  /** Items that the reference does not have. */
  readonly unexpected: readonly Item[];
  /** The reference's item, once for each extra copy of it. */
  readonly duplicates: readonly Item[];
}

/** The records of one key, which a run wrote in another order. */
export interface Reordering {
  readonly expected: readonly Item[];
  readonly actual: readonly Item[];
  /** Whether a table ends with an earlier value. */
  readonly isStale: boolean;
}

/** @param isOptional of several equal items, the optional ones are the first to count as missing */
export function compare(
  expected: Expected,
  actual: readonly Item[],
  isOptional: (item: Item) => boolean = () => false,
): Difference {
  const identify = identifier(expected);
  const requiredFirst = expected.items.toSorted((a, b) => Number(isOptional(a)) - Number(isOptional(b)));
  const all = differenceOf(requiredFirst, actual, identify);
  if (!expected.isTable || isEquivalent(all) || expected.items.some(({ key }) => key === null)) return all;
  return differenceOf(latestByKey(expected.items), latestByKey(actual), identify);
}

/** Whether there is no difference apart from duplicates. */
export function isEquivalent({ missing, unexpected }: Difference): boolean {
  return missing.length === 0 && unexpected.length === 0;
}

export function differenceOf(
  expected: readonly Item[],
  actual: readonly Item[],
  identify: (item: Item) => string = identityOf,
): Difference {
  const [wanted, found] = [groupBy(expected, identify), groupBy(actual, identify)];
  return {
    missing: [...wanted].flatMap(([id, items]) => items.slice(found.get(id)?.length)),
    unexpected: [...found].flatMap(([id, items]) => (wanted.has(id) ? [] : items)),
    duplicates: [...wanted].flatMap(([id, items]) =>
      (found.get(id) ?? []).slice(items.length).map(() => items.at(-1)!),
    ),
  };
}

export function latestByKey(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

/** Redelivery repeats a part of a key's sequence. That is not a reordering, unless it leaves a table stale. */
export function reorderings(expected: Expected, actual: readonly Item[]): Reordering[] {
  const identify = identifier(expected);
  const sequencesOf = (items: readonly Item[]) => [...groupBy(items, keyOf).values()].filter(([first]) => first!.key);
  const found = sequencesOf(actual).map((items) => ({ items, ids: items.map(identify) }));
  return sequencesOf(expected.items).flatMap((items) => {
    const wanted = items.map(identify);
    // Match by content, because the key itself may be generated. A sequence with missing records is a loss instead.
    const candidates = found
      .filter((each) => each.ids.includes(wanted[0]!) && differenceOf(items, each.items, identify).missing.length === 0)
      .map(({ items: written, ids }) => {
        const isStale = expected.isTable && ids.findLast((id) => wanted.includes(id)) !== wanted.at(-1);
        const inOrder = ids.reduce((matched, id) => matched + Number(id === wanted[matched]), 0);
        return isStale || inOrder < wanted.length ? { expected: items, actual: written, isStale } : undefined;
      });
    return candidates.includes(undefined) ? [] : (candidates[0] ?? []);
  });
}

function identifier(expected: Expected): (item: Item) => string {
  const ignored = [...expected.ignored, ...sequenceIds(expected)];
  return (item) => identityOf(item, ignored);
}

/**
 * The IDs that may come from a database sequence. They are the same in all runs without faults, but a rollback skips
 * one. They are left out only if the other fields distinguish the items just as well.
 */
function sequenceIds({ items, ignored }: Expected): string[] {
  const paths = [...valuesByPath(items)].flatMap(([path, values]) => {
    const numbers = [...new Set(values)].map((json) => Number(json.replaceAll('"', ''))).sort((a, b) => a - b);
    const isSequence = numbers.length > 1 && numbers.every((number, index) => number === numbers[0]! + index);
    return isSequence && /[._-]id$|I[dD]$|^key$|^state\.1$/.test(path) ? [path] : [];
  });
  const distinct = (left: readonly string[]) =>
    new Set(items.map((item) => identityOf(item, [...ignored, ...left]))).size;
  // A plain `id` is more likely to be generated than an `orderId`.
  paths.sort((a, b) => a.length - b.length);
  const left: string[] = [];
  for (const path of paths) if (distinct([path, ...left]) === distinct([])) left.push(path);
  return left;
}

/** All values of each field, as JSON. */
export function valuesByPath(items: readonly Item[]): Map<string, string[]> {
  const byPath = groupBy(items.flatMap(fieldsOf), ([path]) => path);
  return new Map(Array.from(byPath, ([path, fields]) => [path, fields.map(([, json]) => json)]));
}

/** The paths whose values differ between two sets of items that should be alike. */
export function varyingParts(first: readonly Item[], second: readonly Item[], ignored: readonly string[]): string[] {
  if (first.length !== second.length) return [];
  const [a, b] = [groupBy(first, keyOf), groupBy(second, keyOf)];
  // A random status can be equally frequent in both runs, so compare key by key unless the keys vary too.
  const paths = [...a].some(([key, { length }]) => b.get(key)?.length !== length)
    ? differingPaths(first, second)
    : [...a].flatMap(([key, items]) => differingPaths(items, b.get(key)!));
  return [...new Set(paths)].filter((path) => !isWithin(path, ignored));
}

function differingPaths(first: readonly Item[], second: readonly Item[]): string[] {
  const [a, b] = [valuesByPath(first), valuesByPath(second)];
  return [...new Set([...a.keys(), ...b.keys()])].filter(
    (path) => a.get(path)?.sort().join() !== b.get(path)?.sort().join(),
  );
}
