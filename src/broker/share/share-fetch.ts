import type { KafkaError } from '../../../protocol/errors.ts';
import { isPromise, SyncPromise } from '../../common/async/sync-promise.ts';
import type { FetchOutcome } from '../replication/fetch.ts';
import type { Acquisition, Demand } from './acquisition.ts';
import { type LogRead, readLogs } from './log-read.ts';
import { isolationOf, type NextRead } from './read-planner.ts';
import type { SharePartition } from './share-partition.ts';
import type { SharePorts } from './share-ports.ts';
import { sizeOf } from './window.ts';

/**
 * How long a fetch may wait for a share partition that is busy loading or reading, even beyond the fetch's own
 * deadline. Otherwise a fetch with a short timeout could return empty although records are available.
 */
const BUSY_WAIT_MS = 500;
/**
 * The maximum bytes read per partition, because batches are inspected on the event loop. The first batch may exceed
 * this limit.
 */
const MAX_READ_BYTES = 4 * 1024 * 1024;
/**
 * A fetch reads no further partitions once their ranges and expected records exceed this, because it acquires all of
 * them without yielding to the event loop.
 */
const MAX_WORK = 20_000;

export interface ShareFetchOptions extends Demand {
  /** See `FetchOptions.client`. */
  readonly client: string;
  /** The fetch deadline, in monotonic time. */
  readonly deadlineMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  /** How many records may be acquired beyond `maxRecords`. See `SharePartition.allowsPrefetch`. */
  readonly prefetchRecords: number;
  /** Returns whether the member's session still exists. Records acquired without a session would never be released. */
  readonly mayAcquire: () => boolean;
}

/**
 * The result of a share fetch: the acquired records or the error for each partition. Partitions with neither are
 * omitted.
 */
export type ShareFetchResult = ReadonlyMap<SharePartition, Acquisition | KafkaError>;

interface Planned {
  readonly share: SharePartition;
  readonly next: NextRead;
}

/**
 * Handles one ShareFetch request: acquires records from the member's share partitions, or waits if none are available.
 * Corresponds to Kafka's `DelayedShareFetch`.
 */
export class ShareFetch extends SyncPromise<ShareFetchResult> {
  /** The share partition that this fetch read first, whatever came of it. */
  readFirst: SharePartition | undefined;
  readonly #shares: readonly SharePartition[];
  readonly #options: ShareFetchOptions;
  readonly #response: FetchOutcome;
  readonly #ports: SharePorts;
  readonly #result = new Map<SharePartition, Acquisition | KafkaError>();
  /** Previous reads that returned too little data. Such a read is repeated only after its offsets have changed. */
  readonly #tried = new Map<SharePartition, NextRead & { readonly wasEmpty: boolean }>();
  #deadlineMs: number;
  #busyDeadlineMs: number;
  #wakeUp: (() => void) | undefined;

  /**
   * @param shares the share partitions to fetch from, in the order in which they are served. There must be at least
   * one, and all must belong to the same group.
   */
  constructor(
    shares: readonly SharePartition[],
    options: ShareFetchOptions,
    response: FetchOutcome,
    ports: SharePorts,
  ) {
    super();
    this.#shares = shares;
    this.#options = options;
    this.#response = response;
    this.#ports = ports;
    this.#deadlineMs = options.deadlineMs;
    this.#busyDeadlineMs = ports.clock.monotonic() + BUSY_WAIT_MS;
  }

  start(): this {
    this.#attempt();
    return this;
  }

  /** Stops waiting and responds with whatever is available. */
  endWait(): void {
    this.#deadlineMs = Number.NEGATIVE_INFINITY;
    this.#busyDeadlineMs = Number.NEGATIVE_INFINITY;
    this.#wakeUp?.();
  }

  /**
   * Runs `step`, and rejects the fetch if it throws. Steps can be triggered by a producer's append, and their errors
   * must not propagate to that append.
   */
  #guarded(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.reject(error);
    }
  }

  #withinBudget(step: () => void): void {
    this.#ports.timeBudget.run(this.#shares[0]!.group.owner, () => this.#guarded(step));
  }

  /**
   * Tries to acquire records. This completes synchronously if there is time and the records are in memory, so that the next waiting fetch
   * sees which records are still available.
   */
  #attempt(): void {
    const read = (isHere: boolean): void =>
      this.#withinBudget(() => (isHere && this.#options.mayAcquire() ? this.#read() : this.resolve(this.#result)));
    // Do not lock any records until the connection is ready to send this response.
    const isNext = this.#response.whenResponseIsNext();
    if (isNext instanceof Promise) void isNext.then(read);
    else read(isNext);
  }

  #read(): void {
    const { client, maxRecords, minBytes, maxBytes } = this.#options;
    const plan: Planned[] = [];
    let left = maxRecords;
    let work = 0;
    for (const share of this.#shares) {
      share.followLog();
      if (share.failure !== undefined) this.#result.set(share, share.failure);
      const next = left > 0 ? share.nextRead(left + this.#prefetchFrom(share)) : undefined;
      if (next === undefined || (this.#wasTried(share, next) && this.#tried.get(share)!.wasEmpty)) continue;
      plan.push({ share, next });
      work += share.window.runs.length + next.expectedRecords;
      left = work > MAX_WORK ? 0 : left - next.expectedRecords;
    }
    if (plan.length === 0) {
      this.#waitOrFinish();
      return;
    }

    this.readFirst ??= plan[0]!.share;
    const wanted = plan.map(({ share: { partition }, next }) => ({
      partition,
      fetchOffset: next.fetchOffset,
      maxBytes: Math.min(Math.max(next.maxBytes, minBytes), MAX_READ_BYTES),
    }));
    const isolation = isolationOf(plan[0]!.share.group.settings());
    const isConnected = () => this.#response.whenResponseIsNext() !== false;
    const read = readLogs(wanted, { client, maxBytes, isolation }, this.#ports, isConnected);
    const isFull = left <= 0;

    if (!isPromise(read)) {
      this.#take(plan, read, isFull);
      return;
    }

    const reservations = plan.map(({ share }) => share.reserve());
    const endReservations = (): void => {
      for (const end of reservations) end();
    };
    read
      .then((late) => this.#ports.timeBudget.call(plan[0]!.share.group.owner, () => this.#take(plan, late, isFull)))
      .then(endReservations, (error) => {
        endReservations();
        this.reject(error);
      });
  }

  #take(plan: readonly Planned[], { reads, release }: LogRead, isFull: boolean): void {
    const { clock } = this.#ports;
    const { minBytes, maxBytes, mayAcquire } = this.#options;
    const bytes = reads.reduce((sum, { availableBytes }) => sum + availableBytes, 0);
    const isEnough =
      isFull || bytes >= Math.min(minBytes, maxBytes, MAX_READ_BYTES) || clock.monotonic() >= this.#deadlineMs;
    let left = isEnough && mayAcquire() ? this.#options.maxRecords : 0;

    let hasBytes = false;
    try {
      plan.forEach(({ share, next }, i) => {
        const read = reads[i]!;
        // Do not report OFFSET_OUT_OF_RANGE to the client. It only means that the log start offset advanced during the
        // read, and the next attempt will read from the new start offset.
        if (read.error !== undefined && read.error.error !== 'OFFSET_OUT_OF_RANGE') this.#result.set(share, read.error);

        // Count the partition as empty only if no other partition has returned data. Otherwise, the read may have
        // returned nothing simply because the fetch had reached its size limit.
        const wasEmpty = read.recordsBytes === 0 && !hasBytes;
        hasBytes ||= read.recordsBytes > 0;
        // Do not mark a pending read from remote storage as tried, because the next attempt needs to wait for its
        // result.
        const isComing = read.pending !== undefined && bytes === 0;
        if (!isComing && (wasEmpty || !isEnough)) this.#tried.set(share, { ...next, wasEmpty });

        if (left <= 0 || read.recordsBytes === 0) return;
        const acquisition = share.acquire(
          { ...this.#options, maxRecords: left + this.#prefetchFrom(share) },
          next,
          read,
        );
        if (acquisition !== undefined && acquisition.acquired.length > 0) {
          this.#result.set(share, acquisition);
          for (const range of acquisition.acquired) left -= sizeOf(range);
        }
      });
    } finally {
      if (this.#result.size > 0) this.#response.onResponseSent(release);
      else release();
    }

    if (this.#result.size > 0) this.resolve(this.#result);
    // Yield to the event loop, because there may be gigabytes of aborted records to skip.
    else clock.nextIteration(() => this.#guarded(() => this.#waitOrFinish()));
  }

  #prefetchFrom(share: SharePartition): number {
    const { prefetchRecords } = this.#options;
    return prefetchRecords > 0 && share.allowsPrefetch ? prefetchRecords : 0;
  }

  #wasTried(share: SharePartition, { fetchOffset, endOffset }: NextRead): boolean {
    const tried = this.#tried.get(share);
    return tried?.fetchOffset === fetchOffset && tried.endOffset === endOffset;
  }

  #hasNewData(share: SharePartition): boolean {
    if (share.failure !== undefined) return true;
    const next = share.nextRead(1);
    return next !== undefined && !this.#wasTried(share, next);
  }

  #waitOrFinish(): void {
    const { clock, stats } = this.#ports;
    const nowMs = clock.monotonic();
    if (this.#result.size > 0) this.resolve(this.#result);
    else if (nowMs < this.#deadlineMs) this.#park(this.#deadlineMs - nowMs, (share) => this.#hasNewData(share));
    else {
      const awaited = this.#shares.filter((share) => share.isBusy || this.#hasNewData(share));
      if (awaited.length > 0 && nowMs < this.#busyDeadlineMs) {
        this.#park(this.#busyDeadlineMs - nowMs, (share) => awaited.includes(share) && !share.isBusy);
        return;
      }
      stats.expiredFetches++;
      this.resolve(this.#result);
    }
  }

  #park(timeoutMs: number, isWorthTrying: (share: SharePartition) => boolean): void {
    const byKey = new Map(this.#shares.map((share) => [share.waitKey, share]));
    let isOver = false;
    const end = (): void => {
      isOver = true;
      this.#wakeUp = undefined;
      forget();
      this.#response.waitEnded();
    };

    const forget = this.#response.onDisconnect(() => {
      if (isOver) return;
      unpark();
      end();
      this.resolve(this.#result);
    });

    // See `Fetch` for why this is not assigned directly.
    const wakeUp = (): void => {
      unpark();
      end();
      this.#attempt();
    };
    this.#wakeUp = wakeUp;

    const unpark = this.#ports.parked.park({
      operation: 'ShareFetch',
      keys: [...byKey.keys()],
      timeoutMs: Math.ceil(timeoutMs),
      isSatisfied: (key) => (key === undefined ? this.#shares.some(isWorthTrying) : isWorthTrying(byKey.get(key)!)),
      complete: (isStopping) => {
        end();
        if (isStopping) this.resolve(this.#result);
        else this.#attempt();
      },
    });
  }
}
