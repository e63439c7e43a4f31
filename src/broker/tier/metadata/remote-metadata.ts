import { type PartitionId, partitionKey, type TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import type { RemoteRecord } from './records.ts';
import { RemoteSegments } from './remote-segments.ts';

/** The remote storage metadata of all tiered partitions, built by replaying `__remote_log_metadata`. */
export class RemoteMetadata {
  readonly #partitions = new Map<string, RemoteSegments>();

  /**
   * Applies a record to the state. As in Kafka, the record is ignored if its segment is unknown or the state transition
   * is invalid; in that case this returns false.
   */
  apply({ type, value }: RemoteRecord): boolean {
    if (type === 'update') return this.of(value)?.update(value) ?? false;
    if (type === 'segment') return this.#ensure(value).add(value);
    const segments = this.of(value);
    if (value.state === 'finished') this.forget(value);
    else if (segments !== undefined) segments.markedForDeletionMs ??= value.eventTimestampMs;
    return true;
  }

  of(partition: PartitionId): RemoteSegments | undefined {
    return this.#partitions.get(partitionKey(partition));
  }

  partitions(): IterableIterator<RemoteSegments> {
    return this.#partitions.values();
  }

  forget(partition: PartitionId): void {
    this.#partitions.delete(partitionKey(partition));
  }

  #ensure(partition: TopicIdPartition): RemoteSegments {
    const segments = this.of(partition) ?? new RemoteSegments(partition);
    this.#partitions.set(partitionKey(partition), segments);
    return segments;
  }
}
