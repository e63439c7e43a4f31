import { KafkaError } from '../../../../protocol/errors.ts';
import type { Coverage } from '../../../../protocol/schema/structs.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { notCoordinator, toCoordinatorError } from './errors.ts';
import type { TransactionalProducer, TransactionEnd } from './partition-writer.ts';
import type { ReadOperation, Shard, WriteOperation } from './shard.ts';
import { type RunnerOptions, ShardRunner, type ShardState } from './shard-runner.ts';

export interface RuntimeOptions<S extends Shard<R>, R> extends RunnerOptions<S, R> {
  readonly topic: string;
}

/**
 * Runs a coordinator on the partitions of its topic that this broker leads. The runtime is generic: the group, share
 * and transaction coordinators each provide a shard with their own records and operations. Corresponds to Kafka's
 * `CoordinatorRuntime`.
 *
 * A shard is a replicated state machine: the in-memory state that results from replaying one partition's log. It is
 * loaded when this broker becomes the leader, and discarded when it resigns. Its operations are synchronous and run one
 * at a time, so they need no locks. There are two kinds:
 *
 * - A write sees the latest state, including uncommitted changes, and returns records and a response. The records are
 *   replayed at once, so the next write need not wait for replication. They are then appended in batches, and the
 *   response is held until the high watermark has passed them and all earlier records.
 * - A read receives the last committed offset, and looks up the state as of that offset (see `timeline.ts`). It responds
 *   immediately, and sees nothing that a failover could undo.
 *
 * A new leader's high watermark may be below records that its predecessor acknowledged, so reads always see everything
 * that was loaded. They wait until that is committed, but only in the first seconds after loading.
 *
 * If an append fails, the shard reverts to its state before that batch, and all writes since then fail. A write that
 * times out is not reverted, because its records may still be committed. The outcome is also unknown for the writes that
 * are pending when the broker resigns, which fail with NOT_COORDINATOR.
 *
 * `../README.md` lists the invariants and their tests.
 */
export class CoordinatorRuntime<S extends Shard<R>, R> {
  readonly #options: RuntimeOptions<S, R>;
  readonly #runners = new Map<number, ShardRunner<S, R>>();
  #isClosed = false;

  constructor(options: RuntimeOptions<S, R>) {
    this.#options = options;
  }

  /** Returns the lifecycle state of a coordinator partition, or undefined if this broker is not its leader. */
  state(partition: number): ShardState | undefined {
    return this.#runners.get(partition)?.state;
  }

  /** The leader epoch of a loaded partition; undefined if it is not loaded. */
  leaderEpoch(partition: number): number | undefined {
    const runner = this.#runners.get(partition);
    return runner?.state === 'ACTIVE' ? runner.leaderEpoch : undefined;
  }

  /** Loads a partition. Resolves when it is active. Rejects if loading fails or the broker resigns in the meantime. */
  elect(partition: number, leaderEpoch: number): Promise<void> {
    if (this.#isClosed) return Promise.reject(notCoordinator(`partition ${partition}`));
    const runner = getOrInsert(
      this.#runners,
      partition,
      () => new ShardRunner({ topic: this.#options.topic, partition }, this.#options),
    );
    return runner.elect(leaderEpoch);
  }

  /**
   * Unloads a partition. The call is ignored if this broker became the partition's leader in `leaderEpoch` or later. If
   * `leaderEpoch` is null, the partition is always unloaded.
   */
  resign(partition: number, leaderEpoch: number | null): void {
    const runner = this.#runners.get(partition);
    if (runner === undefined || (leaderEpoch !== null && runner.leaderEpoch >= leaderEpoch)) return;
    this.#runners.delete(partition);
    runner.close();
  }

  /**
   * Runs an operation and writes its records. Rejects with a `KafkaError`: the operation's own error, the reason its
   * records were not committed, or NOT_COORDINATOR.
   */
  write<T>(name: string, partition: number, operation: WriteOperation<S, R, T>): Promise<T> {
    const runner = this.#runners.get(partition);
    if (runner === undefined) return Promise.reject(this.#absent(partition));
    return runner.write(name, operation);
  }

  /** Like `write`, but the records belong to the producer's transaction and take effect when it commits. */
  async writeInTransaction<T>(
    name: string,
    partition: number,
    producer: TransactionalProducer,
    operation: WriteOperation<S, R, T>,
  ): Promise<T> {
    const { topic, writer } = this.#options;
    if (!this.#runners.has(partition)) throw this.#absent(partition);
    await writer.verify({ topic, partition }, producer);
    // Look up the partition again, because its leadership may have moved while the transaction was being verified.
    const runner = this.#runners.get(partition);
    if (runner === undefined) throw this.#absent(partition);
    return runner.write(name, operation, producer);
  }

  /** Writes a transaction marker to a partition, and applies or discards the transaction's pending records. */
  endTransaction(partition: number, end: TransactionEnd): Promise<void> {
    const runner = this.#runners.get(partition);
    if (runner === undefined) return Promise.reject(this.#absent(partition));
    return runner.endTransaction(end);
  }

  read<T>(partition: number, operation: ReadOperation<S, T>): Promise<T> {
    const runner = this.#runners.get(partition);
    if (runner === undefined) return Promise.reject(this.#absent(partition));
    return runner.read(operation);
  }

  /** Runs the operation on every loaded partition, in order. */
  writeAll<T>(name: string, operation: WriteOperation<S, R, T>): Promise<T>[] {
    return this.#inOrder().map((runner) => runner.write(name, operation));
  }

  /** Concatenates the lists of all partitions. It skips one that has just moved, which its new coordinator will list. */
  async listAll<T>(operation: ReadOperation<S, T[]>): Promise<T[]> {
    const outcomes = await Promise.allSettled(this.#inOrder().map((runner) => runner.read(operation)));
    return outcomes.flatMap((outcome) => {
      if (outcome.status === 'fulfilled') return outcome.value;
      if (toCoordinatorError(outcome.reason) === 'NOT_COORDINATOR') return [];
      throw outcome.reason;
    });
  }

  /** Reads every partition for metrics and background tasks, which must not wait for a new leader's high watermark. */
  peekAll<T>(operation: ReadOperation<S, T>): Promise<T>[] {
    return this.#inOrder().map((runner) => runner.peek(operation));
  }

  /** Adds up a count over all partitions, including those that are loading. */
  sum(countOf: (shard: S) => number): number {
    let total = 0;
    for (const { shard } of this.#runners.values()) if (shard !== undefined) total += countOf(shard);
    return total;
  }

  /** The partitions that are fully loaded. A `listAll` call without an `await` in between covers all of them. */
  coverage(): Coverage {
    const { image, topic } = this.#options;
    const caughtUp = this.#inOrder().filter((runner) => runner.isCaughtUp);
    return {
      numPartitions: image().topicsByName.get(topic)?.partitions.size ?? 0,
      partitions: caughtUp.map(({ partition }) => partition.partition),
    };
  }

  /**
   * Makes operations fail instead of waiting for replication or for other group members. Call this before shutdown; see
   * `Shard.onStopping`.
   */
  stopWaiting(): void {
    for (const runner of this.#inOrder()) runner.stopWaiting();
  }

  close(): void {
    this.#isClosed = true;
    const runners = this.#inOrder();
    this.#runners.clear();
    for (const runner of runners) runner.close();
  }

  #inOrder(): ShardRunner<S, R>[] {
    return [...this.#runners.values()].sort((a, b) => a.partition.partition - b.partition.partition);
  }

  #absent(partition: number): KafkaError {
    if (this.#isClosed) return new KafkaError('COORDINATOR_NOT_AVAILABLE', 'the coordinator is shutting down');
    return notCoordinator(`partition ${partition}`);
  }
}
