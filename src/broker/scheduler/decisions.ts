/** Converts requests to schedule or cancel messages into records for the scheduler's log. */

import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView, type Record } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { isScheduleHeader } from '../../../protocol/samsa/scheduling.ts';
import { integerKey } from '../../common/collections/safe-keys.ts';
import type { Random } from '../../common/platform/random.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import type { Decision } from '../coordinator/runtime/decision.ts';
import { scheduleOf } from '../log/appends/scheduled-records.ts';
import { idOfCopy, newIds } from './message-ids.ts';
import {
  decodeCopy,
  type Receipt,
  type SchedulerRecord,
  type SchedulerRequest,
  sizeOf,
  unpackReceipts,
} from './records.ts';
import type { SchedulerState } from './scheduler-state.ts';

/**
 * The number of receipts kept per producer for detecting retries. It equals the number of batches that a partition log
 * remembers per producer.
 */
const RECEIPTS_KEPT = 10;
/**
 * A receipt that is more than this many sequence numbers old is dropped. Sequence numbers wrap around, so it could
 * otherwise be mistaken for a newer one.
 */
const MAX_SEQUENCE_DISTANCE = 2 ** 28;
/**
 * The size limit for batches in the scheduler's log. It is small because delivering one message requires reading the
 * whole batch that contains it.
 */
export const BATCH_BYTES = 16 * 1024;
/** The approximate limits for one step of `ScheduleOperation`, which then takes a few milliseconds. */
const STEP_MESSAGES = 500;
const STEP_OBJECTS = 5000;
const STEP_BYTES = 256 * 1024;
/** The most messages in one user's open transactions, because ending a transaction blocks the event loop. */
const MAX_UNCOMMITTED = 20_000;

export interface Situation {
  readonly state: SchedulerState;
  readonly nowMs: number;
  readonly random: Pick<Random, 'bytes'>;
  /**
   * How many milliseconds the delivery time is deliberately kept behind the wall clock after a jump in the system time.
   * Normally 0.
   */
  readonly heldMs: number;
  /** The reason why new messages are being rejected, or null if the scheduler has capacity for them. */
  readonly refusal: string | null;
  /** The same for the rest of a partly stored batch, which has higher limits so that it can finish after a failover. */
  readonly refusalToResume: () => string | null;
}

/**
 * Schedules a batch of messages in one or more steps, because a large batch would block the event loop. The steps must
 * see the same state, without other requests in between.
 */
export class ScheduleOperation {
  /** Whether the batch may need more than one step. */
  readonly isLarge: boolean;
  readonly #request: SchedulerRequest;
  readonly #batch: BatchView;
  readonly #records: Iterator<Record>;
  #firstId: number | undefined;
  #storedCount = 0;

  constructor(request: SchedulerRequest) {
    this.#request = request;
    this.#batch = new BatchView(request.batch!);
    this.#records = inlineRecords(this.#batch);
    this.isLarge = isLarge(this.#batch);
  }

  get isDone(): boolean {
    return this.#storedCount === this.#batch.count;
  }

  /** Returns the next records. The response is the ID of the batch's first message; the others have consecutive IDs. */
  step(situation: Situation): Decision<SchedulerRecord, number> {
    const { state, nowMs, heldMs } = situation;
    const { topicId, partition, owner, transactionalId, retries } = this.#request;
    const { count } = this.#batch;
    if (
      transactionalId !== null &&
      this.#firstId !== undefined &&
      !state.index.get(this.#firstId + this.#storedCount - 1)
    ) {
      throw new KafkaError('INVALID_TXN_STATE', 'the transaction ended before its scheduled records were stored');
    }

    this.#firstId ??= this.#begin(situation);
    const result = this.#firstId;

    const decided: SchedulerRecord[] = [];
    let batchBytes = 0;
    let stepBytes = 0;
    const endBatch = (): void => {
      // Add a receipt to every stored batch, with the number of messages stored so far, because a new leader may have
      // received only some of the batches.
      decided.push(...withReceipt(situation, this.#request, { count, storedCount: this.#storedCount, result }));
      stepBytes += batchBytes;
      batchBytes = 0;
    };

    while (!this.isDone) {
      const { key, value, headers }: Record = this.#records.next().value;
      const { isDelay, ms } = scheduleOf(headers);
      const dueMs = isDelay ? nowMs + ms : ms;
      const payload = { key, value, headers: headers.filter((header) => !isScheduleHeader(header)) };

      // A large message gets its own batch, or each of the small ones before it would have to read it too.
      if (batchBytes > 0 && sizeOf(payload) > BATCH_BYTES) endBatch();
      const at = this.#storedCount++;
      decided.push({
        kind: 'message',
        key: { id: retries?.ids[at] ?? result + at },
        value: { topicId, partition, dueMs, owner, ...payload },
        startsBatch: batchBytes === 0,
        heldDueMs: isDelay ? dueMs - heldMs : undefined,
      });
      batchBytes += sizeOf(payload);

      if (batchBytes < BATCH_BYTES && !this.isDone) continue;
      endBatch();
      if (this.isLarge && (stepBytes >= STEP_BYTES || decided.length >= STEP_MESSAGES)) break;
    }

    return { records: decided, response: result };
  }

  /** Skips the messages that an earlier attempt has stored, and returns the first ID. */
  #begin({ state, random, refusal, refusalToResume }: Situation): number {
    const earlier = findReceipt(state, this.#request, this.#batch.count);
    const left = this.#batch.count - (earlier?.storedCount ?? 0);
    const reason = earlier === undefined ? refusal : refusalToResume();
    if (left > 0 && reason !== null) throw new KafkaError('POLICY_VIOLATION', reason);
    const { transactionalId, producerId, owner } = this.#request;
    if (left > 0 && transactionalId !== null && state.uncommittedCount(producerId, owner) + left > MAX_UNCOMMITTED) {
      const limit = `one user's open transactions can have ${MAX_UNCOMMITTED} delayed messages per scheduler partition`;
      throw new KafkaError('POLICY_VIOLATION', `${limit}; commit more often`);
    }
    if (earlier === undefined) return newIds(random, state.index, this.#batch.count);
    for (; this.#storedCount < earlier.storedCount; this.#storedCount++) this.#records.next();
    return earlier.result;
  }
}

function isLarge(batch: BatchView): boolean {
  if (batch.sizeInBytes > STEP_BYTES || batch.count > STEP_MESSAGES) return true;
  let objects = 0;
  for (const cursor = new RecordCursor(batch); cursor.next();) objects += cursor.objects;
  return objects > STEP_OBJECTS;
}

/**
 * Returns the records that store messages from another cluster's scheduler. Messages that are already stored are
 * skipped, and none has been delivered since, because the target is still read-only. The response is their number.
 */
export function storeCopies(
  { state, refusal }: Situation,
  request: SchedulerRequest,
): Decision<SchedulerRecord, number> {
  const { topicId, partition } = request;
  const batch = new BatchView(request.batch!);
  const decided: SchedulerRecord[] = [];
  const ownerOf = state.usage.ownersOfCopies(topicId);
  let batchBytes = 0;
  for (const { key, value } of inlineRecords(batch)) {
    const copy = decodeCopy(key, value);
    const id = idOfCopy(request, copy.originalId);
    const stored = state.index.get(id);
    if (stored !== undefined && stored.target === state.find(request)?.number) continue;
    if (stored !== undefined) throw new KafkaError('INVALID_RECORD', `message ID ${id} is in use by another partition`);
    if (refusal !== null) throw new KafkaError('POLICY_VIOLATION', refusal);
    const headers = copy.headers.filter((header) => !isScheduleHeader(header));
    const message = { ...copy, topicId, partition, headers, owner: ownerOf(copy.owner) };
    decided.push({
      kind: 'message',
      key: { id },
      value: message,
      startsBatch: batchBytes === 0 || sizeOf(message) > BATCH_BYTES,
    });
    batchBytes += sizeOf(message);
    if (batchBytes >= BATCH_BYTES) batchBytes = 0;
  }
  return { records: decided, response: batch.count };
}

/**
 * Returns the records that cancel a message. The response is 1 if this request cancelled the message, and 0 otherwise.
 */
export function cancel(situation: Situation, request: SchedulerRequest): Decision<SchedulerRecord, number> {
  const { state } = situation;
  const earlier = findReceipt(state, request, 1);
  if (earlier !== undefined) return { records: [], response: earlier.result };
  // The client was authorized only for the target partition named in the request, so check that the message belongs to
  // that partition.
  const target = state.find(request);
  const id = [request.cancelledId, idOfCopy(request, request.cancelledId)].find(
    (each) => target !== undefined && state.index.get(each)?.target === target.number,
  );
  if (id === undefined || target?.delivery?.ids.includes(id)) return { records: [], response: 0 };
  if (!request.mayCancelAny && state.usage.numbered(state.index.get(id)!.account).owner !== request.owner) {
    const message = 'another user has scheduled this message; cancelling it requires Delete permission on its topic';
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message);
  }
  // Skip the receipt at the limit, because it takes more memory than the cancelled message frees. A retry then reports
  // that nothing was cancelled.
  const isFull = situation.refusal !== null && receiptsOf(state, request).length === 0;
  const receipt = isFull ? [] : withReceipt(situation, request, { count: 1, storedCount: 1, result: 1 });
  return { records: [tombstone(id), ...receipt], response: 1 };
}

export function tombstone(id: number): SchedulerRecord {
  return { kind: 'message', key: { id }, value: null };
}

function receiptsOf(state: SchedulerState, request: SchedulerRequest): readonly Receipt[] {
  const stored = state.find(request)?.receipts.get(integerKey(request.producerId));
  if (stored === undefined) return [];
  return unpackReceipts(stored.packed).filter((receipt) => Math.abs(compare(receipt, request)) < MAX_SEQUENCE_DISTANCE);
}

/**
 * Returns the receipt for an earlier attempt of the same request, or undefined if the request is new.
 * @throws OUT_OF_ORDER_SEQUENCE_NUMBER if it is impossible to tell whether the request is a retry
 */
function findReceipt(state: SchedulerState, request: SchedulerRequest, count: number): Receipt | undefined {
  const receipts = receiptsOf(state, request);
  const found = receipts.find((receipt) => compare(receipt, request) === 0);
  const isTooOld = receipts.length === RECEIPTS_KEPT && compare(request, receipts[0]!) < 0;
  if (!isTooOld && (found === undefined || found.count === count)) return found;
  const { producerId, baseSequence } = request;
  throw new KafkaError(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `the scheduler has already accepted different batches from producer ${producerId} at or after sequence ${baseSequence}`,
  );
}

/**
 * Returns the record that adds a receipt for this request to the producer's receipts. Returns no record if the producer
 * is not idempotent.
 */
function withReceipt(
  { state, nowMs }: Situation,
  request: SchedulerRequest,
  outcome: Pick<Receipt, 'count' | 'storedCount' | 'result'>,
): SchedulerRecord[] {
  const { topicId, partition, producerId, producerEpoch, baseSequence, owner } = request;
  if (producerId < 0) return [];
  const others = receiptsOf(state, request).filter((receipt) => compare(receipt, request) !== 0);
  const batches = [...others, { producerEpoch, baseSequence, ...outcome }].sort(compare).slice(-RECEIPTS_KEPT);
  return [{ kind: 'receipts', key: { topicId, partition, producerId }, value: { timestampMs: nowMs, owner, batches } }];
}

type Position = Pick<Receipt, 'producerEpoch' | 'baseSequence'>;

/**
 * Compares two batches by the order in which their producer created them, allowing for sequence numbers wrapping around
 * at 2^31.
 */
function compare(one: Position, other: Position): number {
  return one.producerEpoch - other.producerEpoch || ((one.baseSequence - other.baseSequence) << 1) >> 1;
}
