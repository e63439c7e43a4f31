/** Encodes and decodes the records of __scheduled_messages, and the requests that brokers send to its leaders. */

import { codec } from '../../../protocol/codec.ts';
import type { RecordHeader } from '../../../protocol/records/batch.ts';
import {
  deliveryKey,
  deliveryValue,
  foreignReader,
  headerCountOf,
  messageKey,
  messageValue,
  SchedulerRecordType,
  schedulerSchema,
  targetFields,
} from '../../../protocol/samsa/scheduler-log.ts';
import {
  array,
  bool,
  bytes,
  type Decoded,
  int16,
  int32,
  int64,
  string,
  struct,
} from '../../../protocol/schema/table.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { bodyOf, withPrefix } from '../coordinator/runtime/record-bytes.ts';
import type { RecordSerde } from '../coordinator/runtime/shard.ts';
import { MAX_SCHEDULED_HEADERS } from '../log/appends/scheduled-records.ts';

/**
 * The partition to which a scheduled message will be delivered. Using the topic ID distinguishes a recreated topic from
 * its predecessor.
 */
export interface TargetKey {
  readonly topicId: string;
  readonly partition: number;
}

export interface Payload {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

const RECORD_OVERHEAD_BYTES = 64;
/** A header takes as little as two bytes in a batch, but far more memory and time once it is decoded. */
const HEADER_OVERHEAD_BYTES = 128;

/** Returns the bytes that a message is charged, which are more than it occupies in a record batch. */
export function sizeOf({ key, value, headers }: Payload): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) {
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  }
  return bytes;
}

export interface ScheduledMessage extends TargetKey, Payload {
  readonly dueMs: number;
  /** See `messageValue`. */
  readonly owner: string;
  /** See `messageValue`. */
  readonly originalId?: number;
}

/** The outcome of one producer batch, kept to deduplicate its retries. */
export interface Receipt {
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly count: number;
  /**
   * The number of the batch's messages that were stored. It is less than `count` if the leader changed before all of
   * them were replicated.
   */
  readonly storedCount: number;
  /**
   * For a schedule request, the ID of the first message. For a cancel request, the number of messages that were
   * cancelled.
   */
  readonly result: number;
}

export interface Receipts {
  readonly timestampMs: number;
  readonly owner: string;
  /** The receipts for the producer's most recent batches, oldest first. */
  readonly batches: readonly Receipt[];
}

/** A batch that is being appended to a target. Any leader that resends it uses the same producer ID and sequence. */
export interface Delivery {
  readonly producerId: number;
  readonly baseSequence: number;
  readonly ids: readonly number[];
}

export type SchedulerRecord =
  | {
      readonly kind: 'message';
      readonly key: { readonly id: number };
      readonly value: ScheduledMessage | null;
      /** Whether this record starts a new batch (see `RecordSerde.encode`). This field is not written to the log. */
      readonly startsBatch?: boolean;
      /** The due time on the scheduler's `dueClock`, if that differs from `dueMs`. Not stored. */
      readonly heldDueMs?: number | undefined;
    }
  | {
      readonly kind: 'receipts';
      readonly key: TargetKey & { readonly producerId: number };
      readonly value: Receipts | null;
    }
  | { readonly kind: 'delivery'; readonly key: TargetKey; readonly value: Delivery | null };

const VERSION = 0;
const { MESSAGE, RECEIPTS, DELIVERY } = SchedulerRecordType;

const receiptsKey = schedulerSchema('ScheduleReceiptsKey', { ...targetFields, producerId: int64('0') });
const receiptsValue = schedulerSchema('ScheduleReceiptsValue', {
  timestampMs: int64('0'),
  batches: array('0', {
    producerEpoch: int16('0'),
    baseSequence: int32('0'),
    count: int32('0'),
    storedCount: int32('0'),
    result: int64('0'),
  }),
  owner: string('0', { tagged: '0+', tag: 0 }),
});

/** Converts receipts to a string, which takes a fifth of the memory of their objects, and less than a `Buffer`. */
export function packReceipts(batches: readonly Receipt[]): string {
  return withPrefix(VERSION, receiptsValue, VERSION, { batches }).toString('latin1');
}

export function unpackReceipts(packed: string): readonly Receipt[] {
  return bodyOf(receiptsValue, VERSION, Buffer.from(packed, 'latin1')).batches;
}

export const schedulerRecordSerde: RecordSerde<SchedulerRecord> = {
  encode(record) {
    switch (record.kind) {
      case 'message': {
        const { key, value, startsBatch = false } = record;
        const headers = value?.headers.map((header) => ({ ...header, key: Buffer.from(header.key) }));
        return {
          key: withPrefix(MESSAGE, messageKey, VERSION, key),
          value: value && withPrefix(VERSION, messageValue, VERSION, { ...value, headers }),
          startsBatch,
        };
      }
      case 'receipts':
        return {
          key: withPrefix(RECEIPTS, receiptsKey, VERSION, record.key),
          value: record.value && withPrefix(VERSION, receiptsValue, VERSION, record.value),
        };
      case 'delivery':
        return {
          key: withPrefix(DELIVERY, deliveryKey, VERSION, record.key),
          value: record.value && withPrefix(VERSION, deliveryValue, VERSION, record.value),
        };
    }
  },

  decode(key, value) {
    if (key === null) throw new DecodeError('__scheduled_messages record has no key');
    switch (key.readInt16BE(0)) {
      case MESSAGE:
        return {
          kind: 'message',
          key: bodyOf(messageKey, VERSION, key),
          value: value && messageOf(bodyOf(messageValue, VERSION, value)),
        };
      case RECEIPTS:
        return {
          kind: 'receipts',
          key: bodyOf(receiptsKey, VERSION, key),
          value: value && bodyOf(receiptsValue, VERSION, value),
        };
      case DELIVERY:
        return {
          kind: 'delivery',
          key: bodyOf(deliveryKey, VERSION, key),
          value: value && bodyOf(deliveryValue, VERSION, value),
        };
      default:
        return null;
    }
  },
};

function messageOf(decoded: Decoded<typeof messageValue>): ScheduledMessage {
  const { topicId, partition, dueMs, key, value, headers, originalId, owner } = decoded;
  const named = headers.map((header) => ({ key: header.key.toString(), value: header.value }));
  return { topicId, partition, dueMs, key, value, headers: named, originalId, owner };
}

/**
 * Decodes a message record of another cluster's scheduler, which is untrusted. The result has its `originalId`.
 * @throws DecodeError
 */
export function decodeCopy(key: Buffer | null, value: Buffer | null): ScheduledMessage & { originalId: number } {
  if (key === null || value === null) throw new DecodeError('a copied message needs a key and a value');
  if (headerCountOf(value) > MAX_SCHEDULED_HEADERS) throw new DecodeError('a copied message has too many headers');
  const { originalId = -1, ...message } = messageOf(codec(messageValue, VERSION).decode(foreignReader(value)));
  const id = originalId < 0 ? codec(messageKey, VERSION).decode(foreignReader(key)).id : originalId;
  // A message without an original ID would not count as a copy.
  if (!(id >= 0 && Number.isSafeInteger(id))) throw new DecodeError(`a copied message has the invalid ID ${id}`);
  return { ...message, originalId: id };
}

const requestSchema = schedulerSchema('SchedulerRequest', {
  ...targetFields,
  producerId: int64('0', { default: -1 }),
  producerEpoch: int16('0'),
  baseSequence: int32('0'),
  /** The producer's transactional ID, or null if the batch is not transactional. */
  transactionalId: string('0', { nullable: '0', default: null }),
  /** The records to schedule, as one uncompressed batch with their schedule headers. */
  batch: bytes('0', { nullable: '0', default: null }),
  /**
   * Whether the batch's non-scheduled records have already been appended to the target. If so, the scheduled records
   * may exceed the scheduler's limit.
   */
  isAppended: bool('0'),
  /** The ID of the message to cancel, or −1 if this is not a cancel request. */
  cancelledId: int64('0', { default: -1 }),
  /** Whether `batch` consists of the message records of another cluster's scheduler. */
  isCopy: bool('0', { tagged: '0+', tag: 0, default: false }),
  /** The client on whose behalf the request is sent. See `ownerKey`. */
  owner: string('0', { tagged: '0+', tag: 1 }),
  /** Whether the client may cancel the messages of other owners. */
  mayCancelAny: bool('0', { tagged: '0+', tag: 2, default: false }),
  /** The token of the only transaction in which `batch` may be stored, or −1. See `SchedulerState.join`. */
  transactionToken: int64('0', { tagged: '0+', tag: 3, default: -1 }),
  /**
   * For the retries of a queue: the partition of the failed jobs, its leader epoch, and the ID for each record of
   * `batch`. Without a batch, the response is the first ID if that message is stored, and otherwise 0.
   */
  retries: struct(
    '0',
    { ...targetFields, leaderEpoch: int32('0'), ids: array('0', 'int64') },
    { tagged: '0+', tag: 4, nullable: '0', default: null },
  ),
});

/**
 * A request to schedule a batch or cancel a message. A request that does neither asks for the number of messages
 * scheduled for the target or, if it has a transactional ID, adds the scheduler's partition to that transaction.
 */
export type SchedulerRequest = Omit<Decoded<typeof requestSchema>, 'unknownTaggedFields'>;

export interface SchedulerResponse {
  /**
   * Depending on the request: the ID of the first scheduled message, the number of cancelled messages, the number of
   * messages scheduled for the target, or the transaction's token.
   */
  readonly result: number;
  /** The reason why the scheduler is rejecting the owner's further messages for this topic, or null if it has capacity for them. */
  readonly refusal: string | null;
}

export function encodeRequest(request: Partial<SchedulerRequest>): Buffer {
  return withPrefix(VERSION, requestSchema, VERSION, request);
}

export function decodeRequest(bytes: Buffer): SchedulerRequest {
  return bodyOf(requestSchema, VERSION, bytes);
}
