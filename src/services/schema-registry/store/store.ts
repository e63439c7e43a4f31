import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../../client/cluster.ts';
import { offsetOf } from '../../../client/consume/offsets.ts';
import { readPart } from '../../../client/consume/scan.ts';
import { appendAt, createSchemasTopic, REGISTRY_READ } from '../../../client/schemas/schemas-topic.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { MAX_KEY_LENGTH } from '../../../common/collections/safe-keys.ts';
import type { LimitUsage } from '../../../common/metrics/limits.ts';
import { RegistryError } from '../errors.ts';
import { maxRegistryBytes, RegistryBudget } from './budget.ts';
import type { StoreRecord } from './records.ts';
import { RegistryState } from './state.ts';
import { awaitTopicPropagation, checkCompacted, topicIdOf } from './topic.ts';

/**
 * The timeout for store operations. It is longer than a leader election takes, but shorter than the request timeouts of
 * Confluent's clients.
 */
const TIMEOUT_MS = 20_000;
/**
 * How long a topic with an oversized record is not read again. Each attempt builds a full state and discards it, and
 * only compaction can change the outcome. This is the default of `log.cleaner.backoff.ms`.
 */
const RELOAD_BACKOFF_MS = 15_000;

/** The outcome of a request: records to append, and the result to return once they are committed. */
export interface Decision<T> {
  readonly records: readonly StoreRecord[];
  readonly result: T;
  /** Whether the records may use the part of the budget that is reserved for deletions. */
  readonly mayUseReserve?: boolean;
}

/** This many records are applied without a pause, so that an ordinary change is never seen in part. */
const ATOMIC_RECORDS = 8;

interface Copy {
  readonly topicId: string;
  readonly state: RegistryState;
  readonly budget: RegistryBudget;
  /** The next offset to read from the topic. */
  offset: number;
  /** Whether the topic has already been verified to be compacted. */
  isChecked: boolean;
}

/**
 * Keeps an in-memory copy of `_schemas`. Every call first reads to the end of the topic using the caller's client, so
 * callers see all earlier changes made through any broker, and the topic's ACLs and the caller's quotas apply. No
 * broker is elected as the only writer. Instead, when changes are concurrent, `appendAt` accepts one of them, and the
 * others are re-evaluated against the new state.
 */
export class SchemaStore {
  readonly #place: TopicPartition;
  readonly #timeBudget: TimeBudget;
  readonly #maxBytes: number;
  #copy: Copy | undefined;
  /**
   * Resolves when the current load of the topic finishes, even if the load fails. Undefined if no load is in progress.
   */
  #loading: Promise<unknown> | undefined;
  #tooLarge: { readonly topicId: string; readonly message: string; readonly untilMs: number } | undefined;
  readonly #changes = new Mutex();

  constructor(topic: string, timeBudget: TimeBudget, maxBytes = maxRegistryBytes()) {
    this.#place = { topic, partition: 0 };
    this.#timeBudget = timeBudget;
    this.#maxBytes = maxBytes;
  }

  /** The size of the state as of the last request, and its limit. */
  get usage(): LimitUsage {
    return { used: this.#copy?.budget.usedBytes ?? 0, max: this.#maxBytes };
  }

  /**
   * Returns the state, including all changes that were acknowledged before the call. The state is empty if the topic
   * does not exist.
   * @param suffices called while the topic has no leader, to decide whether the stale cached state may be returned
   * instead
   */
  async read(
    cluster: Cluster,
    suffices: (state: RegistryState) => boolean = () => false,
    timeoutMs = TIMEOUT_MS,
  ): Promise<RegistryState> {
    const state = await retryingUnlessThrottled(
      cluster,
      async () => {
        const topicId = await topicIdOf(cluster, this.#place.topic);
        if (topicId === null) return new RegistryState();
        try {
          return (await this.#catchUp(cluster, topicId)).state;
        } catch (failure) {
          const copy = this.#copy;
          if (isTransientFailure(failure) && copy?.topicId === topicId && suffices(copy.state)) return copy.state;
          throw failure;
        }
      },
      timeoutMs,
    );
    // Many requests may have waited for the same load, so yield to the event loop before each continues.
    await this.#timeBudget.slices().pause();
    return state;
  }

  /**
   * Calls `decide` with the current state and appends the records that it returns, creating the topic on the first
   * write. `decide` may be called several times.
   */
  change<T>(cluster: Cluster, decide: (state: RegistryState) => Decision<T> | Promise<Decision<T>>): Promise<T> {
    const { clock } = cluster.ports;
    const { topic } = this.#place;
    const endMs = clock.monotonic() + TIMEOUT_MS;
    const retrying = <R>(work: () => Promise<R>): Promise<R> =>
      retryingUnlessThrottled(cluster, work, endMs - clock.monotonic());

    return this.#changes.run(async () => {
      while (clock.monotonic() < endMs) {
        const copy = await retrying(async () => {
          const topicId = await topicIdOf(cluster, this.#place.topic);
          return topicId === null ? undefined : this.#catchUp(cluster, topicId);
        });
        const offset = copy?.offset ?? 0;

        const decision = await (copy?.state ?? new RegistryState()).decide(decide);
        if (decision === undefined) continue;
        const { records, result, mayUseReserve } = decision;
        if (records.length === 0) return result;

        checkKeys(records);
        if (copy === undefined) await retrying(() => createSchemasTopic(cluster, topic));
        else {
          copy.isChecked ||= await retrying(() => checkCompacted(cluster, topic));
          if (offset === 0) await awaitTopicPropagation(cluster, topic);
          const isCurrent = copy === this.#copy && copy.offset === offset;
          if (isCurrent) copy.budget.checkFits(records, mayUseReserve);
          if (isCurrent && (await retrying(() => appendAt(cluster, this.#place, offset, records)))) return result;
        }

        await this.#timeBudget.slices().pause();
      }

      throw new KafkaError('REQUEST_TIMED_OUT', `timed out because of concurrent writes to ${topic}; try again`);
    });
  }

  /** Returns the end offset, and discards the in-memory copy if it does not match the topic. */
  async #checkedEnd(cluster: Cluster, topicId: string): Promise<number> {
    const known = this.#copy;
    const knownOffset = this.#copy?.offset ?? 0;
    // Use ListOffsets to get the end offset. Unlike Fetch, it returns an error rather than a stale offset while a new
    // leader's high watermark is catching up (KIP-207).
    const end = await offsetOf(cluster, this.#place, LATEST_TIMESTAMP);
    // The topic may have been recreated, or have lost records in an unclean leader election.
    if (known !== undefined && (known.topicId !== topicId || end < knownOffset)) this.#drop(known);
    return end;
  }

  /** Reads to the end of the topic. Keeps no reference to a discarded copy, so that it is freed before the next is loaded. */
  async #catchUp(cluster: Cluster, topicId: string): Promise<Copy> {
    const end = await this.#checkedEnd(cluster, topicId);
    for (;;) {
      const copy = this.#copy;
      if (copy === undefined) await this.#load(cluster, topicId, end);
      else if (copy.topicId !== topicId) throw new KafkaError('UNKNOWN_TOPIC_ID', 'the schemas topic was recreated');
      else if (copy.state.isDeleting) {
        await this.#timeBudget.slices().pause();
        copy.state.continueDeleting();
      } else if (copy.offset >= end) return copy;
      else await this.#follow(cluster, copy);
    }
  }

  async #follow(cluster: Cluster, copy: Copy): Promise<void> {
    try {
      // A gap in the offsets means that compaction removed records before they were read here. They may have been
      // tombstones, so discard the in-memory copy.
      if (!(await this.#readMore(cluster, copy, false))) this.#drop(copy);
    } catch (failure) {
      // Load the topic again, because compaction may have removed the oversized record.
      if (failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE') return this.#drop(copy);
      if (!(failure instanceof KafkaError && failure.error === 'OFFSET_OUT_OF_RANGE')) throw failure;
      this.#drop(copy);
      throw new KafkaError('OFFSET_NOT_AVAILABLE', failure.message, { cause: failure });
    }
  }

  #drop(copy: Copy): void {
    if (this.#copy === copy) this.#copy = undefined;
  }

  /** Reads the topic from the beginning, or waits for a load that is already in progress. */
  async #load(cluster: Cluster, topicId: string, end: number): Promise<void> {
    if (this.#loading !== undefined) return void (await this.#loading);
    const { clock } = cluster.ports;
    if (this.#tooLarge?.topicId === topicId && clock.monotonic() < this.#tooLarge.untilMs) {
      throw new KafkaError('MESSAGE_TOO_LARGE', this.#tooLarge.message);
    }
    const load = async (): Promise<void> => {
      const offset = await offsetOf(cluster, this.#place, EARLIEST_TIMESTAMP);
      const budget = new RegistryBudget(this.#maxBytes);
      const copy = { topicId, state: new RegistryState(), budget, offset, isChecked: false };
      while (copy.offset < end) await this.#readMore(cluster, copy, true);
      this.#copy = copy;
    };
    const loaded = load().finally(() => {
      this.#loading = undefined;
    });
    this.#loading = loaded.catch((failure: unknown) => {
      if (failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE') {
        this.#tooLarge = { topicId, message: failure.message, untilMs: clock.monotonic() + RELOAD_BACKOFF_MS };
      }
    });
    await loaded;
  }

  /**
   * Fetches the next records and applies them to the in-memory copy. Returns false without applying anything if the
   * offsets have a gap and `allowsGaps` is false.
   */
  async #readMore(cluster: Cluster, copy: Copy, allowsGaps: boolean): Promise<boolean> {
    const { offset } = copy;
    const position = { ...this.#place, offset };
    const { messages, nextOffset } = await readPart(cluster, position, REGISTRY_READ).catch((cause: unknown) => {
      if (!(cause instanceof KafkaError && cause.error === 'MESSAGE_TOO_LARGE')) throw cause;
      // Drop the advice after the semicolon, which tells a consumer to skip the record.
      const why = `the registry cannot read ${this.#place.topic}: ${cause.message.split(';')[0]}`;
      const advice = "Raise that limit, or write a tombstone for the record's key and wait for compaction";
      throw new KafkaError(cause.error, `${why}. ${advice}`, { cause });
    });

    await this.#timeBudget.slices().pause();
    // A concurrent caller has already applied these records.
    if (copy.offset !== offset) return true;
    if (!allowsGaps && messages.length !== nextOffset - offset) return false;
    const slices = this.#timeBudget.slices().begin();
    for (const [at, message] of messages.entries()) {
      while (copy.state.isDeleting || (at >= ATOMIC_RECORDS && slices.isOver)) {
        copy.offset = message.offset;
        await slices.pause();
        if (copy.offset !== message.offset) return true;
        if (!copy.state.isDeleting) break;
        copy.state.continueDeleting();
      }
      copy.budget.apply(copy.state, message);
    }
    copy.offset = nextOffset;
    return true;
  }
}

/** The state skips a record with a longer key, so it would use up the budget and could never be deleted. */
function checkKeys(records: readonly StoreRecord[]): void {
  if (records.every(({ key, value }) => value === null || key.length <= MAX_KEY_LENGTH)) return;
  const why = `The subject is too long: the key of its record can have at most ${MAX_KEY_LENGTH} characters`;
  throw new RegistryError('INVALID_SUBJECT', why);
}

/**
 * Runs `work` with retries. If the user has far exceeded a quota, fails immediately with THROTTLING_QUOTA_EXCEEDED
 * instead.
 */
async function retryingUnlessThrottled<T>(cluster: Cluster, work: () => Promise<T>, timeoutMs: number): Promise<T> {
  const outcome = await cluster.retrying(async () => {
    try {
      return { result: await work() };
    } catch (failure) {
      if (failure instanceof KafkaError && failure.error === 'THROTTLING_QUOTA_EXCEEDED') return failure;
      throw failure;
    }
  }, timeoutMs);
  if (outcome instanceof KafkaError) throw outcome;
  return outcome.result;
}
