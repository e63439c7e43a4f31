import { byTopic, type TopicPartition } from '../../../protocol/topic-partition.ts';

/** Formats partitions for display: `orders 0-3,7; payments 1`. Empty if there are none. */
export function formatPartitions(partitions: readonly TopicPartition[]): string {
  return byTopic(partitions)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([topic, indexes]) => `${topic} ${ranges(indexes)}`)
    .join('; ');
}

function ranges(numbers: readonly number[]): string {
  const runs: [first: number, last: number][] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const run = runs.at(-1);
    if (run?.[1] === number - 1) run[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(',');
}
