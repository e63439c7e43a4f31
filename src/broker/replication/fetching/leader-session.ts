import { INITIAL_EPOCH, INVALID_SESSION_ID, nextSessionEpoch } from '../../../../protocol/constants.ts';
import { ErrorCode, errorName, KafkaError } from '../../../../protocol/errors.ts';
import type { fetchRequest, fetchResponse } from '../../../../protocol/schema/01-fetch.ts';
import type { Decoded, Encodable } from '../../../../protocol/schema/table.ts';
import type { FollowedPartition } from './followed-partition.ts';

type Topic = NonNullable<Encodable<typeof fetchRequest>['topics']>[number];
type WantedPartition = NonNullable<Topic['partitions']>[number];

/** Errors that indicate that the leader has lost or closed the fetch session. The next request starts a new session. */
const SESSION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
]);

/**
 * The follower's side of an incremental fetch session (KIP-227): decides which partitions a request must include.
 * Corresponds to Kafka's `FetchSessionHandler`; `fetch-session.ts` is the leader's side.
 */
export class LeaderSession {
  #id = INVALID_SESSION_ID;
  #epoch = INITIAL_EPOCH;
  #isRefused = false;
  readonly #partitions = new Set<FollowedPartition>();
  /** The partitions whose fetch parameters have changed since they were last sent in this session. */
  readonly #news = new Set<FollowedPartition>();
  readonly #forgotten = new Map<string, FollowedPartition>();

  get isEmpty(): boolean {
    return this.#partitions.size === 0;
  }

  /** Whether the session is established, so that requests include only changed partitions. */
  get isOpen(): boolean {
    return this.#epoch !== INITIAL_EPOCH;
  }

  /** Whether the next response will establish the session. */
  get isNew(): boolean {
    return !this.isOpen && !this.#isRefused;
  }

  get hasChanges(): boolean {
    return this.#news.size > 0;
  }

  add(followed: FollowedPartition): void {
    this.#partitions.add(followed);
    this.#forgotten.delete(followed.key);
    this.#news.add(followed);
  }

  remove(followed: FollowedPartition): void {
    this.#news.delete(followed);
    if (!this.#partitions.delete(followed)) return;
    followed.forget();
    this.#forgotten.set(followed.key, followed);
  }

  /** Called when the partition's log may have changed. */
  update(followed: FollowedPartition): void {
    if (this.#partitions.has(followed) && followed.hasChanged) this.#news.add(followed);
  }

  /** Builds the session-related fields of the next fetch request. */
  next(request: number, partitionMaxBytes: number) {
    const topics: { topicId: string; partitions: WantedPartition[] }[] = [];
    for (const followed of this.isOpen ? this.#news : this.#partitions) {
      const { topicId, topicPartition } = followed.partition;
      const wanted = { partition: topicPartition.partition, partitionMaxBytes, ...followed.markSent(request) };
      const last = topics.at(-1);
      if (last?.topicId === topicId) last.partitions.push(wanted);
      else topics.push({ topicId, partitions: [wanted] });
    }
    const forgottenTopicsData: { topicId: string; partitions: number[] }[] = [];
    for (const { partition } of this.isOpen ? this.#forgotten.values() : []) {
      forgottenTopicsData.push({ topicId: partition.topicId, partitions: [partition.topicPartition.partition] });
    }
    this.#news.clear();
    this.#forgotten.clear();
    const session = { sessionId: this.#id, sessionEpoch: this.#epoch, topics, forgottenTopicsData };
    if (this.isOpen) this.#epoch = nextSessionEpoch(this.#epoch);
    return session;
  }

  /**
   * Updates the session from a fetch response. Returns false if the leader has lost the session, in which case the
   * response is empty.
   * @throws the leader's error if it is not a session error
   */
  responded({ errorCode, sessionId }: Pick<Decoded<typeof fetchResponse>, 'errorCode' | 'sessionId'>): boolean {
    if (errorCode !== ErrorCode.NONE) {
      this.close();
      if (SESSION_ERRORS.has(errorCode)) return false;
      throw new KafkaError(errorName(errorCode), `the leader rejected a fetch: ${errorName(errorCode)}`);
    }
    if (sessionId === INVALID_SESSION_ID) {
      // The leader has no free session slot, so every request is a full fetch.
      this.#isRefused = !this.isOpen;
      this.close();
    } else if (!this.isOpen) {
      this.#id = sessionId;
      this.#epoch = 1;
      this.#isRefused = false;
    }
    return true;
  }

  /** Makes the next request start a new session. */
  close(): void {
    this.#epoch = INITIAL_EPOCH;
  }
}
