/** One loaded __scheduled_messages partition, as managed by the coordinator runtime. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Record, records } from '../../../protocol/records/batch.ts';
import { CorruptBatchError, verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { PartitionWriter } from '../coordinator/runtime/partition-writer.ts';
import type { Shard } from '../coordinator/runtime/shard.ts';
import { Deliveries, type DeliveryPorts, type SchedulerLog } from './deliveries.ts';
import { type ScheduledMessage, type SchedulerRecord, schedulerRecordSerde } from './records.ts';
import { SchedulerState } from './scheduler-state.ts';

export interface ShardHost {
  readonly partition: TopicPartition;
  readonly writer: PartitionWriter;
  readonly write: SchedulerLog['write'];
  readonly onLoaded: () => void;
  readonly onUnloaded: () => void;
  /** The state contains records that the log rejected, so the partition must be loaded again. */
  readonly onStale: () => void;
}

export class SchedulerShard implements Shard<SchedulerRecord>, SchedulerLog {
  readonly state = new SchedulerState();
  readonly deliveries: Deliveries;
  readonly #host: ShardHost;
  #isCurrent = true;

  constructor(host: ShardHost, ports: DeliveryPorts) {
    this.#host = host;
    this.deliveries = new Deliveries(this.state, this, ports);
  }

  /** @throws COORDINATOR_LOAD_IN_PROGRESS if the state must no longer be used for decisions */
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
    const { writer, partition, onLoaded } = this.#host;
    // Every message has used an offset, so this never repeats the ID of one that was compacted away.
    this.state.nextId = Math.max(this.state.nextId, writer.logEndOffset(partition));
    this.deliveries.start();
    onLoaded();
  }

  /** The index has no snapshots to revert to, because they would cost more memory than the index itself. */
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

  reader(): (offset: number) => Promise<ScheduledMessage> {
    const { writer, partition } = this.#host;
    const name = partitionName(partition);
    let cached: Record[] = [];
    return async (offset) => {
      if (!cached.some((record) => record.offset === offset)) {
        if (offset >= writer.logEndOffset(partition)) await this.write(() => []);
        const read = await writer.read(partition, offset, 1);
        const [batch] = verifiedBatches(Buffer.concat(read.records), name, offset);
        cached = batch === undefined ? [] : [...records(batch)];
      }
      const found = cached.find((record) => record.offset === offset);
      const decoded = found && schedulerRecordSerde.decode(found.key, found.value);
      if (decoded?.kind === 'message' && decoded.value !== null) return decoded.value;
      throw new CorruptBatchError(name, offset, 'the scheduled message is missing');
    };
  }
}
