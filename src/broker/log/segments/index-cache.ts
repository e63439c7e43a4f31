import type { SealedFile } from '../../../common/platform/files/file-system.ts';
import type { OffsetIndex } from './offset-index.ts';
import type { TimeIndex } from './time-index.ts';

export interface SegmentIndexes {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
}

export interface IndexCacheLimits {
  readonly heapBytes: number;
  readonly mappedBytes: number;
  /** The maximum number of cached segments. Each has two index files. */
  readonly segments: number;
}

const DEFAULT_LIMITS: IndexCacheLimits = { heapBytes: 16 * 1024 ** 2, mappedBytes: 1024 ** 3, segments: 4096 };
/** The fixed memory overhead per entry. */
const OVERHEAD_BYTES = 512;
const NO_FILES: readonly SealedFile[] = [];

interface Entry {
  readonly indexes: SegmentIndexes;
  readonly files: readonly SealedFile[];
  readonly heapBytes: number;
  readonly mappedBytes: number;
}

/**
 * Caches the indexes of sealed segments across all logs. Bounded by heap memory and by the number and size of mapped
 * files: the kernel limits the number of mappings (`vm.max_map_count`, 65,530 by default), and touched pages count as
 * resident memory (ADR 0005).
 */
export class IndexCache {
  readonly #limits: IndexCacheLimits;
  #heapBytes = 0;
  #mappedBytes = 0;
  readonly #entries = new Map<object, Entry>();

  constructor(limits: Partial<IndexCacheLimits> = {}) {
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns a segment's cached indexes. Use them before the next `await`, because after that they may be evicted and
   * their files closed.
   */
  get(segment: object): SegmentIndexes | undefined {
    const entry = this.#entries.get(segment);
    if (entry === undefined) return undefined;
    this.#entries.delete(segment);
    this.#entries.set(segment, entry);
    return entry.indexes;
  }

  /**
   * Adds a segment's indexes to the cache.
   * @param files the index files, which are closed when the entry is evicted
   */
  set(segment: object, indexes: SegmentIndexes, files = NO_FILES): void {
    this.delete(segment);
    let heapBytes = OVERHEAD_BYTES;
    let mappedBytes = 0;
    if (files.length === 0) heapBytes += indexes.offsets.bytes.length + indexes.times.bytes.length;
    for (const { bytes, isMapped } of files) {
      if (isMapped) mappedBytes += bytes.length;
      else heapBytes += bytes.length;
    }
    this.#entries.set(segment, { indexes, files, heapBytes, mappedBytes });
    this.#heapBytes += heapBytes;
    this.#mappedBytes += mappedBytes;
    for (const oldest of this.#entries.keys()) {
      if (!this.#isFull() || oldest === segment) break;
      this.delete(oldest);
    }
  }

  delete(segment: object): void {
    const entry = this.#entries.get(segment);
    if (entry === undefined) return;
    this.#entries.delete(segment);
    this.#heapBytes -= entry.heapBytes;
    this.#mappedBytes -= entry.mappedBytes;
    if (entry.files.length === 0) return;
    entry.indexes.offsets.detach();
    entry.indexes.times.detach();
    for (const file of entry.files) file.close();
  }

  #isFull(): boolean {
    const { heapBytes, mappedBytes, segments } = this.#limits;
    return this.#heapBytes > heapBytes || this.#mappedBytes > mappedBytes || this.#entries.size > segments;
  }
}
