/**
 * Bugs that can be deliberately injected into a cluster. Each one replaces a broker method, and the simulation must
 * detect it.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { AppendPipeline } from '../../../src/broker/coordinator/runtime/append-pipeline.ts';
import { ShardRunner } from '../../../src/broker/coordinator/runtime/shard-runner.ts';
import { ConfigView } from '../../../src/broker/effective-config/config-view.ts';
import { Appender } from '../../../src/broker/log/appends/appender.ts';
import { ProducerState } from '../../../src/broker/log/appends/producer-state.ts';
import { Flusher } from '../../../src/broker/log/flusher.ts';
import { Journal } from '../../../src/broker/log/journal/journal.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { StallHandover } from '../../../src/broker/metadata/stall-handover.ts';
import { Follower } from '../../../src/broker/replication/follower.ts';
import { FollowerProgress } from '../../../src/broker/replication/follower-progress.ts';
import { Leader } from '../../../src/broker/replication/leader.ts';
import { Partition } from '../../../src/broker/replication/partition.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { runStorageCluster } from '../storage/run-storage-cluster.ts';
import { runPowerCuts, runTransactionsOnThree } from '../transactions/run-transactions.ts';
import { runFencedCoordinator } from './fenced-coordinator.ts';
import { UNCLEAN_TOPIC } from './loss-watch.ts';
import { runCluster, runDurableCluster, runUncleanCluster } from './run-cluster.ts';
import { runPlannedOperations } from './run-planned.ts';
import { runStraddlingAppend } from './straddling-append.ts';

/** Makes appends complete without waiting for the journal, which is still written as usual. */
function acknowledgeBeforeJournalFlush(applies = () => true): () => void {
  return replace(
    Journal.prototype,
    'append',
    (append) =>
      function (this: Journal, segment, position, buffers) {
        if (!applies()) return append.call(this, segment, position, buffers);
        const copies = buffers.map((bytes) => Buffer.from(bytes));
        const flushed = append.call(this, segment, position, copies);
        flushed?.catch(() => {});
        return flushed && Promise.resolve();
      },
  );
}

/** Makes only the appends of one role complete without waiting for the journal. */
function skipWaitForJournal(role: 'leader' | 'follower'): () => void {
  let applies = false;
  const restoreJournal = acknowledgeBeforeJournalFlush(() => applies);
  const restoreAppender = replace(
    Appender.prototype,
    'appendAll',
    (appendAll) =>
      function (this: Appender, appends) {
        applies = appends.every(({ source }) => (source.origin === 'replication') === (role === 'follower'));
        const appending = appendAll.call(this, appends);
        applies = false;
        return appending;
      },
  );
  return () => {
    restoreAppender();
    restoreJournal();
  };
}

/** Lets a leader's high watermark pass the records that it has published. The appends still wait for their flush. */
function countWrittenAsDurable(): () => void {
  let logEndOffset: number | undefined;
  const original = Object.getOwnPropertyDescriptor(Flusher.prototype, 'durableOffset')!;
  Object.defineProperty(Flusher.prototype, 'durableOffset', {
    get(this: Flusher): number {
      return logEndOffset ?? original.get!.call(this);
    },
  });
  const restoreFetched = replace(
    Partition.prototype,
    'followerFetched',
    (followerFetched) =>
      function (this: Partition, ...args) {
        ({ logEndOffset } = this.log);
        try {
          followerFetched.apply(this, args);
        } finally {
          logEndOffset = undefined;
        }
      },
  );
  return () => {
    restoreFetched();
    Object.defineProperty(Flusher.prototype, 'durableOffset', original);
  };
}

/** Completes a client's append when it is published. The high watermark still waits for its flush. */
function acknowledgeWhenPublished(): () => void {
  return replace(
    Appender.prototype,
    'appendAll',
    (appendAll) =>
      function (this: Appender, appends) {
        const [first] = appends;
        if (appends.length !== 1 || first?.source.origin !== 'client') return appendAll.call(this, appends);
        // The appender stamps a batch with its leader epoch when it assigns the offsets.
        const batch = new BatchView(first.records);
        const { partitionLeaderEpoch: before } = batch;
        const flushing = appendAll.call(this, appends);
        if (flushing === undefined || batch.partitionLeaderEpoch === before) return flushing;

        const { baseOffset, lastOffset } = batch;
        first.listener.appended({ baseOffset, lastOffset, logAppendTimeMs: -1, logStartOffset: 0, isDuplicate: false });
        Object.assign(first, { listener: { appended() {}, refused() {} } });
        return flushing;
      },
  );
}

/** Skips the flush of a segment by a large append, which does not go to the journal. */
function skipFlushOfLargeAppend(): () => void {
  return replace(
    Journal.prototype,
    'append',
    (append) =>
      function (this: Journal, ...args) {
        return append.apply(this, args) ?? Promise.resolve();
      },
  );
}

/** Makes a coordinator read at its high watermark, without waiting for it to reach the loaded records. */
function readAtHighWatermark(): () => void {
  // The runner keeps its pipeline private, but asks it for the committed offset just before it runs a read.
  let committedOffset = 0;
  const original = Object.getOwnPropertyDescriptor(AppendPipeline.prototype, 'committedOffset')!;
  Object.defineProperty(AppendPipeline.prototype, 'committedOffset', {
    get(this: AppendPipeline<unknown>): number {
      committedOffset = original.get!.call(this);
      return committedOffset;
    },
  });
  const restoreRead = replace(
    ShardRunner.prototype,
    'read',
    () =>
      function (this: typeof ShardRunner.prototype, operation) {
        return this.peek((shard) => operation(shard, committedOffset));
      },
  );
  return () => {
    restoreRead();
    Object.defineProperty(AppendPipeline.prototype, 'committedOffset', original);
  };
}

/** In the storage simulation, the even seeds are durable. */
function runDurableStorage(seed: number): Promise<unknown> {
  return runStorageCluster(2 * seed, 1);
}

/** These need no fault to be detected, so any seed of the gate must find them. */
export const plantedFlushBugs = {
  'the high watermark does not wait for the flush of the leader': {
    run: runCluster,
    violation: /early commit: .* and it has not flushed/,
    plant: countWrittenAsDurable,
  },

  'a leader acknowledges and commits records before it has flushed them': {
    run: runCluster,
    violation: /early (commit: .* and it|acknowledgement: broker \d) has not flushed/,
    plant: () => skipWaitForJournal('leader'),
  },

  'a leader acknowledges records with acks=1 as soon as followers can fetch them': {
    run: runCluster,
    violation: /early acknowledgement: broker \d has not flushed/,
    plant: acknowledgeWhenPublished,
  },

  'a follower acknowledges records before it has flushed them': {
    run: runCluster,
    violation: /early commit: .* and its follower \d has not flushed/,
    plant: () => skipWaitForJournal('follower'),
  },
} satisfies PlantedBugs;

export const plantedBugs = {
  ...plantedFlushBugs,

  'in the storage simulation, the high watermark does not wait for the flush of the leader': {
    run: runDurableStorage,
    violation: /early commit: .* has not flushed/,
    plant: countWrittenAsDurable,
  },

  'in the storage simulation, a follower acknowledges records before it has flushed them': {
    run: runDurableStorage,
    violation: /early commit: .* has not flushed/,
    plant: () => skipWaitForJournal('follower'),
  },

  'in the transaction simulation, a leader commits records before it has flushed them': {
    run: runTransactionsOnThree,
    violation: /early commit: .* has not flushed/,
    plant: () => skipWaitForJournal('leader'),
  },

  'a durable broker acknowledges records before the journal is flushed': {
    run: runPowerCuts,
    violation: /lost write|lost offset|changed|has no offset/,
    plant: acknowledgeBeforeJournalFlush,
  },

  'durable brokers do not write the journal': {
    run: runDurableCluster,
    violation: /early commit: .* has not flushed/,
    plant: () => replace(Journal.prototype, 'append', () => () => Promise.resolve()),
  },

  'durable brokers do not flush the segment of a large append': {
    run: runDurableCluster,
    violation: /early commit: .* has not flushed/,
    plant: skipFlushOfLargeAppend,
  },

  /** With this bug, the leader wrongly assumes that its followers have all of its records. */
  'the high watermark is ahead of the in-sync replicas': {
    run: runCluster,
    violation: /of the in-sync replicas ends at/,
    plant: () =>
      replace(
        FollowerProgress.prototype,
        'fetched',
        (fetched) =>
          function (this: FollowerProgress, fetch, nowMs) {
            fetched.call(this, { ...fetch, fetchOffset: fetch.leaderEndOffset }, nowMs);
          },
      ),
  },

  'leaders enforce a lower minimum ISR than the controller assumes': {
    run: runCluster,
    violation: /of the eligible replicas ends at/,
    plant: () =>
      replace(
        ConfigView.prototype,
        'logConfig',
        (logConfig) =>
          function (this: ConfigView, topic) {
            return { ...logConfig.call(this, topic), derivesMinIsr: false };
          },
      ),
  },

  'followers do not truncate their logs after an election': {
    run: runCluster,
    violation: / differs: /,
    plant: () => {
      const restoreEpoch = replace(Partition.prototype, 'divergingEpoch', () => () => undefined);
      const restoreRange = replace(Follower.prototype, 'outOfRange', () => async () => {});
      return () => {
        restoreRange();
        restoreEpoch();
      };
    },
  },

  'records are acknowledged before they are replicated': {
    run: runCluster,
    violation: /early acknowledgement/,
    plant: () =>
      replace(
        Leader.prototype,
        'whenCommitted',
        (whenCommitted) =>
          function (this: Leader, append) {
            whenCommitted.call(this, {
              endOffset: 0,
              committed: () => append.committed(),
              refused: (error) => append.refused(error),
            });
          },
      ),
  },

  /** The broker considers unclean elections only if its own metadata shows it as the last in-sync replica. */
  'a stalled broker trusts the ISR in its frozen metadata': {
    run: runUncleanCluster,
    violation: /lost commit: .* has handed over/,
    plant: () =>
      replace(
        StallHandover.prototype,
        'mayHandOver',
        (mayHandOver) =>
          function (this: StallHandover, image, brokerId) {
            const partitions = [...(image.topicsByName.get(UNCLEAN_TOPIC)?.partitions.values() ?? [])];
            return partitions.some(({ isr }) => isr.length === 1 && isr[0] === brokerId)
              ? mayHandOver.call(this, image, brokerId)
              : true;
          },
      ),
  },

  /** An append that waits in the log's queue is written as if it had been made in the current epoch. */
  'an append straddles two leader epochs': {
    run: runStraddlingAppend,
    violation: / differs: /,
    plant: () => {
      const epochs = new WeakMap<Log, number>();
      const restoreEpoch = replace(
        Log.prototype,
        'beginEpoch',
        (beginEpoch) =>
          function (this: Log, epoch, ...rest) {
            epochs.set(this, Math.max(epochs.get(this) ?? 0, epoch));
            beginEpoch.call(this, epoch, ...rest);
          },
      );
      const restoreAppend = replace(
        Log.prototype,
        'startAppend',
        (startAppend) =>
          function (this: Log, records, options, listener) {
            const epochOf = (): number => epochs.get(this) ?? options.leaderEpoch;
            const restamped = {
              ...options,
              get leaderEpoch(): number {
                return epochOf();
              },
            };
            startAppend.call(this, records, restamped, listener);
          },
      );
      return () => {
        restoreAppend();
        restoreEpoch();
      };
    },
  },

  'a restarted log remembers only the last batch of each producer': {
    run: runPlannedOperations,
    violation: /idempotent producer got OUT_OF_ORDER_SEQUENCE_NUMBER/,
    plant: () => replace(ProducerState.prototype, 'mayHaveForgotten', () => () => false),
  },

  'a new transaction coordinator reads at its lagging high watermark': {
    run: runPlannedOperations,
    violation: /transactional producer got (INVALID_TXN_STATE|TRANSACTION_ABORTABLE)/,
    plant: readAtHighWatermark,
  },

  'a new group coordinator reads at its lagging high watermark': {
    run: runPlannedOperations,
    violation: /stale offset/,
    plant: readAtHighWatermark,
  },

  'a fenced coordinator writes markers': {
    run: runFencedCoordinator,
    violation: /the marker of a fenced coordinator/,
    plant: () =>
      replace(
        ProducerState.prototype,
        'check',
        (check) =>
          function (this: ProducerState, ...args) {
            try {
              return check.apply(this, args);
            } catch (failure) {
              if (failure instanceof KafkaError && failure.error === 'TRANSACTION_COORDINATOR_FENCED') return undefined;
              throw failure;
            }
          },
      ),
  },
} satisfies PlantedBugs;
