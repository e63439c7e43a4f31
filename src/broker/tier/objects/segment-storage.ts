import { setMaxListeners } from 'node:events';
import { decompress } from '../../../../protocol/records/compression.ts';
import type { TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import { copyBytes } from '../../../../protocol/wire/copy.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import {
  describeSegment,
  folderOf,
  formatManifest,
  INDEX_TYPES,
  type IndexType,
  keyOf,
  type Manifest,
  parseManifest,
  type SegmentIndexes,
  type SegmentName,
  SUFFIXES,
} from '../../../common/storage/manifest.ts';
import {
  type ByteRange,
  bytesSource,
  type PutOptions,
  type Source,
  type Store,
  StoreError,
} from '../../../common/storage/store.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import { BlockCache, type BlockCacheOptions } from './block-cache.ts';
import { Downloads } from './downloads.ts';
import { formatIndexChecksums, matchesChecksum } from './index-checksums.ts';
import { MemoryCache } from './memory-cache.ts';

export type { IndexType };

/** Thrown when the contents of an object in remote storage fail validation. */
export class CorruptObject extends StoreError {
  constructor(store: Store, key: string, fault: string, options?: ErrorOptions) {
    super('invalid', `${key} in ${store.name} is corrupt: ${fault}. Restore the object`, options);
  }
}

export interface SegmentData {
  readonly log: Source;
  readonly indexes: SegmentIndexes;
}

export interface SegmentStorageOptions extends BlockCacheOptions {
  readonly store: Store;
  /**
   * The buffer pool for downloads and reads. Without pooling, garbage collection would stall the event loop for tens of
   * milliseconds.
   */
  readonly buffers: BufferPool;
  /** The size of each block that is downloaded. Defaults to 4 MiB. */
  readonly blockBytes?: number;
  /** Limits download bandwidth. The returned promise is awaited before each block is downloaded. */
  readonly pace?: (bytes: number) => Promise<void>;
}

const BLOCK_BYTES = 4 * 1024 ** 2;
/** The maximum number of concurrent downloads. Each holds one block in memory. */
const MAX_DOWNLOADS = 16;
/**
 * The number of download slots that read-ahead may not use, so that they stay available for blocks that a reader is
 * waiting for.
 */
const RESERVED_DOWNLOADS = 4;
const INDEX_CACHE_BYTES = 64 * 1024 ** 2;
const MANIFEST_CACHE_BYTES = 4 * 1024 ** 2;
/** The cache key suffix of an index that was rebuilt from the log. */
const REBUILT = '.rebuilt';

/**
 * Stores segments as objects, and reads them through caches, like Kafka's `RemoteStorageManager`. Logs are downloaded
 * in blocks, which are cached on disk. Indexes and manifests are cached in memory. Errors from the object store are
 * passed on to the caller.
 */
export class SegmentStorage {
  /** The cached transaction indexes that have been validated, so that each read need not do it again. */
  readonly validated = new WeakSet<Buffer>();
  /**
   * Download and cache statistics. The hit and miss counts cover only blocks that a reader requested, not prefetched
   * ones.
   */
  readonly stats = { downloadedBytes: 0, hits: 0, misses: 0 };
  readonly #options: SegmentStorageOptions;
  readonly #store: Store;
  readonly #blockBytes: number;
  readonly #blocks: BlockCache;
  readonly #downloads: Downloads<Buffer>;
  readonly #indexes = new MemoryCache<Buffer>(INDEX_CACHE_BYTES, (index) => index.length);
  readonly #manifests = new MemoryCache<Manifest>(
    MANIFEST_CACHE_BYTES,
    (it) => 8 * (it.compressed?.positions.length ?? 0),
  );
  readonly #runs: Runs;
  readonly #closing = new AbortController();

  constructor(options: SegmentStorageOptions) {
    this.#options = options;
    this.#store = options.store;
    this.#blockBytes = options.blockBytes ?? BLOCK_BYTES;
    this.#blocks = new BlockCache(options, this.#blockBytes);
    this.#downloads = new Downloads(MAX_DOWNLOADS, (block) => options.buffers.release(block));
    this.#runs = new Runs(this.#blocks.capacity);
    setMaxListeners(0, this.#closing.signal);
  }

  /**
   * Uploads a segment's log, its indexes and finally its manifest. If the upload fails, call `delete` to remove any
   * objects that were written.
   * @returns the segment's custom metadata
   */
  async upload(segment: RemoteSegment, { log, indexes }: SegmentData, options?: PutOptions): Promise<Buffer> {
    await this.#store.put(keyOf(segment, 'log'), log, options);
    const joined = Buffer.concat(INDEX_TYPES.flatMap((type) => indexes[type] ?? []));
    await this.#store.put(keyOf(segment, 'indexes'), bytesSource(joined), options);
    const manifest = formatManifest(segment, log.sizeBytes, indexes);
    await this.#store.put(keyOf(segment, 'rsm-manifest'), bytesSource(manifest), options);
    return formatIndexChecksums(indexes);
  }

  /**
   * Reads a byte range of a segment's log, clamped to the segment's size. The caller owns the pooled buffer. Sequential
   * reads prefetch the following blocks, continuing into the segment `next`. Downloads continue even if the caller
   * stops waiting, so the next fetch finds the block cached.
   */
  async read(
    segment: RemoteSegment,
    position: number,
    length: number,
    { next }: { readonly next?: RemoteSegment | undefined } = {},
  ): Promise<Buffer> {
    const end = Math.min(position + length, segment.sizeBytes);
    const bytes = this.#options.buffers.take(Math.max(end - position, 0));
    const parts: Promise<void>[] = [];
    for (let at = position; at < end;) {
      const block = Math.floor(at / this.#blockBytes);
      const partEnd = Math.min(end, (block + 1) * this.#blockBytes);
      parts.push(
        this.#readBlock(segment, block, at % this.#blockBytes, bytes.subarray(at - position, partEnd - position)),
      );
      this.#readAhead(segment, block, next);
      at = partEnd;
    }
    await Promise.all(parts);
    return bytes;
  }

  /**
   * Returns the contents of an index file, which the caller must not modify. The buffer is empty if the segment has no
   * index of this type.
   */
  async index(segment: RemoteSegment, type: IndexType): Promise<Buffer> {
    const download = async (): Promise<Buffer> => {
      const index = await this.#withManifest(segment, async ({ indexes }) => {
        const range = indexes.get(type);
        return range?.length ? this.#readExactly(keyOf(segment, 'indexes'), range) : Buffer.alloc(0);
      });
      if (matchesChecksum(segment.customMetadata, type, index)) return index;
      throw this.rejectIndex(segment, type, 'has an incorrect CRC');
    };
    const key = `${segment.id}.${type}`;
    return this.#indexes.cached(key + REBUILT) ?? this.#indexes.get(key, download);
  }

  /**
   * Rebuilds a segment's offset index by calling `rebuild`, and caches the result. From then on, `index` returns the
   * rebuilt index instead of the stored one.
   */
  rebuildOffsetIndex(segment: RemoteSegment, rebuild: () => Promise<Buffer>): Promise<Buffer> {
    return this.#indexes.get(`${segment.id}.offset${REBUILT}`, async () => {
      const index = await rebuild();
      const details = { key: keyOf(segment, 'indexes'), store: this.#store.name };
      this.#options.logger.warn(details, 'rebuilt the corrupt offset index of a remote segment in memory');
      return index;
    });
  }

  /**
   * Evicts a corrupt index from the cache, along with the manifest that was used to locate it, and returns the error
   * that the caller should throw.
   */
  rejectIndex(segment: RemoteSegment, type: IndexType, fault: string): CorruptObject {
    this.#indexes.delete(`${segment.id}.${type}`);
    this.#manifests.delete(segment.id);
    return new CorruptObject(this.#store, keyOf(segment, 'indexes'), `its ${type} index ${fault}`);
  }

  /** Evicts the cached blocks that overlap a corrupt byte range, and returns the error that the caller should throw. */
  rejectLog(segment: RemoteSegment, { position, length }: ByteRange, fault: string): CorruptObject {
    for (let block = Math.floor(position / this.#blockBytes); block * this.#blockBytes < position + length; block++) {
      this.#blocks.delete(blockKey(segment, block));
    }
    this.#manifests.delete(segment.id);
    return new CorruptObject(this.#store, keyOf(segment, 'log'), fault);
  }

  /** Whether the store has the segment's manifest or its log. Bypasses the caches. */
  async has(segment: SegmentName): Promise<boolean> {
    for (const suffix of ['rsm-manifest', 'log'] as const) {
      try {
        await this.#store.read(keyOf(segment, suffix), { position: 0, length: 1 }, this.#closing.signal);
        return true;
      } catch (error) {
        if (!(error instanceof StoreError && error.kind === 'missing')) throw error;
      }
    }
    return false;
  }

  /** Lists a partition's complete segments. A manifest is the last object to be uploaded, and the first to be deleted. */
  async list(partition: TopicIdPartition): Promise<SegmentName[]> {
    const found: SegmentName[] = [];
    for await (const { key } of this.#store.list(folderOf(partition), this.#closing.signal)) {
      const [, offset, id] = /\/(\d{20})-([\w-]{22})\.rsm-manifest$/.exec(key) ?? [];
      if (id !== undefined) found.push({ ...partition, id, startOffset: Number(offset) });
    }
    return found;
  }

  /** Rebuilds a segment's `copyStarted` metadata from its manifest. */
  async describe(name: SegmentName): Promise<RemoteSegment> {
    const key = keyOf(name, 'rsm-manifest');
    const bytes = await this.#store.read(key, undefined, this.#closing.signal);
    const { indexes, compressed: _, ...described } = describeSegment(bytes, `${key} in ${this.#store.name}`);
    const txnIndexEmpty = !indexes.has('transaction');
    return { ...described, ...name, txnIndexEmpty, brokerId: -1, customMetadata: null, state: 'copyStarted' };
  }

  /** Deletes the segment's objects, if they exist, starting with the manifest. */
  async delete(segment: SegmentName, signal?: AbortSignal): Promise<void> {
    for (const suffix of [...SUFFIXES].reverse()) await this.#store.delete(keyOf(segment, suffix), signal);
  }

  async close(): Promise<void> {
    this.#closing.abort(new StoreError('failed', `${this.#store.name} was closed`));
    await this.#blocks.close();
    this.#store.close();
  }

  async #readBlock(segment: RemoteSegment, block: number, start: number, into: Buffer): Promise<void> {
    const key = blockKey(segment, block);
    const isCached = this.#blocks.has(key) && (await this.#blocks.read(key, start, into));
    this.stats[isCached ? 'hits' : 'misses']++;
    if (isCached) return;
    await this.#download(segment, block, async (bytes) => {
      // Prefer reading the block back from the disk cache, which happens on another thread. Copying it in memory would
      // block the event loop.
      if (!(await this.#blocks.read(key, start, into))) copyBytes(bytes, into, 0, start);
    });
  }

  #readAhead(segment: RemoteSegment, block: number, next: RemoteSegment | undefined): void {
    const blockCount = Math.ceil(segment.sizeBytes / this.#blockBytes);
    const after = (step: number): [RemoteSegment, number] | undefined => {
      if (block + step < blockCount) return [segment, block + step];
      const inNext = block + step - blockCount;
      return next !== undefined && inNext * this.#blockBytes < next.sizeBytes ? [next, inNext] : undefined;
    };
    const following = after(1);
    const distance = this.#runs.reached(blockKey(segment, block), following && blockKey(...following));
    for (let step = 1; step <= distance && this.#blocks.isUsable; step++) {
      const found = after(step);
      if (found === undefined || this.#downloads.freeSlots <= RESERVED_DOWNLOADS) return;
      const [owner, ahead] = found;
      if (this.#blocks.has(blockKey(owner, ahead))) continue;
      // Ignore read-ahead failures, because the download is retried when the reader reaches the block.
      this.#download(owner, ahead).catch(() => {});
      if (ahead === 0) this.index(owner, 'offset').catch(() => {});
    }
  }

  #download(segment: RemoteSegment, block: number, use = async (_bytes: Buffer) => {}): Promise<void> {
    const key = blockKey(segment, block);
    const download = async (): Promise<Buffer> => {
      const position = block * this.#blockBytes;
      const range = { position, length: Math.min(this.#blockBytes, segment.sizeBytes - position) };
      const bytes = await this.#withManifest(segment, async ({ compressed }) => {
        await this.#options.pace?.(range.length);
        const log = keyOf(segment, 'log');
        return compressed
          ? this.#readCompressed(log, range, compressed)
          : this.#readExactly(log, { ...range, memory: this.#options.buffers.take(range.length) });
      });
      if (!this.#blocks.has(key)) await this.#blocks.write(key, bytes);
      return bytes;
    };
    return this.#downloads.join(key, download, use);
  }

  async #readCompressed(key: string, range: ByteRange, chunks: NonNullable<Manifest['compressed']>): Promise<Buffer> {
    const { chunkBytes, positions } = chunks;
    const first = Math.floor(range.position / chunkBytes);
    const bounds = positions.slice(first, Math.ceil((range.position + range.length) / chunkBytes) + 1);
    const [position = 0] = bounds;
    const stored = await this.#readExactly(key, { position, length: (bounds.at(-1) ?? 0) - position });
    try {
      const parts = bounds.slice(1).map((end, at) => {
        return decompress('zstd', stored.subarray(bounds[at]! - position, end - position), { maxBytes: chunkBytes });
      });
      const bytes = Buffer.concat(parts).subarray(range.position - first * chunkBytes);
      if (bytes.length < range.length) throw new Error('its chunks are too short');
      return bytes.subarray(0, range.length);
    } catch (cause) {
      throw new StoreError('invalid', `${key} in ${this.#store.name} cannot be decompressed. Restore the object`, {
        cause,
      });
    }
  }

  async #readExactly(key: string, range: ByteRange): Promise<Buffer> {
    const bytes = await this.#store.read(key, range, this.#closing.signal);
    this.stats.downloadedBytes += bytes.length;
    if (bytes.length === range.length) return bytes;
    throw new StoreError(
      'invalid',
      `${key} in ${this.#store.name} is shorter than its metadata indicates. Restore the object`,
    );
  }

  /**
   * Calls `read` with the segment's manifest. If the object being read does not match the manifest, the manifest is
   * evicted from the cache, since either of them may be corrupt.
   */
  async #withManifest(segment: SegmentName, read: (manifest: Manifest) => Promise<Buffer>): Promise<Buffer> {
    try {
      return await read(await this.#manifest(segment));
    } catch (error) {
      if (error instanceof StoreError && error.kind === 'invalid') this.#manifests.delete(segment.id);
      throw error;
    }
  }

  #manifest(segment: SegmentName): Promise<Manifest> {
    return this.#manifests.get(segment.id, async () => {
      const key = keyOf(segment, 'rsm-manifest');
      return parseManifest(
        await this.#store.read(key, undefined, this.#closing.signal),
        `${key} in ${this.#store.name}`,
      );
    });
  }
}

function blockKey(segment: SegmentName, block: number): string {
  return `${segment.id}:${block}`;
}

const MAX_BLOCKS_AHEAD = 8;
/** A sequential reader stops being tracked once this many reads by other readers have happened since its last read. */
const IDLE_READS = 256;

interface Run {
  /** The keys of the block that is being read, and of the one after it. */
  block: string;
  following: string | undefined;
  /** The number of consecutive blocks that this reader read before the current one. */
  length: number;
  lastRead: number;
}

/** Detects sequential readers, and decides how far to read ahead for them. */
class Runs {
  readonly #cachedBlocks: number;
  #runs: Run[] = [];
  #reads = 0;

  constructor(cachedBlocks: number) {
    this.#cachedBlocks = cachedBlocks;
  }

  /**
   * Records a read, and returns how many blocks to prefetch. Nothing is prefetched while the reader is in its first
   * block.
   */
  reached(block: string, following: string | undefined): number {
    const lastRead = ++this.#reads;
    this.#runs = this.#runs.filter((each) => lastRead - each.lastRead <= IDLE_READS);
    let run = this.#runs.find((each) => each.block === block);
    if (run === undefined) {
      run = this.#runs.find((each) => each.following === block) ?? { block, following, length: -1, lastRead };
      if (++run.length === 0) this.#runs.push(run);
    }
    Object.assign(run, { block, following, lastRead });
    // Limit all read-ahead to half of the cache, so that blocks are not evicted before they are read.
    const share = Math.floor(this.#cachedBlocks / 2 / this.#runs.length);
    return Math.min(2 * run.length, MAX_BLOCKS_AHEAD, share);
  }
}
