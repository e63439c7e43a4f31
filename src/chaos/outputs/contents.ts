/** Compares an output that has one item per batch, such as an uploaded file, by what its items contain. */
import { type Batching, comparedFields, type ExpectedOutput } from './expected.ts';
import { isNamedAsId, isSmallNumber } from './generated.ts';
import { type Item, isPutOrDelete, keyOf, textOf } from './item.ts';

/** A smaller number, such as a count or an offset, can equal an input value by coincidence. */
const MIN_AMOUNT = 100;
/** Sums of decimal fractions depend on the order of their terms. */
const TOLERANCE = 1e-9;

/** A word of a field, which may be a line of CSV or a whole file. */
export interface Word {
  readonly item: Item;
  readonly path: string;
  readonly text: string;
}

export function wordsByPath(items: readonly Item[], expected: ExpectedOutput): Map<string, Word[]> {
  const words = withoutOverwritten(items, expected).flatMap((item) =>
    comparedFields(item, expected).flatMap(([path, json]) => {
      const whole = textOf(json);
      const texts = expected.inputValues.has(whole) ? [whole] : (whole.match(/[\p{L}\p{N}_.@-]+/gu) ?? []);
      return texts.map((text) => ({ item, path, text }));
    }),
  );
  return Map.groupBy(words, ({ path }) => path);
}

/** A PUT replaces the file at its path, unless the reference shows that the path is shared, like `PUT /_bulk`. */
function withoutOverwritten(items: readonly Item[], expected: ExpectedOutput): Item[] {
  const lastUpdatesIn = (all: readonly Item[]) =>
    new Map(all.filter(isPutOrDelete).map((item) => [keyOf(item), item.update]));
  const isOverwritten = (item: Item, last: ReadonlyMap<string, Item['update']>): boolean =>
    isPutOrDelete(item) && item.update !== last.get(keyOf(item));

  const lastExpected = lastUpdatesIn(expected.items);
  const sharedPaths = new Set(expected.items.filter((item) => isOverwritten(item, lastExpected)).map(keyOf));
  const last = lastUpdatesIn(items);
  return items.filter((item) => !isOverwritten(item, last) || sharedPaths.has(keyOf(item)));
}

/** The sign of the difference between the sums of two lists. NaN unless all words are numbers. */
export function compareSums(first: readonly Word[], second: readonly Word[]): number {
  const sumOf = (words: readonly Word[]): number => words.reduce((sum, { text }) => sum + Number(text), 0);
  const difference = sumOf(first) - sumOf(second);
  return Math.abs(difference) <= TOLERANCE * Math.abs(sumOf(first)) ? 0 : Math.sign(difference);
}

/** Returns the items whose content is missing, new or repeated. */
export function compareContents(
  wantedItems: readonly Item[],
  foundItems: readonly Item[],
  { contents, totals, envelope }: Batching,
  expected: ExpectedOutput,
): Record<'missing' | 'unexpected' | 'duplicates', readonly Item[]> {
  const wanted = wordsByPath(wantedItems, expected);
  const found = wordsByPath(foundItems, expected);
  const foundInputs = new Set([...found.values()].flat().map((word) => inputValueOf(word, expected)));

  // Each group has the words of which some are affected.
  const lacking: Word[][] = [];
  const surplus: Word[][] = [];
  const added = new Set<Item>();
  for (const [path, words] of wanted) {
    const others = found.get(path) ?? [];
    if (contents.includes(path)) {
      const wantedByText = Map.groupBy(words, ({ text }) => text);
      const foundByText = Map.groupBy(others, ({ text }) => text);
      for (const [text, equal] of wantedByText) {
        const count = foundByText.get(text)?.length ?? 0;
        if (count !== equal.length) (count < equal.length ? lacking : surplus).push(equal);
      }
      for (const { item, text } of others) if (!wantedByText.has(text)) added.add(item);
    } else if (totals.includes(path)) {
      const sign = compareSums(others, words);
      if (sign !== 0) (sign > 0 ? surplus : lacking).push(words);
    } else if (!envelope.includes(path)) {
      for (const word of words) {
        const value = inputValueOf(word, expected);
        if (value !== undefined && !foundInputs.has(value)) lacking.push([word]);
      }
    }
  }

  return {
    missing: foundItems.length === 0 ? wantedItems : affectedItems(lacking),
    unexpected: [...added],
    duplicates: affectedItems(surplus),
  };
}

/** Names an input value that a word is a copy of. Undefined if it is none, or may equal one by coincidence. */
function inputValueOf({ path, text }: Word, { inputValues }: ExpectedOutput): string | undefined {
  if (!inputValues.has(text)) return undefined;
  if (!isSmallNumber(text) || Math.abs(Number(text)) >= MIN_AMOUNT) return text;
  return path !== 'key' && isNamedAsId(path.replace(/s$/, '')) ? `ID ${text}` : undefined;
}

/** A word that occurs once identifies its item. Without one, the first item that may be affected stands for all. */
function affectedItems(groups: readonly (readonly Word[])[]): Item[] {
  const certain = groups.filter(({ length }) => length === 1).flat();
  const words = certain.length > 0 ? certain : (groups[0]?.slice(0, 1) ?? []);
  return [...new Set(words.map(({ item }) => item))];
}
