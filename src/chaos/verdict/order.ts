/** Classifies differences in the order of a key's updates. */
import { reorderings as findReorderings, latestByKey, type Reordering } from '../outputs/compare.ts';
import { identifier } from '../outputs/expected.ts';
import { describeItem, type Item, isPutOrDelete, keyOf, nameOf } from '../outputs/item.ts';
import { accepting, type OutputDiff, type Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { type Origins, originsOf, partitionOf, placesBy } from './origins.ts';

/**
 * Asks about each missing PUT or DELETE whose path ends with the right one. It is not excused, because some APIs use one
 * path for many entities, as in `PUT /_bulk`.
 */
export function askAboutSkippedUpdates(diff: OutputDiff): OutputDiff {
  const { expected, actual } = diff;
  const identify = identifier(expected);
  const lastCalls = new Set(latestByKey(actual.filter(isPutOrDelete)).map(identify));
  const updatesByPath = Map.groupBy(expected.items.filter(isPutOrDelete), keyOf);
  const endsAsExpected = (item: Item): boolean => {
    const updates = updatesByPath.get(keyOf(item)) ?? [];
    const last = updates.at(-1);
    const isPartOfLast = item.update !== undefined && item.update === last?.update;
    return updates.length > 1 && !isPartOfLast && lastCalls.has(identify(last!));
  };

  const skipped = diff.missing.filter((item) => isPutOrDelete(item) && !diff.changes.has(item) && endsAsExpected(item));
  const questions = skipped.map((item): Question => {
    const text = `${describeItem(item)} is missing. Does only the last call to that path matter?`;
    return { problem: 'lost', item, text, answer: accepting('skipped-update', item) };
  });
  const inQuestion = new Set(skipped);
  const missing = diff.missing.filter((item) => !inQuestion.has(item));
  return { ...diff, missing, questions: [...diff.questions, ...questions] };
}

/**
 * Excuses the keys whose order also varies without faults. That does not excuse an old value of another key, although its
 * order may have agreed by chance.
 */
export function excuseVaryingOrder(diff: OutputDiff): OutputDiff {
  const { expected } = diff;
  const isAsked = ({ problem }: Question): boolean => problem === 'stale';
  if (expected.isOrdered || (diff.reorderings.length === 0 && !diff.questions.some(isAsked))) return diff;

  const withoutFaults = expected.otherRuns.flatMap((other) => findReorderings(expected, other));
  const varying = new Set(withoutFaults.map((each) => keyOf(each.expected[0]!)));
  const stale = diff.reorderings.filter(({ isStale }) => isStale);
  const questions = stale.map((reordering) => {
    const item = reordering.expected.at(-1)!;
    const text = `${describeItem(item)} is out of order, as other keys are without faults. May its order vary too?`;
    return askAboutInterleaving(reordering, text);
  });
  const open = [...diff.questions, ...questions].filter((each) => !(isAsked(each) && varying.has(keyOf(each.item))));
  return { ...diff, reorderings: [], questions: open };
}

export function excuseOrderAcrossPartitions(diff: OutputDiff, evidence: Evidence): OutputDiff {
  const { expected } = diff;
  const reorderings: Reordering[] = [];
  const questions = [...diff.questions];
  const excuses = [...diff.excuses];

  for (const reordering of diff.reorderings) {
    const origins = reordering.expected.map((item) => originsOf(item, evidence, expected.ignored));
    const partitions = countPartitions(origins);
    if (partitions === 'several') {
      excuses.push(`the order in ${nameOf(expected)} of records that stem from different partitions`);
    } else if (partitions === 'unknown' && reordering.isStale) {
      const item = reordering.expected.at(-1)!;
      const text = `${describeItem(item)} is out of order. Do that key's updates stem from several partitions?`;
      questions.push(askAboutInterleaving(reordering, text));
    } else {
      reorderings.push(reordering);
    }
  }
  return { ...diff, reorderings, questions, excuses };
}

export function askAboutInterleaving(reordering: Reordering, text: string): Question {
  const item = reordering.expected.at(-1)!;
  return { problem: 'stale', item, text, shown: { reorderings: [reordering] }, answer: accepting('interleaved', item) };
}

const partitionsOf = placesBy(partitionOf);

/** @param origins those of each update */
function countPartitions(origins: readonly Origins[]): 'one' | 'several' | 'unknown' {
  const updates = origins.map(partitionsOf);
  const partitions = [...new Set(updates.flatMap(({ possible }) => [...possible]))];
  const isCertain = (partition: string): boolean => updates.every(({ certain }) => certain.includes(partition));
  const isPossible = (partition: string): boolean => updates.every(({ possible }) => possible.has(partition));

  // Without input records, the updates come from requests, which are sent one at a time.
  if (partitions.length === 0 || partitions.some(isCertain)) {
    return 'one';
  }
  return partitions.some(isPossible) ? 'unknown' : 'several';
}
