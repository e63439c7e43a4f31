/**
 * Reads and writes checkpoint files, which consist of record batches enclosed by a header and a footer control record.
 * They are used for metadata log snapshots, and for the `0-0` checkpoint that holds the initial voters and bootstrap
 * records.
 */
import { join } from 'node:path';
import { batches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildKRaftControlBatch, type KRaftControl } from '../../../protocol/records/control.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { type LoggedBatch, readBatch } from './logged-batch.ts';

/** The checkpoint that precedes a log's first record. It holds a new cluster's initial voters and bootstrap records. */
export const FIRST_CHECKPOINT = checkpointName(0, 0);

/** A checkpoint's file name, made up of its end offset and last epoch: `00000000000000000000-0000000000.checkpoint`. */
export function checkpointName(endOffset: number, epoch: number): string {
  return `${String(endOffset).padStart(20, '0')}-${String(epoch).padStart(10, '0')}.checkpoint`;
}

export interface CheckpointContent {
  /** Additional control records in the header batch. */
  readonly controls: readonly KRaftControl[];
  /** Encoded metadata records. */
  readonly records: readonly Buffer[];
  readonly lastContainedLogTimestamp: number;
  readonly now: number;
}

export function buildCheckpoint({ controls, records, lastContainedLogTimestamp, now }: CheckpointContent): Buffer {
  const builder = new CheckpointBuilder(now);
  const parts = [builder.header(lastContainedLogTimestamp, controls)];
  if (records.length > 0) parts.push(builder.batch(records));
  return Buffer.concat([...parts, builder.footer()]);
}

/** Builds the batches of a checkpoint: header, records, footer. */
export class CheckpointBuilder {
  readonly #now: number;
  #offset = 0;

  constructor(now: number) {
    this.#now = now;
  }

  header(lastContainedLogTimestamp: number, controls: readonly KRaftControl[]): Buffer {
    return this.#controls([{ type: 'snapshotHeader', value: { version: 0, lastContainedLogTimestamp } }, ...controls]);
  }

  /** Encodes one or more metadata records as a batch. */
  batch(frames: readonly Buffer[]): Buffer {
    const newRecords = frames.map((value) => ({ timestamp: this.#now, key: null, value }));
    const batch = buildBatch(newRecords, { baseOffset: this.#offset, partitionLeaderEpoch: 0 });
    this.#offset += frames.length;
    return batch;
  }

  footer(): Buffer {
    return this.#controls([{ type: 'snapshotFooter', value: { version: 0 } }]);
  }

  #controls(controls: readonly KRaftControl[]): Buffer {
    const batch = buildKRaftControlBatch(controls, { baseOffset: this.#offset, timestamp: this.#now, leaderEpoch: 0 });
    this.#offset += controls.length;
    return batch;
  }
}

/** Parses the batches of a checkpoint. Throws if it is corrupt or lacks its header or footer. */
export function parseCheckpoint(data: Buffer, path: string): LoggedBatch[] {
  const content: LoggedBatch[] = [];
  let size = 0;
  for (const view of batches(data)) {
    if (!view.isValid()) throw new Error(`${path} is damaged: the batch at byte ${size} has an invalid checksum`);
    size += view.sizeInBytes;
    content.push(readBatch(view));
  }
  const first = content[0]?.controls[0]?.type;
  const last = content.at(-1)?.controls.at(-1)?.type;
  if (size !== data.length || first !== 'snapshotHeader' || last !== 'snapshotFooter') {
    throw new Error(`${path} is not a complete checkpoint`);
  }
  return content;
}

export function readCheckpoint(fs: FileSystem, directory: string, name: string): LoggedBatch[] | undefined {
  const path = join(directory, name);
  const data = fs.startup.readFile(path);
  return data === null ? undefined : parseCheckpoint(data, path);
}
