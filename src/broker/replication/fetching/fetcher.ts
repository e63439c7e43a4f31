import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../../../protocol/errors.ts';
import type { fetchRequest, fetchResponse } from '../../../../protocol/schema/01-fetch.ts';
import type { Decoded, Encodable } from '../../../../protocol/schema/table.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { DiskFullError } from '../../log/directories/disk-space.ts';
import type { LocalStart, TieredLeader } from '../../log/remote-part.ts';
import type { Follower } from '../follower.ts';
import type { Partition } from '../partition.ts';
import type { ReplicationThrottle } from '../replication-throttle.ts';
import { FollowedPartition, keyOf } from './followed-partition.ts';
import { LeaderSession } from './leader-session.ts';

export type FetchOutcome = Decoded<typeof fetchResponse>;
type PartitionResponse = FetchOutcome['responses'][number]['partitions'][number];

export type FetcherLimits = Pick<
  BrokerConfig,
  | 'replicaFetchWaitMaxMs'
  | 'replicaFetchMinBytes'
  | 'replicaFetchResponseMaxBytes'
  | 'replicaFetchMaxBytes'
  | 'replicaFetchBackoffMs'
>;

/** The leader's log start offset and log end offset. A follower needs them to recover from OFFSET_OUT_OF_RANGE. */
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
  /** Sends a fetch to the leader. Responses must arrive in request order. */
  readonly fetch: (request: Encodable<typeof fetchRequest>) => Promise<FetchOutcome>;
  /**
   * Releases a response's memory after all of its records have been appended. The records share one underlying buffer,
   * so this is called once per response, with the records of any one partition.
   */
  readonly release: (records: Buffer) => void;
  /** Queries the leader's log start offset and log end offset. */
  readonly leaderLog: (partition: Partition, leaderEpoch: number) => Promise<LeaderLog>;
  /** Queries the leader for the first offset on its disk, at which a follower can start if it skips tiered records. */
  readonly tieredLeader: (partition: Partition, leaderEpoch: number) => Promise<TieredLeader>;
}

/**
 * The initial backoff, which doubles with each error. It is short because a follower often learns of an election just
 * before the new leader does.
 */
const FIRST_BACKOFF_MS = 10;
/** Errors that indicate that the leader has not received the latest metadata yet. */
const LEADER_IS_BEHIND: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NOT_LEADER_OR_FOLLOWER',
  'UNKNOWN_LEADER_EPOCH',
  'UNKNOWN_TOPIC_ID',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);
/**
 * Transient append errors: the records were corrupted in transit or while the leader truncated its log, or a previous
 * fetcher appended concurrently.
 */
const TRANSIENT_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD',
  'OFFSET_OUT_OF_RANGE',
]);
const NO_RECORDS = Buffer.alloc(0);

/**
 * Replicates partitions from one leader broker by fetching continuously and appending the results. When there are no
 * new records, the leader holds the fetch open, so new records reach the follower immediately without polling.
 * Corresponds to Kafka's `AbstractFetcherThread`.
 */
export class Fetcher {
  readonly #ports: FetcherPorts;
  readonly #session = new LeaderSession();
  readonly #followed = new Map<string, FollowedPartition>();
  /** The sequence number of the most recent fetch request. */
  #request = 0;
  #pending = 0;
  #isTaking = false;
  /** Resolves when the responses to all requests so far have been processed. */
  #taken: Promise<void> = Promise.resolve();
  #isScheduled = false;
  /** The number of consecutive requests that have failed. */
  #failures = 0;
  #pause: Timer | undefined;
  #isClosed = false;

  constructor(ports: FetcherPorts) {
    this.#ports = ports;
  }

  /** Starts fetching the partition, replacing any entry for an earlier leader epoch. */
  async add(partition: Partition, follower: Follower): Promise<void> {
    const followed = new FollowedPartition(partition, follower);
    this.#remove(this.#followed.get(followed.key));
    this.#followed.set(followed.key, followed);
    this.#pause?.cancel();
    this.#pause = undefined;
    await this.#begin(followed);
  }

  async #begin(followed: FollowedPartition): Promise<void> {
    const { partition, follower } = followed;
    let leader: TieredLeader | undefined;
    if (follower.mayRefetchHead) {
      leader = await this.#ports
        .tieredLeader(partition, follower.leaderEpoch)
        .catch((error) => void this.#refused(followed, error));
      if (leader === undefined || !this.#isCurrent(followed)) return;
    }
    followed.hasBegun = await this.#change(followed, () => follower.begin(leader));
    if (followed.hasBegun) this.#resume(followed);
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

  /** Stops sending requests and ignores outstanding responses. */
  close(): void {
    this.#isClosed = true;
    this.#pause?.cancel();
    for (const followed of this.#followed.values()) this.#remove(followed);
    this.#followed.clear();
  }

  // Sending requests

  /**
   * Resumes fetching a partition. Partitions that resume in the same event loop iteration are included in the same request.
   */
  #resume(followed: FollowedPartition): void {
    followed.retry = undefined;
    if (this.#followed.get(followed.key) !== followed) return;
    this.#session.add(followed);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#ports.clock.nextIteration(() => {
      this.#isScheduled = false;
      this.#next();
    });
  }

  /**
   * Sends the next fetch request, unless one is already waiting at the leader. The exception is when partitions have
   * been added since that request was sent: a second request then makes the leader respond to the waiting one
   * immediately.
   */
  #next(): void {
    const session = this.#session;
    if (this.#isClosed || this.#isTaking || this.#pause !== undefined || session.isEmpty) return;
    if (this.#pending > 0 && !(this.#pending === 1 && session.isOpen && session.hasChanges)) return;
    const { limits, localBrokerId, brokerEpoch } = this.#ports;
    const request = ++this.#request;
    this.#pending++;
    const response = this.#ports.fetch({
      replicaState: { replicaId: localBrokerId, replicaEpoch: brokerEpoch() },
      // Ask the leader to respond to a session's first request immediately, because later requests need the session ID
      // from that response.
      maxWaitMs: session.isNew ? 0 : limits.replicaFetchWaitMaxMs,
      minBytes: limits.replicaFetchMinBytes,
      maxBytes: limits.replicaFetchResponseMaxBytes,
      ...session.next(request, limits.replicaFetchMaxBytes),
    });
    // Prevent an unhandled rejection if this request fails while an earlier response is still being processed.
    response.catch(() => {});
    this.#taken = this.#taken.then(() => this.#take(request, response));
  }

  // Handling responses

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

  /** Called when the leader is unreachable or rejects the whole request. */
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
    return exponentialBackoff(FIRST_BACKOFF_MS, this.#ports.limits.replicaFetchBackoffMs, failures);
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
      // Recover in the background, so that the other partitions are not blocked.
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
      this.#refused(followed, new KafkaError(errorName(errorCode), 'the leader rejected the fetch'));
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

  /**
   * Whether to pause fetching a partition because of the replication throttle. A throttled partition that is lagging is
   * not fetched again until the quota allows it.
   */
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
    followed.retry = clock.after(limits.replicaFetchWaitMaxMs, () => {
      if (throttle.isExceeded) this.#holdBack(followed);
      else this.#resume(followed);
    });
  }

  /** Recovers when the local log end offset is outside the leader's log. */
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

  /**
   * Skips over records that the leader keeps only in remote storage. Followers do not replicate those records
   * (KIP-405).
   */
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
    // Another fetcher may have taken over the partition.
    if (!this.#isCurrent(followed)) return;
    if (await this.#change(followed, () => follower.skipTiered(start))) this.#resume(followed);
  }

  /** Applies a change to the local log. Returns false if the log rejected it. */
  async #change(followed: FollowedPartition, run: (followed: FollowedPartition) => Promise<void>): Promise<boolean> {
    try {
      await run(followed);
      followed.failures = 0;
      return true;
    } catch (error) {
      if (error instanceof DiskFullError || (error instanceof KafkaError && TRANSIENT_ERRORS.has(error.error))) {
        this.#retryLater(followed, error);
      } else {
        this.#markFailed(followed, error);
      }
      return false;
    }
  }

  // Error handling

  #refused(followed: FollowedPartition, error: unknown): void {
    // The leader has a newer epoch, so wait for the metadata update.
    if (error instanceof KafkaError && error.error === 'FENCED_LEADER_EPOCH') this.#session.remove(followed);
    else this.#retryLater(followed, error);
  }

  #retryLater(followed: FollowedPartition, err: unknown): void {
    if (!this.#isCurrent(followed)) return;
    this.#session.remove(followed);
    const { clock, logger } = this.#ports;
    const isExpected = err instanceof KafkaError && LEADER_IS_BEHIND.has(err.error);
    if (followed.failures === 0 && !isExpected) {
      logger.warn({ err, partition: followed.partition.name }, 'replicating a partition failed; retrying');
    }
    followed.retry = clock.after(this.#backoffMs(followed.failures++), () => {
      if (followed.hasBegun) this.#resume(followed);
      else if (this.#isCurrent(followed)) void this.#begin(followed);
    });
  }

  /** Stops replicating the partition until its next leader epoch. */
  #markFailed(followed: FollowedPartition, err: unknown): void {
    if (!this.#isCurrent(followed)) return;
    this.#session.remove(followed);
    const { name } = followed.partition;
    this.#ports.logger.error(
      { err, partition: name },
      'stopped replicating a partition until its next leader election',
    );
  }

  /** Whether this fetcher is still replicating the partition in the same leader epoch. */
  #isCurrent(followed: FollowedPartition): boolean {
    return this.#followed.get(followed.key) === followed && !followed.follower.isOver;
  }
}
