import { BatchView } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { retryOriginOf } from '../../../protocol/samsa/retry-origin.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import type { FetchData } from '../log/log.ts';
import type { Partition } from '../replication/partition.ts';
import type { LagPorts } from './ports.ts';

/** A slow disk or object store leaves the remaining records unknown. */
export const SEARCH_TIMEOUT_MS = 1500;
const MAX_BYTES_PER_SEARCH = 64 * 1024 ** 2;
/** How many markers and aborted batches are skipped in one partition. */
const MAX_BATCHES = 20;
const MAX_CACHED = 4000;
const PARALLEL_READS = 4;

export interface Position extends TopicPartition {
  readonly offset: number;
}

/** See `FIND_NEXT_RECORDS`. */
export interface NextRecord {
  readonly offset: number;
  readonly timestamp: number;
}

/** Finds the first record that a consumer would receive from a position, in the partitions that this broker leads. */
export class NextRecords {
  readonly #ports: LagPorts;
  /** A group that has stopped needs no further reads, which could go to remote storage. */
  readonly #cache = new Map<string, NextRecord>();

  constructor(ports: LagPorts) {
    this.#ports = ports;
  }

  async find(positions: readonly Position[]): Promise<NextRecord[]> {
    const { clock, timeBudget, replicas } = this.#ports;
    const found = positions.map(({ offset }) => ({ offset, timestamp: Number.NaN }));
    const slices = timeBudget.slices().begin();
    const budget = { bytes: MAX_BYTES_PER_SEARCH };

    const searching = inParallel([...positions.entries()], PARALLEL_READS, async ([at, position]) => {
      if (slices.isOver) await slices.pause();
      const partition = replicas.find(position.topic, position.partition);
      if (!partition?.isLeader) return;
      const from = Math.max(position.offset, partition.log.logStartOffset);
      // The log reports its own failures, and the record stays unknown.
      const next = await this.#findFrom(partition, from, budget).catch(() => undefined);
      if (next === undefined) return;
      // Records that were deleted unread still count as lag.
      found[at] = from === position.offset ? next : { offset: position.offset, timestamp: next.timestamp };
    });
    await waitAtMost(clock, SEARCH_TIMEOUT_MS, searching);
    budget.bytes = 0;
    return [...found];
  }

  async #findFrom(partition: Partition, from: number, budget: { bytes: number }): Promise<NextRecord> {
    const { log, topicId, topicPartition } = partition;
    const key = `${topicId} ${topicPartition.partition} ${partition.leaderEpoch} ${from}`;
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;

    let offset = from;
    for (let read = 0; read < MAX_BATCHES && offset < log.highWatermark && budget.bytes > 0; read++) {
      const isDecided = offset < log.lastStableOffset;
      const isolation = isDecided ? 'lastStable' : 'highWatermark';
      const data = await log.read(offset, { maxBytes: 1, minOneMessage: true, isolation });
      if (data.sizeInBytes === 0) break;
      budget.bytes -= data.sizeInBytes;
      const timestamp = firstTimestamp(data, offset, topicPartition.topic.startsWith(RETRY_TOPIC_PREFIX));
      for (const buffer of data.records) this.#ports.buffers.release(buffer);

      if (timestamp !== undefined) {
        const next = { offset, timestamp: timestamp < 0 ? Number.NaN : timestamp };
        if (this.#cache.size >= MAX_CACHED) this.#cache.clear();
        if (isDecided) this.#cache.set(key, next);
        return next;
      }
      offset = data.nextOffset;
    }
    return { offset, timestamp: Number.NaN };
  }
}

/** Returns undefined if the batch has nothing for a consumer from `offset`. */
function firstTimestamp(data: FetchData, offset: number, isRetryTopic: boolean): number | undefined {
  const batch = new BatchView(data.records[0]!);
  const isAborted =
    batch.isTransactional &&
    data.abortedTransactions?.some(
      (each) => each.producerId === batch.producerId && each.firstOffset <= batch.baseOffset,
    );
  if (batch.isControl || isAborted) return undefined;
  // The records of a batch are rarely far apart in time, so decompressing it is not worth the cost.
  if (batch.magic < 2 || batch.compression !== 'none') return batch.maxTimestamp;

  if (isRetryTopic) {
    // A job in a retry topic is as old as its original.
    const record = inlineRecords(batch).find((each) => each.offset >= offset);
    return record && (retryOriginOf(record.headers)?.timestamp ?? Number(record.timestamp));
  }

  const cursor = new RecordCursor(batch);
  while (cursor.next()) {
    if (batch.baseOffset + cursor.offsetDelta < offset) continue;
    return batch.timestampType === 'LogAppendTime' ? batch.maxTimestamp : Number(cursor.timestamp);
  }
  return undefined;
}
