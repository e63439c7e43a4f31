/** Links an output to the input record that caused it, by their content. */
import { getOrInsert, memoize } from '../../common/collections/get-or-insert.ts';
import { InvertedIndex } from '../outputs/inverted-index.ts';
import { fieldsOf, type Item, isWithin, textOf } from '../outputs/item.ts';
import { ignoredPaths } from '../outputs/scope.ts';
import type { Evidence } from './evidence.ts';

/**
 * The input records that may have caused an output. Thousands can tie, so outputs that match the same words share one
 * object. Memoize any work on it.
 */
export interface Origins {
  readonly byTopic: readonly (readonly Item[])[];
  readonly records: readonly Item[];
}

/** The records of one topic that have the most of some words. */
interface Match {
  readonly id: number;
  /** How many of the words each has. */
  readonly score: number;
  readonly positions: readonly number[];
}

/** Searches the records of one topic by their words. */
class WordSearch {
  readonly #words: readonly ReadonlySet<string>[];
  readonly #index: InvertedIndex<number>;
  readonly #matches = new Map<string, Match>();

  constructor(records: readonly Item[]) {
    this.#words = records.map(wordsOfInput);
    this.#index = new InvertedIndex(records.keys(), (position) => this.#words[position]!);
  }

  bestMatch(words: ReadonlySet<string>): Match {
    const known = [...words].filter((word) => this.#index.with(word).length > 0);
    return this.#match(this.#index.rarestFirst(known));
  }

  /** Scores only the records with the rarest word. The result for the more common words is shared by many outputs. */
  #match(words: readonly string[]): Match {
    return getOrInsert(this.#matches, words.join('\n'), () => {
      const [rarest, ...others] = words;
      if (rarest === undefined) {
        return this.#newMatch(0, [...this.#words.keys()]);
      }

      const candidates = this.#index.with(rarest);
      const scores = candidates.map((position) => words.filter((word) => this.#words[position]!.has(word)).length);
      const score = scores.reduce((a, b) => Math.max(a, b));
      const best = candidates.filter((_, index) => scores[index] === score);

      const rival = score > others.length ? undefined : this.#match(others);
      if (rival === undefined || rival.score < score) {
        return this.#newMatch(score, best);
      }
      return rival.score > score
        ? rival
        : this.#newMatch(
            score,
            [...best, ...rival.positions].sort((a, b) => a - b),
          );
    });
  }

  #newMatch(score: number, positions: readonly number[]): Match {
    return { id: this.#matches.size, score, positions };
  }
}

export const wordsOfInput = memoize((record: Item) => wordsOf(record, []));
const searchIn = memoize((records: readonly Item[]) => new WordSearch(records));
const knownOrigins = memoize((_: Evidence) => new Map<string, Origins>());
const originsByItem = memoize((evidence: Evidence) =>
  memoize((ignored: readonly string[]) => memoize((item: Item) => findOrigins(item, evidence, ignored))),
);

/** Returns the input records that have the most words in common with an output. There are several if they tie. */
export function originsOf(item: Item, evidence: Evidence, ignored: readonly string[]): Origins {
  return originsByItem(evidence)(ignored)(item);
}

function findOrigins(item: Item, evidence: Evidence, ignored: readonly string[]): Origins {
  const words = wordsOf(item, ignoredPaths(item, ignored));
  const matches = [...evidence.readTopics].flatMap((topic) => {
    const records = topic === item.topic ? [] : (evidence.outputs.get(topic) ?? []);
    return records.length === 0 ? [] : { topic, records, match: searchIn(records).bestMatch(words) };
  });
  const highest = Math.max(...matches.map(({ match }) => match.score));
  const best = matches.filter(({ match }) => match.score === highest);

  return getOrInsert(knownOrigins(evidence), best.map(({ topic, match }) => `${topic} ${match.id}`).join(), () => {
    const byTopic = best.map(({ records, match }) => match.positions.map((position) => records[position]!));
    return { byTopic, records: byTopic.flat() };
  });
}

/** Returns a function that finds the places from which an output may stem, and those that hold all its origins in a topic. */
export function placesBy(placeOf: (record: Item) => string | null) {
  return memoize(({ byTopic }: Origins) => {
    const ofTopics = byTopic.map((records) => [...new Set(records.map(placeOf))]);
    const named = (lists: typeof ofTopics): string[] => lists.flat().filter((place) => place !== null);
    return { possible: new Set(named(ofTopics)), certain: named(ofTopics.filter(({ length }) => length === 1)) };
  });
}

export function partitionOf({ topic, partition }: Item): string {
  return `${topic} ${partition}`;
}

function wordsOf(item: Item, ignored: readonly string[]): Set<string> {
  const omitted = ['headers', ...ignored];
  const words = new Set<string>();
  for (const [path, json] of fieldsOf(item)) {
    if (json === 'null' || isWithin(path, omitted)) continue;
    // Match on whole IDs such as order-7 as well as their parts, and on pairs of field name and value.
    words.add(`${path.slice(path.lastIndexOf('.') + 1)}=${json}`);
    const text = readable(json).toLowerCase();
    for (const word of text.match(/[\p{L}\p{N}]+/gu) ?? []) words.add(word);
    for (const word of text.match(/[\p{L}\p{N}_.-]+/gu) ?? []) words.add(word);
  }
  return words;
}

/** Binary formats such as Protobuf and Avro store their strings as they are. */
function readable(json: string): string {
  const [, base64] = /^{"base64":"([^"]*)"}$/.exec(json) ?? [];
  return base64 === undefined ? textOf(json) : Buffer.from(base64, 'base64').toString();
}
