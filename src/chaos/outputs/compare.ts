/** Compares one output of a run with the same output of the reference. */
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { compareContents } from './contents.ts';
import { comparedFields, type ExpectedOutput, flawsOf, identifier } from './expected.ts';
import { InvertedIndex } from './inverted-index.ts';
import { fieldsOf, type Item, identityOf, isCall, isKeyed, isPutOrDelete, keyOf } from './item.ts';
import { isInOutput } from './scope.ts';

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
  /** Whether an earlier value has overwritten a later one in a table or at a path, or follows it in a list. */
  readonly isStale: boolean;
}

export interface Comparison extends Difference {
  /** The items that differ if another division into batches counts too. */
  readonly regrouped: Difference;
}

/** @param isOptional of several equal items, the optional ones are the first to count as missing */
export function compare(
  expected: ExpectedOutput,
  actual: readonly Item[],
  isOptional: (item: Item) => boolean = () => false,
): Comparison {
  const identify = identifier(expected);
  const flaws = flawsOf(expected, actual);
  const wanted = expected.items.toSorted((a, b) => Number(isOptional(a)) - Number(isOptional(b)));
  const sound = actual.filter((item) => !flaws.has(item));
  let regrouped = differenceOf(wanted, sound, identify);
  if (expected.isTable && !isEquivalent(regrouped) && expected.items.every(({ key }) => key !== null)) {
    regrouped = differenceOf(latestByKey(expected.items), latestByKey(sound), identify);
  }
  regrouped = { ...regrouped, unexpected: [...regrouped.unexpected, ...flaws.keys()] };

  let difference = regrouped;
  for (const batching of expected.batchings) {
    const isOwn = (item: Item): boolean => isInOutput(item, batching.output);
    const isFlawed = (item: Item): boolean =>
      flaws.get(item)?.some((flaw) => !batching.toleratedFlaws.includes(flaw)) ?? false;
    const found = actual.filter((item) => isOwn(item) && !isFlawed(item));
    const own = compareContents(wanted.filter(isOwn), found, batching, expected);
    const merged = (kind: keyof Difference): Item[] => [
      ...difference[kind].filter((item) => !isOwn(item) || isFlawed(item)),
      ...own[kind],
    ];
    difference = { missing: merged('missing'), unexpected: merged('unexpected'), duplicates: merged('duplicates') };
  }
  return { ...difference, regrouped };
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
  const wanted = Map.groupBy(expected, identify);
  const found = Map.groupBy(actual, identify);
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
export function reorderings(expected: ExpectedOutput, actual: readonly Item[]): Reordering[] {
  const identify = identifier(expected);
  const hasOrder = (item: Item) => isKeyed(item) && !expected.batchings.some(({ output }) => isInOutput(item, output));
  const sequencesOf = (items: readonly Item[]) => [...Map.groupBy(items.filter(hasOrder), keyOf).values()];
  const written = new InvertedIndex(sequencesOf(actual), (items) => items.map(identify));

  const reorderingOf = (items: readonly Item[], wanted: readonly string[]): Omit<Reordering, 'expected'>[] => {
    const ids = new Set(wanted);
    let first: Omit<Reordering, 'expected'> | undefined;
    // Match by content, because the key itself may be generated.
    for (const candidate of written.with(written.rarestFirst(ids)[0]!)) {
      const found = candidate.map(identify).filter((id) => ids.has(id));
      const isInOrder = includesInOrder(found, wanted);
      // An out-of-order update counts as stale even if later input overwrites it, because in production there may be
      // no later input.
      const isStale = (expected.isTable || isCall(expected)) && !(isInOrder && found.at(-1) === wanted.at(-1));
      if (isInOrder && !isStale) return [];
      // A sequence with missing records is a loss instead.
      if (differenceOf(items, candidate, identify).missing.length === 0) first ??= { actual: candidate, isStale };
    }
    return first === undefined ? [] : [first];
  };

  const known = new Map<string, ReturnType<typeof reorderingOf>>();
  return sequencesOf(expected.items).flatMap((items) => {
    // A single record has no order.
    if (items.length === 1) return [];
    const wanted = items.map(identify);
    const found = getOrInsert(known, wanted.join(), () => reorderingOf(items, wanted));
    return found.map((reordering) => ({ expected: items, ...reordering }));
  });
}

/**
 * Returns a function that finds some rows of the reference among `rows`. Its result is undefined unless all of them are
 * there, in another order. Additional copies do not count.
 */
export function orderIn(
  rows: readonly Item[],
  expected: ExpectedOutput,
): (wanted: readonly Item[]) => Item[] | undefined {
  const identify = identifier(expected);
  const positions = Map.groupBy([...rows.keys()], (position) => identify(rows[position]!));

  return (wanted) => {
    const ids = wanted.map(identify);
    const found = [...new Set(ids)]
      .flatMap((id) => positions.get(id) ?? [])
      .sort((a, b) => a - b)
      .map((position) => rows[position]!);
    if (includesInOrder(found.map(identify), ids)) return undefined;
    return differenceOf(wanted, found, identify).missing.length === 0 ? found : undefined;
  };
}

/** Whether `found` has the wanted values in their order, with any others between. A list stands for any of its values. */
export function includesInOrder(found: readonly string[], wanted: readonly (string | readonly string[])[]): boolean {
  const fits = (value: string, step: (typeof wanted)[number] = []): boolean => [step].flat().includes(value);
  return found.reduce((matched, value) => matched + Number(fits(value, wanted[matched])), 0) === wanted.length;
}

/** All values of each field, as JSON. */
export function valuesByPath(items: readonly Item[], fields = fieldsOf): Map<string, string[]> {
  const byPath = Map.groupBy(items.flatMap(fields), ([path]) => path);
  return new Map(Array.from(byPath, ([path, all]) => [path, all.map(([, json]) => json)]));
}

/** The paths whose values differ between two sets of items that should be alike. */
export function varyingParts(first: readonly Item[], second: readonly Item[], expected: ExpectedOutput): string[] {
  if (first.length !== second.length) return [];
  const a = Map.groupBy(first, keyOf);
  const b = Map.groupBy(second, keyOf);
  // Compare key by key unless the keys vary too. A random field, such as a status, can have the same values overall in
  // both runs.
  const paths = [...a].some(([key, { length }]) => b.get(key)?.length !== length)
    ? differingPaths(first, second, expected)
    : [...a].flatMap(([key, items]) => differingPaths(items, b.get(key)!, expected));
  return [...new Set(paths)];
}

function differingPaths(first: readonly Item[], second: readonly Item[], expected: ExpectedOutput): string[] {
  const fields = (item: Item) => comparedFields(item, expected);
  const a = valuesByPath(first, fields);
  const b = valuesByPath(second, fields);
  return [...new Set([...a.keys(), ...b.keys()])].filter(
    (path) => a.get(path)?.sort().join() !== b.get(path)?.sort().join(),
  );
}
