import { FairPool } from '../../common/collections/fair-pool.ts';
import { fitted } from '../../common/collections/kept-copy.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { ABORTED_HEAP_BYTES, abortedCount } from '../log/fetch-data.ts';
import type { FetchData, ReadLimits } from '../log/log.ts';
import type { PendingRead } from '../log/remote-part.ts';
import { cutBatches } from '../log/segments/batch-walk.ts';
import { type FetchMemory, THIS_BROKER } from '../replication/fetch-memory.ts';

/** How long the result of a remote read is kept if no fetch collects it. */
const KEPT_MS = 10_000;
/**
 * The number of expired results whose keys are remembered, in order to recognize a fetch that requests the same records
 * again.
 */
const REMEMBERED_READS = 4096;

export interface RemoteReadsPorts {
  readonly clock: Clock;
  readonly config: () => BrokerConfig;
  readonly fetchMemory: FetchMemory;
}

/** A tiered partition from which records can be read. */
export interface ReadSource {
  /**
   * A key that identifies the partition's current contents. It is unique per partition, and changes whenever the log is
   * truncated.
   */
  readonly readKey: string;
  /** The first offset that is read from the local log instead of from remote storage. */
  readonly localStartOffset: number;
  read(from: number, limits: ReadLimits): Promise<FetchData>;
  /** Called when a read completes. */
  readEnded(): void;
}

interface Read extends PendingRead {
  /** The client whose fetch started the read. */
  readonly client: string;
  isRunning: boolean;
  /** Whether this is a read-ahead that no fetch has requested yet. */
  isAhead: boolean;
  /** The number of bytes of fetch memory that this read has reserved. */
  bytes: number;
  result?: FetchData;
  failure?: unknown;
  expiry?: Timer;
}

/**
 * Reads from remote storage on behalf of fetches. A read outlives the fetch that started it, and its result is kept for
 * the next fetch from that offset, so fetches need not block and slow reads still complete.
 */
export class RemoteReads {
  readonly #ports: RemoteReadsPorts;
  readonly #reads = new Map<string, Read>();
  /** The keys of recent reads whose results expired before any fetch collected them, oldest first. */
  readonly #expired = new Set<string>();
  readonly #memory = new FairPool(0);
  readonly #running = new FairPool(0);

  constructor(ports: RemoteReadsPorts) {
    this.#ports = ports;
  }

  get running(): number {
    return this.#running.used;
  }

  /** See `RemotePart.poll`. Throws if the read started by an earlier call has failed. */
  poll(source: ReadSource, from: number, limits: ReadLimits): FetchData | PendingRead {
    const key = keyOf(source, from, limits);
    const read = this.#reads.get(key);
    if (read === undefined) return this.#begin(source, from, limits);
    read.isAhead = false;
    if (read.isRunning) return read;
    if (read.result === undefined) {
      this.#drop(key);
      throw read.failure;
    }
    const data = cut(read.result, from, limits);
    // The response is full, so keep the records for the next fetch.
    if (data.sizeInBytes === 0 && read.result.sizeInBytes > 0) return data;
    this.#drop(key);
    if (data.sizeInBytes > 0) this.#readAhead(source, data.nextOffset, limits);
    return data;
  }

  /**
   * Discards all reads and releases their memory. Reads that are still in progress are aborted when the store is
   * closed.
   */
  close(): void {
    for (const key of [...this.#reads.keys()]) this.#drop(key);
  }

  /**
   * The memory limit for remote reads, which is half of the fetch memory. The other half is reserved for local reads.
   */
  get #limitBytes(): number {
    return this.#ports.config().samsaFetchMaxInFlightBytes / 2;
  }

  /** The size of the largest read that the client may start. */
  #availableBytes(client: string): number {
    this.#memory.capacity = this.#limitBytes;
    return Math.min(this.#memory.available(client), this.#ports.fetchMemory.available(client));
  }

  #begin(source: ReadSource, from: number, limits: ReadLimits): PendingRead {
    const { remoteLogReaderMaxPendingTasks, remoteFetchMaxWaitMs } = this.#ports.config();
    const { client = THIS_BROKER } = limits;
    const wantedBytes = Math.floor(Math.min(limits.maxBytes, this.#limitBytes / 4));
    for (const [key, read] of this.#reads) {
      if (this.#availableBytes(client) >= wantedBytes) break;
      // A client that already holds memory may evict only its own prefetched results, not those of other clients.
      const mayDrop = read.client === client || this.#memory.heldBy(client) === 0;
      if (read.isAhead && !read.isRunning && mayDrop) this.#drop(key);
    }
    // Always allow at least one read, so that fetches make progress.
    const hasMemory = this.#availableBytes(client) >= wantedBytes || this.#reads.size === 0;
    this.#running.capacity = remoteLogReaderMaxPendingTasks;
    if (!hasMemory || this.#running.available(client) === 0) {
      return { hasBegun: false, isRunning: false, isRepeated: false, maxWaitMs: remoteFetchMaxWaitMs };
    }
    return this.#run(source, from, { ...limits, maxBytes: Math.min(wantedBytes, this.#availableBytes(client)) }, false);
  }

  /** Prefetches the records that the consumer will request next. */
  #readAhead(source: ReadSource, from: number, limits: ReadLimits): void {
    if (from >= source.localStartOffset || this.#reads.has(keyOf(source, from, limits))) return;
    const hasMemory =
      this.#memory.used + limits.maxBytes <= this.#limitBytes / 2 &&
      this.#availableBytes(limits.client ?? THIS_BROKER) >= limits.maxBytes;
    const hasSlot = this.#running.used < this.#ports.config().remoteLogReaderMaxPendingTasks / 2;
    if (hasMemory && hasSlot) this.#run(source, from, limits, true);
  }

  #run(source: ReadSource, from: number, limits: ReadLimits, isAhead: boolean): Read {
    const key = keyOf(source, from, limits);
    const maxWaitMs = this.#ports.config().remoteFetchMaxWaitMs;
    const isRepeated = this.#expired.delete(key);
    const { client = THIS_BROKER } = limits;
    const read: Read = { client, hasBegun: true, isRunning: true, isRepeated, isAhead, maxWaitMs, bytes: 0 };
    this.#reads.set(key, read);
    this.#hold(read, limits.maxBytes);
    this.#running.take(client);
    const end = (outcome: Pick<Read, 'result' | 'failure'>): void => {
      this.#running.release(client);
      Object.assign(read, outcome, { isRunning: false });
      if (this.#reads.get(key) !== read) return;
      const { result } = read;
      this.#hold(read, result === undefined ? 0 : result.sizeInBytes + abortedCount(result) * ABORTED_HEAP_BYTES);
      if (read.isAhead && read.result === undefined) this.#drop(key);
      else read.expiry = this.#ports.clock.after(KEPT_MS, () => this.#expire(key, read));
      source.readEnded();
    };
    source.read(from, { ...limits, minOneMessage: true }).then(
      (result) => end({ result }),
      (failure) => end({ failure }),
    );
    return read;
  }

  #expire(key: string, { result }: Read): void {
    this.#drop(key);
    if (result === undefined) return;
    this.#expired.add(key);
    if (this.#expired.size > REMEMBERED_READS) this.#expired.delete(this.#expired.values().next().value!);
  }

  #hold(read: Read, bytes: number): void {
    this.#ports.fetchMemory.release(read.client, read.bytes);
    this.#ports.fetchMemory.take(read.client, bytes);
    this.#memory.take(read.client, bytes - read.bytes);
    read.bytes = bytes;
  }

  #drop(key: string): void {
    const read = this.#reads.get(key)!;
    read.expiry?.cancel();
    this.#hold(read, 0);
    this.#reads.delete(key);
  }
}

function keyOf({ readKey }: ReadSource, from: number, { isolation }: ReadLimits): string {
  return `${readKey} ${from} ${isolation}`;
}

/** Trims a read result to this fetch's size limit. */
function cut(data: FetchData, from: number, { maxBytes, minOneMessage }: ReadLimits): FetchData {
  const [bytes] = data.records;
  if (bytes === undefined || bytes.length <= maxBytes) return data;
  const { end, nextOffset } = cutBatches(bytes, from, data.nextOffset, maxBytes, minOneMessage);
  const head = { records: end === 0 ? [] : [fitted(bytes.subarray(0, end))], sizeInBytes: end, nextOffset };
  // The list stays in reading order: the entries that the head needs come first, and readers ignore the others.
  const abortedTransactions = data.abortedTransactions?.filter(
    ({ firstOffset }) => end > 0 && firstOffset < nextOffset,
  );
  return { ...head, abortedTransactions: abortedTransactions ?? null };
}
