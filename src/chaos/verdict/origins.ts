/** Links an output to the record that caused it, and finds that record in a dead-letter topic. Both go by content. */
import type { Expected } from '../outputs/compare.ts';
import { type Field, fieldsOf, type Item, isWithin, keyOf } from '../outputs/item.ts';
import type { Evidence } from './evidence.ts';

const DEAD_LETTER_NAME = /dl[tq]|dead|parking/i;

/**
 * For each topic that the application reads, the records that have the most words in common with an output. There are
 * several if the content does not tell them apart. Topics with nothing in common count only if all are like that.
 */
export function originsOf(item: Item, { outputs, readTopics }: Evidence, ignored: readonly string[]): Item[][] {
  const words = wordsOf(item, ignored);
  const matches = [...readTopics].flatMap((topic) => {
    const records = topic === item.topic ? [] : (outputs.get(topic) ?? []);
    const scores = records.map((record) => [...wordsOf(record, [])].filter((word) => words.has(word)).length);
    const best = Math.max(...scores);
    return records.length === 0 ? [] : { best, records: records.filter((_, index) => scores[index] === best) };
  });
  const highest = Math.max(...matches.map(({ best }) => best));
  return matches.filter(({ best }) => best === highest).map(({ records }) => records);
}

function wordsOf(item: Item, ignored: readonly string[]): Set<string> {
  const values = fieldsOf(item).filter(([path, json]) => json !== 'null' && !isWithin(path, ['headers', ...ignored]));
  // A whole ID such as order-7 counts in addition to its parts.
  const patterns = [/[\p{L}\p{N}]+/gu, /[\p{L}\p{N}_.-]+/gu];
  return new Set(values.flatMap(([, json]) => patterns.flatMap((pattern) => json.toLowerCase().match(pattern) ?? [])));
}

/** Whether a topic can hold dead letters. A retry topic cannot, because the application takes its records out again. */
export function isSideTopic(topic: string, expected: readonly Expected[], { readTopics }: Evidence): boolean {
  return DEAD_LETTER_NAME.test(topic) || !(readTopics.has(topic) || expected.some((each) => each.topic === topic));
}

/** Whether one of `letters` holds the whole value of a record, as it is or in an envelope. A mention is not enough. */
export function isAmong(letters: readonly Item[], record: Item, siblings: readonly Item[], ignored: readonly string[]) {
  const { value } = record;
  const partOf = (part: string): Field[] =>
    fieldsOf(record).flatMap(([path, json]) =>
      isWithin(path, [part]) && !isWithin(path, ignored) ? [[path.slice(part.length), json] as const] : [],
    );
  const isAmbiguous = siblings.some((other) => other.value === value && keyOf(other) !== keyOf(record));
  const encoded = typeof value === 'string' ? Buffer.from(value).toString('base64') : Object(value).base64;
  return letters.some((letter) => {
    const fields = fieldsOf(letter);
    const has = (wanted: readonly Field[]): boolean =>
      wanted.length > 0 &&
      wanted.every(([end, json]) => fields.some((each) => each[0].endsWith(end) && each[1] === json));
    const hasValue = has(partOf('value')) || has([['', `"${encoded}"`]]);
    return letter.topic !== record.topic && hasValue && (!isAmbiguous || has(partOf('key')));
  });
}
