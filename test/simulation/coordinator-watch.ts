/**
 * Checks that a coordinator responds only once the high watermark has passed the records that the operation wrote or
 * saw. An early response would otherwise show only if a fault followed at the right moment. The group, transaction and
 * share coordinators and the scheduler all write through a `ShardRunner`, so importing this module wraps that class.
 */
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { CoordinatorPartitions } from '../../src/broker/coordinator/coordinator-partitions.ts';
import type { Shard } from '../../src/broker/coordinator/runtime/shard.ts';
import { ShardRunner } from '../../src/broker/coordinator/runtime/shard-runner.ts';
import { Violation } from '../broker/raft/simulation/safety.ts';
import { replace } from './planted-bug.ts';

type Runner = typeof ShardRunner.prototype;

/** The progress of a coordinator partition since it was loaded, as its log and its shard report it. */
interface Progress {
  highWatermark: number;
  /** The latest operation. Its `endOffset` follows the last record that it wrote or saw. */
  latest: { endOffset: number };
  isShardWatched: boolean;
}

/** The key is the runner's own `partition` object, which tells apart the runners of different brokers. */
const progresses = new WeakMap<TopicPartition, Progress>();
let violation: Violation | undefined;

/** Returns a check that throws a `Violation` once any coordinator responds too early, from now on. */
export function watchCoordinators(): () => void {
  violation = undefined;
  return () => {
    if (violation !== undefined) throw violation;
  };
}

function checkResponse({ partition }: Runner, name: string, endOffset: number, { highWatermark }: Progress): void {
  if (endOffset <= highWatermark) return;
  violation ??= new Violation(
    `early response: ${name} depends on ${partitionName(partition)} up to offset ${endOffset}, ` +
      `and the high watermark is ${highWatermark}`,
  );
}

function watchShard(shard: Shard<unknown>, progress: Progress): void {
  progress.isShardWatched = true;
  // Later test files share this process, and may spy on the class of a shard that is already watched.
  const prototype: Shard<unknown> = Object.getPrototypeOf(shard);
  shard.replay = (offset, ...rest) => {
    progress.latest.endOffset = offset + 1;
    prototype.replay.call(shard, offset, ...rest);
  };
  shard.onReverted = () => {
    progress.latest = { endOffset: 0 };
    prototype.onReverted?.call(shard);
  };
}

replace(
  CoordinatorPartitions.prototype,
  'onHighWatermark',
  (subscribe) =>
    function (this: CoordinatorPartitions, partition, listener) {
      const progress: Progress = {
        highWatermark: this.highWatermark(partition),
        latest: { endOffset: this.logEndOffset(partition) },
        isShardWatched: false,
      };
      progresses.set(partition, progress);
      return subscribe.call(this, partition, (highWatermark) => {
        progress.highWatermark = highWatermark;
        listener(highWatermark);
      });
    },
);

replace(
  ShardRunner.prototype,
  'write',
  (write) =>
    function (this: Runner, name, operation, producer) {
      const watched: typeof operation = (shard) => {
        const decision = operation(shard);
        const progress = progresses.get(this.partition);
        if (progress === undefined) return decision;
        if (!progress.isShardWatched) watchShard(shard, progress);

        // The runner replays the decision's records before it starts another operation.
        const own = { ...progress.latest };
        progress.latest = own;
        return {
          ...decision,
          onCompleted: (error) => {
            if (error === null) checkResponse(this, name, own.endOffset, progress);
            decision.onCompleted?.(error);
          },
        };
      };
      return write.call(this, name, watched, producer) as ReturnType<typeof write<never>>;
    },
);

replace(
  ShardRunner.prototype,
  'endTransaction',
  (endTransaction) =>
    function (this: Runner, end) {
      const progress = progresses.get(this.partition);
      if (progress === undefined) return endTransaction.call(this, end);

      // The shard does not learn the marker's offset, which is at least this one.
      const offset = Math.max(progress.latest.endOffset, progress.highWatermark);
      const ended = endTransaction.call(this, end);
      ended.then(
        () => checkResponse(this, 'a transaction marker', offset + 1, progress),
        () => {},
      );
      return ended;
    },
);
