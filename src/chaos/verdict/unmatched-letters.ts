/**
 * Limits what the user can be asked about dead letters that do not clearly belong to one input. A letter that names
 * another input, or that is needed for another one, cannot explain a missing item.
 */
import { getOrInsert, memoize } from '../../common/collections/get-or-insert.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import { isNamedAsId } from '../outputs/generated.ts';
import { InvertedIndex } from '../outputs/inverted-index.ts';
import { type Field, fieldsOf, type Item, identityOf } from '../outputs/item.ts';
import type { Steps } from '../outputs/steps.ts';
import type { Evidence } from './evidence.ts';
import { type Origins, originsOf } from './origins.ts';

/**
 * Maps missing items to a dead letter that may be theirs. The items that are left out are lost.
 * @param missing for each item, the lists of letters that hold it or one of its possible inputs
 * @param unmatched the letters that hold no known input
 */
export function* assignLetters(
  missing: ReadonlyMap<Item, readonly (readonly Item[])[]>,
  unmatched: readonly Item[],
  expected: ExpectedOutput,
  evidence: Evidence,
): Steps<Map<Item, Item>> {
  const assigned = new Map<Item, Item>();
  if (unmatched.length === 0 && [...missing.values()].flat().every(({ length }) => length === 0)) {
    return assigned;
  }

  const originsOfItem = (item: Item): Origins => originsOf(item, evidence, expected.ignored);
  const inputNumbers = new Map<string, number>();
  const numberOf = memoize(({ records }: Origins) =>
    getOrInsert(inputNumbers, records.map(identityOf).join(), () => inputNumbers.size),
  );
  const byInput = Map.groupBy(expected.items, (item) => item.request ?? `input ${numberOf(originsOfItem(item))}`);
  yield;
  const namedInputs = inputsNamedBy(unmatched, evidence);
  yield;
  const anonymous = unmatched.filter((letter) => namedInputs.get(letter)!.length === 0);
  if (evidence.traits.has('bad-record')) {
    // One letter is for the bad record itself.
    anonymous.shift();
  }

  const lettersNaming = new InvertedIndex(namedInputs.keys(), (letter) => namedInputs.get(letter)!);
  const pool = new AnonymousLetters(anonymous);
  for (const effects of byInput.values()) {
    const items = effects.filter((item) => missing.has(item));
    if (items.length === 0) continue;
    const inputs = originsOfItem(effects[0]!).records;
    // If the effects of several inputs look alike, each letter covers one input's share of them.
    const effectsPerLetter = Math.ceil(effects.length / Math.max(1, inputs.length));
    const needed = Math.ceil(items.length / effectsPerLetter);

    const lists = new Set(items.flatMap((item) => missing.get(item)!));
    const holding = new Set([...lists].flatMap((list) => list.slice(0, needed)));
    // The letter for a batch counts once for each input that it names.
    const naming = inputs.flatMap((input) => lettersNaming.with(input));
    const letters = [...holding, ...naming, ...pool.take(needed - holding.size - naming.length, inputs)];
    for (const [index, item] of items.slice(0, letters.length * effectsPerLetter).entries()) {
      assigned.set(item, letters[Math.floor(index / effectsPerLetter)]!);
    }
  }
  return assigned;
}

/** Letters that were first used together, with the inputs to which each may still belong. */
type Batch = { readonly letter: Item; owners: readonly Item[] }[];

/** Hands out the letters that name no input, so that each stands for only one. */
class AnonymousLetters {
  readonly #letters: readonly Item[];
  readonly #batchesByInput = new Map<Item, Batch[]>();
  #usedCount = 0;

  constructor(letters: readonly Item[]) {
    this.#letters = letters;
  }

  /** Returns up to `count` letters for any of the inputs. Those that may already belong to one of them come first. */
  take(count: number, inputs: readonly Item[]): Item[] {
    if (count <= 0) {
      return [];
    }
    const own = new Set(inputs);
    const narrow = memoize((owners: readonly Item[]) => owners.filter((input) => own.has(input)));
    const batches = new Set(inputs.flatMap((input) => this.#batchesByInput.get(input) ?? []));
    const reused = [...batches]
      .flat()
      .filter(({ owners }) => narrow(owners).length > 0)
      .slice(0, count);
    for (const use of reused) use.owners = narrow(use.owners);

    const unused = this.#letters.slice(this.#usedCount, this.#usedCount + count - reused.length);
    this.#usedCount += unused.length;
    const batch = unused.map((letter) => ({ letter, owners: inputs }));
    for (const input of inputs) getOrInsert(this.#batchesByInput, input, () => []).push(batch);
    return [...reused.map(({ letter }) => letter), ...unused];
  }
}

/** For each letter, the input records whose key or ID it has. Only an ID that is unique in some topic counts. */
function inputsNamedBy(letters: readonly Item[], { readTopics, outputs }: Evidence): Map<Item, Item[]> {
  if (letters.length === 0) {
    return new Map();
  }
  const inputTopics = [...readTopics].filter((topic) => letters.every((letter) => letter.topic !== topic));
  const inputs = inputTopics.map((topic) => outputs.get(topic) ?? []);
  const uniqueIds = new Set(inputs.flatMap(uniqueIdsOf));
  const byId = new InvertedIndex(inputs.flat(), idsOf);

  const named = new Map<Item, Item[]>();
  for (const letter of letters) {
    const ids = fieldsOf(letter)
      .filter(mayBeId)
      .map(([, json]) => json)
      .filter((json) => uniqueIds.has(json));
    named.set(letter, [...new Set(ids.flatMap((id) => byId.with(id)))]);
  }
  return named;
}

/** A number could be an offset or a retry count, unless its field has a name such as `orderId` or `orderIds`. */
function mayBeId([path, json]: Field): boolean {
  return /[a-z]/i.test(json) || isNamedAsId(path.replace(/s$/, ''));
}

function idsOf(record: Item): string[] {
  const fields = fieldsOf(record).filter(([path, json]) => isNamedAsId(path) && json !== 'null');
  return [...new Set(fields.map(([, json]) => json))];
}

function uniqueIdsOf(records: readonly Item[]): string[] {
  const copies = Map.groupBy(records.flatMap(idsOf), String);
  return [...copies.values()].filter(({ length }) => length === 1).flat();
}
