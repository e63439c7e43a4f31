/** Bugs that can be deliberately injected into share partitions. The simulation must detect each of them. */
import { RestoredQueue } from '../../../src/admin/backup/restored-queue.ts';
import { ClusterPersister } from '../../../src/broker/coordinator/share/cluster-persister.ts';
import { QueueRetention } from '../../../src/broker/peers/queues/queue-retention.ts';
import { RetryScheduler } from '../../../src/broker/peers/queues/retry-scheduler.ts';
import { SharePartition } from '../../../src/broker/share/share-partition.ts';
import { SharePartitions } from '../../../src/broker/share/share-partitions.ts';
import { ACCEPT } from '../../support/share-member.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { runJobs } from './run-jobs.ts';
import { runShareGroup } from './run-share-group.ts';

export const plantedShareBugs = {
  'the state is not persisted before the response': {
    run: runShareGroup,
    violation: /was delivered again/,
    plant: () =>
      replace(
        ClusterPersister.prototype,
        'write',
        (write) =>
          async function (this: ClusterPersister, ...args) {
            write.apply(this, args).catch(() => {});
          },
      ),
  },

  'a lock never expires': {
    run: runShareGroup,
    violation: /the lock on \S+ does not expire/,
    plant: () => replace(SharePartition.prototype, 'expire', () => () => {}),
  },

  'the end of a session releases the records of all members': {
    run: runShareGroup,
    violation: /at the same time/,
    plant: () =>
      replace(
        SharePartition.prototype,
        'release',
        (release) =>
          function (this: SharePartition, _memberId, hasFailed) {
            for (const { memberId } of this.window.runs) if (memberId !== '') release.call(this, memberId, hasFailed);
          },
      ),
  },
} satisfies PlantedBugs;

export const plantedJobBugs = {
  'retention does not ask the queues': {
    run: runJobs,
    violation: /a job is lost/,
    plant: () => replace(QueueRetention.prototype, 'covers', () => () => false),
  },

  'retention keeps finished jobs': {
    run: runJobs,
    violation: /keeps finished jobs/,
    plant: () => replace(QueueRetention.prototype, 'allowedEnd', () => async () => 0),
  },

  'a new leader writes the dead letters of its predecessor again': {
    run: runJobs,
    violation: /has a second letter|and a dead letter/,
    // Both a fetch and a count call `find` before they load a share partition.
    plant: () =>
      replace(
        SharePartitions.prototype,
        'find',
        (find) =>
          function (this: SharePartitions, ...args) {
            const found = find.apply(this, args);
            if (found !== undefined) return found;
            replace(this.ports, 'writeDeadLetters', (write) => (dead) => write({ ...dead, isResumed: false }));
            return undefined;
          },
      ),
  },

  'a new leader does not look for the retries of its predecessor': {
    run: runJobs,
    violation: /runs although it is completed|and a dead letter/,
    plant: () => replace(RetryScheduler.prototype, 'find', () => async () => []),
  },

  'a new leader assumes that its predecessor has stored the retries': {
    run: runJobs,
    violation: /a job is lost/,
    plant: () => replace(RetryScheduler.prototype, 'find', () => async (_source, offsets) => [...offsets]),
  },

  'a restore overlooks the dead letters': {
    run: runJobs,
    violation: /and a dead letter|unfinished jobs are counted as/,
    plant: () => replace(RestoredQueue.prototype, 'readLetters', () => async () => {}),
  },

  'a restore takes a job from the place that should keep it': {
    run: runJobs,
    violation: /a job is lost/,
    plant: () =>
      replace(
        RestoredQueue.prototype,
        'keepsRetry',
        (keepsRetry) =>
          function (this: RestoredQueue, message) {
            keepsRetry.call(this, message);
            return false;
          },
      ),
  },

  'the end of a session completes its jobs': {
    run: runJobs,
    violation: /a job is lost/,
    plant: () =>
      replace(
        SharePartition.prototype,
        'release',
        () =>
          function (this: SharePartition, memberId) {
            const held = this.window.runs.filter((run) => run.memberId === memberId && run.nextState === undefined);
            const accepted = held.map(({ firstOffset, lastOffset }) => ({ firstOffset, lastOffset, type: ACCEPT }));
            if (accepted.length > 0) this.acknowledge(memberId, accepted).catch(() => {});
          },
      ),
  },
} satisfies PlantedBugs;
