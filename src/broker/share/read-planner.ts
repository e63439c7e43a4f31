import type { Requester } from '../../common/platform/workers/executor.ts';
import type { ShareGroupSettings } from '../config/share-group-config.ts';
import type { Isolation } from '../log/log.ts';
import type { Partition } from '../replication/partition.ts';
import { isAcquirable, type OffsetRange, type Window } from './window.ts';

/** The size of the first read, before record sizes are known. */
const FIRST_READ_BYTES = 1024 * 1024;
/**
 * The safety margin added to the estimated read size, because record sizes vary and the first batch may start before
 * the fetch offset.
 */
const SLACK = { factor: 1.25, bytes: 16 * 1024 };

export interface NextRead {
  readonly fetchOffset: number;
  /** The offset at which the group must stop reading (exclusive). */
  readonly endOffset: number;
  /** The number of records that can be acquired, if the log has no gaps. */
  readonly expectedRecords: number;
  readonly maxBytes: number;
}

export function isolationOf({ isReadCommitted }: ShareGroupSettings): Isolation {
  return isReadCommitted ? 'lastStable' : 'highWatermark';
}

/**
 * A group's initial start offset, according to `share.auto.offset.reset`.
 * @throws OFFSET_NOT_AVAILABLE until a new leader's high watermark has caught up
 */
export async function firstOffsetOf(
  partition: Partition,
  { offsetReset }: Pick<ShareGroupSettings, 'offsetReset'>,
  nowMs: number,
  requesterOf: () => Requester,
): Promise<number> {
  const { log } = partition;
  if (offsetReset === 'earliest') return log.logStartOffset;
  partition.leader.checkEpochCommitted();
  const highWatermark = partition.endOffset('highWatermark');
  if (offsetReset === 'latest') return highWatermark;
  const found = await log.offsetForTimestamp(nowMs - offsetReset, requesterOf());
  return Math.min(found?.offset ?? highWatermark, highWatermark);
}

/**
 * Decides from which offset, and how many bytes, a share partition reads from its log. A request limits the number of
 * records while a log read is limited in bytes, so the read size has to be estimated.
 */
export class ReadPlanner {
  #bytesPerOffset: number | undefined;

  /** Plans the next read from the log. Returns undefined if no records can be acquired. */
  next(window: Window, partition: Partition, settings: ShareGroupSettings, maxRecords: number): NextRead | undefined {
    const endOffset = partition.endOffset(isolationOf(settings));
    const fresh = Math.max(0, Math.min(settings.maxRecordLocks - window.size, endOffset - window.endOffset));
    const fetchOffset = window.firstAcquirable ?? (fresh > 0 ? window.endOffset : endOffset);
    if (fetchOffset >= endOffset) return undefined;
    let expectedRecords = 0;
    let reach = fetchOffset;
    const add = (from: number, count: number): void => {
      const taken = Math.min(count, maxRecords - expectedRecords);
      if (taken <= 0) return;
      expectedRecords += taken;
      reach = from + taken;
    };
    if (window.firstAcquirable !== undefined) {
      for (const run of window.runs) {
        if (isAcquirable(run)) add(run.firstOffset, Math.min(run.lastOffset + 1, endOffset) - run.firstOffset);
        if (expectedRecords === maxRecords) break;
      }
    }
    add(window.endOffset, fresh);
    const maxBytes =
      this.#bytesPerOffset === undefined
        ? FIRST_READ_BYTES
        : Math.ceil((reach - fetchOffset) * this.#bytesPerOffset * SLACK.factor) + SLACK.bytes;
    return { fetchOffset, endOffset, expectedRecords, maxBytes };
  }

  /** Updates the record size estimate from a non-empty read. */
  learn(batches: readonly OffsetRange[], bytes: number): void {
    this.#bytesPerOffset = bytes / (batches.at(-1)!.lastOffset + 1 - batches[0]!.firstOffset);
  }
}
