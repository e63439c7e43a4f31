/**
 * Copies partitions from one leader broker: sends one fetch after the other and appends what it brings. While there is
 * nothing new, the fetch waits at the leader, so an append reaches the follower without any timer. Corresponds to
 * Kafka's `AbstractFetcherThread`.
 */
import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../../../protocol/errors.ts';
import type { fetchRequest, fetchResponse } from '../../../../protocol/schema/01-fetch.ts';
import type { Decoded, Encodable } from '../../../../protocol/schema/table.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { DiskFullError } from '../../log/directories/disk-space.ts';
import type { LocalStart, TieredLeader } from '../../log/remote-part.ts';
import type { Follower } from '../follower.ts';
import type { Partition } from '../partition.ts';
import type { ReplicationThrottle } from '../replication-throttle.ts';
import { FollowedPartition, keyOf } from './followed-partition.ts';
import { LeaderSession } from './leader-session.ts';

export type FetchOutcome = Decoded<typeof fetchResponse>;
type PartitionResponse = FetchOutcome['responses'][number]['partitions'][number];

export interface FetcherLimits {
  /** `replica.fetch.wait.max.ms` */
  readonly maxWaitMs: number;
  /** `replica.fetch.min.bytes` */
  readonly minBytes: number;
  /** `replica.fetch.response.max.bytes` */
  readonly maxBytes: number;
  /** `replica.fetch.max.bytes` */
  readonly partitionMaxBytes: number;
  /** `replica.fetch.backoff.ms`: the longest pause after an error. */
  readonly maxBackoffMs: number;
}

/** A leader's log, for a follower whose fetch was out of range. */
export interface LeaderLog {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
}

export interface FetcherPorts {
  readonly limits: FetcherLimits;
  readonly localBrokerId: number;
  readonly brokerEpoch: () => number;
  readonly throttle: ReplicationThrottle;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Sends a fetch to the leader. Answers must come in the order of the requests. */
  readonly fetch: (request: Encodable<typeof fetchRequest>) => Promise<FetchOutcome>;
  /** Called once for each answer with some of its records, when all of them are in the logs. Their memory may be reused. */
  readonly release: (records: Buffer) => void;
  /** Asks the leader where its log begins and ends. */
  readonly leaderLog: (partition: Partition, leaderEpoch: number) => Promise<LeaderLog>;
  /** Asks the leader where a follower may begin that lacks tiered records. */
  readonly tieredLeader: (partition: Partition, leaderEpoch: number) => Promise<TieredLeader>;
}

/**
 * The pause after the first error; it doubles with each further one. After an election the follower often hears of it
 * before the leader does, and the next fetch succeeds.
 */
const FIRST_BACKOFF_MS = 10;
/** The leader does not know the latest metadata yet. */
const LEADER_IS_BEHIND: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NOT_LEADER_OR_FOLLOWER',
  'UNKNOWN_LEADER_EPOCH',
  'UNKNOWN_TOPIC_ID',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);
/**
 * The log refuses these records, but may take the next ones: they were damaged on the way, or while the leader truncated
 * its log; or an earlier fetcher appended at the same time.
 */
const PASSING: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD',
  'OFFSET_OUT_OF_RANGE',
]);
const NO_RECORDS = Buffer.alloc(0);

export class Fetcher {
  readonly #ports: FetcherPorts;
  readonly #session = new LeaderSession();
  readonly #followed = new Map<string, FollowedPartition>();
  /** The number of the last request. */
  #request = 0;
  #pending = 0;
  #isTaking = false;
  /** Ends when the answers so far are taken. */
  #taken: Promise<void> = Promise.resolve();
  #isScheduled = false;
  /** Failed requests since the last answer. */
  #failures = 0;
  #pause: Timer | undefined;
  #isClosed = false;

  constructor(ports: FetcherPorts) {
    this.#ports = ports;
  }

  /** Fetches the partition from now on, instead of an earlier epoch of it. */
  async add(partition: Partition, follower: Follower): Promise<void> {
    const followed = new FollowedPartition(partition, follower);
    this.#remove(this.#followed.get(followed.key));
    this.#followed.set(followed.key, followed);
    this.#pause?.cancel();
    this.#pause = undefined;
    if (await this.#change(followed, () => follower.begin())) this.#resume(followed);
  }

  remove({ topicId, topicPartition }: Partition): void {
    const key = keyOf(topicId, topicPartition.partition);
    this.#remove(this.#followed.get(key));
    this.#followed.delete(key);
  }

  #remove(followed: FollowedPartition | undefined): void {
    if (followed === undefined) return;
    followed.retry?.cancel();
    this.#session.remove(followed);
  }

  /** Sends no more requests, and ignores answers. */
  close(): void {
    this.#isClosed = true;
    this.#pause?.cancel();
    for (const followed of this.#followed.values()) this.#remove(followed);
    this.#followed.clear();
  }

  // Requests

  /** Partitions that join in the same turn of the event loop share a request. */
  #resume(followed: FollowedPartition): void {
    followed.retry = undefined;
    if (this.#followed.get(followed.key) !== followed) return;
    this.#session.add(followed);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#ports.clock.nextTurn(() => {
      this.#isScheduled = false;
      this.#next();
    });
  }

  /**
   * Sends the next request, unless one is waiting at the leader. If other partitions have joined meanwhile, a second
   * one is sent, and ends the wait of the first.
   */
  #next(): void {
    const session = this.#session;
    if (this.#isClosed || this.#isTaking || this.#pause !== undefined || session.isEmpty) return;
    if (this.#pending > 0 && !(this.#pending === 1 && session.isOpen && session.hasNews)) return;
    const { limits, localBrokerId, brokerEpoch } = this.#ports;
    const { minBytes, maxBytes, partitionMaxBytes } = limits;
    const request = ++this.#request;
    this.#pending++;
    const response = this.#ports.fetch({
      replicaState: { replicaId: localBrokerId, replicaEpoch: brokerEpoch() },
      // The first answer brings the session, which later requests need. It comes at once.
      maxWaitMs: session.isNew ? 0 : limits.maxWaitMs,
      minBytes,
      maxBytes,
      ...session.next(request, partitionMaxBytes),
    });
    // The answer may fail while an earlier one is being taken.
    response.catch(() => {});
    this.#taken = this.#taken.then(() => this.#take(request, response));
  }

  // Answers

  async #take(request: number, result: Promise<FetchOutcome>): Promise<void> {
    try {
      const response = await result;
      if (this.#isClosed) return;
      this.#isTaking = true;
      if (this.#session.responded(response)) await this.#takeAll(request, response);
      this.#failures = 0;
    } catch (err) {
      this.#backOff(err);
    }
    this.#isTaking = false;
    this.#pending--;
    this.#next();
  }

  /** The leader cannot be reached, or refuses the whole request. */
  #backOff(err: unknown): void {
    if (this.#isClosed) return;
    this.#session.close();
    if (this.#pause !== undefined) return;
    const { clock, logger } = this.#ports;
    if (this.#failures === 0) logger.warn({ err, partitions: this.#followed.size }, 'a fetch from a leader failed');
    this.#pause = clock.after(this.#backoffMs(this.#failures++), () => {
      this.#pause = undefined;
      this.#next();
    });
  }

  #backoffMs(failures: number): number {
    return exponentialBackoff(FIRST_BACKOFF_MS, this.#ports.limits.maxBackoffMs, failures);
  }

  async #takeAll(request: number, { responses }: FetchOutcome): Promise<void> {
    const taking: Promise<void>[] = [];
    let received: Buffer | undefined;
    for (const { topicId, partitions } of responses) {
      for (const response of partitions) {
        if (response.records !== null && response.records.length > 0) received = response.records;
        const followed = this.#followed.get(keyOf(topicId, response.partitionIndex));
        const fetchOffset = followed?.offsetIn(request);
        if (followed !== undefined && fetchOffset !== undefined) {
          taking.push(this.#takePartition(followed, fetchOffset, response));
        }
      }
    }
    await Promise.all(taking);
    if (received !== undefined) this.#ports.release(received);
  }

  async #takePartition(followed: FollowedPartition, fetchOffset: number, response: PartitionResponse): Promise<void> {
    const { errorCode, records, highWatermark, logStartOffset, divergingEpoch } = response;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      // The other partitions do not wait for this.
      this.#session.remove(followed);
      void this.#findOffset(followed);
      return;
    }
    if (errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE) {
      this.#session.remove(followed);
      void this.#skipTiered(followed);
      return;
    }
    if (errorCode !== ErrorCode.NONE) {
      this.#refused(followed, new KafkaError(errorName(errorCode), 'the leader refused the fetch'));
      return;
    }
    const isDiverging = divergingEpoch.epoch >= 0 || divergingEpoch.endOffset >= 0;
    const isTaken = await this.#change(followed, ({ follower }) =>
      follower.take({
        fetchOffset,
        highWatermark,
        logStartOffset,
        records: records ?? NO_RECORDS,
        divergingEpoch: isDiverging ? divergingEpoch : undefined,
      }),
    );
    if (!isTaken) return;
    if (this.#isHeldBack(followed, records?.length ?? 0)) this.#holdBack(followed);
    else this.#session.update(followed);
  }

  /** A throttled partition that is behind is fetched again when the rate allows it. */
  #isHeldBack({ partition, follower }: FollowedPartition, bytes: number): boolean {
    const { throttle } = this.#ports;
    if (!throttle.concerns(partition)) return false;
    throttle.record(bytes);
    return follower.lag > 0 && throttle.isExceeded;
  }

  #holdBack(followed: FollowedPartition): void {
    const { clock, throttle, limits } = this.#ports;
    if (!this.#isCurrent(followed)) return;
    this.#session.remove(followed);
    followed.retry = clock.after(limits.maxWaitMs, () => {
      if (throttle.isExceeded) this.#holdBack(followed);
      else this.#resume(followed);
    });
  }

  /** The leader's log does not contain the end of this one. */
  async #findOffset(followed: FollowedPartition): Promise<void> {
    let leader: LeaderLog;
    try {
      leader = await this.#ports.leaderLog(followed.partition, followed.follower.leaderEpoch);
    } catch (error) {
      this.#refused(followed, error);
      return;
    }
    if (await this.#change(followed, ({ follower }) => follower.outOfRange(leader))) this.#resume(followed);
  }

  /** The leader has the next records only in remote storage. They are not copied (KIP-405). */
  async #skipTiered(followed: FollowedPartition): Promise<void> {
    const { partition, follower } = followed;
    let start: LocalStart;
    try {
      const leader = await this.#ports.tieredLeader(partition, follower.leaderEpoch);
      start = await partition.log.tiered.requireRemote().startFor(leader);
    } catch (error) {
      this.#refused(followed, error);
      return;
    }
    // Another fetcher may have taken over.
    if (!this.#isCurrent(followed)) return;
    if (await this.#change(followed, () => follower.skipTiered(start))) this.#resume(followed);
  }

  /** Returns false if the log refused the change. */
  async #change(followed: FollowedPartition, run: (followed: FollowedPartition) => Promise<void>): Promise<boolean> {
    try {
      await run(followed);
      followed.failures = 0;
      return true;
    } catch (error) {
      if (error instanceof DiskFullError || (error instanceof KafkaError && PASSING.has(error.error)))
        this.#tryAgain(followed, error);
      else this.#giveUp(followed, error);
      return false;
    }
  }

  // Errors

  #refused(followed: FollowedPartition, error: unknown): void {
    // The leader knows a later epoch, which the metadata will bring.
    if (error instanceof KafkaError && error.error === 'FENCED_LEADER_EPOCH') this.#session.remove(followed);
    else this.#tryAgain(followed, error);
  }

  #tryAgain(followed: FollowedPartition, err: unknown): void {
    if (!this.#isCurrent(followed)) return;
    this.#session.remove(followed);
    const { clock, logger } = this.#ports;
    const isExpected = err instanceof KafkaError && LEADER_IS_BEHIND.has(err.error);
    if (followed.failures === 0 && !isExpected) {
      logger.warn({ err, partition: followed.partition.name }, 'replicating a partition failed; retrying');
    }
    followed.retry = clock.after(this.#backoffMs(followed.failures++), () => this.#resume(followed));
  }

  /** Copies the partition no further until its next leader epoch. */
  #giveUp(followed: FollowedPartition, err: unknown): void {
    if (!this.#isCurrent(followed)) return;
    this.#session.remove(followed);
    const { name } = followed.partition;
    this.#ports.logger.error(
      { err, partition: name },
      'replication of a partition stopped until its next leader election',
    );
  }

  /** False after the end of the leader epoch in which the partition was fetched. */
  #isCurrent(followed: FollowedPartition): boolean {
    return this.#followed.get(followed.key) === followed && !followed.follower.isOver;
  }
}
