import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { FetchOptions } from '../../../client/consume/fetch.ts';
import type { Isolation } from '../../../client/consume/offsets.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { ConsumedMessage } from '../../../client/messages.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { tooLarge } from '../../../common/records/unpacker.ts';
import { formatOffsets, parseOffsets } from './offset-vector.ts';

export interface TopicReaderOptions {
  readonly client: LocalClient;
  readonly clock: Clock;
  readonly topic: string;
  /** The next offset of each partition. */
  readonly offsets: ReadonlyMap<number, number>;
  readonly isolation?: Isolation | undefined;
  /** Whether to also read partitions that are added to the topic later. They are read from the beginning. */
  readonly followsPartitions?: boolean;
}

export interface ReadLimits {
  readonly maxMessages: number;
  /** The limit on the stored size of the records. At least one batch is always read. */
  readonly maxBytes: number;
  /** How long to wait for the first message. */
  readonly maxWaitMs: number;
  /** A counter that rotates the order of the partitions, so that the same partition is not always read first. */
  readonly rotation: number;
  readonly signal?: AbortSignal | undefined;
  /** A filter that lets the reader skip batches that are not of interest. See `FetchOptions.wants`. */
  readonly wants?: FetchOptions['wants'];
  /** Once this returns true, a read that has advanced stops fetching, even if `wants` has skipped every message. */
  readonly isOver?: () => boolean;
}

export interface MessageReader {
  /** The next offset to read in each partition. */
  readonly offsets: ReadonlyMap<number, number>;
  /** The number of messages filtered out by `ReadLimits.wants`. */
  readonly leftOut: number;
  read(limits: ReadLimits): Promise<ConsumedMessage[]>;
  /**
   * Moves the reader back so that `messages` will be read again. They must be the last messages that `read` returned.
   */
  unread(messages: readonly ConsumedMessage[]): void;
  /** Whether more messages are available to read right now. */
  hasMore(): Promise<boolean>;
}

/** How often to check for new partitions when reading all partitions of a topic. */
const PARTITIONS_CHECK_MS = 30_000;

/** Reads a topic from a given start offset in each partition. Used by `/consume`, server-sent events and WebSockets. */
export class TopicReader implements MessageReader {
  leftOut = 0;
  readonly topic: string;
  /** The next offset of each partition. */
  readonly offsets: Map<number, number>;
  readonly #options: TopicReaderOptions;
  /** The end offset of each partition as of the last read. */
  readonly #ends = new Map<number, number>();
  /** Whether the last read found more messages than it returned. */
  #hasRest = false;
  #checkedMs: number;

  constructor(options: TopicReaderOptions) {
    this.#options = options;
    this.topic = options.topic;
    this.#checkedMs = options.clock.monotonic();
    this.offsets = new Map([...options.offsets].sort(([a], [b]) => a - b));
  }

  /**
   * Opens a reader at `offset`, which is interpreted as in `startingOffsets`.
   * @param partition a comma-separated list of the partitions to read. If it is omitted, all partitions are read,
   * including any that are added later.
   */
  static async open(
    { client, clock }: Pick<TopicReaderOptions, 'client' | 'clock'>,
    topic: string,
    offset: string,
    { partition, isolation }: { readonly partition?: string | undefined; readonly isolation: Isolation },
  ): Promise<TopicReader> {
    const wanted = partition?.split(',').map(Number);
    const offsets = await startingOffsets(client, topic, offset, wanted, isolation);
    return new TopicReader({ client, clock, topic, offsets, isolation, followsPartitions: wanted === undefined });
  }

  async hasMore(): Promise<boolean> {
    if (this.#hasRest) return true;
    const isAtEnd = [...this.offsets].every(([partition, offset]) => offset >= (this.#ends.get(partition) ?? 0));
    if (isAtEnd) return false;
    // The remaining offsets may contain only transaction markers, so the only way to tell whether a message is left is
    // to try to read one.
    const next = await this.read({ maxMessages: 1, maxBytes: 1, maxWaitMs: 0, rotation: 0 }).catch(tooLarge);
    if (next instanceof KafkaError) return true;
    this.unread(next);
    return next.length > 0;
  }

  unread(messages: readonly ConsumedMessage[]): void {
    this.#hasRest ||= messages.length > 0;
    for (const { partition, offset } of messages.toReversed()) this.offsets.set(partition, offset);
  }

  /**
   * Reads messages from all partitions, interleaved round-robin and in order within each partition. Returns no messages
   * on timeout. Rejects with the first partition error or the abort reason.
   */
  async read(limits: ReadLimits): Promise<ConsumedMessage[]> {
    const { client, clock, topic, isolation } = this.#options;
    const deadlineMs = clock.monotonic() + limits.maxWaitMs;
    await this.#findNewPartitions();

    for (;;) {
      const order = rotated([...this.offsets], limits.rotation);

      const fetched = await client.fetch({
        partitions: order.map(([partition, offset]) => ({ topic, partition, offset })),
        maxBytes: limits.maxBytes,
        // Fetch one message more than needed, to find out whether any messages remain.
        maxMessages: limits.maxMessages + 1,
        // A filter may reject all the messages that a small fetch has.
        pageMessages: limits.wants === undefined ? limits.maxMessages + 1 : undefined,
        maxWaitMs: Math.max(0, Math.ceil(deadlineMs - clock.monotonic())),
        ...(isolation === undefined ? {} : { isolation }),
        signal: limits.signal,
        wants: limits.wants,
      });
      const failed = fetched.find(({ error }) => error !== null);
      if (failed?.error != null) throw failed.error;

      const messages = interleave(
        fetched.map(({ messages }) => messages),
        limits.maxMessages,
      );
      for (const { partition, offset } of messages) this.offsets.set(partition, offset + 1);

      let hasMoved = messages.length > 0;
      this.#hasRest = false;
      for (const { partition, messages: all, leftOut, nextOffset, endOffset } of fetched) {
        this.leftOut += leftOut;
        this.#ends.set(partition, endOffset);

        const position = this.offsets.get(partition)!;
        const isAllTaken = all.length === 0 || all.at(-1)!.offset < position;
        this.#hasRest ||= !isAllTaken;
        if (!isAllTaken || nextOffset === position) continue;

        // Skip ranges without messages, such as transaction markers and gaps from compaction.
        this.offsets.set(partition, nextOffset);
        hasMoved = true;
      }

      const mustStop = hasMoved ? limits.isOver?.() : clock.monotonic() >= deadlineMs;
      if (messages.length > 0 || mustStop) return messages;
    }
  }

  async #findNewPartitions(): Promise<void> {
    const { client, clock, topic, followsPartitions } = this.#options;
    if (followsPartitions !== true || clock.monotonic() - this.#checkedMs < PARTITIONS_CHECK_MS) return;
    this.#checkedMs = clock.monotonic();
    const found = await startingOffsets(client, topic, formatOffsets(this.offsets), undefined);
    for (const [partition, offset] of found) this.offsets.set(partition, offset);
  }
}

/**
 * Resolves a starting position to an offset for each partition. The position is `earliest`, `latest`, a number (if only
 * one partition is read), or an offset vector. Partitions that are missing from a vector are assumed to be new and are
 * read from the beginning. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic or a partition does not exist.
 */
export async function startingOffsets(
  client: LocalClient,
  topic: string,
  offset: string,
  wanted: readonly number[] | undefined,
  isolation?: Isolation,
): Promise<Map<number, number>> {
  const metadata = await client.topicMetadata(topic, { allowAutoTopicCreation: false });
  const all = metadata.partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
  const partitions = wanted ?? all;
  const missing = partitions.find((partition) => !all.includes(partition));
  if (missing !== undefined) {
    throw new KafkaError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `${topic} has no partition ${missing}; its partition count is ${all.length}`,
    );
  }

  if (offset === 'earliest') return client.listOffsets(topic, partitions, EARLIEST_TIMESTAMP);
  if (offset === 'latest') return client.listOffsets(topic, partitions, LATEST_TIMESTAMP, isolation);
  if (/^\d{1,16}$/.test(offset) && Number.isSafeInteger(Number(offset))) {
    if (partitions.length === 1) return new Map([[partitions[0]!, Number(offset)]]);
    throw new KafkaError(
      'INVALID_REQUEST',
      `offset ${offset} needs a partition: ${topic} has ${all.length} partitions`,
    );
  }

  const known = parseOffsets(offset);
  const unknownPartition = [...known.keys()].find((partition) => !all.includes(partition));
  if (unknownPartition !== undefined) {
    throw new KafkaError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `${topic} has no partition ${unknownPartition}; its partition count is ${all.length}`,
    );
  }

  // Partitions that the client did not give an offset for start at their earliest offset.
  const others = partitions.filter((partition) => !known.has(partition));
  const starts =
    others.length === 0 ? new Map<number, number>() : await client.listOffsets(topic, others, EARLIEST_TIMESTAMP);
  return new Map(partitions.map((partition) => [partition, known.get(partition) ?? starts.get(partition)!]));
}

function rotated<T>(items: readonly T[], by: number): T[] {
  const at = items.length === 0 ? 0 : by % items.length;
  return [...items.slice(at), ...items.slice(0, at)];
}

/** Takes up to `max` items from the lists, round-robin. */
function interleave<T>(lists: readonly (readonly T[])[], max: number): T[] {
  const taken: T[] = [];
  for (let place = 0, left = lists.filter((list) => list.length > 0); left.length > 0; place++) {
    for (const list of left) {
      if (taken.length >= max) return taken;
      taken.push(list[place]!);
    }
    left = left.filter((list) => list.length > place + 1);
  }
  return taken;
}
