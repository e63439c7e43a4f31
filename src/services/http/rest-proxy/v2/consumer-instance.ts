import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { existing, listOffsets } from '../../../../client/consume/offsets.ts';
import { PartitionReader, type ReadBatch } from '../../../../client/consume/partition-reader.ts';
import { commitOffsets, committedOffsets } from '../../../../client/groups/committed-offsets.ts';
import { GroupConsumer } from '../../../../client/groups/group-consumer.ts';
import type { WantedTopics } from '../../../../client/groups/subscription.ts';
import { type ConsumedMessage, keptBytes } from '../../../../client/messages.ts';
import { Mutex } from '../../../../common/async/mutex.ts';
import type { Format } from '../../../records/messages/rest-proxy-records.ts';
import { type MessageMemory, NoMemory, reserve } from '../../messages/message-memory.ts';
import { RestError } from '../rest-error.ts';
import { RestCode } from './rest-error.ts';

/** The fetch size, which also bounds the data that an instance buffers between requests. */
const READ_BYTES = 256 * 1024;
/** Every read visits the whole assignment in one step, and entries that are not real partitions cost a client nothing. */
const MAX_MISSING_PARTITIONS = 1000;

export interface InstanceSettings {
  readonly groupId: string;
  readonly instanceId: string;
  readonly format: Format;
  readonly offsetReset: 'earliest' | 'latest';
  readonly autoCommit: boolean;
  /** `consumer.request.timeout.ms`: how long a request waits for records. */
  readonly requestTimeoutMs: number;
}

export interface TopicPartitionOffset extends TopicPartition {
  readonly offset: number;
  readonly metadata?: string;
}

/**
 * A consumer hosted in the broker and driven by HTTP requests. It either joins a group via `subscribe` or reads
 * manually assigned partitions. Operations run one at a time.
 */
export class ConsumerInstance {
  readonly settings: InstanceSettings;
  readonly #cluster: Cluster;
  #member: GroupConsumer | undefined;
  #reader: PartitionReader | undefined;
  /** Messages that were fetched but did not fit in the last response. */
  #left: ConsumedMessage[] = [];
  readonly #memory: MessageMemory;
  readonly #mutex = new Mutex();

  constructor(cluster: Cluster, settings: InstanceSettings, memory: MessageMemory) {
    this.#memory = memory;
    this.#cluster = cluster;
    this.settings = settings;
  }

  async subscription(): Promise<readonly string[]> {
    return (await this.#member?.subscription()) ?? [];
  }

  /**
   * Subscribes to the topics. The consumer joins the group on its next read. If the list is empty, the consumer leaves
   * the group.
   */
  subscribe(topics: WantedTopics): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.#reader !== undefined) {
        throw illegal('this consumer has assigned partitions; delete its subscription before you subscribe to topics');
      }
      this.#seekBack();
      await this.#member?.close();
      const { groupId, offsetReset, autoCommit } = this.settings;
      const options = {
        groupId,
        topics,
        offsetReset,
        autoCommit,
        maxBytes: READ_BYTES,
        isolation: 'read_committed',
      } as const;
      const isNone = Array.isArray(topics) && topics.length === 0;
      this.#member = isNone ? undefined : new GroupConsumer(this.#cluster, options);
    });
  }

  assign(partitions: readonly TopicPartition[]): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.#member !== undefined) {
        throw illegal('this consumer subscribes to topics; delete its subscription before you assign partitions');
      }

      const { groupId, offsetReset } = this.settings;
      // Partitions that stay assigned keep their position.
      const known = this.#consumedPositions().filter(({ offset }) => offset >= 0);
      const readOn = new Map(known.map((each) => [partitionName(each), each.offset]));
      const committed = await committedOffsets(this.#cluster, groupId, partitions, { renewsOffsets: true });

      const there = new Set((await existing(this.#cluster, partitions)).map(partitionName));
      if (partitions.length - there.size > MAX_MISSING_PARTITIONS) {
        const sentence = `an assignment can have at most ${MAX_MISSING_PARTITIONS} partitions that are repeated or do not exist`;
        throw new RestError(RestCode.UNPROCESSABLE, sentence);
      }

      const reader = new PartitionReader(this.#cluster, {
        isolation: 'read_committed',
        offsetReset,
        maxBytes: READ_BYTES,
      });
      reader.assign(
        partitions.map((each) => {
          const name = partitionName(each);
          // A partition that does not exist yet will be read from offset 0 once it is created.
          const start = there.has(name) ? -1 : 0;
          return { ...each, offset: readOn.get(name) ?? committed.get(name)?.offset ?? start };
        }),
      );
      await reader.locate();

      this.#drop(() => true);
      this.#reader = reader;
    });
  }

  /** Returns the currently assigned partitions, each with the next offset to read. */
  assignment(): readonly TopicPartitionOffset[] {
    return this.#member?.assignment() ?? this.#reader?.positions() ?? [];
  }

  /**
   * Waits up to `timeoutMs` for messages, and returns up to approximately `maxBytes` of them, each formatted by the
   * `shown` callback. If the callback throws for a message, only the preceding messages are returned, and later reads
   * fail until the client seeks past that message. If the read is aborted, its messages are kept for the next read.
   */
  read<T>(
    { timeoutMs, maxBytes, signal }: { timeoutMs: number; maxBytes: number; signal: AbortSignal },
    shown: (message: ConsumedMessage) => T | Promise<T>,
  ): Promise<T[]> {
    return this.#mutex.run(async () => {
      const { clock } = this.#cluster.ports;
      const endMs = clock.monotonic() + timeoutMs;
      while (this.#left.length === 0 && !signal.aborted) {
        await this.#fill();
        if (clock.monotonic() >= endMs) break;
      }
      const taken = signal.aborted ? [] : await this.#first(maxBytes, shown);
      if (signal.aborted) return [];
      this.#drop((_, at) => at < taken.length);
      return taken;
    });
  }

  /** Polls, and keeps the messages that fit in memory. The others are fetched again later. */
  async #fill(): Promise<void> {
    const messages = (await this.#poll()).flatMap((batch) => batch.messages);
    const rest = messages.splice(reserve(messages, this.#memory, keptBytes).length);
    this.#left = messages;
    for (const message of rest.toReversed()) (this.#member ?? this.#reader)?.seek(message, message.offset);
    if (messages.length === 0 && rest.length > 0) throw new NoMemory();
  }

  #drop(isDropped: (message: ConsumedMessage, at: number) => boolean): void {
    for (const message of this.#left.filter(isDropped)) this.#memory.shrink(keptBytes(message));
    this.#left = this.#left.filter((message, at) => !isDropped(message, at));
  }

  async #first<T>(maxBytes: number, shown: (message: ConsumedMessage) => T | Promise<T>): Promise<T[]> {
    const taken: T[] = [];
    let bytes = 0;
    for (const message of this.#left) {
      bytes += (message.key?.length ?? 0) + (message.value?.length ?? 0);
      if (taken.length > 0 && bytes > maxBytes) break;
      try {
        taken.push(await shown(message));
      } catch (failure) {
        if (taken.length === 0) throw failure;
        break;
      }
    }
    return taken;
  }

  seek(offsets: readonly TopicPartitionOffset[]): Promise<void> {
    return this.#mutex.run(async () => this.#seek(offsets));
  }

  seekTo(place: 'beginning' | 'end', partitions: readonly TopicPartition[]): Promise<void> {
    return this.#mutex.run(async () => {
      const timestamp = place === 'beginning' ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
      const there = await existing(this.#cluster, partitions);
      const offsets = await listOffsets(this.#cluster, there, timestamp, 'read_committed');
      this.#seek(partitions.map((each) => ({ ...each, offset: offsets.get(partitionName(each)) ?? 0 })));
    });
  }

  /** Commits the given offsets or, if null, the offsets of all messages returned so far. */
  commit(offsets: readonly TopicPartitionOffset[] | null): Promise<void> {
    return this.#mutex.run(async () => {
      const wanted = offsets ?? this.#consumedPositions();
      // Reject nonexistent partitions immediately. Otherwise the Kafka client would retry for a minute and block the
      // instance's other requests.
      const there = new Set(await existing(this.#cluster, offsets ?? []));
      const missing = offsets?.find((each) => !there.has(each));
      if (missing) {
        throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no partition ${partitionName(missing)}`);
      }
      const options = { ignoresDeleted: offsets === null };
      if (this.#member === undefined) await commitOffsets(this.#cluster, this.settings.groupId, wanted, options);
      else await this.#member.commit(wanted, options);
    });
  }

  async committed(partitions: readonly TopicPartition[]): Promise<TopicPartitionOffset[]> {
    return [...(await committedOffsets(this.#cluster, this.settings.groupId, partitions)).values()];
  }

  close(): Promise<void> {
    return this.#mutex.run(async () => {
      this.#seekBack();
      const { autoCommit, groupId } = this.settings;
      try {
        if (autoCommit && this.#reader !== undefined) {
          await commitOffsets(this.#cluster, groupId, this.assignment(), { ignoresDeleted: true });
        }
        await this.#member?.close();
      } finally {
        this.#cluster.close();
      }
    });
  }

  /**
   * Stops the consumer without leaving its group, and fails all pending operations, including `close`. The coordinator
   * removes the member when its session expires.
   */
  abandon(): void {
    this.#cluster.close();
  }

  #poll(): Promise<ReadBatch[]> {
    if (this.#member !== undefined) return this.#member.poll();
    if (this.#reader !== undefined) return this.#reader.poll();
    throw illegal('this consumer has nothing to read; POST to its subscription or assignments first');
  }

  #seek(offsets: readonly TopicPartitionOffset[]): void {
    const mine = new Set(this.assignment().map(partitionName));
    const foreign = offsets.find((each) => !mine.has(partitionName(each)));
    if (foreign !== undefined) {
      throw illegal(
        `cannot seek in ${partitionName(foreign)}, which this consumer does not own; assign it, or fetch records until the group does`,
      );
    }
    for (const each of offsets) {
      this.#member?.seek(each, each.offset);
      this.#reader?.seek(each, each.offset);
      this.#drop((message) => partitionName(message) === partitionName(each));
    }
  }

  /** The consumed positions, excluding messages that were fetched but not yet returned. */
  #consumedPositions(): TopicPartitionOffset[] {
    const firstLeft = new Map(this.#left.toReversed().map((message) => [partitionName(message), message.offset]));
    return this.assignment().map((each) => ({ ...each, offset: firstLeft.get(partitionName(each)) ?? each.offset }));
  }

  #seekBack(): void {
    this.#seek(this.#consumedPositions());
    this.#drop(() => true);
  }
}

function illegal(sentence: string): RestError {
  return new RestError(RestCode.ILLEGAL_STATE, sentence);
}
