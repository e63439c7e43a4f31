/** Opens the `__cluster_metadata-0` log for the quorum. */

import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { Random } from '../../common/platform/random.ts';
import { isSameSession, recordSession } from '../log/directories/disk-session.ts';
import { Log, type LogOptions } from '../log/log.ts';
import { defaultLogConfig, type LogConfig } from '../log/log-config.ts';
import { MAX_BATCH_BYTES, METADATA_TOPIC_ID, type RaftLog } from './raft-log.ts';

const WEEK_MS = 7 * 24 * 60 * 60 * 1000;

/**
 * The config of the metadata log. Retention is disabled, because records may be deleted only once a snapshot contains
 * them. Records with any timestamp are accepted.
 */
const metadataLogConfig: LogConfig = {
  ...defaultLogConfig,
  segmentMs: WEEK_MS,
  retentionMs: -1,
  retentionBytes: -1,
  maxMessageBytes: MAX_BATCH_BYTES,
  messageTimestampAfterMaxMs: Number.POSITIVE_INFINITY,
};

export interface RaftLogOptions extends Pick<LogOptions, 'directory' | 'fs' | 'clock' | 'logger' | 'committedOffset'> {
  /** `metadata.log.segment.bytes` and `metadata.log.segment.ms`. Defaults match Kafka's. */
  readonly segments?: { readonly bytes: number; readonly ms: number } | undefined;
  readonly random: Random;
}

/**
 * Opens the metadata log. As in Kafka, the whole log is validated on every startup, which costs little because it has
 * to be read anyway.
 */
export async function openRaftLog({ segments, ...options }: RaftLogOptions): Promise<RaftLog> {
  const isNew = !options.fs.startup.list(options.directory).some(({ name }) => name.endsWith('.log'));
  const log = await Log.open({
    ...options,
    topicPartition: { topic: METADATA_TOPIC, partition: 0 },
    topicId: METADATA_TOPIC_ID,
    config:
      segments === undefined
        ? metadataLogConfig
        : { ...metadataLogConfig, segmentBytes: segments.bytes, segmentMs: segments.ms },
    isNew,
    recoveryPoint: 0,
    wasCleanlyClosed: false,
    keptWrites: isSameSession(options.fs, options.directory),
    refusesDamage: true,
  });
  // A killed process may have left unflushed records, which the first fetch would acknowledge as durable.
  if (log.logEndOffset > 0) {
    await log.flush().catch(async (failure: Error) => {
      await log.abandon();
      // Report the file system's error, so that it is not taken for corruption.
      throw failure.cause ?? failure;
    });
  }
  await recordSession(options.fs, options.directory);
  return log;
}
