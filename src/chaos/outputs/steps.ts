/** Splits judging into short steps, between which the broker can respond. */

const ITEMS_PER_STEP = 500;

/** A computation that yields after each step. */
export type Steps<Result = void> = Generator<undefined, Result>;

/** Like `Array.map`. */
export function* mapInSteps<Item, Result>(items: readonly Item[], map: (item: Item) => Result): Steps<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    results.push(map(item));
    if (results.length % ITEMS_PER_STEP === 0) yield;
  }
  yield;
  return results;
}
