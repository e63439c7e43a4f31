/** Links an output to the input record that caused it, by their content. */
import { fieldsOf, type Item, isWithin, textOf } from '../outputs/item.ts';
import { ignoredPaths } from '../outputs/scope.ts';
import type { Evidence } from './evidence.ts';

const wordsOfInput = new WeakMap<Item, Set<string>>();

/**
 * Returns the input records that have the most words in common with an output, grouped by topic. There are several if
 * they tie.
 */
export function originsOf(item: Item, { outputs, readTopics }: Evidence, ignored: readonly string[]): Item[][] {
  const words = wordsOf(item, ignoredPaths(item, ignored));
  const matches = [...readTopics].flatMap((topic) => {
    const records = topic === item.topic ? [] : (outputs.get(topic) ?? []);
    const scores = records.map((record) => {
      if (!wordsOfInput.has(record)) wordsOfInput.set(record, wordsOf(record, []));
      return [...wordsOfInput.get(record)!].filter((word) => words.has(word)).length;
    });
    const best = Math.max(...scores);
    return records.length === 0 ? [] : { best, records: records.filter((_, index) => scores[index] === best) };
  });
  const highest = Math.max(...matches.map(({ best }) => best));
  return matches.filter(({ best }) => best === highest).map(({ records }) => records);
}

export function partitionOf({ topic, partition }: Item): string {
  return `${topic} ${partition}`;
}

function wordsOf(item: Item, ignored: readonly string[]): Set<string> {
  const values = fieldsOf(item).filter(([path, json]) => json !== 'null' && !isWithin(path, ['headers', ...ignored]));
  // Match on whole IDs such as order-7 as well as their parts, and on pairs of field name and value.
  const patterns = [/[\p{L}\p{N}]+/gu, /[\p{L}\p{N}_.-]+/gu];
  return new Set(
    values.flatMap(([path, json]) => [
      `${path.split('.').at(-1)}=${json}`,
      ...patterns.flatMap((pattern) => readable(json).toLowerCase().match(pattern) ?? []),
    ]),
  );
}

/** Binary formats such as Protobuf and Avro store their strings as they are. */
function readable(json: string): string {
  const [, base64] = /^{"base64":"([^"]*)"}$/.exec(json) ?? [];
  return base64 === undefined ? textOf(json) : Buffer.from(base64, 'base64').toString();
}
