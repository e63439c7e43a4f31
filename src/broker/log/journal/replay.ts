/**
 * After a crash, copies the journal's entries into their segments, and then removes the journal, or renames it if it is
 * corrupt. This runs before the logs are loaded, so that log recovery finds every acknowledged batch.
 * Apache Kafka ignores the journal, so replay writes nothing if Kafka has used the directory since the crash. An operator
 * may have changed it too, so replay writes only to the last segment of a log, and never overwrites a different valid
 * batch. The entries of a log whose directory is missing are kept until it returns (see `SalvageKind`).
 */
import assert from 'node:assert';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, batches } from '../../../../protocol/records/batch.ts';
import { MAGIC } from '../../../../protocol/records/layout.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { type File, type FileSystem, keepingModifiedTime } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { shellCommand } from '../../../common/text/wording.ts';
import { CheckpointError, type EpochEntry, parseEpochs } from '../directories/checkpoint-file.ts';
import { CLEAN_SHUTDOWN } from '../directories/clean-shutdown.ts';
import { isSameSession } from '../directories/disk-session.ts';
import {
  formatPartitionMetadata,
  LEADER_EPOCH_CHECKPOINT,
  offsetOfFile,
  PARTITION_METADATA,
  parseDirectoryName,
  segmentFileName,
} from '../directories/file-names.ts';
import { isLastUserKafka, topicIdIn } from '../directories/found-logs.ts';
import { isJournalRun, type SalvageFiles, salvageName } from '../directories/salvage-files.ts';
import { batchSizeAt, hasHeaderAt, MIN_BATCH_BYTES } from '../segments/batch-walk.ts';
import { intactPrefix } from '../segments/intact-batches.ts';
import {
  type Block,
  DAMAGED_JOURNAL_FILE,
  decodeBlock,
  decodeHeader,
  decodeKey,
  type Entry,
  JOURNAL_FILE,
  PAGE_BYTES,
  type SegmentKey,
} from './format.ts';

export interface ReplayOptions {
  readonly directory: string;
  readonly fs: FileSystem;
  readonly logger: Logger;
  readonly salvage: SalvageFiles;
  /** Receives the offset after the last replayed batch of each partition directory. */
  readonly replayedTo?: Map<string, number>;
  readonly topicName?: ((topicId: string) => string | undefined) | undefined;
  readonly wasDeleted?: ((topicId: string) => Promise<boolean>) | undefined;
}

interface Replay extends ReplayOptions {
  /** Whether another broker implementation, such as Apache Kafka, has used the directory since the crash. */
  readonly isStale: boolean;
  /** Whether the page cache has survived, so that the segments had all records when the broker stopped. */
  readonly keptWrites: boolean;
}

/** A sequence of journal entries that cover a contiguous byte range of one segment. */
interface Run {
  readonly position: number;
  end: number;
  readonly parts: Buffer[];
}

/** On macOS, the segments that are replayed together share their flushes. */
const PARALLELISM = 32;

export async function replayJournal(options: ReplayOptions): Promise<void> {
  const { directory, fs, logger, salvage } = options;
  const path = `${directory}/${JOURNAL_FILE}`;
  await replaySavedRuns(options);
  if (!(await fs.exists(path))) return;
  const { entries, isCorrupt } = readEntries(await fs.readFile(path), path);
  const segments = runsOf(entries);
  // Samsa removes its journal before it writes the clean shutdown marker.
  const isStale = (await fs.exists(`${directory}/${CLEAN_SHUTDOWN}`)) || isLastUserKafka(fs, directory);
  const replay = { ...options, isStale, keptWrites: isSameSession(fs, directory) };
  await inParallel([...segments], PARALLELISM, ([key, runs]) => replaySegment(decodeKey(key), runs, replay));
  // Remove or rename the journal now. Log recovery may truncate or rewrite segments, and the entries must not be
  // applied again after that.
  if (isCorrupt) {
    const kept = await salvage.moveIn(path, DAMAGED_JOURNAL_FILE);
    logger.error(
      { path, kept },
      'part of the journal is corrupt; after a power failure, acknowledged records may be lost',
    );
  } else await fs.remove(path);
  await fs.syncDirectory(directory);
  logger.info({ directory, segments: segments.size }, 'replayed the journal');
}

/** Replays the entries that an earlier startup has saved, if their logs have returned. */
async function replaySavedRuns(options: ReplayOptions): Promise<void> {
  const { directory, fs, logger, salvage, topicName } = options;
  for (const file of salvage.all.filter(isJournalRun).sort((a, b) => a.offset - b.offset)) {
    const { topicId, partition } = file.owner!;
    const topic = topicName?.(topicId);
    if (topic === undefined) continue;
    const log = partitionName({ topic, partition });
    if (!(await fs.exists(`${directory}/${log}`))) continue;

    const [baseOffset = 0, position = 0] = file.kind.split('.').map(Number);
    const bytes = await fs.readFile(file.path);
    if (intactPrefix(bytes).sizeInBytes < Math.max(bytes.length, 1)) continue;
    const replay = { ...options, isStale: isLastUserKafka(fs, directory), keptWrites: false };
    const runs = [{ position, end: position + bytes.length, parts: [bytes] }];
    await replaySegment({ topicId, directory: log, baseOffset }, runs, replay);
    // The log may be truncated after this, so the file must not come back.
    await salvage.remove(file);
    await fs.syncDirectory(directory);
    logger.info({ log }, 'replayed the journal entries of a log that was missing');
  }
}

/** Returns the intact journal entries that have not been freed by a checkpoint. */
function readEntries(file: Buffer, path: string): { readonly entries: Entry[]; readonly isCorrupt: boolean } {
  const header = decodeHeader(file);
  if (header === undefined) {
    throw new KafkaError(
      'KAFKA_STORAGE_ERROR',
      `${path} is corrupt, or is not a journal of this Samsa version. Move it out of the log directory and restart; ` +
        'after a power failure, the most recently acknowledged records may then be missing from this broker',
    );
  }
  const blocks: Block[] = [];
  let isCorrupt = false;
  let end = header.start;
  for (let at = end; at < header.start + header.capacityBytes; at = Math.max(at + PAGE_BYTES, end)) {
    const block = decodeBlock(file, header, at);
    if (block === undefined) continue;
    // Blocks are flushed one after another, so only the last one can be torn.
    isCorrupt ||= block.previousEnd !== end || blocks.at(-1)?.isComplete === false;
    blocks.push(block);
    end = block.end;
  }
  if (blocks.at(-1)?.isComplete === false) blocks.pop();
  return { entries: blocks.flatMap(({ entries }) => entries), isCorrupt };
}

/** Groups the entries by segment key and merges adjacent ones. Cancelled entries are omitted. */
function runsOf(entries: readonly Entry[]): Map<string, Run[]> {
  const segments = new Map<string, Run[]>();
  for (const { key, position, bytes } of entries) {
    const name = key.toString();
    if (bytes.length === 0) {
      segments.delete(name);
      continue;
    }
    const runs = getOrInsert(segments, name, () => []);
    if (runs.at(-1)?.end !== position) runs.push({ position, end: position, parts: [] });
    const run = runs.at(-1)!;
    run.parts.push(bytes);
    run.end += bytes.length;
  }
  return segments;
}

async function replaySegment(key: SegmentKey, runs: readonly Run[], options: Replay): Promise<void> {
  const { fs, isStale, keptWrites } = options;
  const directory = `${options.directory}/${key.directory}`;
  const path = `${directory}/${segmentFileName(key.baseOffset, '.log')}`;
  const hasDirectory = await fs.exists(directory);
  // The crash has lost nothing, so whatever is missing now was removed on purpose, as by Kafka's retention.
  if (keptWrites && (isStale || !hasDirectory)) return;
  if (!hasDirectory) {
    // Kafka creates the directory of each replica that it should have, so it has deleted or moved this one.
    if (!isStale && (await options.wasDeleted?.(key.topicId)) !== true) await saveRuns(key, runs, options);
    return;
  }

  const isFirst = key.baseOffset === 0 && runs[0]!.position === 0;
  if (isFirst && !isStale) await restoreFiles(key, directory, fs);
  if (!(await fs.exists(path))) {
    const all = runs.flatMap(({ parts }) => parts);
    await saveUnapplied(key, all, options);
    return;
  }

  const { topicId = key.topicId } = topicIdIn(fs, directory);
  let mayWrite = !isStale && topicId === key.topicId && !hasSegmentAbove(fs, directory, key.baseOffset);

  const unapplied: Buffer[] = [];
  const file = await fs.open(path);
  try {
    for (const { position, parts } of runs) {
      const bytes = Buffer.concat(parts);
      const { sameBytes, isConflict } = await compare(file, position, bytes);
      mayWrite &&= !isConflict;
      // Write even if the bytes match: after a failed flush, they may exist only in the page cache.
      if (mayWrite) await keepingModifiedTime(fs, path, () => file.write([bytes], position));
      else if (sameBytes < bytes.length) unapplied.push(bytes.subarray(sameBytes));
    }
    await file.sync();
  } finally {
    await file.close();
  }

  const last = mayWrite ? [...batches(Buffer.concat(runs.at(-1)!.parts))].at(-1) : undefined;
  if (last !== undefined) options.replayedTo?.set(key.directory, last.nextOffset);
  if (unapplied.length > 0) await saveUnapplied(key, unapplied, options);
}

function hasSegmentAbove(fs: FileSystem, directory: string, offset: number): boolean {
  return fs.startup.list(directory).some(({ name }) => (offsetOfFile(name, '.log') ?? -1) > offset);
}

/** A new log's first appends are acknowledged before the names of its files are flushed, so they may be missing. */
async function restoreFiles({ topicId }: SegmentKey, directory: string, fs: FileSystem): Promise<void> {
  const found = topicIdIn(fs, directory);
  if ((found.topicId ?? topicId) !== topicId) return;
  if (!hasSegmentAbove(fs, directory, -1)) {
    if (found.isMissing) await fs.replaceFile(`${directory}/${PARTITION_METADATA}`, formatPartitionMetadata(topicId));
    await fs.writeFile(`${directory}/${segmentFileName(0, '.log')}`, '');
  }
  await fs.syncDirectory(directory);
}

/** Keeps the entries of a log whose directory is missing. */
async function saveRuns(key: SegmentKey, runs: readonly Run[], { salvage, logger }: Replay): Promise<void> {
  const parsed = parseDirectoryName(key.directory);
  // A future log is only a copy.
  if (parsed?.kind !== 'log') return;
  const owner = { topicId: key.topicId, partition: parsed.topicPartition.partition };
  for (const { position, parts } of runs) {
    const offset = new BatchView(parts[0]!).baseOffset;
    const kept = await salvage.overwrite(
      salvageName(offset, owner, `${key.baseOffset}.${position}`),
      Buffer.concat(parts),
    );
    logger.warn(
      { log: key.directory, kept },
      `${key.directory} is missing, so its latest records were saved; the next startup restores them if the directory ` +
        `is back; otherwise, read them with: ${shellCommand`samsa dump-log --print-data-log ${kept}`}`,
    );
  }
}

/** Saves batches that could not be replayed, and reports them as lost. */
async function saveUnapplied(key: SegmentKey, unapplied: readonly Buffer[], options: Replay): Promise<void> {
  const { fs, logger, salvage, isStale } = options;
  const directory = `${options.directory}/${key.directory}`;
  const isSameTopic = (topicIdIn(fs, directory).topicId ?? key.topicId) === key.topicId;
  if (!isSameTopic && (await options.wasDeleted?.(key.topicId)) === true) return;

  // Kafka's retention or compaction may have removed the batches. If it had them, its own epochs start after them.
  const epochs = isStale && isSameTopic ? epochsIn(fs, directory) : [];
  const lost = [...batches(Buffer.concat(unapplied))].filter(
    (batch) => batch.nextOffset > (epochs.find(({ epoch }) => epoch > batch.partitionLeaderEpoch)?.startOffset ?? 0),
  );
  if (lost.length === 0) return;

  const parsed = parseDirectoryName(key.directory);
  assert(parsed?.kind === 'log' || parsed?.kind === 'future', 'the journal has entries of a removed log');
  const owner = { topicId: key.topicId, partition: parsed.topicPartition.partition };
  const bytes = lost.map((batch) => batch.bytes());
  const [kept = ''] = await salvage.save(
    owner,
    [{ offset: lost[0]!.baseOffset, write: (file) => file.write(bytes, 0) }],
    true,
  );
  logger.warn(
    { segment: `${directory}/${segmentFileName(key.baseOffset, '.log')}`, kept },
    `records in the journal were not restored, because earlier ones are corrupt, or because ${key.directory} was ` +
      `changed or moved after the crash, for example by Apache Kafka; read them with: ${shellCommand`samsa dump-log --print-data-log ${kept}`}`,
  );
}

/** Returns no epochs if their checkpoint is missing or corrupt. */
function epochsIn(fs: FileSystem, directory: string): EpochEntry[] {
  const path = `${directory}/${LEADER_EPOCH_CHECKPOINT}`;
  try {
    return parseEpochs(fs.startup.readFile(path)?.toString() ?? '', path);
  } catch (error) {
    if (!(error instanceof CheckpointError)) throw error;
    return [];
  }
}

/**
 * Compares the journal's batches with the segment to find the first one that the segment lacks. If the write was lost,
 * the segment has zeros at that position or ends there. If the segment has a different valid batch there, or ends
 * before `position`, the result is a conflict.
 */
async function compare(
  file: File,
  position: number,
  bytes: Buffer,
): Promise<{ readonly sameBytes: number; readonly isConflict: boolean }> {
  const size = await file.size();
  if (size < position) return { sameBytes: 0, isConflict: true };
  const read = async (at: number, length: number): Promise<Buffer> => {
    const buffer = Buffer.alloc(Math.min(length, size - at));
    await file.read(buffer, 0, buffer.length, at);
    return buffer;
  };
  const found = await read(position, bytes.length);
  for (const batch of batches(bytes)) {
    const { start, sizeInBytes } = batch;
    if (batch.bytes().equals(found.subarray(start, start + sizeInBytes))) continue;
    const otherBytes = hasHeaderAt(found, start) ? batchSizeAt(found, start) : 0;
    if (otherBytes < MIN_BATCH_BYTES || position + start + otherBytes > size) {
      return { sameBytes: start, isConflict: false };
    }
    const other = await read(position + start, otherBytes);
    // Check for a partial write by comparing bytes. The checksum does not cover the base offset or the leader epoch, so
    // a batch still looks valid if those fields were zeroed, or are corrupt.
    const isSame = other.every((byte, at) => byte === 0 || at < MAGIC || byte === bytes[start + at]);
    return { sameBytes: start, isConflict: !isSame && new BatchView(other).isValid() };
  }
  return { sameBytes: bytes.length, isConflict: false };
}
