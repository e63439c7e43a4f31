/**
 * The `.samsa-manifest` file stores the facts about a log that its other files cannot prove (ADR 0120). It is written
 * before a listed segment is removed or shortened, so a segment that contradicts it was damaged.
 */
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { formatChecked, parseChecked } from '../directories/checked-json.ts';
import { isOutOfSpace } from '../directories/disk-space.ts';
import { MANIFEST, OUTDATED_MANIFEST } from '../directories/file-names.ts';
import type { LogStorage } from '../segments/segment-files.ts';

/** Where a tiered log's local segments start. */
export interface LocalStartFacts {
  /** The offset below which the local segments were removed on purpose. */
  readonly localStartOffset?: number;
  /**
   * The transactions that are open at that offset, if any, as a producer snapshot in Base64. No local batch shows them,
   * so without this copy, a lost `.snapshot` would expose aborted records in remote storage.
   */
  readonly openTransactions?: string;
}

export interface LogFacts extends LocalStartFacts {
  readonly logStartOffset: number;
  /** The offset below which local retention has just removed segments. A crash may bring them back. */
  readonly expiredBelow?: number;
  /** Set while the segments between the start offset and the first one are missing (see `MissingHead`). */
  readonly missingBytes?: number;
  /** Whether compaction may have left gaps between offsets, on this replica or on one that it copied. */
  readonly mayHaveGaps: boolean;
  /**
   * The segments that have records. `flushedBytes` is 0 until a segment is sealed and flushed. The checksum of the
   * `.txnindex` is added when the segment is sealed, if it has entries. The file may be written later.
   */
  readonly segments: readonly (readonly [baseOffset: number, flushedBytes: number, transactionChecksum?: number])[];
}

type Replace = (path: string, text: string) => Promise<void>;

/** Reads and writes one log's manifest. The caller must not run two writes at once. */
export class Manifest {
  readonly #storage: LogStorage;
  #facts: LogFacts | undefined;
  #isOutdated = false;

  constructor(storage: LogStorage) {
    this.#storage = storage;
  }

  /** The contents of the manifest, or undefined if the log has none. */
  get facts(): LogFacts | undefined {
    return this.#facts;
  }

  /**
   * Whether there is no usable list of segments: the file is absent, corrupt, or marked as outdated by
   * `writeOrWithdraw`.
   */
  get isMissing(): boolean {
    return this.#facts === undefined || this.#isOutdated;
  }

  /** @param names the files in the log's directory */
  load(names: readonly string[], logger: Logger): void {
    this.#isOutdated = names.includes(OUTDATED_MANIFEST);
    const name = [MANIFEST, OUTDATED_MANIFEST].find((each) => names.includes(each));
    if (name === undefined) return;
    const path = this.#pathOf(name);
    const facts = parseChecked<LogFacts>(String(this.#storage.fs.startup.readFile(path)));
    if (facts === undefined) logger.warn({ path }, 'ignored a corrupt manifest; missing segments may go unnoticed');
    else this.#facts = name === MANIFEST ? facts : { ...facts, segments: [] };
  }

  has(facts: LogFacts): boolean {
    return !this.isMissing && formatChecked(facts) === formatChecked(this.#facts!);
  }

  /** @param replace writes the file; by default, durably */
  async write(
    facts: LogFacts,
    replace: Replace = (path, text) => this.#storage.fs.replaceFile(path, text),
  ): Promise<void> {
    if (this.has(facts)) return;
    await replace(this.#pathOf(MANIFEST), formatChecked(facts));
    this.#facts = facts;
    if (this.#isOutdated) await this.#storage.fs.remove(this.#pathOf(OUTDATED_MANIFEST));
    this.#isOutdated = false;
  }

  /**
   * Like `write`, but works on a full disk, where segments must be deleted to free space. There, the file is renamed,
   * which withdraws its list of segments and keeps its other facts.
   * @returns false if the new facts were not stored
   */
  async writeOrWithdraw(facts: LogFacts): Promise<boolean> {
    const { fs, directory } = this.#storage;
    try {
      await this.write(facts);
      return true;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
    }
    if (await fs.exists(this.#pathOf(MANIFEST))) {
      await fs.rename(this.#pathOf(MANIFEST), this.#pathOf(OUTDATED_MANIFEST));
      await fs.syncDirectory(directory);
    }
    this.#isOutdated = true;
    return false;
  }

  /** Stops listing the segments that recovery is about to change. */
  async unlist(isChanging: (baseOffset: number) => boolean): Promise<void> {
    const facts = this.#facts;
    if (facts === undefined || !facts.segments.some(([baseOffset]) => isChanging(baseOffset))) return;
    await this.writeOrWithdraw({ ...facts, segments: facts.segments.filter(([offset]) => !isChanging(offset)) });
  }

  /** Lists a compacted segment in place of the segments from `from` up to `to`. */
  async replace(from: number, to: number, sizeInBytes: number, transactionChecksum?: number): Promise<void> {
    const facts = this.#facts;
    if (facts === undefined || this.#isOutdated) return;
    const listed: LogFacts['segments'][number] =
      transactionChecksum === undefined ? [from, sizeInBytes] : [from, sizeInBytes, transactionChecksum];
    const segments: LogFacts['segments'] = [
      ...facts.segments.filter(([offset]) => offset < from),
      ...(sizeInBytes === 0 ? [] : [listed]),
      ...facts.segments.filter(([offset]) => offset > from && offset >= to),
    ];
    await this.writeOrWithdraw({ ...facts, segments });
  }

  #pathOf(name: string): string {
    return `${this.#storage.directory}/${name}`;
  }
}
