/** Closes all logs when the broker stops, so that the next start need not check them. */
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { WriteBatch } from '../../../common/platform/files/write-batch.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { inParallel } from '../in-parallel.ts';
import type { HeldLog } from '../log-opener.ts';
import type { LogDirectory } from './log-directory.ts';

const PARALLELISM = 8;
/**
 * With fewer changed logs, each file is flushed for itself. Flushing the disk would also wait for what other programs have
 * written.
 */
const MANY_CHANGED = 50;

/** If something fails, the dir of the log counts as offline. Then it must not be marked as cleanly closed. */
export async function closeLogs(
  logs: readonly HeldLog[],
  { fs, logger }: { readonly fs: FileSystem; readonly logger: Logger },
): Promise<void> {
  const homes = new Set(logs.map(({ home }) => home));
  await Promise.all(
    [...homes].map((home) => {
      const inside = logs.filter((held) => held.home === home).map(({ log }) => log);
      return closeHome(home, inside);
    }),
  );

  async function closeHome(home: LogDirectory, inside: readonly HeldLog['log'][]): Promise<void> {
    const failed = (err: unknown, log: string): void => {
      home.isOffline = true;
      logger.error({ err, log }, 'a log could not be closed; the next start will check it');
    };
    const isMany = !home.isOffline && inside.filter((log) => log.needsCleanStop).length >= MANY_CHANGED;
    // If the disk fails here, it also fails for the first log.
    const batch = isMany ? await WriteBatch.begin(fs, home.path).catch(() => undefined) : undefined;
    await inParallel(inside, PARALLELISM, (log) => log.close(batch).catch((error) => failed(error, log.directory)));
    await batch?.flush().catch((error) => failed(error, home.path));
  }
}
