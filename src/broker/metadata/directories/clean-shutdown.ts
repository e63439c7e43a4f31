/**
 * Reads `.kafka_cleanshutdown` for the controller: the epoch of the broker that flushed everything and stopped. A
 * broker that returns with this epoch has lost nothing and remains an eligible leader. The log manager writes and
 * removes the file.
 */
import { join } from 'node:path';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { CLEAN_SHUTDOWN, NO_BROKER_EPOCH, parseCleanShutdown } from '../../log/directories/clean-shutdown.ts';

export { CLEAN_SHUTDOWN };

/** −1 unless all directories were closed cleanly by the same broker process. */
export function previousBrokerEpoch(fs: FileSystem, logDirs: readonly string[]): number {
  const epochs = logDirs.map((directory) => brokerEpochIn(fs, directory));
  const [first = NO_BROKER_EPOCH] = epochs;
  return epochs.every((epoch) => epoch === first) ? first : NO_BROKER_EPOCH;
}

/** The broker epoch in the directory's marker, or −1 without one. */
export function brokerEpochIn(fs: FileSystem, logDir: string): number {
  const data = fs.startup.readFile(join(logDir, CLEAN_SHUTDOWN));
  return data === null ? NO_BROKER_EPOCH : parseCleanShutdown(data.toString());
}
