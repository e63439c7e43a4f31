/** Reads a range of one partition, for the code that keeps its state in topics or copies them. Users read with `PartitionReader`. */
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { QUEUE_MAX_OBJECTS } from '../../common/records/unpacker.ts';
import { type Cluster, yieldInBroker } from '../cluster.ts';
import { type FetchedPartition, Fetcher, type FetchOptions, type Position } from './fetch.ts';
import { offsetOf } from './offsets.ts';

interface ScanOptions extends Omit<FetchOptions, 'partitions'> {
  /** Whether each fetch is retried after a transient error. Otherwise, the caller starts over. */
  readonly retries?: boolean;
}

/**
 * The options for copying batches. The records exist, so a fetch waits only while the broker downloads them from tiered
 * storage.
 */
export const STORED_BATCHES: ScanOptions = { asStored: true, retries: true, maxBytes: 4 * 1024 ** 2, maxWaitMs: 1000 };

/** Yields one `readPart` after another, until one reaches `end`. That one may go beyond it. */
export async function* scan(
  cluster: Cluster,
  { topic, partition, offset }: Position,
  end: number,
  options?: ScanOptions,
): AsyncGenerator<FetchedPartition> {
  while (offset < end) {
    const part = await readPart(cluster, { topic, partition, offset }, options);
    yield part;
    offset = part.nextOffset;
  }
}

/**
 * Reads from an offset below the partition's end. The result always advances: if the offset has been deleted meanwhile,
 * it is empty and ends at the log start offset. Rejects with a retriable error if the offset is not readable yet.
 */
export async function readPart(
  cluster: Cluster,
  position: Position,
  { retries = false, ...options }: ScanOptions = {},
): Promise<FetchedPartition> {
  if (retries) return cluster.retryingIn(position, () => readPart(cluster, position, options));

  options.signal?.throwIfAborted();
  await yieldInBroker(cluster);
  const [part] = await new Fetcher(cluster).fetch({
    partitions: [position],
    maxObjects: QUEUE_MAX_OBJECTS,
    ...options,
  });
  if (part?.error?.error === 'OFFSET_OUT_OF_RANGE') {
    const start = await offsetOf(cluster, position, EARLIEST_TIMESTAMP);
    if (start > position.offset) return { ...part, error: null, nextOffset: start };
  }
  if (part?.error) throw part.error;
  if (part !== undefined && part.nextOffset > position.offset) return part;

  const where = `offset ${position.offset} of ${partitionName(position)}`;
  const why = 'its leader may be catching up, or a transaction may be open';
  throw new KafkaError('OFFSET_NOT_AVAILABLE', `${where} is not readable yet; ${why}`);
}
