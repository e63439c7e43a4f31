/** Lists the logs in a log directory without opening them, for checks that run before anything is written. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { METADATA_TOPIC } from '../../../../protocol/topic-partition.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { CheckpointError, isKafkasCheckpoint, parseOffsets } from './checkpoint-file.ts';
import { PARTITION_METADATA, parseDirectoryName, parsePartitionMetadata } from './file-names.ts';
import { HIGH_WATERMARKS, LOG_DIR_CHECKPOINTS } from './log-directory.ts';
import { contentOf } from './log-files.ts';

export interface FoundLog {
  readonly directory: string;
  /** The log's topic ID, or undefined if `partition.metadata` is missing or damaged. */
  readonly topicId: string | undefined;
}

/** Returns the partition logs in a log directory, excluding future, stray and deleted logs. */
export function findLogs(fs: FileSystem, logDir: string): FoundLog[] {
  return fs.startup.list(logDir).flatMap(({ name, isDirectory, linkTo }) => {
    const parsed = isDirectory || linkTo === 'directory' ? parseDirectoryName(name) : undefined;
    if (parsed?.kind !== 'log' || parsed.topicPartition.topic === METADATA_TOPIC) return [];
    const directory = `${logDir}/${name}`;
    const { isMissing, topicId } = topicIdIn(fs, directory);
    // Skip directories that belong to another program but happen to be named like a partition.
    if (isMissing && contentOf(fs, directory) !== 'log') return [];
    return [{ directory, topicId }];
  });
}

export interface FoundTopicId {
  /** Undefined if the file is missing or contains no topic ID, for instance after a power failure. */
  readonly topicId: string | undefined;
  readonly isMissing: boolean;
  readonly damage?: KafkaError;
}

/** Reads the `partition.metadata` of a log. */
export function topicIdIn(fs: FileSystem, directory: string): FoundTopicId {
  const path = `${directory}/${PARTITION_METADATA}`;
  const text = fs.startup.readFile(path)?.toString();
  if (text === undefined) return { topicId: undefined, isMissing: true };
  try {
    return { topicId: parsePartitionMetadata(text, path), isMissing: false };
  } catch (damage) {
    if (!(damage instanceof KafkaError)) throw damage;
    return { topicId: /([A-Za-z0-9_-]{22})\s*$/.exec(text)?.[1], isMissing: false, damage };
  }
}

/**
 * Returns the checkpointed offset of the last metadata record that was applied to the logs in this directory, or −1 if
 * it is unknown.
 */
export function metadataOffsetIn(fs: FileSystem, logDir: string): number {
  const path = `${logDir}/${HIGH_WATERMARKS}`;
  const text = fs.startup.readFile(path)?.toString() ?? '';
  try {
    const entries = parseOffsets(text, path);
    return entries.find(({ topic, partition }) => topic === METADATA_TOPIC && partition === 0)?.offset ?? -1;
  } catch (damage) {
    // Do not log the corrupt file here, because `LogDirectory` logs a warning about it when the directory is opened.
    if (!(damage instanceof CheckpointError)) throw damage;
    return -1;
  }
}

/** Whether Apache Kafka has used the log directory after Samsa. It rewrites this checkpoint as soon as it has a replica. */
export function isLastUserKafka(fs: FileSystem, logDir: string): boolean {
  return isKafkasCheckpoint(fs.startup.readFile(`${logDir}/${HIGH_WATERMARKS}`)?.toString() ?? '');
}

/** Whether a broker has used this log directory before, even if it holds no topics. */
export function wasUsed(fs: FileSystem, logDir: string): boolean {
  return fs.startup.list(logDir).some(({ name }) => LOG_DIR_CHECKPOINTS.has(name)) || findLogs(fs, logDir).length > 0;
}
