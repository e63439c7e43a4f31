/** Classifies differences in the order of a key's updates. */
import type { Reordering } from '../outputs/compare.ts';
import { describeItem, type Item, nameOf } from '../outputs/item.ts';
import { type Account, accepting } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { originsOf, partitionOf } from './origins.ts';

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
