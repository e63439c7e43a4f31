import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView, recordBytes, recordsIn } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { CorruptBatchError, verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Semaphore } from '../../common/async/semaphore.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { PartitionWriter } from '../coordinator/runtime/partition-writer.ts';
import type { Shard } from '../coordinator/runtime/shard.ts';
import { BATCH_BYTES } from './decisions.ts';
import {
  type BatchOffsets,
  Deliveries,
  type DeliveryPorts,
  type MessageReader,
  type SchedulerLog,
} from './deliveries.ts';
import { type ScheduledMessage, type SchedulerRecord, schedulerRecordSerde, type TargetKey } from './records.ts';
import { SchedulerState } from './scheduler-state.ts';

/**
 * A read starts at the batch before the wanted one, so this size covers two batches (see `BATCH_BYTES`) with a single
 * disk read.
 */
const READ_BYTES = 2 * BATCH_BYTES;

/** A listing omits the messages that do not fit in this size. */
const MAX_LISTED_BYTES = 2 * 1024 ** 2;

export interface ShardHost {
  readonly partition: TopicPartition;
  readonly writer: PartitionWriter;
  /** The buffer pool. Buffers that are read through `writer` must be released back to it. */
  readonly buffers: BufferPool;
  /** Limits the concurrent reads of all partitions. */
  readonly reads: Semaphore;
  readonly write: SchedulerLog['write'];
  readonly onLoaded: () => void;
  readonly onUnloaded: () => void;
  /**
   * Called when the in-memory state includes records that could not be written to the log, so that the partition must
   * be reloaded.
   */
  readonly onStale: () => void;
}

/** One loaded __scheduled_messages partition, as managed by the coordinator runtime. */
export class SchedulerShard implements Shard<SchedulerRecord>, SchedulerLog {
  readonly state = new SchedulerState();
  readonly deliveries: Deliveries;
  readonly #host: ShardHost;
  readonly #withinBudget: DeliveryPorts['withinBudget'];
  #isCurrent = true;

  constructor(host: ShardHost, ports: DeliveryPorts) {
    this.#host = host;
    this.#withinBudget = ports.withinBudget;
    this.deliveries = new Deliveries(this.state, this, ports);
  }

  /**
   * @throws COORDINATOR_LOAD_IN_PROGRESS if the in-memory state is stale and can no longer be used to handle requests
   */
  checkCurrent(): void {
    if (this.#isCurrent) return;
    throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `${partitionName(this.#host.partition)} is being reloaded`);
  }

  replay(offset: number, producerId: number, record: SchedulerRecord): void {
    this.state.replay(offset, producerId, record);
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.state.endTransaction(producerId, committed);
  }

  onLoaded(): void {
    this.deliveries.start();
    this.#host.onLoaded();
  }

  /**
   * Reloads the partition instead of rolling back its state. A rollback would require snapshots of the index, which
   * would use more memory than the index itself.
   */
  onReverted(): void {
    if (!this.#isCurrent) return;
    this.onUnloaded();
    this.#host.onStale();
  }

  onStopping(): void {
    this.deliveries.stop();
  }

  onUnloaded(): void {
    this.#isCurrent = false;
    this.deliveries.stop();
    this.#host.onUnloaded();
  }

  write(decide: () => readonly SchedulerRecord[]): Promise<void> {
    return this.#host.write(() => {
      this.checkCurrent();
      return decide();
    });
  }

  apply(records: readonly SchedulerRecord[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.write(() => {
        resolve();
        return records;
      }).catch(reject);
    });
  }

  /** Reads up to `max` of the target's messages, in the order in which they are due. */
  async nextMessages(key: TargetKey, max: number): Promise<ScheduledMessage[]> {
    const { index } = this.state;
    const target = this.state.find(key);
    const ids = target === undefined ? [] : index.due(target.number, Number.POSITIVE_INFINITY, max);
    const messages: ScheduledMessage[] = [];
    const { read, release } = this.reader();
    try {
      let room = MAX_LISTED_BYTES;
      for (const id of ids) {
        // A message may be delivered or cancelled while the earlier ones are read.
        const entry = index.get(id);
        if (entry === undefined || entry.bytes > room) continue;
        room -= entry.bytes;
        messages.push(await read(entry.offset));
      }
    } finally {
      release();
    }
    return messages;
  }

  async #read(offset: number, maxBytes: number): Promise<readonly Buffer[]> {
    const { writer, reads, partition } = this.#host;
    return (await reads.run('', () => writer.read(partition, offset, maxBytes))).records;
  }

  async prefetch(offset: number): Promise<BatchOffsets | undefined> {
    const { buffers } = this.#host;
    const records = await this.#read(offset, READ_BYTES);
    const batch = records[0] && new BatchView(records[0]);
    const offsets = batch && { baseOffset: batch.baseOffset, lastOffset: batch.lastOffset };
    for (const buffer of records) buffers.release(buffer);
    return offsets;
  }

  reader(): MessageReader {
    const { writer, buffers, partition } = this.#host;
    const name = partitionName(partition);
    let held: readonly Buffer[] = [];
    let batch: BatchView | undefined;

    const release = (): void => {
      batch = undefined;
      for (const buffer of held) buffers.release(buffer);
      held = [];
    };

    const read = async (offset: number): Promise<ScheduledMessage> => {
      if (batch === undefined || offset < batch.baseOffset || offset > batch.lastOffset) {
        release();
        if (offset >= writer.logEndOffset(partition)) await this.write(() => []);
        try {
          held = await this.#read(offset, READ_BYTES);
        } catch {
          // The read may have failed because a later batch is corrupt.
          held = await this.#read(offset, 1);
        }
      }
      return this.#withinBudget(() => decode(offset));
    };

    const decode = (offset: number): ScheduledMessage => {
      if (batch === undefined) {
        [batch] = verifiedBatches(held.length === 1 ? held[0]! : Buffer.concat(held), name, offset);
      }
      const found = batch && copyRecord(batch, offset);
      const decoded = found && schedulerRecordSerde.decode(found.key, found.value);
      if (decoded?.kind === 'message' && decoded.value !== null) return decoded.value;
      throw new CorruptBatchError(name, offset, 'the scheduled message is missing');
    };

    return { read, release };
  }
}

/** Decodes a single record from a copy of its bytes, so that it does not keep the whole batch in memory. */
function copyRecord(batch: BatchView, offset: number) {
  const body = recordBytes(batch);
  for (const cursor = new RecordCursor(batch, body); cursor.next();) {
    if (batch.baseOffset + cursor.offsetDelta !== offset) continue;
    const [record] = recordsIn(batch, () => Buffer.from(body.subarray(cursor.start, cursor.end)), 1);
    return record;
  }
  return undefined;
}
