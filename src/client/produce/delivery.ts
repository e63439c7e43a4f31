import { ErrorCode, type ErrorName, errorName, isRetriable, KafkaError } from '../../../protocol/errors.ts';
import type { NewRecord } from '../../../protocol/records/batch.ts';
import { CANCEL_HEADER, isScheduleHeader, scheduleId } from '../../../protocol/samsa/scheduling.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { errorOf, requestError } from '../errors.ts';
import { recordSizeBound } from '../messages.ts';
import { HELD_BACK, isRejection } from './rejections.ts';

/** The maximum uncompressed batch size. A batch is split if the topic's `max.message.bytes` is smaller. */
const BATCH_BYTES = 512 * 1024;

/** The result of producing a message. It was written if `error` is null. */
export interface ProduceOutcome {
  readonly partition: number;
  /**
   * The message's offset, or −1 if there was an error or the message was scheduled for later delivery. For a
   * cancellation, this field holds the number of cancelled messages instead.
   */
  readonly offset: number;
  /**
   * The message's timestamp, in milliseconds since the Unix epoch. If the topic uses LogAppendTime, the broker assigns
   * it.
   */
  readonly timestamp: number;
  /** The ID of a delayed message. */
  readonly id?: string;
  readonly error: KafkaError | null;
  /** Set if the outcome is unknown: the message may have been written despite the error, whatever that error is. */
  readonly mayBeWritten?: true;
}

/** A message with its assigned partition. */
export interface PlacedRecord {
  readonly partition: number;
  readonly record: NewRecord;
  /** If set, the message cannot be sent, and this error explains why. */
  readonly refusal?: KafkaError | undefined;
}

/** Records for one partition that are sent as one batch. */
export interface PartitionBatch {
  readonly partition: number;
  readonly records: readonly NewRecord[];
  /** The sequence number for a producer epoch that serves only this delivery. It is the same in every attempt. */
  readonly sequence: number;
  /** Whether the batch is addressed to the broker's message scheduler. See `SCHEDULER_REQUEST_OFFSET`. */
  readonly isForScheduler?: boolean;
  /** Whether an earlier attempt may have written the batch, so that it must keep its sequence number. */
  readonly mayBeWritten?: boolean;
  /**
   * Whether a rejection of the batch abandons an attempt whose outcome is unknown. Its sequence number must then not be
   * used again, because the broker could take other records for a duplicate of that attempt.
   */
  readonly endsRetries?: boolean;
}

export interface BatchResponse {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
  readonly baseOffset: number;
  /**
   * The time at which the broker appended the batch, or −1 if the records keep the timestamps that the producer gave
   * them.
   */
  readonly logAppendTimeMs: number;
}

/**
 * Produce responses by partition. A `KafkaError` means that no response arrived, so the batch may or may not have been
 * written.
 */
export type BatchResponses = ReadonlyMap<number, BatchResponse | KafkaError>;

/**
 * Sends at most one batch per partition and returns the response for each. If it rejects with a `KafkaError`, that
 * error applies to all batches. It may also pass each response to `onResponse` as soon as it arrives.
 */
export type SendBatches = (batches: readonly PartitionBatch[], onResponse?: OnResponse) => Promise<BatchResponses>;

export type OnResponse = (partition: number, response: BatchResponse) => void;

/** Receives a record's index and outcome as soon as it is acknowledged, even if other partitions are still waiting. */
export type OnWritten = (index: number, outcome: ProduceOutcome) => void;

const UNWRITTEN = { baseOffset: -1, logAppendTimeMs: -1 };

/** A batch of records for one partition. The records are identified by their indexes in the full record list. */
interface Batch {
  readonly partition: number;
  readonly places: readonly number[];
  /**
   * Set if an earlier attempt may have written the batch, to the index of that attempt's last record. The halves of a
   * split batch inherit it.
   */
  readonly unconfirmedUntil?: number;
}

/** The state of a delivery without its records, as JSON. It is stored, so later releases must still read it. */
export interface DeliveryProgress {
  readonly outcomes: readonly (Omit<ProduceOutcome, 'error'> & {
    readonly error: readonly [ErrorName, string] | null;
  })[];
  /** The batches that have no final result, in the order of sending. */
  readonly waiting: readonly Pick<Batch, 'partition' | 'places'>[];
}

/**
 * Delivers records in order, with at most one batch in flight per partition, and returns a result for each record. Like
 * the Java client, it splits a batch in half if the batch is too large for the topic (KIP-126). If a batch fails but
 * may nevertheless have been written, the partition's later batches are failed too, so that they can all be retried in
 * order.
 */
export class Delivery {
  readonly topic: string;
  readonly #placed: readonly PlacedRecord[];
  readonly #outcomes: ProduceOutcome[];
  readonly #failsAlone: boolean;
  readonly #ordered: boolean;
  #waiting: Map<number, Batch[]>;
  /** The number of records that each partition's log has acknowledged. */
  readonly #numWritten = new Map<number, number>();

  /**
   * @param failsAlone whether to also split batches that are rejected for containing an invalid record, so that one
   * caller's bad record does not cause another caller's records to fail
   * @param ordered whether a partition stops at its first failed record, so that a retry keeps the order. With
   * `failsAlone`, it continues after an invalid record, but not after other errors.
   */
  constructor(topic: string, placed: readonly PlacedRecord[], { failsAlone = false, ordered = false } = {}) {
    this.#failsAlone = failsAlone;
    this.#ordered = ordered;
    this.topic = topic;
    this.#placed = placed;
    this.#outcomes = placed.map(({ partition, record: { timestamp }, refusal: error = null }) => ({
      partition,
      offset: -1,
      timestamp,
      error,
    }));
    this.#waiting = batchesByPartition(placed);
  }

  get recordCount(): number {
    return this.#placed.length;
  }

  /**
   * Whether there is any batch that may or may not have been written. An idempotent producer can safely resend such a
   * batch.
   */
  get isUnsettled(): boolean {
    return this.#waiting.size > 0;
  }

  /** The partitions whose records do not all have a final result. */
  get unsettledPartitions(): number[] {
    return [...this.#waiting.keys()];
  }

  get progress(): DeliveryProgress {
    return {
      outcomes: this.#outcomes.map(({ error, ...rest }) => ({ ...rest, error: error && [error.error, error.message] })),
      waiting: [...this.#waiting.values()].flat().map(({ partition, places }) => ({ partition, places })),
    };
  }

  /** Continues a delivery of the same records, which may have written any waiting batch after it reported `progress`. */
  resume({ outcomes, waiting }: DeliveryProgress): void {
    this.#waiting = new Map();
    for (const batch of waiting) {
      getOrInsert(this.#waiting, batch.partition, () => []).push({ ...batch, unconfirmedUntil: batch.places.at(-1)! });
    }

    const unsettled = new Set(waiting.flatMap(({ places }) => places));
    for (const [place, { error, ...rest }] of outcomes.entries()) {
      this.#outcomes[place] = { ...rest, error: error && new KafkaError(...error) };
      if (error === null && !unsettled.has(place)) this.#countWritten({ partition: rest.partition, places: [place] });
    }
  }

  /** The error of a batch that may or may not have been written, or null if there is no such batch. */
  get retriableError(): KafkaError | null {
    const [batches] = this.#waiting.values();
    return batches === undefined ? null : this.#outcomes[batches[0]!.places[0]!]!.error;
  }

  /** Sends all records that have no final result yet. */
  async send(send: SendBatches, onWritten?: OnWritten): Promise<ProduceOutcome[]> {
    const waiting = this.#waiting;
    const unsettled = new Map<number, Batch[]>();
    while (waiting.size > 0) {
      const wave: Batch[] = [];
      for (const [partition, batches] of waiting) {
        wave.push(batches.shift()!);
        if (batches.length === 0) waiting.delete(partition);
      }

      const sent = wave.map((batch) => this.#toSend(batch));
      const responses = await send(sent, onWritten && this.#reportingWrites(wave, onWritten)).catch(requestError);

      for (const [at, batch] of wave.entries()) {
        const { partition } = batch;
        const given = responses instanceof KafkaError ? responses : responses.get(partition);
        const response = given ?? pending(this.topic, partition);
        const error = response instanceof KafkaError ? response : errorOf(response);
        const behind = waiting.get(partition) ?? [];

        if (error !== null && this.#splitsOn(error) && batch.places.length > 1) {
          // It is safe to split the batch. If it was already written, the broker rejects both halves, because they
          // reuse its sequence numbers.
          waiting.set(partition, [...halves(batch), ...behind]);
        } else if (error !== null && !isRefused(sent[at]!, response) && !this.#isRecordRejected(batch, error)) {
          const retry = wasNotSent(error) ? batch : { ...batch, unconfirmedUntil: batch.places.at(-1)! };
          const retries = [retry, ...behind];
          waiting.delete(partition);
          unsettled.set(partition, retries);
          this.#reportUnsettled(retries, error);
        } else {
          this.#settle(batch, response, error);
          if (error === null) this.#countWritten(batch);
          if (error !== null && this.#stopsOn(error)) {
            waiting.delete(partition);
            this.#holdBack(behind);
          }
        }
      }
    }

    this.#waiting = unsettled;
    return this.#outcomes;
  }

  #reportingWrites(wave: readonly Batch[], onWritten: OnWritten): OnResponse {
    const batches = new Map(wave.map((batch) => [batch.partition, batch]));
    return (partition, response) => {
      const batch = batches.get(partition);
      if (batch === undefined || response.errorCode !== ErrorCode.NONE) return;

      this.#settle(batch, response, null);
      for (const place of batch.places) onWritten(place, this.#outcomes[place]!);
    };
  }

  #toSend(batch: Batch): PartitionBatch {
    const { partition, places, unconfirmedUntil } = batch;
    const mayBeWritten = unconfirmedUntil !== undefined;
    // With `failsAlone`, the attempt's other records follow with the same sequence number. See `#isRecordRejected`.
    const isLastRetry = !this.#failsAlone || places[0] === unconfirmedUntil;
    const isForScheduler = this.#isForScheduler(batch);
    return {
      partition,
      records: places.map((place) => this.#placed[place]!.record),
      // Unlike a log, the scheduler allows gaps, and may have stored part of a batch that it refused.
      sequence: isForScheduler ? places[0]! : (this.#numWritten.get(partition) ?? 0),
      isForScheduler,
      mayBeWritten,
      endsRetries: mayBeWritten && isLastRetry && this.#isIsolated(batch),
    };
  }

  #countWritten(batch: Batch): void {
    if (this.#isForScheduler(batch)) return;
    this.#numWritten.set(batch.partition, (this.#numWritten.get(batch.partition) ?? 0) + batch.places.length);
  }

  #isForScheduler({ places }: Batch): boolean {
    return kindOf(this.#placed[places[0]!]!.record) !== 'ordinary';
  }

  /** Whether the batch is a single record for the log, in a delivery that looks for the records that are invalid. */
  #isIsolated(batch: Batch): boolean {
    return (this.#failsAlone || this.#ordered) && batch.places.length === 1 && !this.#isForScheduler(batch);
  }

  /**
   * Whether the broker has rejected this very record. That is final even after an attempt with an unknown outcome,
   * which the same check rejected. If the topic's config has changed since that attempt was written, the records that
   * follow fail with OUT_OF_ORDER_SEQUENCE_NUMBER instead of being duplicated.
   */
  #isRecordRejected(batch: Batch, { error }: KafkaError): boolean {
    return isRejection(error) && this.#isIsolated(batch);
  }

  #splitsOn({ error }: KafkaError): boolean {
    return this.#failsAlone || this.#ordered ? isRejection(error) : error === 'MESSAGE_TOO_LARGE';
  }

  #stopsOn({ error }: KafkaError): boolean {
    const isSkipped = this.#failsAlone && isRejection(error);
    return this.#ordered && !isSkipped;
  }

  #holdBack(batches: readonly Batch[]): void {
    const error = new KafkaError(HELD_BACK, 'not sent, because an earlier record for the partition failed');
    for (const batch of batches) {
      this.#settle(batch, error, error);
    }
  }

  /** Sets the outcomes of a partition's batches, which stay in place until the first batch is retried. */
  #reportUnsettled(batches: readonly Batch[], error: KafkaError): void {
    for (const batch of batches) {
      this.#settle(batch, error, error);
    }
    // A rejection says nothing about the records that were not part of the request.
    if (isRejection(error.error)) {
      this.#holdBack(batches.slice(1));
    }

    for (const { places } of batches.filter(({ unconfirmedUntil }) => unconfirmedUntil !== undefined)) {
      for (const place of places) {
        this.#outcomes[place] = { ...this.#outcomes[place]!, mayBeWritten: true };
      }
    }
  }

  #settle({ places }: Batch, response: BatchResponse | KafkaError, error: KafkaError | null): void {
    const { baseOffset, logAppendTimeMs } = response instanceof KafkaError ? UNWRITTEN : response;
    const isScheduled = error === null && kindOf(this.#placed[places[0]!]!.record) === 'scheduled';
    places.forEach((place, i) => {
      const { partition, record } = this.#placed[place]!;
      const timestamp = logAppendTimeMs < 0 ? record.timestamp : logAppendTimeMs;
      this.#outcomes[place] = isScheduled
        ? { partition, offset: -1, id: scheduleId(this.topic, partition, baseOffset + i), timestamp, error }
        : { partition, offset: error === null ? baseOffset + i : -1, timestamp, error };
    });
  }
}

type RecordKind = 'ordinary' | 'scheduled' | 'cancellation';

function kindOf({ headers = [], key, value }: NewRecord): RecordKind {
  if (headers.length === 0) return 'ordinary';
  if (headers.some(isScheduleHeader)) return 'scheduled';
  const hasOnlyCancelHeader = headers.length === 1 && headers[0]!.key === CANCEL_HEADER;
  return key === null && value === null && hasOnlyCancelHeader ? 'cancellation' : 'ordinary';
}

/**
 * Groups the records into batches for each partition. Records of different kinds (see `RecordKind`) never share a
 * batch, and each cancellation gets a batch of its own.
 */
function batchesByPartition(placed: readonly PlacedRecord[]): Map<number, Batch[]> {
  const byPartition = new Map<number, { kind: RecordKind; bytes: number; places: number[] }[]>();
  placed.forEach(({ partition, record, refusal }, place) => {
    if (refusal !== undefined) return;
    const batches = getOrInsert(byPartition, partition, () => []);
    const bytes = recordSizeBound(record);
    const kind = kindOf(record);
    const last = kind === 'cancellation' ? undefined : batches.findLast((batch) => batch.kind === kind);
    if (last === undefined || last.bytes + bytes > BATCH_BYTES) {
      batches.push({ kind, bytes, places: [place] });
    } else {
      last.bytes += bytes;
      last.places.push(place);
    }
  });
  return new Map(
    [...byPartition].map(([partition, batches]) => [partition, batches.map(({ places }) => ({ partition, places }))]),
  );
}

function halves(batch: Batch): Batch[] {
  const { places } = batch;
  const middle = Math.ceil(places.length / 2);
  return [
    { ...batch, places: places.slice(0, middle) },
    { ...batch, places: places.slice(middle) },
  ];
}

/**
 * Whether the batch has failed for good, and will not be resent as it is. After any other error, the leader may have
 * appended it, e.g. before losing leadership.
 */
export function isRefused(batch: Pick<PartitionBatch, 'mayBeWritten'>, response: BatchResponse | KafkaError): boolean {
  if (batch.mayBeWritten === true || response instanceof KafkaError) return false;
  const error = errorName(response.errorCode);
  return error !== 'NONE' && !isRetriable(error) && error !== 'UNKNOWN_SERVER_ERROR';
}

/** A throttled client fails a request before sending it (`PacedLink`). No Produce response has this error. */
function wasNotSent({ error }: KafkaError): boolean {
  return error === 'THROTTLING_QUOTA_EXCEEDED';
}

function pending(topic: string, partition: number): KafkaError {
  return new KafkaError('NETWORK_EXCEPTION', `the broker's response is missing ${partitionName({ topic, partition })}`);
}
