import { EARLIEST_LOCAL_TIMESTAMP, IsolationLevel } from '../../../protocol/constants.ts';
import { ErrorCode, type KafkaError } from '../../../protocol/errors.ts';
import { type BatchView, batches } from '../../../protocol/records/batch.ts';
import { CorruptBatchError, verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { tooLarge, Unpacker } from '../../common/records/unpacker.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { requestError, throwIfFailed } from '../errors.ts';
import { abortedFilter, type ConsumedMessage, readRecords } from '../messages.ts';
import { firstFetchBytes, neededFetchBytes, type PartitionSample } from './fetch-size.ts';
import { groupByLeader, type Isolation, listOffsetsOnce } from './offsets.ts';

/**
 * The client uses Fetch version 10, because later versions may also be served by followers (KIP-392). A former leader
 * that has fallen behind could then report valid offsets as out of range.
 */
export const FETCH_VERSION = 10;
/**
 * The default fetch size. It is smaller than the Java consumer's 50 MiB because this client deserializes all fetched
 * records at once.
 */
const DEFAULT_MAX_BYTES = 1024 * 1024;
/**
 * The memory budget for one read, as a multiple of `maxBytes`. It is large enough that only compressed or very small
 * records can exhaust it.
 */
const BUDGET_FACTOR = 4;
const MIN_BUDGET_BYTES = 1024 * 1024;
/** The maximum wait time of each fetch request when the partitions being read are spread across several leaders. */
const SHARED_WAIT_MS = 500;
/** A fetch's request timeout is its maximum wait time plus this margin. */
const GRACE_MS = 5000;
const NO_RECORDS = Buffer.alloc(0);

/** A partition's part of a Fetch response. */
interface PartitionResult extends PartitionSample {
  readonly name: string;
  readonly position: Position;
  readonly highWatermark: number;
}

export interface Position extends TopicPartition {
  readonly offset: number;
}

export interface FetchOptions {
  readonly partitions: readonly Position[];
  /** Maximum bytes to fetch per leader, before decompression. At least one batch is returned. Default: 1 MiB. */
  readonly maxBytes?: number;
  /** The maximum number of bytes to fetch per partition. Default: `maxBytes`. */
  readonly maxPartitionBytes?: number;
  readonly maxMessages?: number;
  /** If set, less than `maxBytes` is fetched as long as a leader's partitions together have this many messages. */
  readonly pageMessages?: number | undefined;
  /** About how many records and headers to decode per leader. Default: as many as fit the memory budget. */
  readonly maxObjects?: number;
  /**
   * How long the broker may wait for `minBytes` of data to accumulate. Defaults to 0, in which case it responds
   * immediately with whatever is available.
   */
  readonly maxWaitMs?: number;
  readonly minBytes?: number;
  readonly isolation?: Isolation;
  readonly signal?: AbortSignal | undefined;
  /**
   * A filter that decides whether the messages in the given uncompressed batches are returned. Messages that it rejects
   * are counted but not returned.
   */
  readonly wants?: ((batches: Buffer) => Promise<boolean>) | undefined;
  /** Replaces the size limit for a record that a broker's own client has. */
  readonly maxRecordBytes?: number | undefined;
  /** Whether to skip a record that is too large for an in-process client, instead of failing with MESSAGE_TOO_LARGE. */
  readonly skipsOversized?: boolean;
  /** Whether to return the verified batches as they are stored, instead of their messages. */
  readonly asStored?: boolean;
}

/** A record that `skipsOversized` has skipped. */
export interface OversizedRecord {
  readonly partition: number;
  readonly offset: number;
  /** Names the limit that the record exceeds. */
  readonly detail: string;
}

type FetchWait = Pick<FetchOptions, 'maxWaitMs' | 'signal'>;

/**
 * The messages fetched from one partition, in offset order. There may be no messages if only the partition's end offset
 * or the fetch position has advanced.
 */
export interface FetchedPartition extends TopicPartition {
  readonly error: KafkaError | null;
  readonly messages: readonly ConsumedMessage[];
  /** Only with `asStored`, and absent if nothing was fetched. */
  readonly batches?: readonly BatchView[];
  /** The number of messages skipped by `FetchOptions.wants`. */
  readonly leftOut: number;
  /** Set if whole batches were skipped: the base offset of the first one, which can be below `fetchOffset`. */
  readonly skippedFrom?: number;
  readonly oversized?: OversizedRecord;
  /** The total size of the batches. */
  readonly bytes: number;
  readonly fetchOffset: number;
  readonly nextOffset: number;
  /** The high watermark or last stable offset, depending on the isolation level. */
  readonly endOffset: number;
  readonly highWatermark: number;
}

/** Reads partitions from their leaders. */
export class Fetcher {
  readonly #cluster: Cluster;
  /** In-flight long-poll fetches, keyed by leader and positions. */
  readonly #waiting = new Map<string, Promise<FetchedPartition[]>>();
  /**
   * For each leader, the first partition that the previous read skipped because its memory budget ran out. The next
   * read starts with that partition.
   */
  readonly #passedOver = new Map<number, string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Fetches the partitions and reports errors per partition. With multiple leaders, returns as soon as any of them has
   * messages, so other leaders' partitions may be missing. Rejects if no broker responds, or with the signal's reason
   * on abort.
   */
  async fetch(options: FetchOptions): Promise<FetchedPartition[]> {
    for (;;) {
      const fetched = await this.#fetchOnce(options);
      // Retry while remote storage is being read, because callers that do not wait treat an empty result as the end of
      // the log. The broker delays each response, so this is not a busy loop.
      if ((options.maxWaitMs ?? 0) > 0 || !isIdle(fetched) || !(await this.#awaitsStore(fetched))) return fetched;
    }
  }

  /** Whether a partition returned nothing only because its records are still being read from remote storage. */
  async #awaitsStore(fetched: readonly FetchedPartition[]): Promise<boolean> {
    const behind = fetched.filter(({ fetchOffset, endOffset }) => fetchOffset < endOffset);
    if (behind.length === 0) return false;
    const { found, failure } = await listOffsetsOnce(this.#cluster, behind, EARLIEST_LOCAL_TIMESTAMP);
    // The partition's leader has changed or is down. Retry, because the next fetch will report that error.
    if (isTransientFailure(failure)) return true;
    return behind.some((each) => each.fetchOffset < (found.get(partitionName(each)) ?? -1));
  }

  async #fetchOnce(options: FetchOptions): Promise<FetchedPartition[]> {
    const { byLeader, leaderless } = await groupByLeader(this.#cluster, options.partitions);
    const leaders = [...byLeader];
    if (leaders.length === 1 && leaderless.size === 0) {
      return fetchFrom(this.#cluster, leaders[0]![0], options, this.#passedOver);
    }

    const { maxWaitMs = 0, signal, ...wanted } = options;
    const requests = leaders.map(([leader, partitions]) => {
      const request = { ...wanted, partitions };
      const send = (more: FetchWait) => fetchFrom(this.#cluster, leader, { ...request, ...more }, this.#passedOver);
      return { key: textKey(JSON.stringify([leader, request])), send };
    });

    // Skip any leader for which a long poll is still pending. That leader has no new messages, and another request
    // would be queued behind the long poll.
    const free = requests.filter(({ key }) => !this.#waiting.has(key));
    const fetched = (await Promise.all(free.map(({ send }) => send({ signal })))).flat();
    for (const [position, error] of leaderless) fetched.push(withoutMessages(position, error));
    if (maxWaitMs === 0 || !isIdle(fetched)) return fetched;

    const responses = requests.map(async ({ key, send }) => {
      const waiting =
        this.#waiting.get(key) ??
        send({ maxWaitMs: Math.min(maxWaitMs, SHARED_WAIT_MS) }).finally(() => this.#waiting.delete(key));
      this.#waiting.set(key, waiting);
      const response = await waiting;
      if (isIdle(response)) throw new Error('no messages');
      return response;
    });
    const first = Promise.any(responses).catch(() => fetched);
    return signal === undefined ? first : unlessAborted(first, signal);
  }
}

function isIdle(fetched: readonly FetchedPartition[]): boolean {
  return fetched.every(({ error, fetchOffset, nextOffset }) => error === null && nextOffset === fetchOffset);
}

async function fetchFrom(
  cluster: Cluster,
  leader: number,
  options: FetchOptions,
  passedOver: Map<number, string>,
): Promise<FetchedPartition[]> {
  const { partitions: led, maxBytes = DEFAULT_MAX_BYTES, signal } = options;
  try {
    const responses = await fetchEnough(cluster, leader, options);
    const budgetBytes = Math.max(MIN_BUDGET_BYTES, BUDGET_FACTOR * maxBytes);
    const unpacker = new Unpacker(cluster.ports, budgetBytes, options.maxObjects);

    // Start at the partition where the previous fetch ran out of decompression budget, so that none is starved.
    const first = Math.max(
      0,
      responses.findIndex(({ name }) => name === passedOver.get(leader)),
    );
    passedOver.delete(leader);

    const fetched = new Array<FetchedPartition>(responses.length);
    for (let step = 0; step < responses.length; step++) {
      const at = (first + step) % responses.length;
      const each = responses[at]!;
      const { name, position } = each;
      if (unpacker.isSpent && !passedOver.has(leader)) passedOver.set(leader, name);

      try {
        if (each.errorCode === ErrorCode.CORRUPT_MESSAGE) {
          throw new CorruptBatchError(name, position.offset, 'the broker cannot read it');
        }
        throwIfFailed(each, `Fetch for ${name}`);
        const records = intactPrefix(each.records, position, maxBytes);
        fetched[at] = await withMessages(each, records, options, unpacker).catch((failure: unknown) => {
          if (options.skipsOversized !== true) throw failure;
          return withoutFirstRecord(each, records, tooLarge(failure));
        });
      } catch (failure) {
        const error = requestError(failure);
        if (error.error !== 'OFFSET_OUT_OF_RANGE') cluster.forgetLeader(position.topic, position.partition);
        fetched[at] = withoutMessages(position, error);
      }
    }
    return fetched;
  } catch (failure) {
    signal?.throwIfAborted();
    const error = requestError(failure);
    return led.map((position) => withoutMessages(position, error));
  }
}

/** Starts with a small fetch if the caller wants only a page, and repeats it with a larger size if it falls short. */
async function fetchEnough(cluster: Cluster, leader: number, options: FetchOptions): Promise<PartitionResult[]> {
  const { pageMessages = Number.POSITIVE_INFINITY, maxBytes = DEFAULT_MAX_BYTES } = options;
  let bytes = firstFetchBytes(pageMessages, maxBytes);
  let fetched = await sendFetch(cluster, leader, options, bytes);

  while (bytes < maxBytes && !fetched.isThrottled) {
    const neededBytes = neededFetchBytes(fetched.results, pageMessages, maxBytes);
    if (neededBytes === 0) break;

    bytes = Math.min(maxBytes, Math.max(2 * bytes, neededBytes));
    const larger = await sendFetch(cluster, leader, options, bytes);
    // A quota or a read from remote storage can leave the larger fetch empty. The reader must still advance.
    if (!larger.results.some(({ records }) => records.length > 0)) break;
    fetched = larger;
  }
  return fetched.results;
}

async function sendFetch(cluster: Cluster, leader: number, options: FetchOptions, maxBytes: number) {
  const { partitions: led, maxWaitMs = 0, minBytes = 1, signal } = options;
  const isCommitted = options.isolation === 'read_committed';
  const body = {
    maxWaitMs,
    minBytes,
    maxBytes,
    isolationLevel: isCommitted ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED,
    topics: led.map(({ topic, partition, offset }) => ({
      topic,
      partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: options.maxPartitionBytes ?? maxBytes }],
    })),
  };
  const sending = { maxVersion: FETCH_VERSION, timeoutMs: maxWaitMs + GRACE_MS, signal };
  const response = await cluster.toLeader(leader, led, FETCH, body, sending);
  throwIfFailed(response, 'Fetch');

  const positions = new Map(led.map((position) => [partitionName(position), position]));
  const results = response.responses.flatMap(({ topic, partitions }) =>
    partitions.map((each): PartitionResult => {
      const name = partitionName({ topic, partition: each.partitionIndex });
      return {
        name,
        position: positions.get(name)!,
        errorCode: each.errorCode,
        records: each.records ?? NO_RECORDS,
        abortedTransactions: isCommitted ? (each.abortedTransactions ?? []) : null,
        endOffset: isCommitted ? each.lastStableOffset : each.highWatermark,
        highWatermark: each.highWatermark,
      };
    }),
  );
  return { results, isThrottled: response.throttleTimeMs > 0 };
}

async function withMessages(
  { position, abortedTransactions, endOffset, highWatermark }: PartitionResult,
  stored: Buffer,
  {
    maxMessages = Number.POSITIVE_INFINITY,
    maxBytes = DEFAULT_MAX_BYTES,
    maxRecordBytes,
    wants,
    asStored,
  }: FetchOptions,
  unpacker: Unpacker,
): Promise<FetchedPartition> {
  const { topic, partition } = position;
  if (asStored === true) {
    const found = [...batches(stored)].filter(({ nextOffset }) => nextOffset > position.offset);
    return {
      ...withoutMessages(position, null),
      batches: found,
      nextOffset: found.at(-1)?.nextOffset ?? position.offset,
    };
  }

  // Batches that need no decompression are filtered as a whole, so that a large one is not fetched again for each excerpt.
  const skippedFrom = wants !== undefined && stored.length <= 2 * maxBytes ? uncompressedFrom(stored) : undefined;
  if (skippedFrom !== undefined && !(await wants?.(stored))) {
    const { nextOffset, leftOut } = passOver(stored, position.offset);
    return {
      ...withoutMessages(position, null),
      nextOffset,
      leftOut,
      skippedFrom,
      bytes: stored.length,
      endOffset,
      highWatermark,
    };
  }

  const wanted = { topic, fromOffset: position.offset, maxRecords: maxMessages, maxBytes, maxRecordBytes };
  const isAborted = abortedTransactions === null ? undefined : abortedFilter(abortedTransactions);
  const bytes = await unpacker.uncompressed(stored, wanted, isAborted);

  const isWanted = wants === undefined || (await wants(bytes));
  const { records, nextOffset, leftOut } = isWanted
    ? {
        ...(await unpacker.run(readRecords({ bytes, fetchOffset: position.offset, maxMessages, abortedTransactions }))),
        leftOut: 0,
      }
    : passOver(bytes, position.offset);

  return {
    topic,
    partition,
    error: null,
    fetchOffset: position.offset,
    nextOffset,
    leftOut,
    bytes: bytes.length,
    messages: records.map(({ offset, timestamp, key, value, headers }) => ({
      topic,
      partition,
      offset,
      timestamp,
      key,
      value,
      headers,
    })),
    endOffset,
    highWatermark,
  };
}

/** Only the first record of a fetch can fail as too large, because a fetch ends before any later one. */
function withoutFirstRecord(result: PartitionResult, stored: Buffer, { message }: KafkaError): FetchedPartition {
  const { position, endOffset, highWatermark } = result;
  const [first] = batches(stored);
  const offset = Math.max(position.offset, first!.baseOffset);
  const oversized = { partition: position.partition, offset, detail: message };
  return { ...withoutMessages(position, null), nextOffset: offset + 1, endOffset, highWatermark, oversized };
}

/** Returns the first base offset, if all batches are uncompressed and in message format v2. */
function uncompressedFrom(bytes: Buffer): number | undefined {
  const all = [...batches(bytes)];
  return all.every(({ magic, compression }) => magic >= 2 && compression === 'none') ? all[0]?.baseOffset : undefined;
}

/**
 * Returns the batches that come before the first corrupt one, so that the error is deferred to the next read. Throws if
 * the very first batch is corrupt. Also stops early if a hostile broker has sent far more than `maxBytes`.
 */
function intactPrefix(bytes: Buffer, position: Position, maxBytes: number): Buffer {
  let end = 0;
  try {
    for (const batch of verifiedBatches(bytes, partitionName(position), position.offset)) {
      end += batch.sizeInBytes;
      if (end > Math.max(maxBytes, DEFAULT_MAX_BYTES)) break;
    }
  } catch (error) {
    if (!(error instanceof CorruptBatchError) || end === 0) throw error;
  }
  return bytes.subarray(0, end);
}

/**
 * Skips the batches in `bytes` without returning their records. Returns the next offset to fetch and the number of
 * records skipped.
 */
function passOver(bytes: Buffer, fetchOffset: number) {
  let nextOffset = fetchOffset;
  let leftOut = 0;
  for (const batch of batches(bytes)) {
    nextOffset = Math.max(nextOffset, batch.nextOffset);
    if (!batch.isControl) leftOut += Math.min(batch.count, nextOffset - fetchOffset);
  }
  return { records: [], nextOffset, leftOut };
}

function withoutMessages({ topic, partition, offset }: Position, error: KafkaError | null): FetchedPartition {
  return {
    topic,
    partition,
    error,
    messages: [],
    leftOut: 0,
    bytes: 0,
    fetchOffset: offset,
    nextOffset: offset,
    endOffset: -1,
    highWatermark: -1,
  };
}
