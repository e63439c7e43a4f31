import { resolve } from 'node:path';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

/** Maximum number of mismatches kept per file; a compacted log can have millions of offset gaps. */
const MAX_PAIRS = 100_000;

interface Section {
  readonly heading: string;
  readonly line: (a: string, b: string) => string;
  /** If set, each first number is listed once, in ascending (1) or descending (−1) order. */
  readonly order?: 1 | -1;
}

/** In the order and the format of `kafka-dump-log`, so that the two tools' reports can be compared with `diff`. */
const SECTIONS = {
  indexMismatch: { heading: 'Mismatches in :', line: (a, b) => `  Index offset: ${a}, log offset: ${b}`, order: -1 },
  timeMismatch: {
    heading: 'Found timestamp mismatch in :',
    line: (a, b) => `  Index timestamp: ${a}, log timestamp: ${b}`,
  },
  outOfOrder: {
    heading: 'Found out of order timestamp in :',
    line: (a, b) => `  Index timestamp: ${a}, Previously indexed timestamp: ${b}`,
  },
  notFound: {
    heading: 'The following indexed offsets are not found in :',
    line: (a, b) => `Indexed offset: ${a}, found log offset: ${b}`,
  },
  gap: { heading: 'Non-consecutive offsets in ', line: (a, b) => `  ${a} is followed by ${b}`, order: 1 },
} satisfies Record<string, Section>;

/** Collects the offset and timestamp mismatches that `kafka-dump-log` reports at the end of its output. */
export class KafkaReport {
  readonly #files = new Map<Section, Map<string, [string, string][]>>(
    Object.values(SECTIONS).map((each) => [each, new Map()]),
  );

  add(section: keyof typeof SECTIONS, path: string, a: string, b: string): void {
    const pairs = getOrInsert(this.#files.get(SECTIONS[section])!, resolve(path), () => []);
    if (pairs.length < MAX_PAIRS) pairs.push([a, b]);
  }

  /** Within a section, the files are in command-line order. */
  *lines(): Generator<string> {
    for (const [{ heading, line, order }, files] of this.#files) {
      for (const [path, pairs] of files) {
        yield heading + path;
        const listed = order ? [...new Map(pairs)].sort(([a], [b]) => order * Number(BigInt(a) - BigInt(b))) : pairs;
        for (const pair of listed) yield line(...pair);
      }
    }
  }
}
