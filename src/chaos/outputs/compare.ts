/** Compares one output of a run with the same output of the reference. */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { comparedFields, type Expected, flawsOf, identifier } from './expected.ts';
import {
  type Field,
  fieldsOf,
  type Item,
  identityOf,
  isCall,
  isKeyed,
  isPutOrDelete,
  isRecord,
  isWithin,
  keyOf,
} from './item.ts';
import { ignoredPaths } from './scope.ts';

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
  /** Whether an earlier value has overwritten a later one in a table, or at a path. */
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
  const flaws = flawsOf(expected, actual);
  const sound = actual.filter((item) => !flaws.has(item));
  let difference = differenceOf(requiredFirst, sound, identify);
  if (expected.isTable && !isEquivalent(difference) && expected.items.every(({ key }) => key !== null)) {
    difference = differenceOf(latestByKey(expected.items), latestByKey(sound), identify);
  }
  return { ...difference, unexpected: [...difference.unexpected, ...flaws.keys()] };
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
  const wanted = groupBy(expected, identify);
  const found = groupBy(actual, identify);
  return {
    missing: [...wanted].flatMap(([id, items]) => items.slice(found.get(id)?.length)),
    unexpected: [...found].flatMap(([id, items]) => (wanted.has(id) ? [] : items)),
    duplicates: [...wanted].flatMap(([id, items]) => {
      const copies = effectsOf(found.get(id) ?? []).slice(effectsOf(items).length);
      return copies.map(() => items.at(-1)!);
    }),
  };
}

/** Equal PUTs or DELETEs have one effect per path. Their paths can differ in a generated ID. */
function effectsOf(equal: readonly Item[]): readonly Item[] {
  return equal.some(isPutOrDelete) ? latestByKey(equal) : equal;
}

export function latestByKey(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

/** Redelivery repeats a part of a key's sequence. That is not a reordering, unless it leaves a table stale. */
export function reorderings(expected: Expected, actual: readonly Item[]): Reordering[] {
  const identify = identifier(expected);
  const sequencesOf = (items: readonly Item[]) => [...groupBy(items.filter(isKeyed), keyOf).values()];
  const found = sequencesOf(actual).map((items) => ({ items, ids: items.map(identify) }));
  return sequencesOf(expected.items).flatMap((items) => {
    const wanted = items.map(identify);
    // Match by content, because the key itself may be generated. A sequence with missing records is a loss instead.
    const candidates = found
      .filter((each) => each.ids.includes(wanted[0]!) && differenceOf(items, each.items, identify).missing.length === 0)
      .map(({ items: written, ids }) => {
        const endsWithLatest = ids.findLast((id) => wanted.includes(id)) === wanted.at(-1);
        const isInOrder = ids.reduce((matched, id) => matched + Number(id === wanted[matched]), 0) === wanted.length;
        // An out-of-order update counts as stale even if later input overwrites it, because in production there may be
        // no later input.
        const isStale = (expected.isTable || isCall(expected)) && !(isInOrder && endsWithLatest);
        return isStale || !isInOrder ? { expected: items, actual: written, isStale } : undefined;
      });
    return candidates.includes(undefined) ? [] : (candidates[0] ?? []);
  });
}

/** Maps each of the `originals` to the most similar of the `others`, if that looks like another version of it. */
export function pairUp(originals: readonly Item[], others: readonly Item[], expected: Expected): Map<Item, Item> {
  const candidates = originals.flatMap((original) =>
    others.map((other) => ({ original, other, score: similarity(original, other, expected) })),
  );
  const pairs = new Map<Item, Item>();
  const taken = new Set<Item>();
  for (const { original, other, score } of candidates.sort((a, b) => b.score - a.score)) {
    if (score === 0 || pairs.has(original) || taken.has(other)) continue;
    pairs.set(original, other);
    taken.add(other);
  }
  return pairs;
}

/**
 * Scores how much two items have in common. Returns 0 unless they have mostly the same fields, and the same key or
 * value.
 */
function similarity(original: Item, other: Item, expected: Expected): number {
  const [a = [], b = []] = [original, other].map((item) =>
    comparedFields(item, expected).filter(([path]) => !isWithin(path, ['key', 'headers'])),
  );
  const agreeing = (by: (field: Field) => string): number => {
    const present = new Set(b.map(by));
    return a.filter((field) => present.has(by(field))).length;
  };
  const hasKey =
    isRecord(original) && original.key !== null && !ignoredPaths(original, expected.ignored).includes('key');
  const hasSameKey = hasKey && keyOf(original) === keyOf(other);
  if (2 * agreeing(([path]) => path) < a.length || (hasKey && !hasSameKey && agreeing(String) < a.length)) return 0;
  return Number(hasSameKey) + agreeing(String) + agreeing(withoutNumbers);
}

export function withoutNumbers([path, json]: Field): string {
  return `${path} ${json.replace(/-?\d+(\.\d+)?/g, '0')}`;
}

/** All values of each field, as JSON. */
export function valuesByPath(items: readonly Item[], fields = fieldsOf): Map<string, string[]> {
  const byPath = groupBy(items.flatMap(fields), ([path]) => path);
  return new Map(Array.from(byPath, ([path, all]) => [path, all.map(([, json]) => json)]));
}

/** The paths whose values differ between two sets of items that should be alike. */
export function varyingParts(first: readonly Item[], second: readonly Item[], expected: Expected): string[] {
  if (first.length !== second.length) return [];
  const a = groupBy(first, keyOf);
  const b = groupBy(second, keyOf);
  // Compare key by key unless the keys vary too. A random field, such as a status, can have the same values overall in
  // both runs.
  const paths = [...a].some(([key, { length }]) => b.get(key)?.length !== length)
    ? differingPaths(first, second, expected)
    : [...a].flatMap(([key, items]) => differingPaths(items, b.get(key)!, expected));
  return [...new Set(paths)];
}

function differingPaths(first: readonly Item[], second: readonly Item[], expected: Expected): string[] {
  const fields = (item: Item) => comparedFields(item, expected);
  const a = valuesByPath(first, fields);
  const b = valuesByPath(second, fields);
  return [...new Set([...a.keys(), ...b.keys()])].filter(
    (path) => a.get(path)?.sort().join() !== b.get(path)?.sort().join(),
  );
}
