/** Formats record keys and values in the same way as the decoders in `kafka-dump-log`. */
import { codec } from '../../../protocol/codec.ts';
import type { Record as LogRecord } from '../../../protocol/records/batch.ts';
import { FIRST_SAMSA_TAG } from '../../../protocol/samsa/tags.ts';
import { persisted } from '../../../protocol/schema/persisted.ts';
import { groupMetadataValue } from '../../../protocol/schema/records/consumer-offsets.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../protocol/schema/records/consumer-protocol.ts';
import { transactionLogValue } from '../../../protocol/schema/records/transaction-log.ts';
import { type Message, versionRange } from '../../../protocol/schema/table.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { STATES, stateWithId } from '../../broker/coordinator/transaction/states.ts';
import { metadataRecords } from '../../broker/metadata/image/records.ts';
import { decodeRemoteRecord, type RemoteRecord, type SegmentState } from '../../broker/tier/metadata/records.ts';
import { type JavaJson, javaJson, javaJsonText, javaString, NumberText } from './java-text.ts';

export interface DecodedRecord {
  readonly key?: string | undefined;
  readonly payload?: string | undefined;
}

/** Formats a record's key and value. If the record cannot be decoded, returns an error message instead of throwing. */
export type Decoder = (record: LogRecord) => DecodedRecord;

export type BytesDecoder = (bytes: Buffer) => string;

/** Equivalents of Kafka's decoder classes, keyed by class name without the Java package. */
export const bytesDecoders: ReadonlyMap<string, BytesDecoder> = new Map<string, BytesDecoder>([
  ['StringDecoder', javaString],
  ['IntegerDecoder', (bytes) => String(sized(bytes, 4).readInt32BE())],
  ['LongDecoder', (bytes) => String(sized(bytes, 8).readBigInt64BE())],
]);

function sized(bytes: Buffer, size: number): Buffer {
  if (bytes.length < size) throw new DecodeError(`the number has ${bytes.length} bytes instead of ${size}`);
  return bytes;
}

export function plainDecoder(key: BytesDecoder, value: BytesDecoder): Decoder {
  return (record) => {
    try {
      return {
        key: record.key === null ? undefined : key(record.key),
        payload: record.value === null ? undefined : value(record.value),
      };
    } catch (error) {
      return { key: skipping(record, error) };
    }
  };
}

/** The key and value schemas for each record type in a coordinator topic. */
type RecordTypes = ReadonlyMap<number, { readonly key: Message; readonly value: Message }>;

const SHARE_KEYS = ['ShareSnapshotKey', 'ShareUpdateKey'];
const TRANSACTION_KEYS = ['TransactionLogKey'];

/** Decodes `__consumer_offsets` records. */
export function offsetsDecoder(): Decoder {
  return coordinatorDecoder(recordTypes((name) => !SHARE_KEYS.includes(name) && !TRANSACTION_KEYS.includes(name)));
}

/** Decodes `__transaction_state` records. */
export function transactionLogDecoder(): Decoder {
  return coordinatorDecoder(recordTypes((name) => TRANSACTION_KEYS.includes(name)));
}

/** Decodes `__share_group_state` records. */
export function shareGroupStateDecoder(): Decoder {
  return coordinatorDecoder(recordTypes((name) => SHARE_KEYS.includes(name)));
}

function recordTypes(isWanted: (keyName: string) => boolean): RecordTypes {
  const byName = new Map(persisted.map((message) => [message.name, message]));
  const types = new Map<number, { key: Message; value: Message }>();
  for (const key of persisted) {
    const value = byName.get(key.name.replace(/Key$/, 'Value'));
    if (!key.name.endsWith('Key') || !isWanted(key.name) || key.apiKey === undefined || value === undefined) continue;
    types.set(key.apiKey, { key, value });
  }
  return types;
}

function coordinatorDecoder(types: RecordTypes): Decoder {
  return (record) => {
    const { offset, key, value } = record;
    try {
      if (key === null) throw new DecodeError('it has no key, which is required in this topic');
      const keyReader = new Reader(key);
      const type = keyReader.int16();
      const tables = types.get(type);
      if (tables === undefined) return { key: `Unknown record type ${type} at offset ${offset}, skipping.` };
      const keyText = javaJsonText({ type: String(type), data: decoded(tables.key, 0, keyReader) });
      if (value === null) return { key: keyText, payload: '<DELETE>' };
      const valueReader = new Reader(value);
      const version = valueReader.int16();
      const data = decoded(tables.value, version, valueReader);
      if (tables.value === groupMetadataValue) unwrapMembers(data);
      if (tables.value === transactionLogValue) {
        nameStatus(data);
        // The tool of Kafka 4.4.0 does not know this field.
        delete data.lastProducerEpoch;
      }
      return { key: keyText, payload: javaJsonText({ version: String(version), data }) };
    } catch (error) {
      return { key: skipping(record, error) };
    }
  };
}

/**
 * Formats a decoding error, or the `RangeError` that is thrown for an unknown record version. Any other error is
 * rethrown.
 */
function skipping({ offset }: LogRecord, error: unknown): string {
  if (error instanceof DecodeError || error instanceof RangeError) {
    return `Error at offset ${offset}, skipping. ${error.message}`;
  }
  throw error;
}

function decoded(message: Message, version: number, reader: Reader): { [name: string]: JavaJson } {
  const json = javaJson(message, version, codec(message, version, { exact: true }).decode(reader));
  // Kafka's tool does not know Samsa's tagged fields.
  for (const name of Object.keys(json)) if (message.fields[name]!.options.tag! >= FIRST_SAMSA_TAG) delete json[name];
  for (const batch of (json.stateBatches ?? []) as (typeof json)[]) delete batch.isMoving;
  return json;
}

/** Decodes the members' subscriptions and assignments, which are embedded in the consumer protocol format. */
function unwrapMembers(group: { [name: string]: JavaJson }): void {
  const { protocolType, members } = group;
  if (protocolType !== 'consumer' || !Array.isArray(members)) return;
  for (const member of members) {
    if (member === null || typeof member !== 'object' || Array.isArray(member) || member instanceof NumberText) {
      continue;
    }
    unwrap(member, 'subscription', consumerProtocolSubscription);
    unwrap(member, 'assignment', consumerProtocolAssignment);
  }
}

/** Replaces the numeric transaction state with the state's name, as `kafka-dump-log` has done since Kafka 4.4. */
function nameStatus(transaction: { [name: string]: JavaJson }): void {
  const state = stateWithId(Number(String(transaction.transactionStatus)));
  if (state !== undefined) transaction.transactionStatus = STATES[state].name;
}

/** Decodes an embedded field in place, or leaves it unchanged if it is invalid. */
function unwrap(member: { [name: string]: JavaJson }, field: string, message: Message): void {
  const base64 = member[field];
  if (typeof base64 !== 'string') return;
  try {
    const reader = new Reader(Buffer.from(base64, 'base64'));
    const { low, high } = versionRange(message.versions);
    // If the version is unknown, decode with the nearest known version, as Kafka does.
    const version = Math.max(low, Math.min(high, reader.int16()));
    member[field] = decoded(message, version, reader);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
}

const METADATA_FRAME_VERSION = 1;

export function clusterMetadataDecoder(): Decoder {
  const types = new Map(
    Object.entries(metadataRecords).map(([name, message]): [number, [string, Message]] => [
      message.apiKey!,
      [upperSnake(name), message],
    ]),
  );

  return (record) => {
    const { value } = record;
    try {
      if (value === null) throw new DecodeError('it has no value');
      const reader = new Reader(value);
      const frameVersion = reader.uvarint();
      if (frameVersion !== METADATA_FRAME_VERSION) {
        throw new DecodeError(`it has unsupported frame version ${frameVersion}`);
      }

      const apiKey = reader.uvarint();
      const version = reader.uvarint();
      const found = types.get(apiKey);
      if (found === undefined) throw new DecodeError(`it is of type ${apiKey}, which is unknown to Kafka`);

      const [type, message] = found;
      const data = decoded(message, version, reader);
      if (reader.remaining > 0) throw new DecodeError(`${reader.remaining} trailing bytes follow it`);
      return { payload: javaJsonText({ type, version, data }) };
    } catch (error) {
      // Kafka's message omits the word "offset" here.
      return { payload: skipping(record, error).replace('at offset', 'at') };
    }
  };
}

export function remoteLogMetadataDecoder(): Decoder {
  return (record) => {
    try {
      if (record.value === null) throw new DecodeError('it has no value');
      return { payload: remoteMetadataText(decodeRemoteRecord(record.value)) };
    } catch (error) {
      return { payload: skipping(record, error) };
    }
  };
}

/** Converts a name to upper snake case, for example `RegisterBrokerRecord` to `REGISTER_BROKER_RECORD`. */
function upperSnake(name: string): string {
  return name.replace(/(?<!^)[A-Z]/g, '_$&').toUpperCase();
}

const STATE_NAMES: Readonly<Record<SegmentState, string>> = {
  copyStarted: 'COPY_SEGMENT_STARTED',
  copyFinished: 'COPY_SEGMENT_FINISHED',
  deleteStarted: 'DELETE_SEGMENT_STARTED',
  deleteFinished: 'DELETE_SEGMENT_FINISHED',
};

/** Formats a record of `__remote_log_metadata` as the `toString` methods of Kafka's classes do. */
export function remoteMetadataText({ type, value }: RemoteRecord): string {
  const { brokerId, eventTimestampMs } = value;
  const topicIdPartition = `${value.topicId}:${value.topic}-${value.partition}`;
  if (type === 'partitionDeletion') {
    const state = `DELETE_PARTITION_${value.state.toUpperCase()}`;
    return text('RemotePartitionDeleteMetadata', {
      topicPartition: topicIdPartition,
      state,
      eventTimestampMs,
      brokerId,
    });
  }

  const remoteLogSegmentId = text('RemoteLogSegmentId', { topicIdPartition, id: value.id });
  const custom = value.customMetadata;
  const customMetadata = custom === null ? 'Optional.empty' : `Optional[CustomMetadata{${custom.length} bytes}]`;
  const state = STATE_NAMES[value.state];
  if (type === 'update') {
    return text('RemoteLogSegmentMetadataUpdate', {
      remoteLogSegmentId,
      customMetadata,
      state,
      eventTimestampMs,
      brokerId,
    });
  }

  return text('RemoteLogSegmentMetadata', {
    remoteLogSegmentId,
    startOffset: value.startOffset,
    endOffset: value.endOffset,
    brokerId,
    maxTimestampMs: value.maxTimestampMs,
    eventTimestampMs,
    segmentLeaderEpochs: text(
      '',
      Object.fromEntries(value.leaderEpochs.map((each) => [each.leaderEpoch, each.offset])),
    ),
    segmentSizeInBytes: value.sizeBytes,
    customMetadata,
    state,
    txnIdxEmpty: value.txnIndexEmpty,
  });
}

function text(className: string, fields: Readonly<Record<string, string | number | boolean>>): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
  return `${className}{${pairs.join(', ')}}`;
}
