import { editDistance } from '../../common/collections/closest-name.ts';

/** Bounds the time of one search, which is quadratic in the length of a name. */
const MAX_COMPARED_CHARS = 2_000_000;

/**
 * Finds a topic whose name is probably the same apart from a typo. Topics of one series, such as `orders-1` and
 * `orders-2`, or `orders-eu` and `orders-us`, are not typos of each other.
 */
export function similarTopic(name: string, topics: Iterable<string>): string | undefined {
  const given = normalized(name);
  const series = seriesOf(given);
  let best: string | undefined;
  let bestDistance = given.length < 4 ? 1 : given.length < 6 ? 2 : 3;
  let compared = 0;
  for (const topic of topics) {
    if (topic === name || topic.startsWith('_') || Math.abs(topic.length - given.length) >= bestDistance) continue;
    compared += topic.length * given.length;
    if (compared > MAX_COMPARED_CHARS) break;
    const other = normalized(topic);
    const distance = editDistance(given, other);
    if (distance < bestDistance && (distance === 0 || seriesOf(other) !== series))
      [best, bestDistance] = [topic, distance];
  }
  return best;
}

function normalized(name: string): string {
  return name.toLowerCase().replaceAll(/[._]/g, '-');
}

function seriesOf(name: string): string {
  const words = name.split(/[-\d]+/);
  return words.filter((word) => word.length > 2).join('-');
}
