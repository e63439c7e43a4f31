import { someOf } from '../../src/common/text/wording.ts';
import type { Partition } from '../api/topics.ts';
import { count } from '../format/numbers.ts';

/**
 * Explains why a read of these partitions ends early, or returns undefined if it does not.
 * @param subject the start of the sentence, such as `The export`
 */
export function openTransactionNote(subject: string, partitions: readonly Partition[]): string | undefined {
  const ends = partitions.flatMap(({ partition, latest, lastStable }) => {
    const isOpen = latest !== null && lastStable !== null && lastStable < latest;
    return isOpen ? [`offset ${count(lastStable)} of partition ${partition}`] : [];
  });
  if (ends.length === 0) {
    return undefined;
  }
  return `${subject} ends at ${someOf(ends, 3)}, where a transaction was still open. Later records can be read once it commits or aborts.`;
}
