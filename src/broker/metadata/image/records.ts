/**
 * The records of `__cluster_metadata-0`. A decoded record keeps its encoded bytes (see `record-frame.ts`), so that
 * unsupported records can be passed on unchanged.
 */
import * as schemas from '../../../../protocol/schema/records/cluster-metadata.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { schemasByName } from '../../../common/records/schemas-by-name.ts';
import { openFrame, writeFrame } from './record-frame.ts';

/** All metadata record schemas, keyed by their Kafka names. */
export const metadataRecords = schemasByName(schemas);

type Records = typeof metadataRecords;
export type RecordType = keyof Records;

/** A record of type `T` with its encoded frame. */
export interface RecordOf<T extends RecordType> {
  readonly type: T;
  readonly version: number;
  readonly value: Decoded<Records[T]>;
  readonly frame: Buffer;
}

export type MetadataRecord = { [T in RecordType]: RecordOf<T> }[RecordType];

const typeByApiKey = new Map<number, RecordType>(
  Object.entries(metadataRecords).map(([name, message]) => [message.apiKey!, name as RecordType]),
);

/** Creates a record for the controller to write, in the same form as a decoded record. */
export function metadataRecord<T extends RecordType>(
  type: T,
  version: number,
  value: Encodable<Records[T]>,
): MetadataRecord {
  return decodeRecord(recordFrame(type, version, value));
}

export function recordFrame<T extends RecordType>(type: T, version: number, value: Encodable<Records[T]>): Buffer {
  const message: Message = metadataRecords[type];
  return writeFrame(message, version, value);
}

/** Thrown for a record type that does not exist in Kafka 4.4. */
export class UnknownRecordError extends DecodeError {
  readonly recordType: number;

  constructor(recordType: number) {
    super(`metadata record of unknown type ${recordType}`);
    this.recordType = recordType;
  }
}

/**
 * Decodes a metadata record from its frame. Throws `DecodeError` if the frame is malformed, or `UnknownRecordError` if
 * the record type is unknown.
 */
export function decodeRecord(frame: Buffer): MetadataRecord {
  const { apiKey, version, decode } = openFrame(frame);
  const type = typeByApiKey.get(apiKey);
  if (type === undefined) throw new UnknownRecordError(apiKey);
  const message: Message = metadataRecords[type];
  const value: unknown = decode(message);
  // The cast is safe: `value` was decoded with the schema for `type`.
  return { type, version, value, frame } as MetadataRecord;
}
