/**
 * Completes or rolls back a segment swap that a crash interrupted, like Kafka's `LogLoader.load`. The new segment has
 * the suffix `.cleaned` while it is written and `.swap` once it is complete. The old segments are then renamed to
 * `.deleted`, and finally the new one loses its suffix. Startup therefore removes all files of a segment that still has
 * a `.cleaned` file, and moves each complete `.swap` segment into place.
 */
import { isCorruption } from '../../../../protocol/records/verified-batches.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { offsetOfFile } from '../directories/file-names.ts';
import { isLogFile, isSegmentFile } from '../directories/log-files.ts';
import type { Manifest } from '../recovery/manifest.ts';
import { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';
import { TransactionIndex } from '../segments/transaction-index.ts';

const REMOVED_SUFFIXES = ['.deleted', '.cleaned', '.tmp'];
const SWAP = '.swap';

/** Completes or rolls back any interrupted swap in the log's directory. Returns whether any files were changed. */
export async function completeSwap(
  storage: LogStorage,
  allNames: readonly string[],
  manifest: Manifest | undefined,
  logger: Pick<Logger, 'info'>,
): Promise<boolean> {
  const names = allNames.filter(isLogFile);
  const removed = names.filter((name) => REMOVED_SUFFIXES.some((suffix) => name.endsWith(suffix)));
  const swaps = names.filter((name) => name.endsWith(SWAP));
  if (removed.length === 0 && swaps.length === 0) return false;

  const { fs, directory } = storage;
  const remove = (name: string): Promise<void> => fs.remove(`${directory}/${name}`);
  const cleanedFrom = Math.min(...removed.filter((name) => name.endsWith('.cleaned')).map(offsetIn));
  const whole = swaps.filter((name) => offsetIn(name) < cleanedFrom);

  // A killed broker may not have flushed the renames that left these files, and nothing else will show that.
  await fs.syncDirectory(directory);

  // Remove the `.swap` files first. Without the `.cleaned` files beside them, an incomplete segment would look
  // complete.
  for (const name of swaps) if (!whole.includes(name)) await remove(name);
  for (const name of removed) await remove(name);
  if (whole.length === 0) return true;

  // The manifest will rely on the renames to `.swap`, which a killed broker may not have flushed.
  await fs.syncDirectory(directory);

  const activeOffset = names.reduce((last, name) => Math.max(last, offsetOfFile(name, '.log') ?? 0), 0);
  const [from, to] = await listSwaps(storage, whole, activeOffset, manifest);
  for (const name of names) {
    const offset = offsetIn(name);
    const isReplaced = isSegmentFile(name) && offset >= from && offset < to;
    if (isReplaced && !name.endsWith(SWAP) && !removed.includes(name)) await remove(name);
  }

  // Rename the `.log` files first. If an index were renamed first and the broker crashed, the next startup would remove
  // that index because its log file would still have the `.swap` suffix.
  const logsFirst = [...whole.filter(isLogSwap), ...whole.filter((name) => !isLogSwap(name))];
  for (const name of logsFirst) await fs.rename(`${directory}/${name}`, `${directory}/${name.slice(0, -SWAP.length)}`);
  logger.info({ directory, files: whole }, 'completed a segment swap that was interrupted by a crash');
  return true;
}

/** Lists the compacted `.swap` segments in the manifest, and returns the range of offsets that they cover. */
async function listSwaps(
  storage: LogStorage,
  swaps: readonly string[],
  activeOffset: number,
  manifest: Manifest | undefined,
): Promise<[number, number]> {
  let from = Number.POSITIVE_INFINITY;
  let to = Number.NEGATIVE_INFINITY;
  for (const name of swaps.filter(isLogSwap)) {
    const baseOffset = offsetIn(name);
    const { size, modifiedMs } = storage.fs.startup.stat(`${storage.directory}/${name}`);
    const segment = new Segment({
      storage,
      baseOffset,
      createdMs: modifiedMs,
      modifiedMs,
      sizeInBytes: size,
      suffix: SWAP,
    });
    from = Math.min(from, baseOffset);
    const nextOffset = await verifiedEnd(segment, activeOffset > baseOffset ? activeOffset : Number.POSITIVE_INFINITY);
    to = Math.max(to, nextOffset);
    await segment.close();
    const aborts = storage.fs.startup.readFile(segment.path('.txnindex'));
    await manifest?.replace(baseOffset, nextOffset, size, new TransactionIndex(aborts ?? undefined).checksum);
  }
  return [from, to];
}

/**
 * The offset after the last valid batch that ends by `limit`. The segments below it are about to be removed, so a
 * corrupt batch must have no say in it.
 */
async function verifiedEnd(segment: Segment, limit: number): Promise<number> {
  let end = segment.baseOffset;
  try {
    for await (const located of segment.scan()) {
      for (const { batch } of located) if (batch.nextOffset <= limit && batch.isValid()) end = batch.nextOffset;
    }
  } catch (error) {
    if (!isCorruption(error)) throw error;
  }
  return end;
}

function isLogSwap(name: string): boolean {
  return offsetOfFile(name, `.log${SWAP}`) !== undefined;
}

/** Returns the offset at the start of a file name, or `NaN` if the name does not start with an offset. */
function offsetIn(name: string): number {
  const dot = name.indexOf('.');
  return offsetOfFile(name, name.slice(dot)) ?? Number.NaN;
}
