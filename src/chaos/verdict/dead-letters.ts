/** Looks for missing output in dead-letter topics. */
import { type Expected, identifier } from '../outputs/expected.ts';
import { type Field, fieldsOf, type Item, isWithin, keyOf, type Outputs } from '../outputs/item.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';

const CONVENTIONAL_NAME = /(^|[._-])(dlq|dlt|dead[._-]?letters?([._-]?(queue|topic))?)$/i;

export interface DeadLetters {
  readonly letters: readonly Item[];
  /** False if the content does not show whether they belong to this item or to a similar one. */
  readonly isCertain: boolean;
}

export function isDeadLetterTopic(topic: string, { deadLetterTopics }: Evidence): boolean {
  return deadLetterTopics.includes(topic) || CONVENTIONAL_NAME.test(topic);
}

/** The records in `topics` that hold a missing item or its input. Copies that the reference has too do not count. */
export function findDeadLetters(
  item: Item,
  missing: readonly Item[],
  topics: readonly string[],
  expected: Expected,
  evidence: Evidence,
): DeadLetters {
  const { outputs, baseline } = evidence;
  const copiesOf = (record: Item, siblings = outputs.get(record.topic)!, ignored: readonly string[] = []): Item[] =>
    topics.flatMap((topic) => {
      if (topic === record.topic || topic === item.topic) return [];
      const holdsRecord = holderOf(record, siblings, ignored);
      return baseline.get(topic)?.some(holdsRecord) ? [] : (outputs.get(topic) ?? []).filter(holdsRecord);
    });
  const ofItem = copiesOf(item, expected.items, expected.ignored);
  const ofOrigins = originsOf(item, evidence, expected.ignored).map((records) => records.map((each) => copiesOf(each)));
  const letters = [...new Set([...ofItem, ...ofOrigins.flat(2)])];
  const isLinked = ofItem.length > 0 || ofOrigins.some((candidates) => candidates.every(({ length }) => length > 0));
  const identify = identifier(expected);
  const isEnough = (): boolean => letters.length >= missing.filter((each) => identify(each) === identify(item)).length;
  return { letters, isCertain: isLinked && isEnough() };
}

/**
 * Whether a topic has a new dead letter that contains no known record in full, for example because the application
 * edited it.
 */
export function hasUnknownLetter(
  topic: string,
  { items, ignored }: Expected,
  { outputs, baseline, readTopics }: Evidence,
): boolean {
  const inputs = [...readTopics].flatMap((each) => (each === topic ? [] : (outputs.get(each) ?? [])));
  const holders = [...inputs, ...items].map((record) => holderOf(record, [], ignored));
  const countIn = (all: Outputs) =>
    all.get(topic)?.filter((letter) => !holders.some((holds) => holds(letter))).length ?? 0;
  return countIn(outputs) > countIn(baseline);
}

/** Returns a predicate for dead letters that contain the record's whole value, unchanged or in an envelope. */
function holderOf(record: Item, siblings: readonly Item[], ignored: readonly string[]): (letter: Item) => boolean {
  const { value } = record;
  const partOf = (part: string): Field[] =>
    fieldsOf(record).flatMap(([path, json]) =>
      isWithin(path, [part]) && !isWithin(path, ignored) ? [[path.slice(part.length), json] as const] : [],
    );
  const encoded = typeof value === 'string' ? Buffer.from(value).toString('base64') : Object(value).base64;
  const has = (item: Item, wanted: readonly Field[]): boolean =>
    wanted.length > 0 &&
    wanted.every(([end, json]) => fieldsOf(item).some((each) => each[0].endsWith(end) && each[1] === json));
  const [keyFields, valueFields] = [partOf('key'), partOf('value')];
  const needsKey = () => siblings.some((other) => has(other, valueFields) && keyOf(other) !== keyOf(record));
  return (letter) =>
    (has(letter, valueFields) || has(letter, [['', `"${encoded}"`]])) && (has(letter, keyFields) || !needsKey());
}
