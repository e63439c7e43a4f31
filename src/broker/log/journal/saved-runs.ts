/**
 * If a partition's directory is missing at startup, each contiguous run of its journal entries is saved to a salvage file
 * in the log directory. The file's name says where the batches belong, so that a later startup can replay them:
 * `OFFSET.TOPIC_ID.PARTITION.SEGMENT.POSITION.log.salvage`. A topic's name could be too long for that.
 */
import { segmentFileName } from '../directories/file-names.ts';

export interface SavedRun {
  /** The offset of the first batch. */
  readonly offset: number;
  readonly topicId: string;
  readonly partition: number;
  /** The base offset of the segment. */
  readonly baseOffset: number;
  /** The position of the first batch in the segment. */
  readonly position: number;
}

export function savedRunName({ offset, topicId, partition, baseOffset, position }: SavedRun): string {
  return `${segmentFileName(offset, '.log').replace('.', `.${topicId}.${partition}.${baseOffset}.${position}.`)}.salvage`;
}

/** Returns undefined for the name of any other file. */
export function savedRunOf(name: string): SavedRun | undefined {
  const match = /^(\d{20})\.([\w-]+)\.(\d+)\.(\d+)\.(\d+)\.log\.salvage$/.exec(name);
  if (match === null) return undefined;
  const [, offset, topicId, partition, baseOffset, position] = match;
  return {
    offset: Number(offset),
    topicId: topicId!,
    partition: Number(partition),
    baseOffset: Number(baseOffset),
    position: Number(position),
  };
}
