/**
 * The records of __scheduled_messages that backups and mirrors read as well as the scheduler (ADR 0130). A key starts
 * with its record type, and a value with its version, both as int16.
 */
import { array, bytes, type Fields, int32, int64, message, string, uuid } from '../schema/table.ts';
import { Reader } from '../wire/reader.ts';

export const SchedulerRecordType = { MESSAGE: 0, RECEIPTS: 1, DELIVERY: 2 } as const;

/** The fraction of a scheduler's free capacity that one user, or all copied messages together, may use. */
export const SCHEDULER_SHARE = 0.75;

export const schedulerSchema = <const F extends Fields>(name: string, fields: F) =>
  message({ name, versions: '0', flexible: '0+', fields });

/** The fields that identify the partition to which messages are delivered. */
export const targetFields = { topicId: uuid('0'), partition: int32('0') } as const;
const nullableBytes = bytes('0', { nullable: '0' });

export const messageKey = schedulerSchema('ScheduledMessageKey', { id: int64('0') });
export const messageValue = schedulerSchema('ScheduledMessageValue', {
  ...targetFields,
  dueMs: int64('0'),
  key: nullableBytes,
  value: nullableBytes,
  headers: array('0', { key: bytes('0'), value: nullableBytes }),
  /** For a message that a restore or a mirror has copied, the ID that its producer was given. Otherwise −1. */
  originalId: int64('0', { tagged: '0+', tag: 0, default: -1 }),
  /** The principal that scheduled the message, or its address if it was anonymous. It may cancel the message. */
  owner: string('0', { tagged: '0+', tag: 1 }),
});

/** Far below a reader's default, because one request or fetch has thousands of records. */
const MAX_UNKNOWN_TAGS = 8;

/** Returns a reader for the body of a key or value that another cluster has written, and that is thus untrusted. */
export function foreignReader(keyOrValue: Buffer): Reader {
  const reader = new Reader(keyOrValue);
  reader.int16();
  reader.unknownTagsLeft = MAX_UNKNOWN_TAGS;
  return reader;
}

/**
 * Counts the headers of a `messageValue` without decoding them.
 * @throws DecodeError
 */
export function headerCountOf(value: Buffer): number {
  // The headers follow the target, the due time, the key and the value.
  const reader = foreignReader(value);
  reader.slice(16 + 4 + 8);
  for (let field = 0; field < 2; field++) reader.slice(Math.max(reader.bytesLength(true), 0));
  return reader.arrayLength(true, 3);
}

export const deliveryKey = schedulerSchema('ScheduledDeliveryKey', targetFields);
export const deliveryValue = schedulerSchema('ScheduledDeliveryValue', {
  producerId: int64('0'),
  baseSequence: int32('0'),
  ids: array('0', 'int64'),
});
