/**
 * Reads and writes a partition of a system topic with the broker's own authority. It uses only Kafka's requests, so any
 * broker can be the leader.
 */
import { CONSUMER_REPLICA_ID, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, NO_LEADER } from '../../../protocol/constants.ts';
import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';
import { sendBatch } from './broker-producer.ts';

/** Small, because the records of one fetch are applied without a pause. */
const FETCH_BYTES = 64 * 1024;
const WRITE_TIMEOUT_MS = 10_000;
const NO_EPOCH = -1;

export interface InternalRecord {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
}

export interface StoredInternalRecord extends InternalRecord {
  readonly offset: number;
}

export interface InternalPartitionPorts {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly brokerClient: BrokerClient;
}

interface Leader {
  readonly topic: TopicImage;
  readonly id: number;
  readonly epoch: number;
}

/** A state, and how far the log has been applied to it. */
interface Replay<State> {
  readonly state: State;
  readonly topicId: string;
  nextOffset: number;
  /** The leader epoch of the last batch that was applied. */
  lastEpoch: number;
  /** The leader epoch in which the log is known to continue from `nextOffset`. */
  checkedEpoch: number;
}

/**
 * Builds a `State` from the partition's committed records. Requests are not retried, and fail as soon as their leader is
 * deposed (see `BrokerClient.disconnectFromDeposed`).
 */
export class InternalPartition<State> {
  /** Undefined until the first `catchUp` has succeeded. During a reload, this remains the previous state. */
  state: State | undefined;
  readonly #ports: InternalPartitionPorts;
  readonly #partition: TopicPartition;
  readonly #reset: () => State;
  readonly #apply: (record: StoredInternalRecord, state: State) => void;
  readonly #reading = new Mutex();
  #nextRead: Promise<void> | undefined;
  #replay: Replay<State> | undefined;

  /**
   * @param reset returns an empty state. It is called again if the log has lost records that were applied, or the topic
   * was created again
   * @param apply may throw, and then gets the same record in the next `catchUp`
   */
  constructor(
    ports: InternalPartitionPorts,
    partition: TopicPartition,
    reset: () => State,
    apply: (record: StoredInternalRecord, state: State) => void,
  ) {
    this.#ports = ports;
    this.#partition = partition;
    this.#reset = reset;
    this.#apply = apply;
  }

  /** Returns the offset of the first record, once all are committed. After a failure, they may have been written. */
  async append(appended: readonly InternalRecord[]): Promise<number> {
    const { brokerClient, clock } = this.#ports;
    const { topic, id } = this.#leader();
    const timestamp = clock.now();
    const batch = buildBatch(appended.map((record) => ({ ...record, timestamp })));
    const options = { connection: `${topic.name} writer`, timeoutMs: WRITE_TIMEOUT_MS };
    const { errorCode, baseOffset } = await sendBatch(
      brokerClient,
      options,
      id,
      topic,
      this.#partition.partition,
      batch,
    );
    this.#check(errorCode);
    return baseOffset;
  }

  /** Returns undefined if the log has no record at this offset. */
  async readAt(offset: number): Promise<StoredInternalRecord | undefined> {
    const response = await this.#fetch(this.#leader(), offset, 1);
    if (response.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
    this.#check(response.errorCode);
    const [batch] = this.#batchesOf(response.records, offset);
    return batch && records(batch).find((record) => record.offset === offset);
  }

  /** Applies all records that were committed before the call. Callers that arrive before a read starts share it. */
  catchUp(): Promise<void> {
    this.#nextRead ??= this.#reading.run(() => {
      this.#nextRead = undefined;
      return this.#read(this.#leader());
    });
    return this.#nextRead;
  }

  async #read(leader: Leader): Promise<void> {
    const replay = await this.#replayFor(leader);
    let endOffset: number | undefined;
    while (endOffset === undefined || replay.nextOffset < endOffset) {
      const fetchOffset = replay.nextOffset;
      const response = await this.#fetch(leader, fetchOffset, FETCH_BYTES);
      if (response.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        replay.nextOffset = await this.#offsetAt(leader, EARLIEST_TIMESTAMP);
        // Only retention can move the offset out of range within a leader epoch. Otherwise, the next read starts again.
        if (replay.nextOffset <= fetchOffset) this.#replay = undefined;
      } else {
        this.#check(response.errorCode);
        endOffset ??= response.highWatermark;
        this.#applyAll(response.records, replay);
      }
      if (replay.nextOffset <= fetchOffset && fetchOffset !== endOffset) this.#check(ErrorCode.OFFSET_NOT_AVAILABLE);
    }
    this.state = replay.state;
  }

  /** Returns the current replay if this leader's log continues it, or else a new one. */
  async #replayFor(leader: Leader): Promise<Replay<State>> {
    const topicId = leader.topic.id;
    const current = this.#replay?.topicId === topicId ? this.#replay : undefined;
    if (current?.checkedEpoch === leader.epoch) return current;

    // Unlike Fetch, ListOffsets fails while the high watermark of a new leader is out of date (KIP-207).
    await this.#offsetAt(leader, LATEST_TIMESTAMP);
    const isContinued = current !== undefined && (await this.#continues(leader, current));
    this.#replay = isContinued
      ? { ...current, checkedEpoch: leader.epoch }
      : { state: this.#reset(), topicId, nextOffset: 0, lastEpoch: NO_EPOCH, checkedEpoch: leader.epoch };
    return this.#replay;
  }

  /** A log that has lost records can have grown again since, so only its leader epochs show the loss (KIP-595). */
  async #continues(leader: Leader, { nextOffset, lastEpoch }: Replay<State>): Promise<boolean> {
    const { errorCode, divergingEpoch } = await this.#fetch(leader, nextOffset, 1, lastEpoch);
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return false;
    this.#check(errorCode);
    return divergingEpoch.epoch < 0 && divergingEpoch.endOffset < 0;
  }

  #applyAll(bytes: Buffer | null, replay: Replay<State>): void {
    for (const batch of this.#batchesOf(bytes, replay.nextOffset)) {
      for (const record of batch.isControl ? [] : records(batch)) {
        if (record.offset < replay.nextOffset) continue;
        this.#apply(record, replay.state);
        replay.nextOffset = record.offset + 1;
        replay.lastEpoch = batch.partitionLeaderEpoch;
      }
      replay.nextOffset = batch.nextOffset;
      replay.lastEpoch = batch.partitionLeaderEpoch;
    }
  }

  #batchesOf(bytes: Buffer | null, offset: number) {
    // Copy the bytes, because the connection reuses its memory.
    return verifiedBatches(Buffer.from(bytes ?? []), partitionName(this.#partition), offset);
  }

  async #fetch({ topic, id, epoch }: Leader, fetchOffset: number, maxBytes: number, lastFetchedEpoch = NO_EPOCH) {
    const { partition } = this.#partition;
    const wanted = { partition, currentLeaderEpoch: epoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes: maxBytes };
    const topics = [{ topic: topic.name, topicId: topic.id, partitions: [wanted] }];
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes, topics };
    const { responses } = await this.#ports.brokerClient.send(id, FETCH, request, `${topic.name} reader`);
    const response = responses[0]?.partitions[0];
    if (response === undefined) this.#check(ErrorCode.UNKNOWN_SERVER_ERROR);
    return response!;
  }

  async #offsetAt({ topic, id, epoch }: Leader, timestamp: number): Promise<number> {
    const wanted = {
      partitionIndex: this.#partition.partition,
      currentLeaderEpoch: epoch,
      timestamp: BigInt(timestamp),
    };
    const request = { replicaId: CONSUMER_REPLICA_ID, topics: [{ name: topic.name, partitions: [wanted] }] };
    const { topics } = await this.#ports.brokerClient.send(id, LIST_OFFSETS, request, `${topic.name} reader`);
    const response = topics[0]?.partitions[0];
    this.#check(response?.errorCode);
    return response!.offset;
  }

  #leader(): Leader {
    const topic = this.#ports.image().topicsByName.get(this.#partition.topic);
    const { leader = NO_LEADER, leaderEpoch = NO_EPOCH } = topic?.partitions.get(this.#partition.partition) ?? {};
    if (leader === NO_LEADER) this.#check(ErrorCode.LEADER_NOT_AVAILABLE);
    return { topic: topic!, id: leader, epoch: leaderEpoch };
  }

  /**
   * Throws REPLICA_NOT_AVAILABLE for any error. If a code such as FENCED_LEADER_EPOCH were passed on to a follower, the
   * follower would assume that it concerned its own partition, and would stop fetching.
   */
  #check(errorCode: number = ErrorCode.UNKNOWN_SERVER_ERROR): void {
    if (errorCode === ErrorCode.NONE) return;
    const message = `${partitionName(this.#partition)} is not available: ${errorName(errorCode)}`;
    throw new KafkaError('REPLICA_NOT_AVAILABLE', message);
  }
}
