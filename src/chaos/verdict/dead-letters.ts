/** Looks for missing output among the dead letters, which may be records, rows or calls. */
import { getOrInsert, memoize } from '../../common/collections/get-or-insert.ts';
import { differenceOf } from '../outputs/compare.ts';
import { type ExpectedOutput, identifier } from '../outputs/expected.ts';
import { describeItem, type Item, isRecord } from '../outputs/item.ts';
import { outputNameOf } from '../outputs/output-name.ts';
import { isInOutput } from '../outputs/scope.ts';
import { mapInSteps, type Steps } from '../outputs/steps.ts';
import { accepting, type OutputDiff, type Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { contentOf, holdersOf, withDistinctContent, withoutHolders } from './holders.ts';
import { type Origins, originsOf } from './origins.ts';
import { assignLetters } from './unmatched-letters.ts';

const CONVENTIONAL_NAME = /^dlq\.|(^|[._-])(dlq|dlt|dead[._-]?letters?([._-]?(queue|topic))?)$/i;

/** A topic, a table or an endpoint that may receive dead letters. */
interface Destination {
  readonly name: string;
  /** Whether the `dead-letters` option or a naming convention says that it does. */
  readonly isDeclared: boolean;
  readonly items: readonly Item[];
  /** Its items after the reference run. */
  readonly baseline: readonly Item[];
}

/** The letters that hold a missing item or its input. */
interface Letters {
  /** Those that hold the item, and those that hold its input. Items with the same origins share the second list. */
  readonly lists: readonly (readonly Item[])[];
  readonly first: Item | undefined;
  /** False if the letters could also belong to a similar item. */
  readonly isCertain: boolean;
}

export function isDeadLetter(item: Item, { deadLetterOutputs }: Evidence): boolean {
  return CONVENTIONAL_NAME.test(item.topic) || deadLetterOutputs.some((output) => isInOutput(item, output));
}

/** The missing items that `excuseDeadLetters` has excused or asked about. */
export function withLetters({ deadLettered, questions }: OutputDiff): Item[] {
  return [...deadLettered, ...questions.flatMap(({ problem, item }) => (problem === 'lost' ? item : []))];
}

/** The outputs of which the user is asked whether they hold dead letters. */
export function proposedDestinations(diffs: readonly OutputDiff[]): string[] {
  const reference = diffs.map(({ expected }) => expected);
  const answers = diffs.flatMap(({ questions }) => questions.flatMap(({ answer }) => answer ?? []));
  const letters = answers.filter(({ option }) => option === 'dead-letters');
  return [...new Set(letters.map(({ item }) => outputNameOf(item, reference)))];
}

export function* excuseDeadLetters(
  diffs: readonly OutputDiff[],
  reference: readonly ExpectedOutput[],
  evidence: Evidence,
): Steps<OutputDiff[]> {
  const hasMissing = ({ missing }: OutputDiff): boolean => missing.length > 0;
  const destinations = diffs.some(hasMissing) ? destinationsIn(reference, evidence) : [];
  const results: OutputDiff[] = [];
  for (const diff of diffs) {
    results.push(hasMissing(diff) ? yield* excuseIn(diff, destinations, reference, evidence) : diff);
  }
  return results;
}

function* excuseIn(
  diff: OutputDiff,
  destinations: readonly Destination[],
  reference: readonly ExpectedOutput[],
  evidence: Evidence,
): Steps<OutputDiff> {
  const { expected } = diff;
  const nameOf = (item: Item): string => outputNameOf(item, reference);
  const declared = destinations.filter(({ isDeclared }) => isDeclared);
  // A topic that the application also reads is a retry topic, so it does not count as a possible dead-letter topic.
  const undeclared = destinations.filter(({ name, isDeclared }) => !isDeclared && !evidence.readTopics.has(name));

  // Excuse the items that certainly have a dead letter.
  const deadLettered: Item[] = [];
  const excuses = [...diff.excuses];
  const ambiguous = new Map<Item, Letters['lists']>();
  const letters = yield* mapInSteps(diff.missing, letterFinder(declared, diff, evidence));
  for (const [index, item] of diff.missing.entries()) {
    const { lists, first, isCertain } = letters[index]!;
    if (isCertain) {
      deadLettered.push(item);
      excuses.push(`good input that went to ${nameOf(first!)}, from which someone must replay it`);
    } else {
      ambiguous.set(item, lists);
    }
  }

  // Ask about those that may have one. The rest are lost, whatever the answers.
  const unmatched: Item[][] = [];
  for (const destination of ambiguous.size === 0 ? [] : declared) {
    unmatched.push(yield* unmatchedLetters(destination, expected, evidence));
  }
  const copies = yield* mapInSteps([...ambiguous.keys()], letterFinder(undeclared, diff, evidence));
  const assigned = yield* assignLetters(ambiguous, unmatched.flat(), expected, evidence);
  const missing: Item[] = [];
  const questions = [...diff.questions];
  for (const [index, item] of [...ambiguous.keys()].entries()) {
    const letter = assigned.get(item);
    const copy = copies[index]!.first;
    if (letter !== undefined) {
      questions.push(askAboutLetter(item, letter));
    } else if (copy !== undefined) {
      questions.push(askAboutDestination(item, copy, nameOf(copy)));
    } else {
      missing.push(item);
    }
  }
  return { ...diff, missing, deadLettered, questions, excuses };
}

function askAboutLetter(item: Item, letter: Item): Question {
  const text = `${describeItem(item)} is missing. Is ${describeItem(letter)} its dead letter, and enough to replay it?`;
  return { problem: 'lost', item, text, answer: accepting('unmatched-letter', letter) };
}

function askAboutDestination(item: Item, copy: Item, name: string): Question {
  const text = `${describeItem(item)} is missing, but ${name} has a copy of it or its input. Is that a dead letter, from which someone will replay it?`;
  return { problem: 'lost', item, text, answer: { option: 'dead-letters', item: copy } };
}

function destinationsIn(reference: readonly ExpectedOutput[], evidence: Evidence): Destination[] {
  const { outputs, baseline, writtenTopics } = evidence;
  const written = [...outputs].filter(([topic]) => writtenTopics.has(topic) || !isRecord({ topic }));

  return written.flatMap(([topic, all]) => {
    const earlier = baseline.get(topic) ?? [];
    // Naming an endpoint takes a pass over the reference, so skip the items that the reference has too.
    const { unexpected } = differenceOf(earlier, all);
    const byName = Map.groupBy(unexpected, (item) => outputNameOf(item, reference));
    return Array.from(byName, ([name, [first]]) => ({
      name,
      isDeclared: isDeadLetter(first!, evidence),
      items: all.filter((item) => isInOutput(item, name)),
      baseline: earlier.filter((item) => isInOutput(item, name)),
    }));
  });
}

/** Returns a function that finds the letters for a missing item of the diff. */
function letterFinder(all: readonly Destination[], { expected, missing }: OutputDiff, evidence: Evidence) {
  const identify = identifier(expected);
  const byIdentity = Map.groupBy(missing, identify);
  const inputFinders = new Map<string, ReturnType<typeof inputLetterFinder>>();

  const find = memoize((equalItems: readonly Item[]): Letters => {
    const item = equalItems[0]!;
    const destinations = all.filter(({ name }) => !isInOutput(item, name));
    if (destinations.length === 0) {
      return { lists: [], first: undefined, isCertain: false };
    }

    const names = destinations.map(({ name }) => name).join();
    const findForInput = getOrInsert(inputFinders, names, () => inputLetterFinder(destinations, evidence));
    const ofInput = findForInput(originsOf(item, evidence, expected.ignored));
    const ofItem = copiesOf(item, destinations, expected.items, expected.ignored);

    const count = ofInput.letters.length + new Set(ofItem.filter((letter) => !ofInput.has(letter))).size;
    const isCertain = (ofItem.length > 0 || ofInput.coversEveryOrigin) && count >= equalItems.length;
    return { lists: [ofItem, ofInput.letters], first: ofItem[0] ?? ofInput.letters[0], isCertain };
  });
  return (item: Item): Letters => find(byIdentity.get(identify(item))!);
}

function inputLetterFinder(destinations: readonly Destination[], { outputs }: Evidence) {
  return memoize(({ byTopic }: Origins) => {
    const copies = byTopic.map((records) =>
      withDistinctContent(records).map((record) => copiesOf(record, destinations, outputs.get(record.topic)!, [])),
    );
    const letters = new Set(copies.flat(2));
    return {
      letters: [...letters],
      has: (letter: Item): boolean => letters.has(letter),
      coversEveryOrigin: copies.some((ofTopic) => ofTopic.every(({ length }) => length > 0)),
    };
  });
}

/** Finds the letters that hold a record. Copies that the reference has too do not count. */
function copiesOf(
  record: Item,
  destinations: readonly Destination[],
  siblings: readonly Item[],
  ignored: readonly string[],
): Item[] {
  const content = contentOf(record, siblings, ignored);
  return destinations
    .filter(({ name, baseline }) => !isInOutput(record, name) && holdersOf(content, baseline).length === 0)
    .flatMap(({ items }) => holdersOf(content, items));
}

/** Returns the new dead letters that contain no known record in full, as when they have only its ID. */
function* unmatchedLetters(
  destination: Destination,
  { items, ignored }: ExpectedOutput,
  { outputs, readTopics }: Evidence,
): Steps<Item[]> {
  const inputs = [...readTopics].flatMap((topic) => (topic === destination.name ? [] : (outputs.get(topic) ?? [])));
  const contents = yield* mapInSteps([...inputs, ...items], (record) => contentOf(record, [], ignored));
  const before = withoutHolders(contents, destination.baseline);
  const after = withoutHolders(contents, destination.items);
  if (after.length <= before.length) {
    return [];
  }
  const { unexpected, duplicates } = differenceOf(before, after);
  // Copy the duplicates, so that equal letters count separately.
  return [...unexpected, ...duplicates.map((letter) => ({ ...letter }))];
}
