/** Saves the records that a follower truncates (ADR 0085). */
import { shellCommand } from '../../common/text/wording.ts';
import { DiskFullError, isOutOfSpace } from './directories/disk-space.ts';
import type { SalvageFiles } from './directories/salvage-files.ts';
import type { LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { contentOfPart, type SegmentPart } from './recovery/salvage.ts';
import type { Segment } from './segments/segment.ts';

/** Describes why a follower is truncating its log. */
export interface Discard {
  /** The reason for the truncation, phrased so that it can follow "truncating the log because" in a log message. */
  readonly reason: string;
  /**
   * Whether the records may have been committed even though the leader does not have them. Such records are never
   * truncated without first being saved.
   */
  readonly isLoss: boolean;
  /** Whether the records must be saved even so, because the leader's disk may have the only other copy. */
  readonly mustSave?: boolean;
}

/**
 * Saves a durable copy of the records at and above `offset`, one file per segment, and logs a message about the upcoming
 * truncation. Runs in the log's queue.
 * @returns a promise that rejects with a `DiskFullError` if records that may have been committed cannot be saved; in
 * that case, the log must not be truncated
 */
export async function saveDiscarded(
  log: LogState,
  { diskSpace, logger, topicPartition }: LogOptions,
  salvage: SalvageFiles,
  offset: number,
  { reason, isLoss, mustSave = isLoss }: Discard,
): Promise<void> {
  const { name, logEndOffset, highWatermark, storage, metadataFile } = log;
  if (offset >= logEndOffset) return;
  const tails = await tailsFrom(log, offset);
  const bytes = tails.reduce((sum, { position, end }) => sum + end - position, 0);

  let files: string[] | undefined;
  if (tails.length === 0) files = [];
  // A copy that is only a precaution must leave as much space free as it takes, so that enough remains for replication.
  else if (diskSpace?.hasSpaceFor(mustSave ? bytes : 2 * bytes) !== false) {
    diskSpace?.spend(bytes);
    const owner = { topicId: metadataFile.topicId, partition: topicPartition.partition };
    const contents = tails.map((tail) => contentOfPart(tail.segment, tail));
    try {
      files = await salvage.save(owner, contents, isLoss);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
    }
  }

  const what = `offsets ${offset} to ${logEndOffset - 1} of ${name}`;
  if (files === undefined && mustSave) {
    throw new DiskFullError(
      storage.directory,
      `${what} may have been acknowledged and must be saved before they are truncated, but ${bytes} bytes do not fit ` +
        `in ${storage.directory}; free disk space to let this replica rejoin the ISR`,
    );
  }

  const fields = { log: name, fromOffset: offset, logEndOffset, highWatermark, bytes, files };
  const message = `truncating ${what} because ${reason}`;
  if (files === undefined) logger.warn(fields, `${message}; there is no disk space for a copy`);
  else if (!isLoss || files.length === 0) logger.info(fields, message);
  else {
    logger.warn(
      fields,
      `${message}; these records may have been acknowledged, and are saved: read them with ` +
        shellCommand`samsa dump-log --print-data-log ${files}`,
    );
  }
}

type Tail = SegmentPart & { readonly segment: Segment };

async function tailsFrom({ segments }: LogState, offset: number): Promise<Tail[]> {
  const tails: Tail[] = [];
  for (const segment of [...segments.values(segments.floor(offset)?.[0] ?? 0)]) {
    const position = offset > segment.baseOffset ? await segment.positionOf(offset) : 0;
    const tail = { segment, position, end: segment.sizeInBytes, offset: Math.max(offset, segment.baseOffset) };
    if (position < tail.end) tails.push(tail);
  }
  return tails;
}
