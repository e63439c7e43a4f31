import { EARLIEST_TIMESTAMP, IsolationLevel, LATEST_TIMESTAMP } from '../../../../protocol/constants.ts';
import { ErrorCode } from '../../../../protocol/errors.ts';
import { batches } from '../../../../protocol/records/batch.ts';
import type { FETCH } from '../../../../protocol/schema/01-fetch.ts';
import type { LIST_OFFSETS } from '../../../../protocol/schema/02-list-offsets.ts';
import { partitionKey } from '../../../../protocol/topic-partition.ts';
import type { MessagePart } from '../../../../protocol/wire/message-part.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ExchangeOf } from '../../dispatch/observation.ts';
import type { TopicImage } from '../../metadata/image/image.ts';
import { type FetchHistory, type OffsetReset, RECENT_MS, type TopicReader } from '../evidence.ts';
import { type DiagnosticsPorts, topicOf } from '../ports.ts';
import type { Link } from './clients.ts';
import { recent } from './recent.ts';

const MAX_READS = 20_000;
/** No client can take more than this share of `MAX_READS`. */
const MAX_READS_PER_CLIENT = 2000;
/** Reads are kept after their connection closes, to detect a consumer that keeps restarting. */
const MAX_CLOSED = 200;
const CLOSED_MS = 10 * 60_000;
/** Entries of `FetchHistory.offers` are merged within this interval, so that a full list covers the longest wait of any detector. */
const OFFER_SPACING_MS = 15_000;
const MAX_OFFERS = 8;
const MAX_LATER_RESETS = 3;

/** The reads of one connection, keyed by topic ID and partition. */
type Reads = Map<string, Map<number, FetchHistory>>;

/** Follows what each connection fetches. This runs for every Fetch, so it allocates only when something changes. */
export class ReadCollector {
  readonly #ports: Pick<DiagnosticsPorts, 'image' | 'replicas'>;
  readonly #open = new Map<Link, Reads>();
  /** Oldest first. */
  readonly #closed = new Set<Reads>();
  #count = 0;
  #counts = new WeakMap<FetchHistory['client'], number>();
  /** The last two offsets that each client was given for the earliest or the latest, by client and partition. */
  readonly #listed = recent<string, readonly OffsetReset[]>(MAX_READS);

  constructor(ports: Pick<DiagnosticsPorts, 'image' | 'replicas'>) {
    this.#ports = ports;
  }

  /** Returns whether the response has an error. */
  fetched({ request, response }: ExchangeOf<typeof FETCH>, link: Link, nowMs: number): boolean {
    if (response === null) return false;
    let hasError = Boolean(response.errorCode);
    if (link.isClosed) return hasError;

    link.fetchedMs = nowMs;
    const image = this.#ports.image();
    const isReadCommitted = request.isolationLevel === IsolationLevel.READ_COMMITTED;

    for (const wanted of request.topics) {
      const topic = topicOf(image, wanted.topic, wanted.topicId);
      if (topic === undefined) continue;
      const reads = this.#open.get(link)?.get(topic.id);
      for (const { partition, fetchOffset } of wanted.partitions) {
        const read = reads?.get(partition) ?? this.#begin(link, topic, partition, fetchOffset, nowMs);
        if (read === undefined) continue;
        if (fetchOffset !== read.offset && hasJumped(read, fetchOffset)) {
          this.#jumped(read, link, topic, partition, fetchOffset, nowMs);
        }
        read.offset = fetchOffset;
        if (fetchOffset > read.furthestOffset) read.furthestOffset = fetchOffset;
        read.isReadCommitted = isReadCommitted;
      }
    }

    for (const { topic: name, topicId, partitions = [] } of response.responses ?? []) {
      const topic = topicOf(image, name, topicId);
      const reads = topic === undefined ? undefined : this.#open.get(link)?.get(topic.id);
      for (const { partitionIndex = 0, errorCode, records, highWatermark, lastStableOffset } of partitions) {
        if (errorCode) hasError = true;
        else if (!records?.length) continue;

        const read = reads?.get(partitionIndex);
        if (read === undefined) continue;

        // Include unidentified clients, because in a cluster only some brokers see the requests that reveal kafkajs.
        const mayBeKafkajs = (read.client.library ?? 'kafkajs') === 'kafkajs';
        if (records && mayBeKafkajs) read.compressed ??= firstCompressed(records);

        if (!errorCode) {
          const endOffset = isReadCommitted ? lastStableOffset : highWatermark;
          delivered(read, endOffset ?? 0, nowMs);
        } else if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
          this.#outOfRange(read, topic!, partitionIndex, nowMs);
        }
      }
    }

    return hasError;
  }

  #begin(link: Link, topic: TopicImage, partition: number, offset: number, nowMs: number): FetchHistory | undefined {
    const { client } = link;
    const ofClient = this.#counts.get(client.sender) ?? 0;
    if (ofClient >= MAX_READS_PER_CLIENT) return undefined;

    const log = this.#ports.replicas.find(topic.name, partition)?.log;
    while (this.#count >= MAX_READS && this.#closed.size > 0) this.#dropOldest();
    if (log === undefined || this.#count >= MAX_READS) return undefined;

    const listed = this.#listedAs(link, topic, partition, offset);
    const reset = listed ?? (offset === log.logStartOffset ? { offset, isLatest: false, atMs: nowMs } : undefined);
    const read: FetchHistory = {
      client: client.sender,
      firstOffset: offset,
      firstMs: nowMs,
      skipped: listed?.isLatest ? Math.max(0, offset - log.logStartOffset) : 0,
      offset,
      furthestOffset: offset,
      isReadCommitted: false,
      deliveredOffset: -1,
      firstDeliveryMs: null,
      fetchedMs: nowMs,
      offers: [],
      rewind: null,
      outOfRange: null,
      resets: reset === undefined ? [] : [reset],
      compressed: null,
      closedMs: null,
    };

    const reads = getOrInsert(this.#open, link, () => new Map());
    getOrInsert(reads, topic.id, () => new Map()).set(partition, read);
    this.#count++;
    this.#counts.set(client.sender, ofClient + 1);
    client.uses(client.consumes, topic.name);
    return read;
  }

  #listedAs(link: Link, topic: TopicImage, partition: number, offset: number): OffsetReset | undefined {
    return this.#listed.get(listedKey(link, topic, partition))?.findLast((each) => each.offset === offset);
  }

  #jumped(read: FetchHistory, link: Link, topic: TopicImage, partition: number, offset: number, nowMs: number): void {
    const listed = this.#listedAs(link, topic, partition, offset);
    const reset = isRefused(read) ? { offset, isLatest: listed?.isLatest ?? false, atMs: nowMs } : listed;
    if (reset === undefined) return;
    const all = [...read.resets, reset];
    read.resets = all.length > 1 + MAX_LATER_RESETS ? all.toSpliced(1, 1) : all;
  }

  #outOfRange(read: FetchHistory, topic: TopicImage, partition: number, atMs: number): void {
    const logStartOffset = this.#ports.replicas.find(topic.name, partition)?.log.logStartOffset ?? 0;
    if (read.offset >= logStartOffset) return;
    // A consumer that seeks back to deleted records has not missed them.
    const wasReading =
      read.firstDeliveryMs !== null && read.offset > read.deliveredOffset && read.offset === read.furthestOffset;
    read.outOfRange = { offset: read.offset, logStartOffset, wasReading, atMs };
  }

  listedOffsets({ request, response }: ExchangeOf<typeof LIST_OFFSETS>, link: Link, atMs: number): void {
    for (const [at, { name, partitions = [] }] of (response?.topics ?? []).entries()) {
      const topic = topicOf(this.#ports.image(), name);
      const wanted = request.topics[at];
      if (topic === undefined || wanted === undefined || wanted.name !== name) continue;

      for (const [index, { partitionIndex = 0, offset = -1 }] of partitions.entries()) {
        const asked = wanted.partitions[index];
        if (asked === undefined || asked.partitionIndex !== partitionIndex) continue;

        const isLatest = Number(asked.timestamp) === LATEST_TIMESTAMP;
        if (offset < 0 || (!isLatest && Number(asked.timestamp) !== EARLIEST_TIMESTAMP)) continue;
        const key = listedKey(link, topic, partitionIndex);
        this.#listed.set(key, [...(this.#listed.get(key)?.slice(-1) ?? []), { offset, isLatest, atMs }]);
      }
    }
  }

  closed(link: Link, nowMs: number): void {
    const reads = this.#open.get(link);
    if (reads === undefined) return;
    this.#open.delete(link);

    const { sender } = link.client;
    for (const read of each(reads)) {
      read.closedMs = nowMs;
      read.fetchedMs = link.fetchedMs;
    }
    this.#counts.set(sender, (this.#counts.get(sender) ?? 0) - sizeOf(reads));

    this.#closed.add(reads);
    if (this.#closed.size > MAX_CLOSED) this.#dropOldest();
  }

  #dropOldest(): void {
    const [oldest] = this.#closed;
    this.#closed.delete(oldest!);
    this.#count -= sizeOf(oldest!);
  }

  /** The reads of open and recently closed connections, by `partitionKey`. */
  byPartition(nowMs: number): Map<string, FetchHistory[]> {
    for (const [link, reads] of this.#open) {
      for (const read of each(reads)) read.fetchedMs = link.fetchedMs;
    }

    const found = new Map<string, FetchHistory[]>();
    for (const reads of [...this.#closed, ...this.#open.values()]) {
      for (const [topicId, partitions] of reads) {
        for (const [partition, read] of partitions) {
          if (read.closedMs !== null && nowMs - read.closedMs > CLOSED_MS) continue;
          getOrInsert(found, partitionKey({ topicId, partition }), () => []).push(read);
        }
      }
    }
    return found;
  }

  /** The connected clients that began a partition at its end, and have received nothing from it. */
  tailing(): TopicReader[] {
    return [...this.#open].flatMap(([{ client }, reads]) =>
      [...reads].flatMap(([topicId, partitions]) => {
        const topic = this.#ports.image().topicsById.get(topicId)?.name;
        const isWaiting = [...partitions.values()].some((read) => read.skipped > 0 && read.firstDeliveryMs === null);
        return topic !== undefined && isWaiting ? [{ client: client.sender, topic }] : [];
      }),
    );
  }

  reset(): void {
    this.#open.clear();
    this.#closed.clear();
    this.#listed.clear();
    this.#count = 0;
    this.#counts = new WeakMap();
  }
}

/** Whether a fetch cannot be the continuation of the previous one, which may have returned anything up to the end. */
function hasJumped(read: FetchHistory, offset: number): boolean {
  const mayHaveReachedIt = read.deliveredOffset === read.offset && offset <= read.offers.at(-1)!.endOffset;
  return offset < read.offset || !mayHaveReachedIt || isRefused(read);
}

/** Whether the previous fetch was below the log start offset. */
function isRefused({ outOfRange, offset }: FetchHistory): boolean {
  return outOfRange?.offset === offset;
}

function delivered(read: FetchHistory, endOffset: number, atMs: number): void {
  if (read.offset <= read.deliveredOffset) recordRewind(read, atMs);
  recordOffer(read, endOffset, atMs);
  read.deliveredOffset = read.offset;
  read.firstDeliveryMs ??= atMs;
}

function recordRewind(read: FetchHistory, atMs: number): void {
  const { offset, rewind } = read;
  const isRepeat = rewind !== null && rewind.offset === offset && atMs - rewind.atMs < RECENT_MS;
  const count = isRepeat ? rewind.count + 1 : 1;
  const intervalMs = isRepeat ? atMs - rewind.atMs : 0;
  read.rewind = { offset, count, atMs, intervalMs };
}

function recordOffer({ offers }: FetchHistory, endOffset: number, atMs: number): void {
  const last = offers.at(-1);
  const hasAdvanced = last === undefined || endOffset > last.endOffset;
  if (!hasAdvanced) return;

  const shouldMerge = offers.length > 1 && atMs - offers.at(-2)!.atMs < OFFER_SPACING_MS;
  if (shouldMerge) {
    last!.endOffset = endOffset;
    last!.atMs = atMs;
  } else {
    offers.push({ endOffset, atMs });
    if (offers.length > MAX_OFFERS) offers.shift();
  }
}

function firstCompressed(records: Buffer | readonly MessagePart[]): FetchHistory['compressed'] {
  try {
    for (const part of [records].flat()) {
      if (!Buffer.isBuffer(part)) continue;
      for (const { compression: codec, baseOffset: offset } of batches(part)) {
        if (codec !== 'none' && codec !== 'gzip') return { codec, offset };
      }
    }
  } catch {
    // Ignore a corrupt batch here; the background check of the logs reports it.
  }
  return null;
}

/** Keyed by client rather than connection, because kafkajs fetches on a connection of its own. */
function listedKey({ client }: Link, { id: topicId }: TopicImage, partition: number): string {
  return `${client.key}${partitionKey({ topicId, partition })}`;
}

function* each(reads: Reads): Generator<FetchHistory> {
  for (const partitions of reads.values()) yield* partitions.values();
}

function sizeOf(reads: Reads): number {
  return [...reads.values()].reduce((sum, { size }) => sum + size, 0);
}
