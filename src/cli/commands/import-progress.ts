/** Lets `samsa produce --resume` continue an import without gaps or duplicates (ADR 0261). */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { NumberedLines } from '../../services/records/files/lines.ts';
import { readText, UsageError } from './arguments.ts';

interface State {
  readonly topic: string;
  /** Every line up to this one was written or skipped, except for those in `unwritten`. */
  lastLine: number;
  unwritten: number[];
  /** Covers only the written and skipped lines, so that the user can correct the others. */
  checksum: number;
}

/** Tracks which input lines are done. They are not a prefix of the input, because partitions fail independently. */
export class ImportProgress {
  readonly #state: State;
  #file: string | undefined;

  /** @param file the progress that an earlier run saved */
  constructor(topic: string, file: string | undefined) {
    this.#file = file;
    this.#state = file === undefined ? { topic, lastLine: 0, unwritten: [], checksum: 0 } : readState(file, topic);
  }

  get hasBegun(): boolean {
    return this.#state.lastLine > this.#state.unwritten.length;
  }

  /** Yields the lines that are not done yet, after checking that the input has the same lines as in earlier runs. */
  async *remaining(batches: AsyncIterable<NumberedLines>): AsyncGenerator<NumberedLines> {
    const { lastLine, checksum: expected } = this.#state;
    const unwritten = new Set(this.#state.unwritten);
    let batch: NumberedLines = { lines: [], numbers: [] };
    let number = 0;
    let checksum = 0;

    for await (const { lines, numbers } of batches) {
      for (let at = 0; at < lines.length; at++) {
        const line = lines[at]!;
        number = numbers[at]!;
        if (number > lastLine || unwritten.has(number)) {
          batch.lines.push(line);
          batch.numbers.push(number);
        } else {
          checksum = addLine(checksum, line);
        }
      }
      if (number < lastLine) {
        continue;
      }
      if (checksum !== expected) {
        break;
      }

      yield batch;
      batch = { lines: [], numbers: [] };
    }

    if (number < lastLine || checksum !== expected) {
      throw new UsageError(
        `the input differs from that of the earlier run within the first ${lastLine} lines: ` +
          'you can correct a line that was not written, but not add, remove or reorder lines',
      );
    }
  }

  /** Records the result of the batch that `remaining` yielded last. */
  record({ lines, numbers }: NumberedLines, isDone: (at: number) => boolean): void {
    const state = this.#state;
    state.lastLine = Math.max(state.lastLine, numbers.at(-1) ?? 0);
    state.unwritten = [];
    lines.forEach((line, at) => {
      if (isDone(at)) {
        state.checksum = addLine(state.checksum, line);
      } else {
        state.unwritten.push(numbers[at]!);
      }
    });

    // Keep the file current, so that repeating the command after an interruption writes nothing twice.
    if (this.#file !== undefined) {
      this.save();
    }
  }

  /** Saves the progress and returns the path of its file. */
  save(): string {
    this.#file ??= join(temporaryDirectory(), 'progress.json');
    writeFileSync(this.#file, JSON.stringify(this.#state));
    return this.#file;
  }
}

function temporaryDirectory(): string {
  try {
    return mkdtempSync(join(tmpdir(), 'samsa-produce-'));
  } catch (failure) {
    // A container with a read-only root file system, as in the Helm chart, can still write to shared memory.
    if (process.platform !== 'linux') throw failure;
    return mkdtempSync('/dev/shm/samsa-produce-');
  }
}

/** A sum does not depend on the order in which the lines were written. */
function addLine(checksum: number, line: Buffer): number {
  return (checksum + crc32(line)) | 0;
}

function readState(file: string, topic: string): State {
  const text = readText(file);
  const problem = `${file} does not hold the progress of an import into ${topic}`;
  let state: State | null;
  try {
    state = JSON.parse(text);
  } catch (cause) {
    throw new UsageError(problem, { cause });
  }

  if (state?.topic !== topic || !Array.isArray(state.unwritten)) {
    throw new UsageError(problem);
  }
  return state;
}
