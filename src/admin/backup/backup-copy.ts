/** Copies the records of one pass of a backup, and detects where compaction has overtaken it. */

import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { partitionKey, partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import { withMessagesOf } from '../copy/pending-messages.ts';
import type { ArchivedLog, Checkpoint } from './archive.ts';
import { currentTopicIds, type Job, type Pass, type Passes, type Topic, WITHOUT_HISTORY } from './backup-pass.ts';
import { offsetsUnlessDeleted } from './backup-snapshot.ts';
import { copyLog, isCompacted } from './copy-log.ts';
import { transferEach } from './transfer.ts';

export const SEGMENT_BYTES = 32 * 1024 ** 2;
const CHECKPOINT_INTERVAL_MS = 5000;

/**
 * Returns the topics in which compaction may have removed a key's last record below the cut before it was copied. That
 * takes a gap in what this pass copied, and a newer record above the cut. Gaps that earlier passes and backups met are
 * harmless, because the records that caused them are below this pass's cut.
 */
export async function exposedToCompaction(cluster: Cluster, jobs: readonly Job[]): Promise<Set<string>> {
  // A restore can do without the history of groups and transactions, but not without pending messages.
  const suspects = jobs.filter(
    ({ hasGaps, definition: { name, role, configs } }) =>
      hasGaps && (role === 'history' ? name === SCHEDULED_MESSAGES_TOPIC : isCompacted(configs)),
  );
  const ends = await offsetsUnlessDeleted(cluster, suspects, LATEST_TIMESTAMP);
  return new Set(
    suspects.filter((job) => (ends.get(partitionName(job)) ?? 0) > job.cutOffset).map(({ topic }) => topic),
  );
}

export async function copyLogs(pass: Pass, jobs: readonly Job[], checkpoint: Checkpoint, { refusals }: Passes) {
  const { cluster, archive, options } = pass;
  const { warn, omit } = pass.summary;
  const { clock } = cluster.ports;
  const { segmentBytes = SEGMENT_BYTES } = options;

  const logs = { ...checkpoint.logs };
  const saves = new Mutex();
  let savedMs = clock.monotonic();
  const save = () =>
    saves
      .run(() => archive.writeCheckpoint({ ...checkpoint, logs }))
      .catch((failure: Error) => warn(`progress could not be saved: ${failure.message}`));

  const unreadable = new Set<Topic>();
  const topicIds = new Set(jobs.map(({ topicId }) => topicId));
  const redact = options.topics?.length ? (batch: BatchView) => withMessagesOf(topicIds, batch) : undefined;
  const total = jobs.reduce((sum, { endOffset, log }) => sum + endOffset - log.endOffset, 0);

  try {
    const copiedBytes = await transferEach(
      jobs,
      { ...options, label: 'copying', total },
      async (job, advance, signal) => {
        const { definition } = job;
        const onSegment = (log: ArchivedLog): void => {
          logs[partitionKey(job)] = log;
          if (clock.monotonic() - savedMs < CHECKPOINT_INTERVAL_MS) return;
          savedMs = clock.monotonic();
          void save();
        };

        try {
          const rewrite = job.topic === SCHEDULED_MESSAGES_TOPIC ? redact : undefined;
          const ports = { cluster, archive, segmentBytes, signal, advance, onSegment, refusals, rewrite };
          job.log = await copyLog(job, job.log, ports);
        } catch (failure) {
          const error = failure instanceof KafkaError ? failure.error : undefined;
          if (error === 'TOPIC_AUTHORIZATION_FAILED' && definition.role === 'history') {
            omit(`${WITHOUT_HISTORY[job.topic]}: this user may not read ${job.topic}`);
          } else if (signal.aborted || (await currentTopicIds(cluster)).has(job.topicId)) {
            throw failure;
          }
          unreadable.add(definition);
        }
      },
    );

    await saves.settled();
    return { copiedBytes, unreadable };
  } catch (failure) {
    await save();
    throw failure;
  }
}
