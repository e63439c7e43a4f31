/** Closes all logs at shutdown, so that the next startup can skip recovery. */

import { inParallel } from '../../../common/async/in-parallel.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { HeldLog } from '../log-opener.ts';
import type { LogDirectory } from './log-directory.ts';

/** On macOS, the logs that close together share their flushes. */
const PARALLELISM = 64;
/**
 * If fewer logs than this were modified, their files are flushed individually. Flushing the whole file system is
 * avoided in that case, because it also waits for other programs' writes.
 */
const MANY_CHANGED = 50;

/**
 * Closes the logs. If a log fails to close, its log directory is taken offline and must not be marked as cleanly shut
 * down.
 */
export async function closeLogs(logs: readonly HeldLog[], logger: Logger): Promise<void> {
  const byHome = Map.groupBy(logs, ({ home }) => home);
  await Promise.all(Array.from(byHome, ([home, held]) => closeHome(home, held)));

  async function closeHome(home: LogDirectory, held: readonly HeldLog[]): Promise<void> {
    const inside = held.map(({ log }) => log);
    const failed = (err: unknown, log: string): void => {
      home.isOffline = true;
      logger.error({ err, log }, 'failed to close a log; it will be recovered at the next startup');
    };
    const isMany = !home.isOffline && inside.filter((log) => log.needsCleanStop).length >= MANY_CHANGED;
    const batch = isMany ? home.shutdownBatch : undefined;
    await inParallel(inside, PARALLELISM, (log) => log.close(batch).catch((error) => failed(error, log.directory)));
    await batch?.flush().catch((error) => failed(error, home.path));
  }
}
