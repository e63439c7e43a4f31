import { join } from 'node:path';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { DISK_SESSION } from '../../log/directories/disk-session.ts';
import { LOG_INVENTORY } from '../../log/directories/file-names.ts';
import { wasUsed } from '../../log/directories/found-logs.ts';
import { CLOCK_CHECKPOINT } from '../../log/expiry-clock.ts';
import { DAMAGED_JOURNAL_FILE, JOURNAL_FILE } from '../../log/journal/format.ts';
import { CLEAN_SHUTDOWN } from './clean-shutdown.ts';

/** The hidden files that describe the logs of a directory. */
const HIDDEN_STATE = new Set([CLEAN_SHUTDOWN, DISK_SESSION, LOG_INVENTORY, CLOCK_CHECKPOINT, JOURNAL_FILE]);

/**
 * Removes the hidden files that `rm -rf DIRECTORY/*` leaves, from a directory that is about to be formatted. They would
 * report the deleted logs as lost, or tell the controller that this broker still has all its records.
 */
export async function removeLeftovers(fs: FileSystem, directory: string): Promise<void> {
  if (wasUsed(fs, directory)) return;
  for (const { name } of fs.startup.list(directory)) {
    if (HIDDEN_STATE.has(name) || name.startsWith(DAMAGED_JOURNAL_FILE)) await fs.remove(join(directory, name));
  }
}
