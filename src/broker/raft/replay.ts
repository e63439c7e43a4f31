/** Reads the metadata log and its snapshots. */
import { type BatchView, batches } from '../../../protocol/records/batch.ts';
import { CorruptBatchError, verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { parseCheckpoint } from './checkpoint.ts';
import { type LoggedBatch, type LoggedControl, readBatch } from './logged-batch.ts';
import type { OffsetAndEpoch } from './messages.ts';
import type { RaftLog } from './raft-log.ts';
import type { SnapshotStore } from './snapshot-store.ts';

const READ_BYTES = 1024 * 1024;

/** Yields the record batches from offset `from` (inclusive) to offset `to` (exclusive), in order. */
export async function* readLog(log: RaftLog, from: number, to: number): AsyncGenerator<BatchView, void, undefined> {
  let offset = from;
  while (offset < to) {
    const { records } = await log.read(offset, { maxBytes: READ_BYTES, minOneMessage: true, isolation: 'logEnd' });
    const before = offset;
    const bytes = records.length === 1 ? records[0]! : Buffer.concat(records);
    for (const view of verifiedBatches(bytes, 'the metadata log', before)) {
      if (view.lastOffset < offset) continue;
      // The checksum does not cover the base offset, but this log has no gaps. Only `from` may be inside a batch.
      if (view.baseOffset > offset || (view.baseOffset < offset && offset > from)) {
        throw new CorruptBatchError('the metadata log', offset, `unexpected base offset ${view.baseOffset}`);
      }
      yield view;
      offset = view.lastOffset + 1;
      if (offset >= to) return;
    }
    if (offset === before) throw new Error(`the metadata log has no complete batch at offset ${offset}`);
  }
}

export async function readSnapshot(snapshots: SnapshotStore, id: OffsetAndEpoch): Promise<LoggedBatch[]> {
  const size = await snapshots.size(id);
  return parseCheckpoint(await snapshots.read(id, 0, size), `the snapshot at offset ${id.endOffset}`);
}

/** Reads only the control records in a snapshot's header batch. */
export async function readSnapshotControls(
  snapshots: SnapshotStore,
  id: OffsetAndEpoch,
): Promise<readonly LoggedControl[]> {
  const size = await snapshots.size(id);
  for (const view of batches(await snapshots.read(id, 0, Math.min(size, READ_BYTES)))) {
    return readBatch(view).controls;
  }
  throw new Error(`the snapshot at offset ${id.endOffset} of epoch ${id.epoch} is empty`);
}
