import { type BatchView, batches } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { retryOriginOf } from '../../../protocol/samsa/retry-origin.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { abortedFilter } from '../../client/messages.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import type { FetchData } from '../log/log.ts';
import type { Partition } from '../replication/partition.ts';
import type { LagPorts } from './ports.ts';

/** A slow disk or object store leaves the remaining records unknown. */
export const SEARCH_TIMEOUT_MS = 1500;
const MAX_BYTES_PER_SEARCH = 64 * 1024 ** 2;
/** A search reads one batch first. If that is a marker or aborted, it reads on in up to `MAX_READS` pieces of this size. */
const SKIP_BYTES = 256 * 1024;
const MAX_READS = 20;
const MAX_CACHED = 4000;
const PARALLEL_READS = 4;

export interface Position extends TopicPartition {
  readonly offset: number;
}

/** See `FIND_NEXT_RECORDS`. */
export interface NextRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly logStartOffset: number;
  readonly retainedOffset: number;
  readonly isCutShort: boolean;
}

/** How far a search has got. The timestamp is undefined unless it has found a record. */
interface Found {
  readonly offset: number;
  readonly timestamp: number | undefined;
}

const NOTHING = { timestamp: Number.NaN, logStartOffset: -1, retainedOffset: -1, isCutShort: false };

/** Finds the first record that a consumer would receive from a position, in the partitions that this broker leads. */
export class NextRecords {
  readonly #ports: LagPorts;
  /** A group that has stopped needs no further reads, which could go to remote storage. A long search continues here. */
  readonly #cache = new Map<string, Found>();

  constructor(ports: LagPorts) {
    this.#ports = ports;
  }

  async find(positions: readonly Position[]): Promise<NextRecord[]> {
    const { clock, timeBudget, replicas } = this.#ports;
    const found = positions.map(({ offset }): NextRecord => ({ ...NOTHING, offset }));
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
      found[at] =
        from === position.offset
          ? next
          : { ...next, offset: position.offset, logStartOffset: from, retainedOffset: next.offset };
    });
    await waitAtMost(clock, SEARCH_TIMEOUT_MS, searching);
    budget.bytes = 0;
    return [...found];
  }

  async #findFrom(partition: Partition, from: number, budget: { bytes: number }): Promise<NextRecord> {
    const { log, topicId, topicPartition } = partition;
    const key = `${topicId} ${topicPartition.partition} ${partition.leaderEpoch} ${from}`;
    const isRetryTopic = topicPartition.topic.startsWith(RETRY_TOPIC_PREFIX);

    let found = this.#cache.get(key) ?? { offset: from, timestamp: undefined };
    for (let reads = 0; found.timestamp === undefined && found.offset < log.highWatermark; reads++) {
      const { offset } = found;
      if (reads === MAX_READS || budget.bytes <= 0) return { ...NOTHING, offset, isCutShort: offset > from };

      const isDecided = offset < log.lastStableOffset;
      const isolation = isDecided ? 'lastStable' : 'highWatermark';
      // The marker of the previous transaction is usually followed by a record.
      const data = await log.read(offset, { maxBytes: reads < 2 ? 1 : SKIP_BYTES, minOneMessage: true, isolation });
      if (data.sizeInBytes === 0) break;
      budget.bytes -= data.sizeInBytes;
      found = firstRecord(data, offset, isRetryTopic);
      for (const buffer of data.records) this.#ports.buffers.release(buffer);

      if (this.#cache.size >= MAX_CACHED) this.#cache.clear();
      if (isDecided) this.#cache.set(key, found);
    }
    const { offset, timestamp = -1 } = found;
    return { ...NOTHING, offset, timestamp: timestamp < 0 ? Number.NaN : timestamp };
  }
}

function firstRecord(data: FetchData, offset: number, isRetryTopic: boolean): Found {
  const isAborted = abortedFilter(data.abortedTransactions ?? []);
  for (const buffer of data.records) {
    for (const batch of batches(buffer)) {
      if (isAborted(batch) || batch.isControl) continue;
      const timestamp = firstTimestamp(batch, offset, isRetryTopic);
      if (timestamp !== undefined) return { offset: Math.max(offset, batch.baseOffset), timestamp };
    }
  }
  return { offset: data.nextOffset, timestamp: undefined };
}

/** Returns undefined if the batch has no record from `offset`. */
function firstTimestamp(batch: BatchView, offset: number, isRetryTopic: boolean): number | undefined {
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
