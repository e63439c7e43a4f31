/** A decoded batch of the metadata log: control records for the quorum, or encoded metadata records. */
import { codec } from '../../../protocol/codec.ts';
import { type BatchView, records } from '../../../protocol/records/batch.ts';
import { controlType, type KRaftControl } from '../../../protocol/records/control.ts';
import { kRaftVersionRecord, snapshotHeaderRecord, votersRecord } from '../../../protocol/schema/records/control.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { Reader } from '../../../protocol/wire/reader.ts';

export type Voters = Decoded<typeof votersRecord>['voters'];

export type LoggedControl =
  | { readonly type: 'kraftVersion'; readonly kraftVersion: number }
  | { readonly type: 'kraftVoters'; readonly voters: Voters }
  | { readonly type: 'snapshotHeader'; readonly lastContainedLogTimestamp: number }
  | { readonly type: 'leaderChange' | 'snapshotFooter' | 'abort' | 'commit' | 'unknown' };

export interface LoggedBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly epoch: number;
  readonly timestamp: number;
  readonly controls: readonly LoggedControl[];
  /** Encoded metadata records in order, starting at `baseOffset`. */
  readonly frames: readonly Buffer[];
}

export function readBatch(view: BatchView): LoggedBatch {
  const controls: LoggedControl[] = [];
  const frames: Buffer[] = [];
  for (const record of records(view)) {
    if (!view.isControl) {
      if (record.value === null) throw new Error(`the metadata record at offset ${record.offset} has no value`);
      frames.push(record.value);
      continue;
    }
    const type = controlType(record);
    const value = record.value ?? Buffer.alloc(0);
    if (type === 'kraftVersion') {
      controls.push({ type, kraftVersion: codec(kRaftVersionRecord, 0).decode(new Reader(value)).kRaftVersion });
    } else if (type === 'kraftVoters') {
      controls.push({ type, voters: codec(votersRecord, 0).decode(new Reader(value)).voters });
    } else if (type === 'snapshotHeader') {
      const { lastContainedLogTimestamp } = codec(snapshotHeaderRecord, 0).decode(new Reader(value));
      controls.push({ type, lastContainedLogTimestamp });
    } else {
      controls.push({ type });
    }
  }
  const { baseOffset, lastOffset, partitionLeaderEpoch, maxTimestamp } = view;
  return { baseOffset, lastOffset, epoch: partitionLeaderEpoch, timestamp: maxTimestamp, controls, frames };
}

/** Converts a control record that this replica writes to the form in which `readBatch` would return it. */
export function loggedControl(control: KRaftControl): LoggedControl {
  if (control.type === 'kraftVersion') return { type: control.type, kraftVersion: control.value.kRaftVersion ?? 0 };
  if (control.type === 'kraftVoters') return { type: control.type, voters: (control.value.voters ?? []) as Voters };
  if (control.type === 'snapshotHeader') throw new Error('a snapshot header is not allowed in the log');
  return { type: control.type };
}
