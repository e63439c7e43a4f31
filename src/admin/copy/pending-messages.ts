/**
 * Copies pending delayed messages by replaying a partition of __scheduled_messages up to a cut (ADR 0130). The target
 * partitions are cut later, so a message that is pending at the cut may also be among the copied records. The
 * scheduler logs the producer ID and sequence number of each delivery first, which identifies such a message.
 */
import { codec } from '../../../protocol/codec.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView, type NewRecord, type Record } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { controlType } from '../../../protocol/records/control.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import {
  deliveryKey,
  deliveryValue,
  foreignReader,
  headerCountOf,
  messageKey,
  messageValue,
  SCHEDULER_SHARE,
  SchedulerRecordType,
} from '../../../protocol/samsa/scheduler-log.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { partitionKey, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { scheduledCountsOnce } from '../../client/samsa/scheduling.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { runToEnd } from '../../common/platform/workers/executor.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import { count } from '../../common/text/wording.ts';
import { sendMirrorOperation } from '../mirror/partition-writer.ts';
import { totalLimit } from './limits.ts';

/** A scheduler's largest batches have tens of thousands of tombstones, so a batch above this limit is not genuine. */
const MAX_BATCH_RECORDS = 200_000;
const REQUEST_BYTES = 512 * 1024;
/** What each record and header counts toward `REQUEST_BYTES`. The scheduler decodes a request without yielding. */
const OBJECT_BYTES = 128;
/** A key or value starts with an int16. */
const PREFIX_BYTES = 2;
const MAX_MESSAGES_CONFIG = 'samsa.scheduler.max.messages';

/** One partition of the source's __scheduled_messages. */
export interface SchedulerLog {
  /** Yields the batches in order, including the ones after the cut. */
  read(): AsyncIterable<readonly BatchView[]>;
  isBeforeCut(batch: BatchView): boolean;
  /** Called for each message of a copied partition that was scheduled or cancelled after the cut. */
  onLateChange?(): void;
}

/** A partition of the source, as the scheduler identifies it. */
interface Target {
  readonly topicId: string;
  readonly partition: number;
}

export interface Delivery {
  readonly producerId: number;
  readonly baseSequence: number;
}

export interface CopyOfTarget {
  /** The mirror partition that receives the target's messages. */
  readonly place: TopicPartition;
  /** Whether the copied records include the batch of a delivery. Called once for each of its messages. */
  has(delivery: Delivery): boolean | Promise<boolean>;
}

/** The copied partitions, by the `partitionKey` of their originals. */
export type Copies = ReadonlyMap<string, CopyOfTarget>;

export type PendingMessage = Decoded<typeof messageValue>;

/** Returns whether a message is to be copied. */
export type MessageFilter = (message: PendingMessage) => boolean;

/** Whether a producer's batch at `baseSequence` is not newer than one at `lastSequence`. Sequences wrap at 2^31. */
export function isAtOrBefore(baseSequence: number, lastSequence: number | undefined): boolean {
  return lastSequence !== undefined && (lastSequence - baseSequence) << 1 >= 0;
}

/**
 * Returns the sorted offsets of the records that hold the pending messages of the copied partitions.
 * @param timeBudget lets a broker that runs this serve its clients in between
 */
export async function findPending(log: SchedulerLog, copies: Copies, timeBudget?: TimeBudget): Promise<Float64Array> {
  const pending = new PendingMessages();
  const uncommitted = new Map<IntegerKey, IntegerKey[]>();
  /** The offsets of the messages in `uncommitted`, unless they are cancelled. */
  const held = new Map<IntegerKey, number>();

  const addDelivery = (key: Buffer, value: Buffer): void => {
    const copy = copies.get(partitionKey(codec(deliveryKey, 0).decode(foreignReader(key))));
    if (copy === undefined) return;
    const { producerId, baseSequence, ids } = codec(deliveryValue, 0).decode(foreignReader(value));
    for (const id of ids) pending.markInDoubt(integerKey(id), { producerId, baseSequence }, copy);
  };

  const idOf = (key: Buffer | null) => integerKey(codec(messageKey, 0).decode(foreignReader(key!)).id);
  const isChange = ({ key, value }: Record): boolean =>
    value === null ? pending.isUndelivered(idOf(key)) : copies.has(partitionKey(targetOf(value)));

  const addMessage = (batch: BatchView, { key, value, offset }: Record): void => {
    const id = idOf(key);
    if (value === null) {
      pending.delete(id);
      held.delete(id);
    } else if (copies.has(partitionKey(targetOf(value)))) {
      if (!batch.isTransactional) return void pending.set(id, offset);
      getOrInsert(uncommitted, integerKey(batch.producerId), () => []).push(id);
      held.set(id, offset);
    }
  };

  function* endTransaction(batch: BatchView, marker: Record): Generator<undefined, void> {
    const messages = uncommitted.get(integerKey(batch.producerId)) ?? [];
    uncommitted.delete(integerKey(batch.producerId));
    const isCommit = controlType(marker) === 'commit';
    for (const id of messages) {
      if (isCommit && held.has(id)) pending.set(id, held.get(id)!);
      held.delete(id);
      yield;
    }
  }

  function* replay(chunk: readonly BatchView[]): Generator<undefined, void> {
    for (const batch of chunk) {
      yield;
      const records = schedulerRecords(batch);
      const isBeforeCut = log.isBeforeCut(batch);
      for (const record of records) {
        yield;
        if (batch.isControl) {
          if (isBeforeCut) yield* endTransaction(batch, record);
        } else if (typeOf(record) === SchedulerRecordType.MESSAGE) {
          if (isBeforeCut) addMessage(batch, record);
          else if (log.onLateChange !== undefined && isChange(record)) log.onLateChange();
        } else if (typeOf(record) === SchedulerRecordType.DELIVERY && record.value !== null) {
          addDelivery(record.key!, record.value);
        }
      }
    }
  }

  const slices = timeBudget?.slices();
  for await (const chunk of log.read()) await (slices?.begin().run(replay(chunk)) ?? runToEnd(replay(chunk)));

  const offsets = new Float64Array(pending.size);
  let length = 0;
  for (const { offset, delivery, copy } of pending) {
    if (slices?.isOver) await slices.pause();
    if (copy === undefined || !(await copy.has(delivery))) offsets[length++] = offset;
  }
  return offsets.subarray(0, length).sort();
}

/** Stores its fields in parallel arrays, because an object for each of 2 million messages would double the memory. */
class PendingMessages {
  readonly #slots = new Map<IntegerKey, number>();
  readonly #freeSlots: number[] = [];
  readonly #offsets: number[] = [];
  readonly #producerIds: number[] = [];
  readonly #baseSequences: number[] = [];
  /** Set for a message that is in doubt: it has a delivery, which the copy may or may not include. */
  readonly #copies: (CopyOfTarget | undefined)[] = [];

  get size(): number {
    return this.#slots.size;
  }

  set(id: IntegerKey, offset: number): void {
    const slot = getOrInsert(this.#slots, id, () => {
      const free = this.#freeSlots.pop() ?? this.#offsets.length;
      this.#producerIds[free] = -1;
      this.#baseSequences[free] = -1;
      this.#copies[free] = undefined;
      return free;
    });
    this.#offsets[slot] = offset;
  }

  delete(id: IntegerKey): void {
    const slot = this.#slots.get(id);
    if (this.#slots.delete(id)) this.#freeSlots.push(slot!);
  }

  markInDoubt(id: IntegerKey, { producerId, baseSequence }: Delivery, copy: CopyOfTarget): void {
    const slot = this.#slots.get(id);
    if (slot === undefined) return;
    this.#producerIds[slot] = producerId;
    this.#baseSequences[slot] = baseSequence;
    this.#copies[slot] = copy;
  }

  isUndelivered(id: IntegerKey): boolean {
    const slot = this.#slots.get(id);
    return slot !== undefined && this.#copies[slot] === undefined;
  }

  *[Symbol.iterator]() {
    for (const slot of this.#slots.values()) {
      const delivery = { producerId: this.#producerIds[slot]!, baseSequence: this.#baseSequences[slot]! };
      yield { offset: this.#offsets[slot]!, delivery, copy: this.#copies[slot] };
    }
  }
}

/**
 * Decodes a batch of an untrusted log on the event loop. A scheduler uses neither compression nor record headers, with
 * which one response could take minutes and gigabytes to decode.
 */
function schedulerRecords(batch: BatchView): Iterable<Record> {
  if (batch.magic >= 2 && batch.compression === 'none' && batch.count <= MAX_BATCH_RECORDS && !hasHeaders(batch)) {
    return inlineRecords(batch);
  }
  throw new KafkaError(
    'INVALID_RECORD',
    `refusing to copy delayed messages from a batch that no scheduler has written, at offset ${batch.lastOffset}`,
  );
}

function hasHeaders(batch: BatchView): boolean {
  for (const cursor = new RecordCursor(batch); cursor.next();) if (cursor.objects > 1) return true;
  return false;
}

/**
 * Returns the reason why a cluster lacks the capacity for `needed` copied messages, or null. The brokers may still refuse them
 * later, because of their size or an uneven distribution. The copy can then be resumed.
 * @param targets the topics that receive the messages, and that may have some of them already
 */
export async function lackOfRoom(cluster: Cluster, needed: number, targets: readonly string[]): Promise<string | null> {
  if (needed === 0) return null;
  const { topics } = await cluster.retrying(() => cluster.metadata(null));
  let free = await totalLimit(cluster, MAX_MESSAGES_CONFIG);
  const skipped = new Set(targets);
  const others = topics.flatMap(({ name, partitions }) =>
    skipped.has(name!) ? [] : partitions.map(({ partitionIndex: partition }) => ({ topic: name!, partition })),
  );
  // An unavailable partition is counted as empty, so that it does not block an unrelated copy.
  for (const held of (await scheduledCountsOnce(cluster, others)).found.values()) free -= Math.max(held, 0);
  const room = Math.max(0, Math.floor(SCHEDULER_SHARE * free));
  if (needed <= room) return null;
  return `this cluster has room for ${count(room, 'delayed message')}, not for ${needed}; raise ${MAX_MESSAGES_CONFIG} and restart its brokers`;
}

/**
 * Schedules messages in the mirror partitions, in their original order. It is safe to repeat until the promotion.
 * Resolves with the number of messages, which is lower than requested if the source has compacted some away.
 * @param offsets the result of `findPending`
 * @param filters by the names of the mirror topics
 */
export async function copyPending(
  cluster: Cluster,
  log: SchedulerLog,
  copies: Copies,
  offsets: Float64Array,
  filters?: ReadonlyMap<string, MessageFilter>,
): Promise<number> {
  let next = 0;
  let copied = 0;
  const send = async (place: TopicPartition, records: readonly NewRecord[]): Promise<void> => {
    await cluster.retrying(() => sendMirrorOperation(cluster, place, 'schedule', buildBatch(records)));
    copied += records.length;
  };

  for await (const chunk of offsets.length === 0 ? [] : log.read()) {
    const requests = new Map<TopicPartition, { records: NewRecord[]; bytes: number }>();
    const slices = cluster.ports.timeBudget?.slices().begin();
    for (const batch of chunk) {
      if (slices?.isOver) await slices.pause();
      const records = schedulerRecords(batch);
      while (offsets[next]! < batch.baseOffset) next++;
      if (batch.isControl || !(offsets[next]! < batch.nextOffset)) continue;

      for (const { offset, key, value } of records) {
        while (offsets[next]! < offset) next++;
        const place = offsets[next] === offset && value !== null && copies.get(partitionKey(targetOf(value)))?.place;
        if (!place) continue;
        if (filters?.get(place.topic)?.(codec(messageValue, 0).decode(foreignReader(value))) === false) continue;

        const request = getOrInsert(requests, place, () => ({ records: [], bytes: 0 }));
        const bytes = OBJECT_BYTES * (1 + headerCountOf(value)) + (key?.length ?? 0) + value.length;
        // A large message is sent alone, because the destination applies its size limit to the whole request.
        if (request.bytes > 0 && request.bytes + bytes > REQUEST_BYTES) {
          await send(place, request.records);
          request.records = [];
          request.bytes = 0;
        }
        request.records.push({ timestamp: 0, key, value });
        request.bytes += bytes;
      }
    }

    for (const [place, { records }] of requests) await send(place, records);
  }

  return copied;
}

/**
 * Replaces the messages for topics other than `topicIds` with tombstones, so that a backup of some topics does not
 * expose the payloads of the others.
 */
export function withMessagesOf(topicIds: ReadonlySet<string>, batch: BatchView): BatchView {
  const isForeign = (record: Record): boolean =>
    typeOf(record) === SchedulerRecordType.MESSAGE &&
    record.value !== null &&
    !topicIds.has(targetOf(record.value).topicId);
  const all = batch.isControl ? [] : [...inlineRecords(batch)];
  if (!all.some(isForeign)) return batch;
  const { baseOffset, lastOffset, producerId, producerEpoch, baseSequence, isTransactional } = batch;
  const kept = all.map((record) => ({
    ...record,
    offsetDelta: record.offset - baseOffset,
    value: isForeign(record) ? null : record.value,
  }));
  const { partitionLeaderEpoch } = batch;
  const header = { baseOffset, producerId, producerEpoch, baseSequence, isTransactional, partitionLeaderEpoch };
  return new BatchView(buildBatch(kept, { ...header, lastOffsetDelta: lastOffset - baseOffset }));
}

function typeOf({ key }: Record): number | undefined {
  return key !== null && key.length >= PREFIX_BYTES ? key.readInt16BE(0) : undefined;
}

/** Reads the first two fields of a `messageValue`, without decoding its payload. */
function targetOf(value: Buffer): Target {
  const reader = foreignReader(value);
  return { topicId: reader.uuid(), partition: reader.int32() };
}
