import { KafkaError } from '../../../../protocol/errors.ts';
import type { ReadonlyOrderedMap } from '../../../common/collections/ordered-map.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import { offsetOfHole, segmentFileName } from '../directories/file-names.ts';
import type { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';

export interface Hole {
  /** The name of the `.log.damaged` file. */
  readonly file: string;
  readonly from: number;
  /**
   * The exclusive end offset. It equals `from` if the end of the log was lost, because new records reuse those offsets.
   */
  readonly to: number;
  /**
   * The first offset of the transactions that are open at the hole, or else `from`. Their markers may be lost, so
   * `read_committed` consumers stop here.
   */
  readonly undecidedFrom: number;
}

/**
 * The ranges of offsets that a log has lost to disk damage (ADR 0043). Each hole is recorded by an empty
 * `.log.damaged` file that is named after its first offset, and an empty batch covers it in the log. Consumers and
 * followers get an error there, until the replica has refetched the records or the operator accepts the loss.
 */
export class Holes {
  readonly #storage: LogStorage;
  /** Sorted by offset. */
  #all: readonly Hole[];

  /**
   * @param names the files in the log's directory
   * @param undecidedAt returns `Hole.undecidedFrom` for a hole at the given offset
   */
  static async load(
    storage: LogStorage,
    names: readonly string[],
    segments: ReadonlyOrderedMap<number, Segment>,
    undecidedAt: (offset: number) => Promise<number>,
  ): Promise<Holes> {
    const all: Hole[] = [];
    for (const file of names) {
      const from = offsetOfHole(file);
      if (from === undefined) continue;
      // The lost oldest segments of a tiered log have no empty batch.
      const segment = segments.floor(from)?.[1];
      if (segment === undefined) all.push({ file, from, to: segments.first()![0], undecidedFrom: from });
      else all.push({ file, from, to: await endOfHole(segment, from), undecidedFrom: await undecidedAt(from) });
    }
    return new Holes(
      storage,
      all.sort((a, b) => a.from - b.from),
    );
  }

  private constructor(storage: LogStorage, all: readonly Hole[]) {
    this.#storage = storage;
    this.#all = all;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** The holes that are not entirely below `offset`. */
  from(offset: number): Hole[] {
    return this.#all.filter(({ from, to }) => from >= offset || to > offset);
  }

  /** The first hole that a consumer at `offset` would run into. For `read_committed`, it starts at `undecidedFrom`. */
  ahead(offset: number, isReadCommitted = false): Hole | undefined {
    if (this.isEmpty) return undefined;
    const all = isReadCommitted ? this.#all.map((hole) => ({ ...hole, from: hole.undecidedFrom })) : this.#all;
    return all.filter(({ from, to }) => to > from && to > offset).sort((a, b) => a.from - b.from)[0];
  }

  /** Forgets the holes that a truncation to `offset` has removed, since those offsets are fetched again. */
  truncateTo(offset: number): Promise<void> {
    return this.remove(this.from(offset));
  }

  /** Forgets the holes that are entirely below the log start offset. */
  startAt(offset: number): Promise<void> {
    const kept = this.from(offset);
    return this.remove(this.#all.filter((hole) => !kept.includes(hole)));
  }

  /** Deletes the files of holes whose records have another copy, or are no longer wanted. */
  async remove(removed: readonly Hole[]): Promise<void> {
    if (removed.length === 0) return;
    const { fs, directory } = this.#storage;
    // Rename the files before deleting them. If the broker is killed before the directory is flushed, the next startup
    // finds the `.tmp` file and repeats the flush.
    const leftover = `${directory}/${segmentFileName(removed[0]!.from, '.log')}.tmp`;
    for (const { file } of removed) {
      await fs.rename(`${directory}/${file}`, leftover).catch((error: unknown) => {
        // The operator may have deleted it.
        if (codeOf(error) !== 'ENOENT') throw error;
      });
    }
    await fs.syncDirectory(directory);
    await fs.remove(leftover);
    this.#all = this.#all.filter((hole) => !removed.includes(hole));
  }

  /** Forgets the holes whose file the operator has deleted to accept the loss. */
  async forgetAccepted(): Promise<void> {
    const { directory, fs } = this.#storage;
    for (const hole of this.#all) {
      const isGone = !(await fs.exists(`${directory}/${hole.file}`)) && (await fs.exists(directory));
      if (isGone) this.#all = this.#all.filter((each) => each !== hole);
    }
  }

  /** Records a hole before the first segment of a tiered log. */
  async addBeforeFirst(from: number, to: number): Promise<void> {
    const file = await recordHole(this.#storage, from);
    this.#all = [{ file, from, to, undecidedFrom: from }, ...this.#all].sort((a, b) => a.from - b.from);
  }

  /** Takes over the holes of the log that this one was copied from. */
  async inherit(other: Holes): Promise<void> {
    if (other.isEmpty) return;
    for (const { from } of other.#all) await recordHole(this.#storage, from);
    this.#all = other.#all;
  }
}

/** Durably creates the file that records a hole, and returns its name. */
export async function recordHole({ fs, directory }: LogStorage, offset: number): Promise<string> {
  const file = `${segmentFileName(offset, '.log')}.damaged`;
  await fs.writeFile(`${directory}/${file}`, '');
  await fs.syncDirectory(directory);
  return file;
}

/** The error for a reader that has reached a hole in the partition `name`. */
export function lostIn(name: string, { file, from, to }: Hole): KafkaError {
  const what = from === offsetOfHole(file) ? 'were' : 'have transactions whose outcome was';
  const lost = `offsets ${from} to ${to - 1} of ${name} ${what} lost to disk damage`;
  return new KafkaError('CORRUPT_MESSAGE', `${lost}; see "Damaged files" in docs/guides/operating/troubleshooting.md`);
}

async function endOfHole(segment: Segment, from: number): Promise<number> {
  try {
    for await (const [first] of segment.scan(await segment.positionOf(from))) {
      const { count, baseOffset, nextOffset } = first!.batch;
      return count === 0 && baseOffset <= from ? nextOffset : from;
    }
  } catch (error) {
    // Further corruption in this segment can be ignored here, because readers get an error when they reach it.
    if (!(error instanceof KafkaError)) throw error;
  }
  return from;
}
