/** Builds and parses the names of log files and partition directories, following Kafka's naming conventions. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { METADATA_TOPIC, partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';

export type SegmentSuffix = '.log' | '.index' | '.timeindex' | '.txnindex' | '.snapshot';

/**
 * Appended to a segment file name: `.cleaned` while compaction writes it, `.swap` when it is complete and about to
 * replace other segments, `.deleted` when it is scheduled for deletion.
 */
export type TransientSuffix = '.cleaned' | '.swap' | '.deleted';

export const LEADER_EPOCH_CHECKPOINT = 'leader-epoch-checkpoint';
export const PARTITION_METADATA = 'partition.metadata';
export const MANIFEST = '.samsa-manifest';
export const OUTDATED_MANIFEST = `${MANIFEST}.outdated`;
export const SEGMENT_CHECKPOINT = '.samsa-checkpoint';
/** In earlier versions, this empty file marked the salvage files in a partition directory as lost. */
export const OLD_LOSS_MARKER = '.samsa-loss';
export const LOG_INVENTORY = '.samsa-logs';

const OFFSET_DIGITS = 20;
/** The maximum length of a directory name. */
export const MAX_NAME = 255;

/** A segment file name, such as `00000000000000000042.log`. */
export function segmentFileName(baseOffset: number, suffix: SegmentSuffix): string {
  return String(baseOffset).padStart(OFFSET_DIGITS, '0') + suffix;
}

/** Returns the offset encoded in a file name, or `undefined` if the name is not an offset followed by `suffix`. */
export function offsetOfFile(name: string, suffix: string): number | undefined {
  if (name.length !== OFFSET_DIGITS + suffix.length || !name.endsWith(suffix)) return undefined;
  const digits = name.slice(0, OFFSET_DIGITS);
  return /^\d+$/.test(digits) ? Number(digits) : undefined;
}

/** The first offset of the hole that a file records; `undefined` for other files. */
export function offsetOfHole(name: string): number | undefined {
  return offsetOfFile(name, '.log.damaged');
}

/** See `salvage-files.ts`. Names from earlier versions have only the offset. */
export const SALVAGE_NAME = /^(\d{20})(?:\.([\w-]+)\.(\d+)\.(spare|lost|\d+\.\d+))?\.log\.salvage(?:-\d+)?$/;

export function isSalvage(name: string): boolean {
  return SALVAGE_NAME.test(name);
}

/**
 * The name of a directory scheduled for deletion: `orders-0.<32 hex digits>-delete`. The topic name is truncated if the
 * result would be too long for the file system.
 */
export function removedDirectoryName(
  { topic, partition }: TopicPartition,
  uniqueId: string,
  suffix: '-delete' | '-stray',
): string {
  const tail = `-${partition}.${uniqueId}${suffix}`;
  return topic.slice(0, MAX_NAME - tail.length) + tail;
}

/** The directory name of a future replica, which will replace the current log: `orders-0.<32 hex digits>-future`. */
export function futureDirectoryName(tp: TopicPartition, uniqueId: string): string {
  return `${partitionName(tp)}.${uniqueId}-future`;
}

export type DirectoryName =
  | { readonly kind: 'log'; readonly topicPartition: TopicPartition }
  | { readonly kind: 'future'; readonly topicPartition: TopicPartition }
  | { readonly kind: 'delete' }
  /**
   * No topic name is returned for a stray log, because the topic name in its directory name may have been truncated.
   */
  | { readonly kind: 'stray'; readonly partition: number }
  | undefined;

/** Parses the name of a subdirectory of a log directory; `undefined` if it is not a log. */
export function parseDirectoryName(name: string): DirectoryName {
  if (/-\d+\.[^.]+-delete$/.test(name)) return { kind: 'delete' };
  const stray = /-(\d+)\.[^.]+-stray$/.exec(name);
  if (stray !== null) return { kind: 'stray', partition: Number(stray[1]) };
  const match = /^(.+)-(\d+)(\.[^.]+-future)?$/.exec(name);
  if (match === null) return undefined;
  const topicPartition = { topic: match[1]!, partition: Number(match[2]) };
  return match[3] === undefined ? { kind: 'log', topicPartition } : { kind: 'future', topicPartition };
}

export const METADATA_PARTITION: TopicPartition = { topic: METADATA_TOPIC, partition: 0 };

/**
 * Replaces the topic ID of a deleted log whose directory cannot be renamed. No topic has this ID, so no broker serves
 * what a crash leaves of the log.
 */
export const DELETED_TOPIC_ID = 'deleted-log-AAAAAAAAAA';

export function formatPartitionMetadata(topicId: string): string {
  return `version: 0\ntopic_id: ${topicId}`;
}

/**
 * The topic ID in `partition.metadata`; `undefined` if the file is empty or zero-filled, as can happen after a power
 * failure.
 */
export function parsePartitionMetadata(text: string, path: string): string | undefined {
  if (/^[\s\0]*$/.test(text)) return undefined;
  const topicId = /^topic_id: *([A-Za-z0-9_-]{22})\s*$/m.exec(text)?.[1];
  if (!/^version: *0\s*$/m.test(text) || topicId === undefined) {
    throw new KafkaError('KAFKA_STORAGE_ERROR', `${path} is not a valid version 0 partition.metadata file: ${text}`);
  }
  return topicId === ZERO_UUID ? undefined : topicId;
}
