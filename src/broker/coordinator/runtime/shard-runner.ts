import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { CompressionType } from '../../../../protocol/records/compression.ts';
import { CorruptBatchError, isCorruption } from '../../../../protocol/records/verified-batches.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import { AppendPipeline } from './append-pipeline.ts';
import type { Decision } from './decision.ts';
import type { Completion } from './deferred-queue.ts';
import { notCoordinator } from './errors.ts';
import { type LoadSummary, loadPartition } from './load-partition.ts';
import type { PartitionWriter, TransactionalProducer, TransactionEnd } from './partition-writer.ts';
import type { ReadOperation, RecordSerde, Shard, ShardPorts, WriteOperation } from './shard.ts';
import { ShardBackground } from './shard-background.ts';
import { ShardTimers, type TimerExecutor } from './shard-timers.ts';
import { type Offset, SnapshotRegistry } from './timeline.ts';

export type ShardState = 'INITIAL' | 'LOADING' | 'ACTIVE' | 'FAILED' | 'CLOSED';

const VALID_PREDECESSORS: Record<ShardState, readonly ShardState[]> = {
  INITIAL: [],
  LOADING: ['INITIAL', 'FAILED'],
  ACTIVE: ['LOADING'],
  FAILED: ['LOADING', 'ACTIVE'],
  CLOSED: ['INITIAL', 'LOADING', 'ACTIVE', 'FAILED'],
};

/**
 * The initial delay before another attempt to load a corrupt partition. The delay doubles with each attempt, because
 * the repair may have to wait for another replica.
 */
const FIRST_RELOAD_MS = 1000;
const MAX_RELOAD_MS = 60_000;

/**
 * How long after loading reads wait for the high watermark to reach the loaded records. It never does while too few
 * replicas are in sync, and a coordinator still serves reads then, as in Kafka.
 */
const CATCH_UP_MS = 5000;

/** The options that do not depend on the kind of coordinator. */
export interface RunnerPorts {
  readonly writer: PartitionWriter;
  readonly clock: Clock;
  /** Schedules the long-running background computations of the shards. */
  readonly timeBudget: TimeBudget;
  readonly image: () => MetadataImage;
  readonly logger: Logger;
  /** Whether reads skip the wait of up to `CATCH_UP_MS` after loading. */
  readonly readsAtOnce?: boolean | undefined;
  /**
   * Runs the callback once all pending work has been queued. When the linger time is −1, this determines when a batch
   * is written. Defaults to `clock.nextIteration`.
   */
  readonly afterQueuedWork?: ((callback: () => void) => void) | undefined;
}

export interface RunnerOptions<S extends Shard<R>, R> extends RunnerPorts {
  readonly serde: RecordSerde<R>;
  readonly buildShard: (ports: ShardPorts<R>) => S;
  readonly appendLingerMs: number;
  readonly writeTimeoutMs: number;
  readonly compression: CompressionType;
  readonly loadBufferBytes: number;
  /**
   * The pool to which loading returns its read buffers. Decoded byte fields are views of those buffers, so set this
   * only if `Shard.replay` retains none of them.
   */
  readonly loadBuffers?: BufferPool;
}

/** The components that exist only while the partition is loading or active. */
interface Live<S, R> {
  readonly shard: S;
  readonly registry: SnapshotRegistry;
  readonly timers: ShardTimers<R>;
  readonly background: ShardBackground<R>;
  /** The append pipeline, or null until the partition has been loaded. */
  pipeline: AppendPipeline<R> | null;
  /** The log end offset at the time of loading. */
  loadedOffset: number;
  /** Set while reads wait for the high watermark to reach `loadedOffset`. */
  catchUp: { readonly timer: Timer; readonly reads: (() => void)[] } | null;
  stopListening: () => void;
}

/**
 * The state machine and work queue of a coordinator partition. Operations run one at a time and never block. The
 * records that they produce are applied to the in-memory state immediately.
 */
export class ShardRunner<S extends Shard<R>, R> {
  readonly partition: TopicPartition;
  readonly #options: RunnerOptions<S, R>;
  readonly #logger: Logger;
  #state: ShardState = 'INITIAL';
  #leaderEpoch = -1;
  #live: Live<S, R> | null = null;
  #queue: (() => void)[] = [];
  #isDraining = false;
  #isStopping = false;
  #loading: Promise<void> = Promise.resolve();
  #reloadTimer: Timer | undefined;

  constructor(partition: TopicPartition, options: RunnerOptions<S, R>) {
    this.partition = partition;
    this.#options = options;
    this.#logger = options.logger.child({ partition: partitionName(partition) });
  }

  get state(): ShardState {
    return this.#state;
  }

  /** Whether all loaded records are known to be committed. A new leader's high watermark may lag behind the old one's. */
  get isCaughtUp(): boolean {
    const live = this.#live;
    return this.#state === 'ACTIVE' && live?.pipeline != null && live.pipeline.committedOffset >= live.loadedOffset;
  }

  /** The latest state, which may still be loading. Use it only for counts. */
  get shard(): S | undefined {
    return this.#live?.shard;
  }

  get leaderEpoch(): number {
    return this.#leaderEpoch;
  }

  /**
   * Makes this broker the partition's coordinator in `leaderEpoch`. A partition that is already loaded is not reloaded.
   * Resolves when the partition is active, and rejects if loading fails.
   */
  elect(leaderEpoch: number): Promise<void> {
    if (leaderEpoch > this.#leaderEpoch) {
      this.#leaderEpoch = leaderEpoch;
      if (this.#state === 'INITIAL' || this.#state === 'FAILED') this.#loading = this.#load();
    }
    return this.#loading;
  }

  /**
   * Fails all requests that are currently waiting, in preparation for shutdown. Later requests are served only if they
   * can complete without waiting.
   */
  stopWaiting(): void {
    this.#enqueue(() => {
      this.#isStopping = true;
      this.#live?.shard.onStopping?.();
      this.#live?.pipeline?.stopWaiting(notCoordinator(`partition ${this.partition.partition} any more`));
      if (this.#live !== null) this.#releaseReads(this.#live);
    });
  }

  close(): void {
    if (this.#state === 'CLOSED') return;
    this.#transition('CLOSED');
    this.#enqueue(() => this.#unload());
  }

  /**
   * Queues a write operation.
   * @param producer if set, the records belong to this producer's transaction, which the caller must have verified
   */
  write<T>(
    name: string,
    operation: WriteOperation<S, R, T>,
    producer: TransactionalProducer | null = null,
  ): Promise<T> {
    return this.#schedule(name, (pipeline, write, shard) => {
      if (producer !== null) pipeline.checkNotEnding(producer);
      write.decision = operation(shard);
      pipeline.append(write.decision, write, producer);
    });
  }

  /** Writes a transaction marker and applies it to the state. */
  endTransaction(end: TransactionEnd): Promise<void> {
    return this.#schedule('end-transaction', (pipeline, write) => pipeline.endTransaction(end, write));
  }

  /** Runs a read. On a new leader, it first waits briefly for the loaded records to be committed. */
  read<T>(operation: ReadOperation<S, T>): Promise<T> {
    const catchUp = this.#live?.catchUp;
    if (catchUp == null) return this.peek(operation);
    return new Promise((resolve) => catchUp.reads.push(() => resolve(this.peek(operation))));
  }

  /** Like `read`, but never waits, so it may see loaded records that another failover could undo. */
  peek<T>(operation: ReadOperation<S, T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#enqueue(() => {
        try {
          const { shard, pipeline, loadedOffset } = this.#activeOrThrow();
          if (this.#isStopping && !this.isCaughtUp) {
            throw notCoordinator(`partition ${this.partition.partition} any more`);
          }
          // The previous leader may have acknowledged any loaded record, so an earlier state could be stale.
          resolve(operation(shard, Math.max(pipeline.committedOffset, loadedOffset)));
        } catch (failure) {
          reject(toKafkaError(failure));
        }
      });
    });
  }

  #releaseReads(live: Live<S, R>): void {
    const { catchUp } = live;
    if (catchUp === null) return;
    live.catchUp = null;
    catchUp.timer.cancel();
    for (const read of catchUp.reads) read();
  }

  #transition(state: ShardState): void {
    if (!VALID_PREDECESSORS[state].includes(this.#state)) {
      throw new Error(`coordinator partition cannot transition from ${this.#state} to ${state}`);
    }
    this.#state = state;
    this.#reloadTimer?.cancel();
  }

  /** Runs work immediately, or queues it if other work is running. */
  #enqueue(work: () => void): void {
    this.#queue.push(work);
    if (this.#isDraining) return;
    this.#isDraining = true;
    try {
      for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) next();
    } finally {
      this.#isDraining = false;
    }
  }

  /** Queues an operation; `run` executes it and appends its records. */
  #schedule<T>(
    name: string,
    run: (pipeline: AppendPipeline<R>, write: PendingWrite<R, T>, shard: S) => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const write: PendingWrite<R, T> = {
        name,
        isDone: false,
        decision: undefined,
        complete: (error) => {
          if (write.isDone) return;
          write.isDone = true;
          try {
            write.decision?.onCompleted?.(error);
          } catch (err) {
            this.#logger.error({ err, operation: name }, 'operation completion callback failed');
          }
          if (error === null) resolve(write.decision?.response as T);
          else reject(error);
        },
      };
      this.#enqueue(() => {
        try {
          const { shard, pipeline } = this.#activeOrThrow();
          run(pipeline, write, shard);
        } catch (failure) {
          write.complete(toKafkaError(failure));
        }
      });
    });
  }

  #activeOrThrow(): { readonly shard: S; readonly pipeline: AppendPipeline<R>; readonly loadedOffset: Offset } {
    if (this.#state === 'LOADING') {
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `partition ${this.partition.partition} is being loaded`);
    }
    const live = this.#live;
    if (this.#state !== 'ACTIVE' || live === null || live.pipeline === null) {
      throw notCoordinator(`partition ${this.partition.partition}`);
    }
    return { shard: live.shard, pipeline: live.pipeline, loadedOffset: live.loadedOffset };
  }

  /**
   * Loads the partition from its log.
   * @param retries the number of earlier attempts that failed because of a corrupt batch
   */
  async #load(retries = 0): Promise<void> {
    const { writer, serde, loadBufferBytes, loadBuffers, clock } = this.#options;
    const startMs = clock.monotonic();

    this.#transition('LOADING');
    const live = this.#build();
    this.#live = live;

    try {
      const summary = await loadPartition({
        partition: this.partition,
        writer,
        serde,
        shard: live.shard,
        registry: live.registry,
        bufferBytes: loadBufferBytes,
        buffers: loadBuffers,
        isCancelled: () => this.#live !== live,
        onUnknownRecord: (offset) => this.#logger.warn({ offset }, 'skipped a record of an unknown type'),
      });
      if (summary === null || this.#live !== live) throw notCoordinator(`partition ${this.partition.partition}`);

      this.#enqueue(() => this.#activate(live, summary));
      const durationMs = clock.monotonic() - startMs;
      this.#logger.debug({ ...summary, durationMs, leaderEpoch: this.#leaderEpoch }, 'coordinator partition loaded');
    } catch (failure) {
      if (this.#live === live) {
        this.#logger.error(
          { err: failure },
          'failed to load a coordinator partition; its groups or transactions are unavailable',
        );
        if (failure instanceof CorruptBatchError) writer.reportCorruption(this.partition, failure.offset);
        this.#enqueue(() => {
          this.#fail();
          if (isCorruption(failure)) this.#retryLoad(retries);
        });
      }
      throw failure;
    }
  }

  #retryLoad(retries: number): void {
    const delayMs = exponentialBackoff(FIRST_RELOAD_MS, MAX_RELOAD_MS, retries);
    const reload = (): void => {
      this.#loading = this.#load(retries + 1);
      // The rejection can be ignored because `#load` has already logged the error.
      this.#loading.catch(() => {});
    };
    this.#reloadTimer = this.#options.clock.after(delayMs, reload, 'upkeep');
  }

  #build(): Live<S, R> {
    const { clock, timeBudget, image, buildShard } = this.#options;
    const { partition } = this;
    const logger = this.#logger;
    const registry = new SnapshotRegistry();
    const execute: TimerExecutor<R> = (name, operation) => this.write(name, operation);
    // Thousands of sessions can expire together, and each removal can take milliseconds.
    const timers = new ShardTimers<R>(clock, (name, operation) => timeBudget.call('', () => execute(name, operation)));
    const background = new ShardBackground<R>(timeBudget, logger, execute);
    const shard = buildShard({ partition, registry, timers, background, clock, image, logger });
    return {
      shard,
      registry,
      timers,
      background,
      pipeline: null,
      loadedOffset: 0,
      catchUp: null,
      stopListening: () => {},
    };
  }

  #activate(live: Live<S, R>, { nextOffset }: LoadSummary): void {
    const { writer, serde, clock, appendLingerMs, writeTimeoutMs, compression, afterQueuedWork } = this.#options;
    const { shard, registry } = live;
    const pipeline = new AppendPipeline<R>({
      shard,
      registry,
      serde,
      clock,
      logger: this.#logger,
      appendLingerMs,
      writeTimeoutMs,
      compression,
      maxBatchBytes: () => writer.maxBatchBytes(this.partition),
      writtenOffset: nextOffset,
      write: async (batch, transactionVersion) =>
        writer.append(this.partition, batch, this.#leaderEpoch, transactionVersion),
      highWatermark: writer.highWatermark(this.partition),
      enqueue: (work) => this.#enqueue(work),
      afterQueuedWork: afterQueuedWork ?? ((callback) => clock.nextIteration(callback)),
      onOutOfSync: () => this.#reload(),
    });

    live.pipeline = pipeline;
    live.loadedOffset = nextOffset;
    live.stopListening = writer.onHighWatermark(this.partition, (highWatermark) =>
      this.#enqueue(() => {
        pipeline.onHighWatermark(highWatermark);
        if (live.catchUp !== null && this.isCaughtUp) this.#releaseReads(live);
      }),
    );

    this.#transition('ACTIVE');
    pipeline.onHighWatermark(writer.highWatermark(this.partition));
    if (!this.isCaughtUp && !this.#isStopping && !this.#options.readsAtOnce) {
      live.catchUp = { timer: clock.after(CATCH_UP_MS, () => this.#releaseReads(live)), reads: [] };
    }
    shard.onLoaded();
  }

  /**
   * Fails all pending operations and discards the partition's state. The state may be loaded again after a later leader
   * election.
   */
  #fail(): void {
    this.#transition('FAILED');
    this.#unload();
  }

  #reload(): void {
    this.#fail();
    this.#loading = this.#load();
    this.#loading.catch((failure) =>
      this.#logger.error(
        { err: failure },
        'a coordinator partition failed; its groups or transactions are unavailable',
      ),
    );
  }

  #unload(): void {
    const live = this.#live;
    this.#live = null;
    if (live === null) return;
    live.stopListening();
    live.timers.close();
    live.background.close();
    live.pipeline?.close(notCoordinator(`partition ${this.partition.partition} any more`));
    live.shard.onUnloaded?.();
    this.#releaseReads(live);
  }
}

/** A write operation from request to response. */
interface PendingWrite<R, T> extends Completion {
  isDone: boolean;
  /** Undefined until the operation has run, and for a transaction marker, which has no response. */
  decision: Decision<R, T> | undefined;
}
