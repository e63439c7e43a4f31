import type { Coverage } from '../../../../protocol/schema/structs.ts';
import { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { partitionForKey } from '../../../common/collections/java-hash.ts';
import type { Change, TopicImage } from '../../metadata/image/image.ts';
import { CoordinatorRuntime, type RuntimeOptions } from './coordinator-runtime.ts';
import { NOTHING } from './decision.ts';
import type { Shard, ShardPorts } from './shard.ts';
import type { RunnerPorts } from './shard-runner.ts';

export interface CoordinatorOptions extends RunnerPorts {
  /** The number of partitions of the coordinator's topic. */
  readonly numPartitions: () => number;
}

/** The lifecycle that all coordinators share. A subclass adds its shard and its operations. */
export abstract class Coordinator<S extends Shard<R>, R> {
  protected readonly runtime: CoordinatorRuntime<S, R>;
  readonly #numPartitions: () => number;
  readonly #upkeep: BackgroundTasks;
  #mayBeginUpkeep = true;

  constructor(options: CoordinatorOptions, topic: Omit<RuntimeOptions<S, R>, keyof RunnerPorts | 'buildShard'>) {
    this.runtime = new CoordinatorRuntime({ ...options, ...topic, buildShard: (ports) => this.buildShard(ports) });
    this.#numPartitions = options.numPartitions;
    this.#upkeep = new BackgroundTasks(options.clock, options.logger);
  }

  protected abstract buildShard(ports: ShardPorts<R>): S;

  /** Starts periodic maintenance. Called at the first election, because a broker that leads no partition needs no timers. */
  protected beginUpkeep(_tasks: BackgroundTasks): void {}

  /** Updates the coordinator's state after topics are created, changed or deleted. Never rejects. */
  async topicsChanged(_changes: readonly Change<TopicImage>[]): Promise<void> {}

  /** Maps a key to a partition of the internal topic. */
  partitionFor(key: string): number {
    return partitionForKey(key, this.#numPartitions());
  }

  /** Call when this broker becomes the partition's leader. See `CoordinatorRuntime.elect`. */
  elect(partition: number, leaderEpoch: number): Promise<void> {
    if (this.#mayBeginUpkeep) this.beginUpkeep(this.#upkeep);
    this.#mayBeginUpkeep = false;
    return this.runtime.elect(partition, leaderEpoch);
  }

  /**
   * Call when this broker stops leading the partition. `leaderEpoch` is the new leader's epoch, or null if the local
   * replica was removed.
   */
  resign(partition: number, leaderEpoch: number | null): void {
    this.runtime.resign(partition, leaderEpoch);
  }

  /** Resolves when the maintenance that is due has run, and the writes of the timers that have fired are committed. */
  async catchUp(): Promise<void> {
    await this.#upkeep.catchUp();
    // A partition whose write fails is unloaded or reverted, and has no pending writes either.
    await Promise.allSettled(this.runtime.writeAll('catch-up', () => NOTHING));
  }

  /** The partitions that are fully loaded. A `list` call without an `await` in between covers all of them. */
  coverage(): Coverage {
    return this.runtime.coverage();
  }

  /**
   * Call before shutdown. Fails all current and future requests that would wait for other group members. Other requests
   * continue to be served until `shutdown` is called.
   */
  stopWaiting(): void {
    this.runtime.stopWaiting();
  }

  /**
   * Unloads every partition. Pending requests fail with NOT_COORDINATOR, later requests with COORDINATOR_NOT_AVAILABLE.
   */
  shutdown(): void {
    this.#mayBeginUpkeep = false;
    this.#upkeep.stop();
    this.runtime.close();
  }
}
