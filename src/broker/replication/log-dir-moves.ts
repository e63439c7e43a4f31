import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { sleep } from '../../common/async/sleep.ts';
import { Throttle } from '../../common/async/throttle.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { CopyOutdated, LogCopy } from '../log/directories/log-copy.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { ReplicaManager } from './replica-manager.ts';

export interface LogDirMovesOptions {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly clock: Clock;
  readonly logger: Logger;
  /** `replica.alter.log.dirs.io.max.bytes.per.second`, shared by all moves. It may change at any time. */
  readonly maxBytesPerSecond: () => number;
  /** Reports a replica's new directory to the controller. Resolves when the assignment is committed. */
  readonly assign: (replica: { topicId: string; partition: number; directoryId: string }) => Promise<void>;
}

/**
 * Moves replicas between this broker's log directories (KIP-113): copies each log until the future replica can replace
 * it. Corresponds to Kafka's `ReplicaAlterLogDirsThread`.
 */
export class LogDirMoves {
  readonly #options: LogDirMovesOptions;
  readonly #throttle: Throttle;
  readonly #running = new Map<string, { readonly abort: AbortController; readonly done: Promise<void> }>();
  /** Serializes requests to start a move. */
  readonly #requests = new Mutex();
  #isStopped = false;

  constructor(options: LogDirMovesOptions) {
    this.#options = options;
    this.#throttle = new Throttle(options.clock);
  }

  /** Resumes moves that were interrupted by a shutdown. */
  resume(): void {
    for (const { log } of this.#options.logs.futures.all()) this.#start(log.topicPartition);
  }

  /**
   * Starts moving a replica to another log directory, or changes the destination of a move that is in progress.
   * @returns a promise that resolves when the move has started, or rejects with INVALID_TOPIC_EXCEPTION,
   * LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR, INVALID_REPLICA_ASSIGNMENT or UNKNOWN_TOPIC_OR_PARTITION
   */
  begin(tp: TopicPartition, path: string): Promise<void> {
    return this.#requests.run(() => this.#begin(tp, path));
  }

  async #begin(tp: TopicPartition, path: string): Promise<void> {
    const { replicas, logs } = this.#options;
    logs.futures.check(tp, path);
    replicas.get(tp).checkOnline();
    if (logs.futures.get(tp)?.home.path === path && this.#running.has(partitionName(tp))) return;
    await this.#cancel(tp);
    if ((await logs.futures.begin(tp, path)) !== undefined) this.#start(tp);
  }

  /** Stops all moves. They resume after a restart. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { abort } of this.#running.values()) abort.abort(new MoveAborted());
    await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  async #cancel(tp: TopicPartition): Promise<void> {
    const running = this.#running.get(partitionName(tp));
    running?.abort.abort(new MoveAborted());
    await running?.done;
  }

  #start(tp: TopicPartition): void {
    if (this.#isStopped) return;
    const abort = new AbortController();
    const done = this.#move(tp, abort.signal).finally(() => void this.#running.delete(partitionName(tp)));
    this.#running.set(partitionName(tp), { abort, done });
  }

  async #move(tp: TopicPartition, signal: AbortSignal): Promise<void> {
    const { logs, replicas, logger, assign } = this.#options;
    try {
      const from = logs.get(tp);
      const to = logs.futures.get(tp)?.log;
      if (from === undefined || to === undefined) return;
      const copy = new LogCopy({ from, to, signal, throttle: (bytes) => this.#spend(bytes, signal) });
      await copy.approach();
      // Copy most of the records before the swap, so that appends are blocked only while the last few are copied.
      await to.flush();
      await copy.approach();
      await logs.futures.swap(tp, {
        catchUp: () => copy.finish(),
        assign: (directoryId) => assign({ topicId: from.topicId, partition: tp.partition, directoryId }),
        onSwapped: (log) => {
          const replica = replicas.find(tp.topic, tp.partition);
          if (replica?.topicId === log.topicId) replica.replaceLog(log);
        },
      });
    } catch (err) {
      if (err instanceof CopyOutdated) return this.#move(tp, signal);
      if (err instanceof MoveAborted || logs.get(tp) === undefined) return;
      logger.error(
        { err, log: partitionName(tp) },
        'failed to move a replica to another log directory; repeat the request or restart the broker to resume',
      );
    }
  }

  /**
   * Waits until the rate limit allows `bytes` to be copied. It sleeps for at most one second at a time, so that a
   * change to the limit takes effect promptly.
   */
  async #spend(bytes: number, signal: AbortSignal): Promise<void> {
    let left = bytes;
    while (left > 0) {
      const bytesPerSecond = Math.max(this.#options.maxBytesPerSecond(), 1);
      const some = Math.min(left, bytesPerSecond);
      left -= some;
      const waitMs = this.#throttle.spend(some, bytesPerSecond);
      if (waitMs > 0) await sleep(this.#options.clock, waitMs, signal);
    }
  }
}

/** The abort reason for a move that was cancelled or stopped. It is not logged as a failure. */
class MoveAborted extends Error {
  override readonly name = 'MoveAborted';
}
