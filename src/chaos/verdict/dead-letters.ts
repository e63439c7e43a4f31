/** Looks for missing output among the dead letters, which may be records, rows or calls. */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { differenceOf } from '../outputs/compare.ts';
import { type Expected, identifier } from '../outputs/expected.ts';
import { describeItem, type Field, fieldsOf, type Item, isRecord, isWithin, keyOf } from '../outputs/item.ts';
import { outputNameOf } from '../outputs/output-name.ts';
import { ignoredPaths, isInOutput } from '../outputs/scope.ts';
import { type Account, accepting, type Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';
import { assignLetters } from './unmatched-letters.ts';

const CONVENTIONAL_NAME = /(^|[._-])(dlq|dlt|dead[._-]?letters?([._-]?(queue|topic))?)$/i;

/** A topic, a table or an endpoint that may receive dead letters. */
interface Destination {
  readonly name: string;
  /** Whether the `dead-letters` option or a naming convention says that it does. */
  readonly isDeclared: boolean;
  readonly items: readonly Item[];
  /** Its items after the reference run. */
  readonly baseline: readonly Item[];
}

export function hasDeadLetterName(topic: string): boolean {
  return CONVENTIONAL_NAME.test(topic);
}

export function isDeadLetter(item: Item, { deadLetterOutputs }: Evidence): boolean {
  return hasDeadLetterName(item.topic) || deadLetterOutputs.some((output) => isInOutput(item, output));
}

/** Whether `excuseDeadLetters` has excused a missing item, or asked about one. */
export function mayBeDeadLettered({ deadLettered, questions }: Account): boolean {
  return deadLettered.length > 0 || questions.some(({ problem }) => problem === 'lost');
}

export function excuseDeadLetters(account: Account, reference: readonly Expected[], evidence: Evidence): Account {
  if (account.missing.length === 0) {
    return account;
  }
  const { expected } = account;
  const nameOf = (item: Item): string => outputNameOf(item, reference);
  const destinations = destinationsIn(reference, evidence);
  const declared = destinations.filter(({ isDeclared }) => isDeclared);
  // A topic that the application also reads is a retry topic, so it does not count as a possible dead-letter topic.
  const undeclared = destinations.filter(({ name, isDeclared }) => !isDeclared && !evidence.readTopics.has(name));

  // Excuse the items that certainly have a dead letter.
  const deadLettered: Item[] = [];
  const excuses = [...account.excuses];
  const ambiguous = new Map<Item, readonly Item[]>();
  for (const item of account.missing) {
    const { letters, isCertain } = findLetters(item, declared, account, evidence);
    if (isCertain) {
      deadLettered.push(item);
      excuses.push(`good input that went to ${nameOf(letters[0]!)}, from which someone must replay it`);
    } else {
      ambiguous.set(item, letters);
    }
  }

  // Ask about those that may have one. The rest are lost, whatever the answers.
  const unmatched = declared.flatMap((destination) => unmatchedLetters(destination, expected, evidence));
  const assigned = assignLetters(ambiguous, unmatched, expected, evidence);
  const missing: Item[] = [];
  const questions = [...account.questions];
  for (const item of ambiguous.keys()) {
    const letter = assigned.get(item);
    const [copy] = findLetters(item, undeclared, account, evidence).letters;
    if (letter !== undefined) {
      questions.push(askAboutLetter(item, letter));
    } else if (copy !== undefined) {
      questions.push(askAboutDestination(item, copy, nameOf(copy)));
    } else {
      missing.push(item);
    }
  }
  return { ...account, missing, deadLettered, questions, excuses };
}

function askAboutLetter(item: Item, letter: Item): Question {
  const text = `${describeItem(item)} is missing. Is ${describeItem(letter)} its dead letter, and enough to replay it?`;
  return { problem: 'lost', item, text, answer: accepting('unmatched-letter', letter) };
}

function askAboutDestination(item: Item, copy: Item, name: string): Question {
  const text = `${describeItem(item)} is missing, but ${name} has a copy of it or its input. It is lost, unless that is a dead letter.`;
  return { problem: 'lost', item, text, answer: { option: 'dead-letters', item: copy } };
}

function destinationsIn(reference: readonly Expected[], evidence: Evidence): Destination[] {
  const { outputs, baseline, writtenTopics } = evidence;
  const written = [...outputs].filter(([topic]) => writtenTopics.has(topic) || !isRecord({ topic }));

  return written.flatMap(([topic, all]) => {
    const earlier = baseline.get(topic) ?? [];
    // Naming an endpoint takes a pass over the reference, so skip the items that the reference has too.
    const { unexpected } = differenceOf(earlier, all);
    const byName = groupBy(unexpected, (item) => outputNameOf(item, reference));
    return Array.from(byName, ([name, [first]]) => ({
      name,
      isDeclared: isDeadLetter(first!, evidence),
      items: all.filter((item) => isInOutput(item, name)),
      baseline: earlier.filter((item) => isInOutput(item, name)),
    }));
  });
}

/**
 * Finds the letters that hold a missing item or its input. Copies that the reference has too do not count. The result is
 * not certain if the letters could also belong to a similar item.
 */
function findLetters(
  item: Item,
  destinations: readonly Destination[],
  { expected, missing }: Account,
  evidence: Evidence,
) {
  const copiesOf = (original: Item, siblings: readonly Item[], ignored: readonly string[] = []): Item[] => {
    const holdsOriginal = holderOf(original, siblings, ignored);
    return destinations
      .filter(({ name }) => !isInOutput(original, name) && !isInOutput(item, name))
      .filter(({ baseline }) => !baseline.some(holdsOriginal))
      .flatMap(({ items }) => items.filter(holdsOriginal));
  };
  const ofItem = copiesOf(item, expected.items, expected.ignored);
  const ofOrigins = originsOf(item, evidence, expected.ignored).map((records) =>
    records.map((record) => copiesOf(record, evidence.outputs.get(record.topic)!)),
  );
  const letters = [...new Set([...ofItem, ...ofOrigins.flat(2)])];

  const coversEveryOrigin = ofOrigins.some((candidates) => candidates.every(({ length }) => length > 0));
  if (ofItem.length === 0 && !coversEveryOrigin) {
    return { letters, isCertain: false };
  }
  const identify = identifier(expected);
  const equalItems = missing.filter((each) => identify(each) === identify(item));
  return { letters, isCertain: letters.length >= equalItems.length };
}

/** Returns the new dead letters that contain no known record in full, as when they have only its ID. */
function unmatchedLetters(
  destination: Destination,
  { items, ignored }: Expected,
  { outputs, readTopics }: Evidence,
): Item[] {
  const inputs = [...readTopics].flatMap((topic) => (topic === destination.name ? [] : (outputs.get(topic) ?? [])));
  const holders = [...inputs, ...items].map((record) => holderOf(record, [], ignored));
  const isUnmatched = (letter: Item): boolean => !holders.some((holds) => holds(letter));

  const before = destination.baseline.filter(isUnmatched);
  const after = destination.items.filter(isUnmatched);
  if (after.length <= before.length) {
    return [];
  }
  const { unexpected, duplicates } = differenceOf(before, after);
  // Copy the duplicates, so that equal letters count separately.
  return [...unexpected, ...duplicates.map((letter) => ({ ...letter }))];
}

/** Returns a predicate for dead letters that contain the record's whole value, unchanged or in an envelope. */
function holderOf(
  record: Item,
  siblings: readonly Item[],
  ignoreEntries: readonly string[],
): (letter: Item) => boolean {
  const { value } = record;
  const ignored = ignoredPaths(record, ignoreEntries);
  const fieldsIn = (part: string): Field[] =>
    fieldsOf(record)
      .filter(([path]) => isWithin(path, [part]) && !isWithin(path, ignored))
      .map(([path, json]) => [path.slice(part.length), json]);
  const keyFields = fieldsIn('key');
  const valueFields = fieldsIn('value');
  const base64 = typeof value === 'string' ? Buffer.from(value).toString('base64') : Object(value).base64;
  const needsKey = () => siblings.some((other) => hasFields(other, valueFields) && keyOf(other) !== keyOf(record));

  return (letter) => {
    const hasValue = hasFields(letter, valueFields) || hasFields(letter, [['', `"${base64}"`]]);
    return hasValue && (hasFields(letter, keyFields) || !needsKey());
  };
}

/** @param wanted the ends of paths, and their values */
function hasFields(item: Item, wanted: readonly Field[]): boolean {
  const has = ([end, value]: Field) => fieldsOf(item).some(([path, json]) => path.endsWith(end) && json === value);
  return wanted.length > 0 && wanted.every(has);
}
