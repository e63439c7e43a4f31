import { stripVTControlCharacters } from 'node:util';
import type { Clock } from '../common/platform/clock.ts';
import { printableLine } from '../common/platform/printable.ts';

/** Each source has its own limit, so that a log in a retry loop does not displace the others. */
const MAX_LINES_PER_SOURCE = 20_000;
/** Limits the lines that a program prints. Records and calls are kept whole. */
const MAX_LINE_LENGTH = 2000;

/** Everything that happens in one run, by time: input, requests, faults, and the log of every instance. */
export class Journal {
  readonly #clock: Clock;
  readonly #entries: { timeMs: number; source: string; text: string }[] = [];
  readonly #counts = new Map<string, number>();
  /** By source, a line whose end has not arrived yet. */
  readonly #unfinished = new Map<string, string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(source: string, text: string, timeMs = this.#clock.now()): void {
    for (const line of text.split(/\r?\n/).filter(Boolean)) {
      const count = (this.#counts.get(source) ?? 0) + 1;
      if (count > MAX_LINES_PER_SOURCE) return;
      this.#counts.set(source, count);
      const kept = count < MAX_LINES_PER_SOURCE ? line : '(further lines are omitted)';
      this.#entries.push({ timeMs, source, text: kept });
    }
  }

  /** Adds a chunk of a program's output, which may end in the middle of a line. */
  write(source: string, chunk: string): void {
    const text = (this.#unfinished.get(source) ?? '') + chunk;
    const end = text.lastIndexOf('\n') + 1;
    for (const line of text.slice(0, end).split('\n')) this.add(source, line.trimEnd().slice(0, MAX_LINE_LENGTH));
    this.#unfinished.set(source, text.slice(end, end + MAX_LINE_LENGTH));
  }

  /** Call this once the run has ended. */
  finish(): string[] {
    for (const [source, text] of this.#unfinished) this.add(source, text);
    return this.#entries
      .toSorted((a, b) => a.timeMs - b.timeMs)
      .map(({ timeMs, source, text }) => {
        const plain = printableLine(stripVTControlCharacters(text).replaceAll('\t', '    '));
        return `${new Date(timeMs).toISOString().slice(11)} ${source.padEnd(6)} ${plain}`;
      });
  }
}
