/** Finds the part of each partition that the archive already has, so that a backup copies only the rest. */

import { partitionKey, partitionName } from '../../../protocol/topic-partition.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import { type ArchivedLog, backupTimeMs, type Checkpoint, segmentKey } from './archive.ts';
import { currentTopicIds, type Job, type Pass, type Passes, type Snapshot } from './backup-pass.ts';
import { emptyLog, hasDiverged, mayMissTombstones, startingAt } from './copy-log.ts';

const PARALLEL_CHECKS = 16;

/**
 * Sets each job's `log` to what an earlier pass, an interrupted backup or the previous backup has archived. `truncated`
 * names the partitions that have lost records of the previous backup.
 */
export async function resumeFromArchive(
  pass: Pass,
  { jobs, timeMs }: Snapshot,
  passes: Passes,
): Promise<{ checkpoint: Checkpoint; truncated: string[] }> {
  const { cluster, archive, options, isSelection, previousId, previous } = pass;
  const { warn } = pass.summary;

  const isFull = options.full === true;
  const found = passes.checkpoint ?? (await archive.readCheckpoint());
  const isInterrupted = found !== undefined && found.previousId === previousId && (found.isFull || !isFull);
  const checkpoint = isInterrupted ? found : { previousId, isFull, startedMs: timeMs, logs: {} };

  // With a selection, the scheduler's log is copied without the messages of other topics.
  const hasSameTopics = !isSelection || jobs.every((job) => partitionKey(job) in checkpoint.logs);
  const resumesScheduler = passes.checkpoint !== undefined && hasSameTopics;

  const stored = await archive.usableSegments();
  const truncated: string[] = [];
  const previousTopics = new Map(previous?.topics.map((topic) => [topic.topicId, topic]));

  const isCurrent = async (job: Job, log: ArchivedLog, sinceMs: number): Promise<boolean> => {
    const configs = [job.definition.configs, previousTopics.get(job.topicId)?.configs ?? {}];
    const isDiverged = await hasDiverged(cluster, job, log).catch(async (failure: unknown) => {
      if ((await currentTopicIds(cluster)).has(job.topicId)) throw failure;
      // The topic has been deleted, and is removed from the backup once the copy has finished.
      return false;
    });
    if (!isDiverged) return !configs.some((each) => mayMissTombstones(each, timeMs - sinceMs));

    warn(`${partitionName(job)} has lost records since they were backed up, so it is copied again`);
    if (log === previousTopics.get(job.topicId)?.partitions[job.partition]) truncated.push(partitionName(job));
    return false;
  };

  const isStored = (job: Job, { segments }: ArchivedLog): boolean => {
    const lost = segments.find((each) => stored.get(segmentKey(job, each))?.sizeBytes !== each.sizeBytes);
    if (lost !== undefined) {
      warn(`${segmentKey(job, lost)} is missing or corrupt, so ${partitionName(job)} is copied again`);
    }
    return lost === undefined;
  };

  const hasNewTopics = jobs.some(({ topicId }) => !previousTopics.has(topicId));
  await inParallel(jobs, PARALLEL_CHECKS, async (job) => {
    const before = previousTopics.get(job.topicId)?.partitions[job.partition];
    // An earlier copy of the scheduler's log lacks the messages of the topics that were not selected then.
    const isScheduler = job.topic === SCHEDULED_MESSAGES_TOPIC;
    const isWidened = isScheduler && previous?.isSelection === true && hasNewTopics;
    const isContinuation =
      before !== undefined && !isWidened && (await isCurrent(job, before, backupTimeMs(previous!.id)));

    const resumed = isScheduler && !resumesScheduler ? undefined : checkpoint.logs[partitionKey(job)];
    // The segments of an interrupted backup may build on those of the previous backup, which may since have become too
    // old to reuse.
    const isResumed =
      resumed !== undefined &&
      (isContinuation || !resumed.isContinuation) &&
      (await isCurrent(job, resumed, checkpoint.startedMs));

    const candidate = isResumed ? resumed : isContinuation && !checkpoint.isFull ? before : undefined;
    const log = candidate && startingAt({ ...candidate, isContinuation }, job.startOffset);
    job.log = log !== undefined && isStored(job, log) ? log : emptyLog(job.startOffset, isContinuation);
  });

  return { checkpoint, truncated: truncated.sort() };
}
