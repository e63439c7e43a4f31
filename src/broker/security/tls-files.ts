/**
 * Notices when a renewal tool replaces a keystore or truststore (ADR 0220). It compares the files' contents, because
 * file system events miss symlink swaps and network mounts.
 */
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { storeFingerprint } from '../../common/security/keystore.ts';

const CHECK_INTERVAL_MS = 5000;
const CHECKS_PER_RETRY = 6;

/**
 * Call this before the files are first loaded, so that no change is missed. Returns a function that stops watching.
 * @param onChange called once two checks in a row have found the same new contents, because a tool may write the key
 * and the certificate one after the other
 * @param isRefused whether to call `onChange` again for the same contents, which may have become valid since
 */
export async function watchTlsFiles(
  settings: () => Settings,
  onChange: () => void,
  isRefused: () => boolean,
  clock: Clock,
  logger: Logger,
): Promise<() => Promise<void>> {
  const tasks = new BackgroundTasks(clock, logger);
  let loaded = await storeFingerprint(settings());
  let previous = loaded;
  let checks = 0;
  tasks.every(CHECK_INTERVAL_MS, 'the check of the TLS files', async () => {
    const current = await storeFingerprint(settings());
    const isRetryDue = ++checks % CHECKS_PER_RETRY === 0 && isRefused();
    if (current === previous && (current !== loaded || isRetryDue)) {
      loaded = current;
      onChange();
    }
    previous = current;
  });
  return () => {
    tasks.stop();
    return tasks.settled();
  };
}
