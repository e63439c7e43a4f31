import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { tooLarge } from '../../common/records/unpacker.ts';
import { type Cluster, isTransientFailure, type TopicMetadata, TROUBLE_AFTER_MS } from '../cluster.ts';
import type { ConsumedMessage } from '../messages.ts';
import { type FetchedPartition, Fetcher, type FetchOptions, type OversizedRecord, type Position } from './fetch.ts';
import type { MessageReader, ReadLimits } from './message-reader.ts';
import { type Isolation, listOffsetsOnce, worstOf } from './offsets.ts';
import {
  offsetsAt,
  partitionsOf,
  refuseRecreated,
  resolveStart,
  type Start,
  type StartOptions,
  type TopicPosition,
} from './start.ts';

const MAX_WAIT_MS = 500;
const DEFAULT_MAX_BYTES = 8 * 1024 * 1024;
const MAX_PARTITION_BYTES = 1024 * 1024;
/** The retry backoff while a partition has no leader or its broker is unavailable. */
const BACKOFF_MS = 200;
/** The minimum interval at which a reader that fetches continuously looks up the topics that it follows. */
const REFRESH_MS = 1000;
/**
 * A fetch names its topic, and fails while the topic is deleted. So a topic can be re-created unnoticed only in a pause
 * between two fetches, which must be longer than this.
 */
const MIN_PAUSE_MS = 1;

export interface PartitionReaderOptions {
  readonly isolation?: Isolation;
  /**
   * Where to resume if the offset is unknown or out of range, like Kafka's `auto.offset.reset`. A re-created topic is
   * read from its beginning. `none`, the default, raises an error in both cases.
   */
  readonly offsetReset?: 'earliest' | 'latest' | 'none';
  /**
   * The maximum number of bytes of records that a poll fetches from each leader. At least one batch is always
   * returned. Default: 8 MiB.
   */
  readonly maxBytes?: number;
  /** How long a partition may be unreadable before a poll rejects. Default: no limit. */
  readonly retryTimeoutMs?: number;
  /** Default: the client's clock. */
  readonly clock?: Clock;
  /** Called when the reader starts over in a re-created topic. */
  readonly onRecreated?: (topic: string) => void;
  /** If set, records that are too large for an in-process client are skipped, and reported here. */
  readonly onOversized?: ((record: OversizedRecord) => void) | undefined;
}

interface FollowedTopic {
  topicId: string;
  /** Undefined if the whole topic is read. */
  readonly wanted: readonly number[] | undefined;
  /** The partitions that have been assigned, including any that were dropped. */
  known: Set<number>;
}

interface MovingPosition extends TopicPartition {
  /** The next offset to read, or −1 until the starting offset has been looked up according to `offsetReset`. */
  offset: number;
  /** The partition's end offset as of the last fetch. */
  endOffset?: number;
}

export type ReadBatch = Omit<FetchedPartition, 'error'>;

/**
 * The reader behind the CLI, HTTP, the embedded API and consumer groups (ADR 0020). It has a position in each partition,
 * which comes from `open` or `assign`. `poll` returns whole fetches and outlasts failures; `read` returns a page.
 */
export class PartitionReader implements MessageReader {
  leftOut = 0;
  readonly #cluster: Cluster;
  readonly #fetcher: Pick<Fetcher, 'fetch'>;
  readonly #options: PartitionReaderOptions;
  readonly #clock: Clock;
  readonly #isolation: Isolation;
  readonly #offsetReset: 'earliest' | 'latest' | 'none';
  readonly #followed = new Map<string, FollowedTopic>();
  #refreshedMs = 0;
  #fetchedMs = 0;
  /** Whether the last read found more messages than it returned. */
  #hasRest = false;
  /** When the current series of consecutive read failures began, and whether it has been reported. */
  #trouble: { readonly sinceMs: number; isReported: boolean } | undefined;
  readonly #positions = new Map<string, MovingPosition>();
  /** An error that occurred during a poll that also returned messages. The next poll throws it. */
  #failure: unknown;

  constructor(
    cluster: Cluster,
    options: PartitionReaderOptions = {},
    fetcher: Pick<Fetcher, 'fetch'> = new Fetcher(cluster),
  ) {
    this.#cluster = cluster;
    this.#fetcher = fetcher;
    this.#options = options;
    this.#clock = options.clock ?? cluster.ports.clock;
    this.#isolation = options.isolation ?? 'read_uncommitted';
    this.#offsetReset = options.offsetReset ?? 'none';
  }

  /** Starts to follow a topic at `start`, and returns that position. Rejects as `resolveStart` does. */
  async open(topic: string, start: Start, options: StartOptions = {}): Promise<TopicPosition> {
    const position = await resolveStart(this.#cluster, topic, start, { ...options, isolation: this.#isolation });
    this.follow(position, { isWhole: options.partitions === undefined });
    return position;
  }

  /**
   * Adds the partitions of a topic, and notices from then on if the topic is re-created.
   * @param isWhole whether to also read the partitions that are added later, from their beginning
   */
  follow({ topic, topicId, offsets }: TopicPosition, { isWhole = false } = {}): void {
    const partitions = [...offsets.keys()].sort((a, b) => a - b);
    this.#followed.set(topic, { topicId, wanted: isWhole ? undefined : partitions, known: new Set(partitions) });
    for (const partition of partitions) this.#add({ topic, partition, offset: offsets.get(partition)! });
    this.#refreshedMs = this.#clock.monotonic();
    this.#fetchedMs = this.#refreshedMs;
  }

  /** Looks up `start` in the partitions of a topic that are being read, without moving there. */
  offsetsAt(topic: string, start: Start): Promise<ReadonlyMap<number, number>> {
    return offsetsAt(this.#cluster, topic, [...this.offsets.keys()], start, this.#isolation);
  }

  #add(position: MovingPosition): void {
    this.#positions.set(partitionName(position), { ...position });
  }

  /**
   * Replaces the assignment. A partition with offset −1 starts at the `offsetReset` position, so `offsetReset` must not
   * be `none` in that case.
   * @param topicIds the topics that the offsets refer to, by name. The reader notices if one of these is re-created.
   */
  assign(partitions: readonly Position[], topicIds?: ReadonlyMap<string, string>): void {
    this.#positions.clear();
    this.#followed.clear();
    this.#failure = undefined;
    this.#trouble = undefined;
    for (const each of partitions) this.#add(each);
    for (const [topic, wanted] of byTopic(partitions)) {
      const topicId = topicIds?.get(topic);
      if (topicId !== undefined) this.#followed.set(topic, { topicId, wanted, known: new Set(wanted) });
    }
  }

  /** The IDs of the topics that the positions refer to, as far as they are known. */
  get topicIds(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#followed, ([topic, { topicId }]) => [topic, topicId]));
  }

  /** Assigns one partition, for a single read that need not look up the topic. */
  async assignAt({ topic, partition }: TopicPartition, start: Start): Promise<void> {
    const offsets = await offsetsAt(this.#cluster, topic, [partition], start, this.#isolation);
    this.assign([{ topic, partition, offset: offsets.get(partition)! }]);
  }

  /**
   * Makes one attempt to resolve unknown positions using `offsetReset`. Resolves with an error if some remain unknown;
   * later polls retry them.
   */
  async locate(): Promise<unknown> {
    const unknown = [...this.#positions.values()].filter(({ offset }) => offset < 0);
    if (unknown.length === 0 || this.#offsetReset === 'none') return undefined;
    const timestamp = this.#offsetReset === 'earliest' ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
    try {
      const { found, failure } = await listOffsetsOnce(this.#cluster, unknown, timestamp, this.#isolation);
      for (const position of unknown) position.offset = found.get(partitionName(position)) ?? -1;
      return failure;
    } catch (failure) {
      return failure;
    }
  }

  /** The next offset of each partition; −1 if not known yet. */
  positions(): readonly Position[] {
    return Array.from(this.#positions.values(), ({ topic, partition, offset }) => ({ topic, partition, offset }));
  }

  get offsets(): ReadonlyMap<number, number> {
    const offsets = new Map<number, number>();
    for (const { partition, offset } of this.#positions.values()) offsets.set(partition, offset);
    return offsets;
  }

  /** Sets the position of a partition to `offset`, if it is assigned. In-flight responses for it are discarded. */
  seek(partition: TopicPartition, offset: number): void {
    const name = partitionName(partition);
    const position = this.#positions.get(name);
    if (position !== undefined) this.#positions.set(name, { ...position, offset });
  }

  drop(partition: TopicPartition): void {
    this.#positions.delete(partitionName(partition));
  }

  /**
   * Fetches from all leaders concurrently. Resolves within about 500 ms, possibly with no messages. Rejects on a fatal
   * error, or on a transient error that lasts longer than `retryTimeoutMs`. If a poll gets both messages and an error,
   * it returns the messages and the next poll throws the error.
   */
  async poll(): Promise<ReadBatch[]> {
    const earlier = this.#failure;
    this.#failure = undefined;
    if (earlier !== undefined) throw earlier;
    const { maxBytes = DEFAULT_MAX_BYTES, retryTimeoutMs = Number.POSITIVE_INFINITY } = this.#options;
    const limits = { maxBytes, maxPartitionBytes: MAX_PARTITION_BYTES, maxWaitMs: MAX_WAIT_MS };
    const { batches, failure } = await this.#fetch(limits);
    if (failure === undefined) {
      this.#trouble = undefined;
      return batches;
    }
    const { clock, onTrouble } = this.#cluster.ports;
    this.#trouble ??= { sinceMs: clock.monotonic(), isReported: false };
    const lastsMs = clock.monotonic() - this.#trouble.sinceMs;
    if (!isTransientFailure(failure) || lastsMs >= retryTimeoutMs) {
      if (batches.length === 0) throw failure;
      this.#failure = failure;
      return batches;
    }
    if (!this.#trouble.isReported && lastsMs >= TROUBLE_AFTER_MS) {
      this.#trouble.isReported = true;
      onTrouble?.(failure);
    }
    const isIdle = batches.every(({ messages }) => messages.length === 0);
    if (isIdle) await sleep(clock, BACKOFF_MS);
    return batches;
  }

  /**
   * Reads messages from all partitions, interleaved round-robin and in order within each partition. Returns no messages
   * on timeout. Rejects with the abort reason, or with an error of any partition once the client has stopped retrying.
   */
  async read({ rotation, isOver, ...limits }: Partial<ReadLimits>): Promise<ConsumedMessage[]> {
    const { maxMessages = Number.POSITIVE_INFINITY, maxWaitMs = 0 } = limits;
    const deadlineMs = this.#clock.monotonic() + maxWaitMs;
    // Fetch one message more than needed, to find out whether any messages remain.
    const wanted = maxMessages + 1;
    // A smaller fetch than `maxBytes` often fills the page, unless a filter may reject all of its messages.
    const pageMessages = limits.maxBytes !== undefined && limits.wants === undefined ? wanted : undefined;

    for (;;) {
      const batches = await this.#cluster.retrying(async () => {
        const leftMs = Math.max(0, Math.ceil(deadlineMs - this.#clock.monotonic()));
        const request = { ...limits, maxMessages: wanted, pageMessages, maxWaitMs: leftMs };
        const { batches, failure } = await this.#fetch(request, rotation);
        if (failure === undefined) return batches;
        for (const batch of batches) this.seek(batch, batch.fetchOffset);
        throw failure;
      });

      const { taken, rest } = interleave(batches, maxMessages);
      this.#hasRest = false;
      this.unread(rest);

      let hasMoved = false;
      let hasSkipped = false;
      for (const { leftOut, oversized, fetchOffset, nextOffset } of batches) {
        this.leftOut += leftOut;
        hasMoved ||= nextOffset !== fetchOffset;
        hasSkipped ||= oversized !== undefined;
        if (oversized !== undefined) this.#options.onOversized?.(oversized);
      }

      // A fetch can advance without a message, as over transaction markers, or end early (`samsa.fetch.max.wait.ms`).
      const mustStop = hasMoved ? hasSkipped || isOver?.() : this.#clock.monotonic() >= deadlineMs;
      if (taken.length > 0 || mustStop) return taken;
    }
  }

  unread(messages: readonly ConsumedMessage[]): void {
    this.#hasRest ||= messages.length > 0;
    for (const message of messages) {
      const position = this.#positions.get(partitionName(message));
      if (position !== undefined) position.offset = Math.min(position.offset, message.offset);
    }
  }

  /** Whether the last read has reached the end of every partition. */
  get isAtEnd(): boolean {
    return [...this.#positions.values()].every(({ offset, endOffset = 0 }) => offset >= endOffset);
  }

  async hasMore(): Promise<boolean> {
    if (this.#hasRest || this.isAtEnd) return this.#hasRest;
    // The remaining offsets may contain only transaction markers, so the only way to tell whether a message is left is
    // to try to read one.
    const next = await this.read({ maxMessages: 1, maxBytes: 1 }).catch(tooLarge);
    if (next instanceof KafkaError) return true;
    this.unread(next);
    return next.length > 0 || (this.#options.onOversized !== undefined && !this.isAtEnd);
  }

  /**
   * Fetches once, and advances the positions. If any partitions could not be read, `failure` is one of their errors; a
   * non-retriable error takes precedence.
   */
  async #fetch(limits: Omit<FetchOptions, 'partitions'>, rotation = 0) {
    const positions = [...this.#positions.values()];
    const batches: ReadBatch[] = [];
    const failures: unknown[] = [await this.locate()].filter((failure) => failure !== undefined);
    const known = positions.filter(({ offset }) => offset >= 0 || this.#offsetReset === 'none');
    if (known.length === 0) return { batches, failure: failures[0] };

    try {
      const fetched = await this.#fetchFollowed({
        ...limits,
        partitions: rotated(known, rotation).map(({ topic, partition, offset }) => ({ topic, partition, offset })),
        isolation: this.#isolation,
        skipsOversized: this.#options.onOversized !== undefined,
      });

      const asked = new Set(known);
      for (const { error, ...batch } of fetched) {
        const name = partitionName(batch);
        const position = this.#positions.get(name);
        // Discard the result if the partition was unassigned, or its position was changed, while the fetch was in
        // flight.
        if (position === undefined || !asked.has(position)) continue;
        if (error === null) {
          position.offset = batch.nextOffset;
          position.endOffset = batch.endOffset;
          batches.push(batch);
        } else if (error.error !== 'OFFSET_OUT_OF_RANGE') failures.push(error);
        else if (this.#offsetReset !== 'none') position.offset = -1;
        else {
          const why = `${name} has no offset ${position.offset}; start from earliest or latest`;
          failures.push(new KafkaError(error.error, why));
        }
      }
    } catch (failure) {
      failures.push(failure);
    }

    return { batches, failure: worstOf(failures) };
  }

  /** Looks up the followed topics after the fetch, so that no record of a re-created topic is returned before that. */
  async #fetchFollowed(options: FetchOptions): Promise<FetchedPartition[]> {
    if (this.#followed.size === 0) return this.#fetcher.fetch(options);

    const hasPaused = this.#clock.monotonic() - this.#fetchedMs > MIN_PAUSE_MS;
    const fetched = await this.#fetcher.fetch(options);
    const failed = fetched.filter(({ error }) => error !== null).length;
    const { topicIdOf } = this.#cluster.ports;
    const mayBeRecreated =
      topicIdOf === undefined
        ? hasPaused
        : [...this.#followed].some(([topic, { topicId }]) => topicIdOf(topic) !== topicId);
    if (mayBeRecreated || failed > 0) this.#refreshedMs = Number.NEGATIVE_INFINITY;

    if (failed < fetched.length && this.#clock.monotonic() - this.#refreshedMs >= REFRESH_MS) {
      const { topics } = await this.#cluster.metadata([...this.#followed.keys()]);
      // The next fetch reports a topic's error.
      for (const topic of topics) if (topic.errorCode === ErrorCode.NONE) await this.#keepUpWith(topic);
      this.#refreshedMs = this.#clock.monotonic();
    }
    this.#fetchedMs = this.#clock.monotonic();
    return fetched;
  }

  async #keepUpWith(metadata: TopicMetadata): Promise<void> {
    const topic = metadata.name!;
    const followed = this.#followed.get(topic);
    if (followed === undefined) return;
    const wanted = followed.wanted ?? partitionsOf(metadata);

    if (metadata.topicId !== followed.topicId) {
      if (this.#offsetReset === 'none') refuseRecreated(metadata, followed.topicId);
      for (const partition of followed.known) this.drop({ topic, partition });
      for (const partition of wanted) this.#add({ topic, partition, offset: 0 });
      followed.topicId = metadata.topicId;
      followed.known = new Set(wanted);
      this.#options.onRecreated?.(topic);
    }

    const added = wanted.filter((each) => !followed.known.has(each)).map((partition) => ({ topic, partition }));
    if (added.length === 0) return;
    // A new partition is in the metadata before its leader serves it. It is then added by a later lookup.
    const { found } = await listOffsetsOnce(this.#cluster, added, EARLIEST_TIMESTAMP);
    for (const place of added) {
      const offset = found.get(partitionName(place));
      if (offset === undefined) continue;
      followed.known.add(place.partition);
      this.#add({ ...place, offset, endOffset: Number.POSITIVE_INFINITY });
    }
  }
}

function rotated<T>(items: readonly T[], by: number): T[] {
  const at = by % items.length;
  return [...items.slice(at), ...items.slice(0, at)];
}

/** Takes up to `max` messages from the batches, round-robin. `rest` has the first message that is left of each batch. */
function interleave(batches: readonly ReadBatch[], max: number) {
  const taken: ConsumedMessage[] = [];
  const rest: ConsumedMessage[] = [];
  let lists = batches.map(({ messages }) => messages).filter((list) => list.length > 0);
  for (let place = 0; lists.length > 0; place++) {
    const longer: typeof lists = [];
    for (const list of lists) {
      const isTaken = taken.length < max;
      (isTaken ? taken : rest).push(list[place]!);
      if (isTaken && list.length > place + 1) longer.push(list);
    }
    lists = longer;
  }
  return { taken, rest };
}
