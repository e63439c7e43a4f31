import { KafkaError } from '../../../../protocol/errors.ts';
import type { SealedFile } from '../../../common/platform/files/file-system.ts';
import type { LocatedBatch } from './batch-walk.ts';
import type { SegmentIndexes } from './index-cache.ts';
import { OffsetIndex } from './offset-index.ts';
import type { SegmentFiles } from './segment-files.ts';
import { TimeIndex, type TimestampOffset } from './time-index.ts';
import { TransactionIndex } from './transaction-index.ts';

export interface ActiveIndexes extends SegmentIndexes {
  readonly transactions: TransactionIndex;
}

/** The parts of a segment's `.log` file that its indexes need access to. */
export interface IndexedLog {
  readonly sizeInBytes: number;
  scan(): AsyncIterable<readonly LocatedBatch[]>;
}

/**
 * The indexes of a segment and their files.
 * - Active segment: the indexes are in memory. Any files are stale, and are written when the segment is sealed.
 * - Sealed segment: the files are mapped or read on demand.
 *
 * Only this class writes index files. It never writes them while they are mapped, and writes the `.index` last. If
 * `.index` is missing, as after an interrupted write, the indexes are rebuilt from the log.
 */
export class SegmentIndex {
  readonly #files: SegmentFiles;
  readonly #log: IndexedLog;
  #active: ActiveIndexes | undefined;
  /** The indexes of a sealed segment, kept here until they have been written to disk. */
  #unwritten: ActiveIndexes | undefined;
  #writes = 0;
  #transactions: TransactionIndex | undefined;
  #storedAbortedCount = 0;
  #storedChecksum: number | undefined;
  #hasTransactionFile: boolean;
  #isWritten: boolean;
  /** Whether the checkpointed recovery point may be at the segment's end, although its files may be wrong. */
  #mayBeTrusted = false;

  /** @param there indicates which index files already exist on disk */
  constructor(
    files: SegmentFiles,
    log: IndexedLog,
    there: { readonly hasIndexes?: boolean; readonly hasTransactions?: boolean },
  ) {
    this.#files = files;
    this.#log = log;
    this.#isWritten = there.hasIndexes ?? false;
    this.#hasTransactionFile = there.hasTransactions ?? false;
  }

  get isActive(): boolean {
    return this.#active !== undefined;
  }

  /** Whether the index files are up to date and flushed. */
  get isWritten(): boolean {
    return this.#isWritten;
  }

  /** Whether the segment may contain markers of aborted transactions. */
  get hasTransactions(): boolean {
    return this.#hasTransactionFile || this.abortedCount > 0;
  }

  get abortedCount(): number {
    return this.#active?.transactions.count ?? this.#transactions?.count ?? this.#storedAbortedCount;
  }

  /** The checksum that the `.txnindex` file has once it is up to date; undefined if it has no entries. */
  get transactionChecksum(): number | undefined {
    const inMemory = this.#active ?? this.#unwritten;
    return inMemory === undefined ? this.#storedChecksum : inMemory.transactions.checksum;
  }

  /** Remembers the size and checksum of the `.txnindex` that was found at startup, without keeping it in memory. */
  noteStored({ count, checksum }: TransactionIndex): void {
    this.#storedAbortedCount = count;
    this.#storedChecksum = checksum;
  }

  /** The active segment's indexes, for reading. */
  get active(): ActiveIndexes {
    if (this.#active === undefined) throw new Error(`${this.#files.path('.log')} is not the active segment`);
    return this.#active;
  }

  /**
   * Returns the active segment's indexes so that the caller can modify them, and marks the index files as out of date.
   */
  get changing(): ActiveIndexes {
    this.#isWritten = this.#mayBeTrusted = false;
    return this.active;
  }

  /** Loads the indexes into memory for appending. */
  async activate(): Promise<ActiveIndexes> {
    const transactions = await this.transactions().catch((error: unknown) => {
      // A `KafkaError` would only refuse the change, which may be half done. The log must fail instead.
      throw error instanceof KafkaError ? new Error(error.message) : error;
    });
    const { offsets, times } = await this.use(({ offsets, times }) => ({
      offsets: offsets.copy(),
      times: times.copy(),
    }));
    this.#active = { offsets, times, transactions };
    this.forget();
    return this.#active;
  }

  /** Makes the segment active, using the indexes that were rebuilt during recovery. */
  resume(indexes: ActiveIndexes): void {
    this.#active = indexes;
    this.#isWritten = false;
    this.#mayBeTrusted = true;
    this.#transactions = undefined;
    this.forget();
  }

  /** Seals the indexes against further appends. They stay readable. Call `write` afterwards. */
  seal(): void {
    const { active } = this;
    this.#active = undefined;
    this.#transactions = active.transactions;
    if (!this.#isWritten) this.#unwritten = active;
  }

  /** Writes the index files unless they are already up to date. If `sync` is true, also flushes them. */
  async write(sync: boolean): Promise<void> {
    const indexes = this.#unwritten;
    if (indexes === undefined) return;
    const { fs } = this.#files.storage;
    const [index, timeIndex, transactionIndex] = this.#paths();
    const { offsets, times, transactions } = indexes;
    this.forget();
    this.#writes++;
    await this.#files.inOrder(async () => {
      const writing = [fs.writeFile(timeIndex, times.bytes, { sync })];
      if (transactions.count > 0 || this.#hasTransactionFile) {
        writing.push(fs.writeFile(transactionIndex, transactions.bytes, { sync }));
        this.#hasTransactionFile = true;
      }
      await Promise.all(writing);
      await fs.writeFile(index, offsets.bytes, { sync });
    });
    this.#isWritten = sync;
    this.#storedChecksum = transactions.checksum;
    this.#unwritten = undefined;
  }

  /** Invalidates the old index files, and then replaces them with the indexes that were rebuilt during recovery. */
  async replace(indexes: ActiveIndexes): Promise<void> {
    await this.#invalidate();
    this.#transactions = indexes.transactions;
    this.#unwritten = indexes;
    await this.write(true);
  }

  /** Call this before the segment gets a successor, after which startup may trust its files. */
  async beforeRoll(): Promise<void> {
    if (this.#mayBeTrusted) await this.#invalidate();
  }

  #invalidate(): Promise<void> {
    const { fs, directory } = this.#files.storage;
    return this.#files.inOrder(async () => {
      await fs.remove(this.#files.path('.index'));
      await fs.syncDirectory(directory);
    });
  }

  #paths(): [index: string, timeIndex: string, transactionIndex: string] {
    return [this.#files.path('.index'), this.#files.path('.timeindex'), this.#files.path('.txnindex')];
  }

  /**
   * Calls `use` with the indexes, which are mapped or read if necessary. Do not keep references to them: their files
   * may be closed afterwards.
   */
  async use<T>(use: (indexes: SegmentIndexes) => T): Promise<T> {
    for (;;) {
      const known = this.#active ?? this.#unwritten ?? this.#files.storage.indexes.get(this);
      if (known !== undefined) return use(known);
      await this.#load();
    }
  }

  async #load(): Promise<void> {
    const { indexes: cache, fs } = this.#files.storage;
    const { baseOffset } = this.#files;
    const { sizeInBytes } = this.#log;
    const writes = this.#writes;
    // The indexes loaded here are out of date if another call finished loading them first, or if the index files were
    // rewritten in the meantime.
    const isOvertaken = (): boolean =>
      this.#active !== undefined || writes !== this.#writes || cache.get(this) !== undefined;
    let indexes: SegmentIndexes | undefined;
    if (sizeInBytes > 0) {
      const open = (suffix: '.index' | '.timeindex') => () => fs.openSealed(this.#files.path(suffix));
      const files = await openIndexFiles((suffix) => this.#files.ifExists(open(suffix)));
      if (files !== undefined) {
        if (!isOvertaken()) indexes = indexesOf(baseOffset, sizeInBytes, files);
        if (indexes !== undefined) cache.set(this, indexes, files);
        else for (const file of files) file.close();
      }
    }
    if (indexes !== undefined || isOvertaken()) return;
    indexes = await rebuildIndexes(baseOffset, this.#log.scan());
    if (isOvertaken()) return;
    this.#isWritten = false;
    cache.set(this, indexes);
  }

  async transactions(): Promise<TransactionIndex> {
    if (this.#active !== undefined) return this.#active.transactions;
    if (this.#transactions === undefined) {
      const isThere = this.#hasTransactionFile && this.#log.sizeInBytes > 0;
      const read = (): Promise<Buffer> => this.#files.storage.fs.readFile(this.#files.path('.txnindex'));
      const expected = this.#storedChecksum;
      const index = new TransactionIndex(isThere ? await this.#files.ifExists(read) : undefined);
      if (isThere && index.checksum !== expected && this.#transactions === undefined && !this.#files.isRemoved) {
        const path = this.#files.path('.txnindex');
        throw new KafkaError('CORRUPT_MESSAGE', `${path} is missing or has changed; restart the broker to rebuild it`);
      }
      this.#transactions ??= index;
    }
    return this.#transactions;
  }

  /** Evicts this segment's indexes from the cache, which releases their files. */
  forget(): void {
    this.#files.storage.indexes.delete(this);
  }
}

// Helpers that load the indexes of a sealed segment from its files, or rebuild them from the log.

const REBUILD_INTERVAL_BYTES = 4096;

/** Opens `.index` and `.timeindex`; undefined if either is missing. `open` returns `undefined` for a missing file. */
async function openIndexFiles(
  open: (suffix: '.index' | '.timeindex') => Promise<SealedFile | undefined>,
): Promise<readonly [SealedFile, SealedFile] | undefined> {
  const offsets = await open('.index');
  if (offsets === undefined) return undefined;
  let times: SealedFile | undefined;
  try {
    times = await open('.timeindex');
  } finally {
    if (times === undefined) offsets.close();
  }
  return times === undefined ? undefined : [offsets, times];
}

/** Parses the index files; `undefined` if they are inconsistent with a `.log` of `logBytes` bytes. */
function indexesOf(
  baseOffset: number,
  logBytes: number,
  [offsetFile, timeFile]: readonly [SealedFile, SealedFile],
): SegmentIndexes | undefined {
  const offsets = new OffsetIndex(baseOffset, offsetFile.bytes);
  const times = new TimeIndex(baseOffset, timeFile.bytes);
  return offsets.isSane(logBytes) && times.isSane() ? { offsets, times } : undefined;
}

/**
 * Rebuilds a segment's indexes from its batches.
 * @param scan yields all the batches in the segment
 */
export async function rebuildIndexes(
  baseOffset: number,
  scan: AsyncIterable<readonly LocatedBatch[]>,
): Promise<SegmentIndexes> {
  const offsets = new OffsetIndex(baseOffset);
  const times = new TimeIndex(baseOffset);
  let largest: TimestampOffset = { timestamp: -1, offset: baseOffset };
  let lastIndexed = 0;
  let minOffset = baseOffset;
  for await (const located of scan) {
    for (const { batch, position } of located) {
      const { maxTimestamp, lastOffset } = batch;
      // An index cannot hold such an offset. The batch is corrupt, which only matters to those who read it.
      if (lastOffset < minOffset || lastOffset - baseOffset >= 2 ** 31) continue;
      if (maxTimestamp > largest.timestamp) largest = { timestamp: maxTimestamp, offset: lastOffset };
      if (position - lastIndexed <= REBUILD_INTERVAL_BYTES) continue;
      offsets.append(lastOffset, position);
      times.maybeAppend(largest.timestamp, largest.offset);
      lastIndexed = position;
      minOffset = lastOffset + 1;
    }
  }
  times.maybeAppend(largest.timestamp, largest.offset);
  return { offsets, times };
}
