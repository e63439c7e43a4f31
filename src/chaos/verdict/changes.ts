/** Classifies the items that the reference does not have. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { comparedFields, type ExpectedOutput, identifier, originalsOf } from '../outputs/expected.ts';
import { countItems, describeItem, type Item, isRow, nameOf } from '../outputs/item.ts';
import { outputNameOf } from '../outputs/output-name.ts';
import { pairUpInSteps, withoutNumbers } from '../outputs/pairs.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { Steps } from '../outputs/steps.ts';
import type { Trait } from '../run/history.ts';
import { accepting, type OutputDiff, type Question } from './classification.ts';
import { isDeadLetter, withLetters } from './dead-letters.ts';
import { type Evidence, mayBeOverwritten } from './evidence.ts';
import { type Origins, originsOf, partitionOf } from './origins.ts';
import { hasFailedRequest } from './requests.ts';

/** In these runs the application has seen an error. The reference does not show how it reports one. */
const ERRORS: readonly Trait[] = [
  'write-refused',
  'broker-down',
  'dependency-down',
  'call-failed',
  'call-unconfirmed',
  'call-timed-out',
  'call-never-timed-out',
];

/**
 * A dead letter excuses a missing output, never a different one. So an item counts as missing again if the run has
 * written another version of it. An earlier version of a row or a key only shows that its update is missing.
 */
export function* withdrawLettersOfChangedItems(diff: OutputDiff, evidence: Evidence): Steps<OutputDiff> {
  const { expected } = diff;
  const others = diff.unexpected.filter((item) => !isDeadLetter(item, evidence));
  const excused = new Set(withLetters(diff));
  if (excused.size === 0) return diff;

  const changed = new Set<Item>();
  const earlierVersions = new Set<Item>();
  for (const [item, found] of yield* pairUpInSteps([...diff.missing, ...excused], others, expected)) {
    if (!excused.has(item) || !isInOutput(found, outputNameOf(item, [expected]))) continue;
    const isOutdated = (expected.isTable || isRow(expected)) && isEarlierVersion(found, item, expected, evidence);
    if (isOutdated) earlierVersions.add(found);
    else changed.add(item);
  }

  return {
    ...diff,
    missing: [...diff.missing, ...changed],
    unexpected: diff.unexpected.filter((item) => !earlierVersions.has(item)),
    deadLettered: diff.deadLettered.filter((item) => !changed.has(item)),
    questions: diff.questions.filter(({ problem, item }) => problem !== 'lost' || !changed.has(item)),
  };
}

/**
 * Pairs missing items with similar unexpected ones, to report them as changed rather than lost. Pairing never excuses a
 * missing item.
 */
export function* pairChangedItems(diff: OutputDiff, evidence: Evidence, hasDeadLetters: boolean): Steps<OutputDiff> {
  const { expected } = diff;
  const isMutable = expected.isTable || isRow(expected);
  const identify = identifier(expected);
  const hasSkippedInput = hasDeadLetters || evidence.traits.has('bad-record');

  const changes = new Map<Item, Item>();
  const outdated: Item[] = [];
  const questions = [...diff.questions];
  const inQuestion = new Set<Item>();
  for (const [item, found] of yield* pairUpInSteps(diff.missing, diff.unexpected, expected)) {
    const isOutdated = isMutable && isEarlierVersion(found, item, expected, evidence);
    const isInterim = isMutable && !isOutdated && interimIn(expected).has(identify(found));
    const ask = (name: 'shifted-total' | 'overwritten', question: string): void => {
      const text = `${describeItem(item)} became ${describeItem(found)}. ${question}`;
      const shown = { missing: [item], unexpected: [found] };
      questions.push({ problem: 'changed', item, text, shown, answer: accepting(name, item) });
      inQuestion.add(item).add(found);
    };

    if (hasSkippedInput && differOnlyInNumbers(item, found, expected)) {
      ask('shifted-total', 'Is that a total or an offset, which a bad or dead-lettered record may affect?');
    } else if (isInterim && mayBeOverwritten(expected, evidence)) {
      ask('overwritten', 'A run without faults has had that value on the way. May a paused instance write it late?');
    } else {
      changes.set(item, found);
      if (isOutdated) {
        outdated.push(item);
      }
    }
  }

  const missing = diff.missing.filter((item) => !inQuestion.has(item));
  const unexpected = diff.unexpected.filter((item) => !inQuestion.has(item));
  return { ...diff, missing, unexpected, changes, outdated, questions };
}

/** Classifies the unexpected items that `pairChangedItems` has left without a partner. */
export function classifyExtraItems(diff: OutputDiff, evidence: Evidence, hasDeadLetters: boolean): OutputDiff {
  const { expected } = diff;
  const hasBadRecord = evidence.traits.has('bad-record');
  const hasFailedInput = hasFailedRequest(evidence);
  const hasSeenError = hasDeadLetters || ERRORS.some((trait) => evidence.traits.has(trait));

  const changed = [...diff.changes.values()];
  const paired = new Set(changed);
  const unpaired = diff.unexpected.filter((item) => !paired.has(item));
  const excused: Item[] = [];
  const extra: Item[] = [];
  const questions = [...diff.questions];
  for (const item of unpaired) {
    if (isDeadLetter(item, evidence)) {
      excused.push(item);
    } else if (hasBadRecord) {
      extra.push(item);
    } else if (hasFailedInput) {
      excused.push(item);
    } else if (originalsOf(item, expected) !== undefined) {
      // This is a copy of an expected item with a flaw in an ignored field, such as a reused ID.
      changed.push(item);
    } else if (hasSeenError) {
      questions.push(askAboutExtra(item));
    } else {
      extra.push(item);
    }
  }

  const excuses = [...diff.excuses];
  if (excused.length > 0) {
    excuses.push(`${countItems(excused)} more in ${nameOf(expected)}, after input that failed`);
  }
  return { ...diff, unexpected: [...changed, ...extra], extra, questions, excuses };
}

function askAboutExtra(item: Item): Question {
  const text = `${describeItem(item)} is not in the reference. Is the application meant to write that after an error?`;
  return { problem: 'unexpected', item, text, answer: accepting('unexpected', item) };
}

function differOnlyInNumbers(first: Item, second: Item, expected: ExpectedOutput): boolean {
  const formatOf = (item: Item): string => comparedFields(item, expected).map(withoutNumbers).join();
  return formatOf(first) === formatOf(second);
}

/** Whether the reference had `found` before `item`, or whether it stems from earlier input. */
function isEarlierVersion(found: Item, item: Item, expected: ExpectedOutput, evidence: Evidence): boolean {
  const identify = identifier(expected);
  const identity = identify(found);
  if (identity === identify(item)) {
    return false;
  }
  if (originalsOf(found, expected) !== undefined || supersededIn(expected).has(identity)) {
    return true;
  }

  const earlier = offsetRangeOf(originsOf(found, evidence, expected.ignored));
  const later = offsetRangeOf(originsOf(item, evidence, expected.ignored));
  return earlier !== null && earlier.partition === later?.partition && earlier.last < later.first;
}

const supersededIn = memoize((expected: ExpectedOutput) => new Set(expected.superseded.map(identifier(expected))));
const interimIn = memoize((expected: ExpectedOutput) => new Set(expected.interim.map(identifier(expected))));

/** Null unless all records are in one partition. */
const offsetRangeOf = memoize(({ records }: Origins) => {
  const [partition, ...others] = new Set(records.map(partitionOf));
  if (partition === undefined || others.length > 0) {
    return null;
  }
  const offsets = records.map(({ offset }) => offset!).sort((a, b) => a - b);
  return { partition, first: offsets[0]!, last: offsets.at(-1)! };
});
