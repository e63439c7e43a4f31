/**
 * Limits what the user can be asked about dead letters that do not clearly belong to one input. A letter that names
 * another input, or that is needed for another one, cannot explain a missing item.
 */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import type { Expected } from '../outputs/expected.ts';
import { isNamedAsId } from '../outputs/generated.ts';
import { type Field, fieldsOf, type Item, identityOf } from '../outputs/item.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';

/**
 * Maps missing items to a dead letter that may be theirs. The items that are left out are lost.
 * @param missing for each item, the letters that hold one of its possible inputs
 * @param unmatched the letters that hold no known input
 */
export function assignLetters(
  missing: ReadonlyMap<Item, readonly Item[]>,
  unmatched: readonly Item[],
  expected: Expected,
  evidence: Evidence,
): Map<Item, Item> {
  const assigned = new Map<Item, Item>();
  if (unmatched.length === 0 && [...missing.values()].flat().length === 0) {
    return assigned;
  }

  const inputsOf = (item: Item): Item[] => originsOf(item, evidence, expected.ignored).flat();
  const byInput = groupBy(expected.items, (item) => item.request ?? inputsOf(item).map(identityOf).join());
  const namedInputs = inputsNamedBy(unmatched, evidence);
  const anonymous = unmatched.filter((letter) => namedInputs.get(letter)!.length === 0);
  if (evidence.traits.has('bad-record')) {
    // One letter is for the bad record itself.
    anonymous.shift();
  }

  const possibleOwners = new Map<Item, readonly Item[]>();
  for (const effects of byInput.values()) {
    const items = effects.filter((item) => missing.has(item));
    const inputs = inputsOf(effects[0]!);
    const isOwn = (input: Item): boolean => inputs.includes(input);
    const holding = new Set(items.flatMap((item) => missing.get(item)!));
    // The letter for a batch counts once for each input that it names.
    const naming = unmatched.flatMap((letter) =>
      namedInputs
        .get(letter)!
        .filter(isOwn)
        .map(() => letter),
    );
    const available = anonymous.filter((letter) => possibleOwners.get(letter)?.some(isOwn) ?? true);

    // If the effects of several inputs look alike, each letter covers one input's share of them.
    const effectsPerLetter = Math.ceil(effects.length / Math.max(1, inputs.length));
    for (const letter of [...holding, ...naming, ...available]) {
      for (const item of items.splice(0, effectsPerLetter)) {
        assigned.set(item, letter);
        possibleOwners.set(letter, (possibleOwners.get(letter) ?? inputs).filter(isOwn));
      }
    }
  }
  return assigned;
}

/** For each letter, the input records whose key or ID it has. Only an ID that is unique in some topic counts. */
function inputsNamedBy(letters: readonly Item[], { readTopics, outputs }: Evidence): Map<Item, Item[]> {
  const inputTopics = [...readTopics].filter((topic) => letters.every((letter) => letter.topic !== topic));
  const inputs = inputTopics.map((topic) => outputs.get(topic) ?? []);
  const uniqueIds = new Set(inputs.flatMap(uniqueIdsOf));

  const named = new Map<Item, Item[]>();
  for (const letter of letters) {
    const ids = fieldsOf(letter)
      .filter(mayBeId)
      .map(([, json]) => json)
      .filter((json) => uniqueIds.has(json));
    const records = inputs.flat().filter((record) => idsOf(record).some((id) => ids.includes(id)));
    named.set(letter, records);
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
  const copies = groupBy(records.flatMap(idsOf), String);
  return [...copies.values()].filter(({ length }) => length === 1).flat();
}
