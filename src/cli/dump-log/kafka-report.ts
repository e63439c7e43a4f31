import { resolve } from 'node:path';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

type Pairs = Map<string, string>;

/** Maximum number of mismatches kept per file; a compacted log can have millions of offset gaps. */
const MAX_PAIRS = 100_000;

/** Collects the offset and timestamp mismatches that `kafka-dump-log` reports at the end of its output. */
export class KafkaReport {
  readonly #indexMismatches = new Map<string, Pairs>();
  readonly #timeMismatches = new Map<string, [string, string][]>();
  readonly #outOfOrder = new Map<string, [string, string][]>();
  readonly #notFound = new Map<string, [string, string][]>();
  readonly #gaps = new Map<string, Pairs>();

  indexMismatch(path: string, indexOffset: string, logOffset: string): void {
    put(this.#indexMismatches, path, indexOffset, logOffset);
  }

  timeMismatch(path: string, indexTimestamp: string, logTimestamp: string): void {
    push(this.#timeMismatches, path, [indexTimestamp, logTimestamp]);
  }

  outOfOrder(path: string, timestamp: string, before: string): void {
    push(this.#outOfOrder, path, [timestamp, before]);
  }

  notFound(path: string, indexOffset: string, logOffset: string): void {
    push(this.#notFound, path, [indexOffset, logOffset]);
  }

  gap(path: string, offset: string, next: string): void {
    put(this.#gaps, path, offset, next);
  }

  /**
   * Yields the report's lines, with sections in the same order as Kafka's tool and files in command-line order. The
   * lines are the output format of `kafka-dump-log`, kept so that the two tools' reports can be compared with `diff`.
   */
  *lines(): Generator<string> {
    for (const [path, pairs] of this.#indexMismatches) {
      yield `Mismatches in :${path}`;
      const descending = [...pairs].sort(([a], [b]) => Number(BigInt(b) - BigInt(a)));
      for (const [index, log] of descending) yield `  Index offset: ${index}, log offset: ${log}`;
    }
    for (const [path, pairs] of this.#timeMismatches) {
      yield `Found timestamp mismatch in :${path}`;
      for (const [index, log] of pairs) yield `  Index timestamp: ${index}, log timestamp: ${log}`;
    }
    for (const [path, pairs] of this.#outOfOrder) {
      yield `Found out of order timestamp in :${path}`;
      for (const [index, before] of pairs) {
        yield `  Index timestamp: ${index}, Previously indexed timestamp: ${before}`;
      }
    }
    for (const [path, pairs] of this.#notFound) {
      yield `The following indexed offsets are not found in :${path}`;
      for (const [index, log] of pairs) yield `Indexed offset: ${index}, found log offset: ${log}`;
    }
    for (const [path, pairs] of this.#gaps) {
      yield `Non-consecutive offsets in ${path}`;
      const ascending = [...pairs].sort(([a], [b]) => Number(BigInt(a) - BigInt(b)));
      for (const [offset, next] of ascending) yield `  ${offset} is followed by ${next}`;
    }
  }
}

function put(files: Map<string, Pairs>, path: string, key: string, value: string): void {
  const pairs = getOrInsert(files, resolve(path), () => new Map<string, string>());
  if (pairs.size < MAX_PAIRS) pairs.set(key, value);
}

function push(files: Map<string, [string, string][]>, path: string, pair: [string, string]): void {
  const pairs = getOrInsert(files, resolve(path), () => []);
  if (pairs.length < MAX_PAIRS) pairs.push(pair);
}
