/**
 * Reads and writes control records, which the broker itself adds to a log. The key of a control record holds a version
 * and a type.
 */
import { codec, encodeWhole } from '../codec.ts';
import { KafkaError } from '../errors.ts';
import {
  endTxnMarker,
  kRaftVersionRecord,
  leaderChangeMessage,
  snapshotFooterRecord,
  snapshotHeaderRecord,
  votersRecord,
} from '../schema/records/control.ts';
import type { Encodable } from '../schema/table.ts';
import { Reader } from '../wire/reader.ts';
import { Writer } from '../wire/writer.ts';
import { buildBatch } from './builder.ts';
import type { NewRecord, Record } from './record.ts';

export type ControlType =
  'abort' | 'commit' | 'leaderChange' | 'snapshotHeader' | 'snapshotFooter' | 'kraftVersion' | 'kraftVoters';

const TYPES: readonly ControlType[] = [
  'abort',
  'commit',
  'leaderChange',
  'snapshotHeader',
  'snapshotFooter',
  'kraftVersion',
  'kraftVoters',
];

const KEY_VERSION = 0;
const KEY_BYTES = 4;
const MARKER_VERSION = 0;

/**
 * Returns the type of a control record. Types added in later Kafka versions are returned as `unknown`, and readers skip
 * them. Throws `INVALID_RECORD` if the record's key is malformed.
 */
export function controlType(record: Record): ControlType | 'unknown' {
  const { key } = record;
  if (key === null || key.length < KEY_BYTES) {
    throw new KafkaError(
      'INVALID_RECORD',
      `the control record at offset ${record.offset} has a key of ${key?.length ?? 0} bytes, expected 4`,
    );
  }
  const version = key.readInt16BE(0);
  if (version < 0) {
    throw new KafkaError(
      'INVALID_RECORD',
      `the control record at offset ${record.offset} has invalid key version ${version}`,
    );
  }
  return TYPES[key.readInt16BE(2)] ?? 'unknown';
}

export interface EndTxnMarker {
  readonly type: 'abort' | 'commit';
  readonly coordinatorEpoch: number;
}

/** Decodes an abort or commit marker. Throws `INVALID_RECORD` if the record is not a valid marker. */
export function readEndTxnMarker(record: Record): EndTxnMarker {
  const type = controlType(record);
  const { value } = record;
  if ((type !== 'abort' && type !== 'commit') || value === null || value.length < 6 || value.readInt16BE(0) < 0) {
    throw new KafkaError('INVALID_RECORD', `the control record at offset ${record.offset} is not a transaction marker`);
  }
  return { type, coordinatorEpoch: codec(endTxnMarker, MARKER_VERSION).decode(new Reader(value, 2)).coordinatorEpoch };
}

export interface EndTxnOptions extends EndTxnMarker {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timestamp: number;
  readonly baseOffset?: number;
  readonly partitionLeaderEpoch?: number;
}

/** Builds the batch that ends a transaction on a partition. */
export function buildEndTxnMarker(options: EndTxnOptions): Buffer {
  const { type, coordinatorEpoch, producerId, producerEpoch, timestamp } = options;
  const writer = new Writer(8);
  writer.int16(MARKER_VERSION);
  codec(endTxnMarker, MARKER_VERSION).encode({ coordinatorEpoch }, writer);
  return buildBatch([{ timestamp, key: controlKey(type), value: writer.toBuffer() }], {
    producerId,
    producerEpoch,
    isTransactional: true,
    isControl: true,
    baseOffset: options.baseOffset ?? 0,
    ...(options.partitionLeaderEpoch === undefined ? {} : { partitionLeaderEpoch: options.partitionLeaderEpoch }),
  });
}

/** A control record of the metadata log, consisting of its type, its value and the schema version of that value. */
export type KRaftControl =
  | { readonly type: 'leaderChange'; readonly version?: 0 | 1; readonly value: Encodable<typeof leaderChangeMessage> }
  | { readonly type: 'snapshotHeader'; readonly value: Encodable<typeof snapshotHeaderRecord> }
  | { readonly type: 'snapshotFooter'; readonly value: Encodable<typeof snapshotFooterRecord> }
  | { readonly type: 'kraftVersion'; readonly value: Encodable<typeof kRaftVersionRecord> }
  | { readonly type: 'kraftVoters'; readonly value: Encodable<typeof votersRecord> };

/** The value schema of each KRaft control record type. */
export const controlMessages = {
  leaderChange: leaderChangeMessage,
  snapshotHeader: snapshotHeaderRecord,
  snapshotFooter: snapshotFooterRecord,
  kraftVersion: kRaftVersionRecord,
  kraftVoters: votersRecord,
} as const;

export interface KRaftControlOptions {
  readonly baseOffset: number;
  readonly timestamp: number;
  readonly leaderEpoch: number;
}

/** Builds a batch of control records for the metadata log or a snapshot. */
export function buildKRaftControlBatch(controls: readonly KRaftControl[], options: KRaftControlOptions): Buffer {
  const { baseOffset, timestamp, leaderEpoch } = options;
  const newRecords = controls.map(
    (control): NewRecord => ({
      timestamp,
      key: controlKey(control.type),
      value: encodeControl(control),
    }),
  );
  return buildBatch(newRecords, { baseOffset, partitionLeaderEpoch: leaderEpoch, isControl: true });
}

function encodeControl(control: KRaftControl): Buffer {
  switch (control.type) {
    case 'leaderChange': {
      const version = control.version ?? 0;
      return encodeWhole(leaderChangeMessage, version, { version, ...control.value });
    }
    case 'snapshotHeader':
      return encodeWhole(snapshotHeaderRecord, 0, control.value);
    case 'snapshotFooter':
      return encodeWhole(snapshotFooterRecord, 0, control.value);
    case 'kraftVersion':
      return encodeWhole(kRaftVersionRecord, 0, control.value);
    case 'kraftVoters':
      return encodeWhole(votersRecord, 0, control.value);
  }
}

function controlKey(type: ControlType): Buffer {
  const key = Buffer.alloc(KEY_BYTES);
  key.writeInt16BE(KEY_VERSION, 0);
  key.writeInt16BE(TYPES.indexOf(type), 2);
  return key;
}
