/** Reads a stopped node's metadata log without changing any file. */
import { join } from 'node:path';
import { KafkaError } from '../../../../protocol/errors.ts';
import { type BatchView, batches } from '../../../../protocol/records/batch.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { silentLogger } from '../../../common/platform/logging/logger.ts';
import { readCheckpoint } from '../../raft/checkpoint.ts';
import { readBatch, type Voters } from '../../raft/logged-batch.ts';
import { VoterHistory } from '../../raft/voter-history.ts';
import type { MetadataImage } from '../image/image.ts';
import { MetadataLoader } from '../metadata-loader.ts';
import { DirectoryError } from './meta-properties.ts';

const MAGIC_POSITION = 16;

export interface StoredMetadata {
  /** The metadata image, including any records at the end of the log that were not known to be committed. */
  readonly image: MetadataImage;
  /** The voters recorded in the metadata log. The list is empty if the voters are configured statically. */
  readonly voters: Voters;
  /** The timestamp of the last record. */
  readonly timestamp: number;
}

/**
 * Reads the metadata from a directory. An incomplete write at the end of the log is ignored, but a gap in the middle of
 * the log throws `DirectoryError`.
 * @param advance a progress callback, which receives the size of each snapshot or batch that has been read
 */
export function readMetadata(
  fs: FileSystem,
  directory: string,
  clusterId: string,
  advance: (bytes: number) => void,
): StoredMetadata {
  const names = fs.startup.list(directory).map(({ name }) => name);
  names.sort();

  const loader = new MetadataLoader({ clusterId, logger: silentLogger, onFailure() {} });
  const history = new VoterHistory([]);
  let nextOffset = 0;
  let timestamp = 0;

  const snapshot = names.findLast((name) => /^\d{20}-\d{10}\.checkpoint$/.test(name));
  if (snapshot !== undefined) {
    const content = readCheckpoint(fs, directory, snapshot)!;
    const { controls } = content[0]!;
    history.loadSnapshot(controls);
    nextOffset = Number(snapshot.slice(0, 20));
    // Do not load the initial checkpoint (at offset 0), because the log contains the same records.
    if (nextOffset > 0) loader.loadSnapshot(content, { endOffset: nextOffset, epoch: Number(snapshot.slice(21, 31)) });
    if (controls[0]?.type === 'snapshotHeader') timestamp = controls[0].lastContainedLogTimestamp;
    advance(fs.startup.stat(join(directory, snapshot)).size);
  }

  for (const name of names.filter((each) => /^\d{20}\.log$/.test(each))) {
    const path = join(directory, name);
    for (const view of validBatches(fs.startup.readFile(path)!)) {
      advance(view.sizeInBytes);
      if (view.lastOffset < nextOffset) continue;
      if (view.baseOffset > nextOffset) {
        throw new DirectoryError(
          `${path} is damaged: offsets ${nextOffset} to ${view.baseOffset - 1} are missing. Use another surviving node, ` +
            'or restore the file from a backup',
        );
      }

      const batch = readBatch(view);
      history.add(batch.controls, batch.baseOffset);
      loader.replay(batch);
      nextOffset = batch.lastOffset + 1;
      timestamp = batch.timestamp;
    }
  }

  return { image: loader.committedImage(), voters: history.voters, timestamp };
}

/**
 * Yields the valid batches in a segment and skips any corrupt bytes, so that the caller can distinguish an incomplete
 * final write from a gap in the middle of the log.
 */
function* validBatches(segment: Buffer): Generator<BatchView> {
  for (let at = 0; at < segment.length;) {
    const view = validBatchAt(segment, at);
    if (view !== undefined) yield view;
    at += view?.sizeInBytes ?? 1;
  }
}

function validBatchAt(segment: Buffer, at: number): BatchView | undefined {
  if (segment[at + MAGIC_POSITION] !== 2) return undefined;
  try {
    const [view] = batches(segment, at);
    return view?.isValid() === true ? view : undefined;
  } catch (failure) {
    if (failure instanceof KafkaError) return undefined;
    throw failure;
  }
}
