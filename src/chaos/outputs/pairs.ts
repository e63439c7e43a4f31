/** Finds the items that look like versions of each other. */

import { runToEnd } from '../../common/platform/workers/executor.ts';
import { comparedFields, type ExpectedOutput } from './expected.ts';
import { InvertedIndex } from './inverted-index.ts';
import { type Field, type Item, isRecord, isWithin, keyOf } from './item.ts';
import { ignoredPaths } from './scope.ts';
import { mapInSteps, type Steps } from './steps.ts';

/** Up to this many pairs are all scored. Beyond that, an item is scored only against those that share its rarest terms. */
const MAX_PAIRS = 20_000;
const MIN_CANDIDATES = 4;

/** The parts of an item that `similarity` compares. */
interface Features {
  readonly item: Item;
  readonly position: number;
  /** Undefined unless it is a record whose key is compared. */
  readonly key: string | undefined;
  readonly paths: readonly string[];
  readonly values: readonly string[];
  readonly formats: readonly string[];
  /** All of the above, with a prefix for each kind. */
  readonly terms: ReadonlySet<string>;
}

/** Maps each of the `originals` to the most similar of the `others`, if that looks like another version of it. */
export function pairUp(originals: readonly Item[], others: readonly Item[], expected: ExpectedOutput): Map<Item, Item> {
  return runToEnd(pairUpInSteps(originals, others, expected));
}

export function* pairUpInSteps(
  originals: readonly Item[],
  others: readonly Item[],
  expected: ExpectedOutput,
): Steps<Map<Item, Item>> {
  const pairs = new Map<Item, Item>();
  if (originals.length === 0 || others.length === 0) {
    return pairs;
  }

  let unpaired = yield* mapInSteps([...originals.entries()], ([position, item]) =>
    featuresOf(item, position, expected),
  );
  let available = yield* mapInSteps([...others.entries()], ([position, item]) => featuresOf(item, position, expected));
  const taken = new Set<Item>();
  // An item whose candidates were all taken gets new ones in the next round.
  for (let before = -1; pairs.size > before;) {
    before = pairs.size;
    for (const { original, other } of yield* candidatePairs(unpaired, available)) {
      if (pairs.has(original.item) || taken.has(other.item)) continue;
      pairs.set(original.item, other.item);
      taken.add(other.item);
    }
    unpaired = unpaired.filter(({ item }) => !pairs.has(item));
    available = available.filter(({ item }) => !taken.has(item));
  }
  return pairs;
}

export function withoutNumbers([path, json]: Field): string {
  return `${path} ${json.replace(/-?\d+(\.\d+)?/g, '0')}`;
}

/** Returns the most similar pairs first. */
function* candidatePairs(originals: readonly Features[], others: readonly Features[]) {
  const index = new InvertedIndex(others, ({ terms }) => terms);
  const limit = Math.max(MIN_CANDIDATES, MAX_PAIRS / originals.length);
  const uses = new Map<string, number>();

  const pairs = yield* mapInSteps(originals, (original) => {
    const candidates = new Set<Features>();
    for (const term of index.rarestFirst([...original.values, ...original.formats, original.key ?? ''])) {
      if (candidates.size >= limit && term !== original.key) continue;
      // Items that share a common term start at different positions, so that they do not compete for the same few.
      const start = uses.get(term) ?? 0;
      uses.set(term, start + 1);
      const sharing = index.with(term);
      for (let step = 0; step < Math.min(limit, sharing.length); step++) {
        candidates.add(sharing[(start + step) % sharing.length]!);
      }
    }
    return [...candidates]
      .sort((a, b) => a.position - b.position)
      .map((other) => ({ original, other, score: similarity(original, other) }));
  });
  return pairs
    .flat()
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score);
}

function featuresOf(item: Item, position: number, expected: ExpectedOutput): Features {
  const fields = comparedFields(item, expected).filter(([path]) => !isWithin(path, ['key', 'headers']));
  const hasKey = isRecord(item) && item.key !== null && !ignoredPaths(item, expected.ignored).includes('key');
  const key = `key ${keyOf(item)}`;
  const paths = fields.map(([path]) => `path ${path}`);
  const values = fields.map((field) => `value ${field}`);
  const formats = fields.map((field) => `format ${withoutNumbers(field)}`);
  const terms = new Set([key, ...paths, ...values, ...formats]);
  return { item, position, key: hasKey ? key : undefined, paths, values, formats, terms };
}

/**
 * Scores how much two items have in common. Returns 0 unless they have mostly the same fields, and the same key or
 * value.
 */
function similarity({ key, paths, values, formats }: Features, { terms }: Features): number {
  const agreeing = (own: readonly string[]): number => own.filter((term) => terms.has(term)).length;
  const hasSameKey = key !== undefined && terms.has(key);
  const hasOtherKey = key !== undefined && !hasSameKey;
  if (2 * agreeing(paths) < paths.length || (hasOtherKey && agreeing(values) < values.length)) return 0;
  return Number(hasSameKey) + agreeing(values) + agreeing(formats);
}
