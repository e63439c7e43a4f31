/** Classifies differences in the order of a key's updates. */
import { latestByKey, type Reordering } from '../outputs/compare.ts';
import { identifier } from '../outputs/expected.ts';
import { describeItem, type Item, isPutOrDelete, keyOf, nameOf } from '../outputs/item.ts';
import { type Account, accepting, type Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { originsOf, partitionOf } from './origins.ts';

/**
 * Asks about each missing PUT or DELETE whose path ends with the right one. It is not excused, because some APIs use one
 * path for many entities, as in `PUT /_bulk`.
 */
export function askAboutSkippedUpdates(account: Account): Account {
  const { expected, actual } = account;
  const identify = identifier(expected);
  const lastCalls = new Set(latestByKey(actual.filter(isPutOrDelete)).map(identify));
  const endsAsExpected = (item: Item): boolean => {
    const updates = expected.items.filter((each) => keyOf(each) === keyOf(item));
    return updates.length > 1 && lastCalls.has(identify(updates.at(-1)!));
  };

  const skipped = account.missing.filter(
    (item) => isPutOrDelete(item) && !account.changes.has(item) && endsAsExpected(item),
  );
  const questions = skipped.map((item): Question => {
    const text = `${describeItem(item)} is missing. Does only the last call to that path matter?`;
    return { problem: 'lost', item, text, answer: accepting('skipped-update', item) };
  });
  const missing = account.missing.filter((item) => !skipped.includes(item));
  return { ...account, missing, questions: [...account.questions, ...questions] };
}

export function excuseOrderAcrossPartitions(account: Account, evidence: Evidence): Account {
  const { expected } = account;
  const reorderings: Reordering[] = [];
  const questions = [...account.questions];
  const excuses = [...account.excuses];

  for (const reordering of account.reorderings) {
    const origins = reordering.expected.map((item) => originsOf(item, evidence, expected.ignored));
    const partitions = countPartitions(origins);
    if (partitions === 'several') {
      excuses.push(`the order in ${nameOf(expected)} of records that stem from different partitions`);
    } else if (partitions === 'unknown' && reordering.isStale) {
      const item = reordering.expected.at(-1)!;
      const text = `${describeItem(item)} is out of order. Do that key's updates stem from several partitions?`;
      questions.push({ problem: 'stale', item, text, answer: accepting('interleaved', item) });
    } else {
      reorderings.push(reordering);
    }
  }
  return { ...account, reorderings, questions, excuses };
}

/** @param origins for each update, its possible input records by topic */
function countPartitions(origins: readonly Item[][][]): 'one' | 'several' | 'unknown' {
  const partitions = [...new Set(origins.flat(2).map(partitionOf))];
  const isCertain = (partition: string): boolean =>
    origins.every((topics) => topics.some((records) => records.every((each) => partitionOf(each) === partition)));
  const isPossible = (partition: string): boolean =>
    origins.every((topics) => topics.flat().some((each) => partitionOf(each) === partition));

  // Without input records, the updates come from requests, which are sent one at a time.
  if (partitions.length === 0 || partitions.some(isCertain)) {
    return 'one';
  }
  return partitions.some(isPossible) ? 'unknown' : 'several';
}
