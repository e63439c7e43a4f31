import { type BatchView, batches, records } from '../../../../protocol/records/batch.ts';
import { type CleanerOptions, type CleanResult, cleanLog } from '../../../../src/broker/log/compaction/cleaner.ts';
import { dirtyRange } from '../../../../src/broker/log/compaction/dirty-range.ts';
import type { Log } from '../../../../src/broker/log/log.ts';
import type { Clock } from '../../../../src/common/platform/clock.ts';
import { InlineExecutor } from '../../../../src/common/platform/workers/executor.ts';

/** Compacts the cleanable part of the log, regardless of the dirty ratio. */
export async function compact(
  log: Log,
  clock: Clock,
  { from, ...options }: Partial<CleanerOptions> & { readonly from?: number } = {},
): Promise<CleanResult> {
  const dirty = await dirtyRange(log.compactable, from, clock.now());
  return cleanLog(log.compactable, dirty, {
    clock,
    executor: new InlineExecutor({ clock }),
    mapBytes: 1024 ** 2,
    mapLoadFactor: 0.9,
    ioBytes: 256 * 1024,
    throttle: async () => {},
    checkStopped: () => {},
    ...options,
  });
}

/** Returns every batch in the log exactly as it is stored on disk. */
export async function storedBatches(log: Log): Promise<BatchView[]> {
  const found: BatchView[] = [];
  let at = log.logStartOffset;
  for (;;) {
    const fetched = await log.read(at, { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'logEnd' });
    if (fetched.sizeInBytes === 0) return found;
    for (const each of batches(Buffer.concat(fetched.records))) {
      found.push(each);
      at = each.nextOffset;
    }
  }
}

/**
 * Formats the log as one line per batch, showing the batch's offset range, its kind, and its records as
 * `offset:key=value`.
 */
export async function dump(log: Log): Promise<string[]> {
  return (await storedBatches(log)).map((batch) => {
    const { baseOffset, lastOffset, producerId, isControl, deleteHorizonMs } = batch;
    const texts = [...records(batch)].map(({ offset, key, value }) =>
      isControl ? `${offset}:marker` : `${offset}:${key}=${value}`,
    );
    const producer = producerId < 0 ? '' : ` by ${producerId}`;
    const horizon = deleteHorizonMs === null ? '' : ` until ${deleteHorizonMs}`;
    return `${baseOffset}-${lastOffset}${producer}${horizon} [${texts.join(' ')}]`;
  });
}
