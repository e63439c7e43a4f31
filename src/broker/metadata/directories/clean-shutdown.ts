/**
 * Reads `.kafka_cleanshutdown`, which holds the broker epoch at the last clean shutdown. A broker that re-registers
 * with this epoch has lost no data and remains an eligible leader. The log manager writes and removes the file.
 */
import { join } from 'node:path';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { CLEAN_SHUTDOWN, NO_BROKER_EPOCH, parseCleanShutdown } from '../../log/directories/clean-shutdown.ts';

export { CLEAN_SHUTDOWN };

/**
 * Returns the broker epoch at the last shutdown. Returns −1 unless all log directories were closed cleanly by the same
 * broker process.
 */
export function previousBrokerEpoch(fs: FileSystem, logDirs: readonly string[]): number {
  const epochs = logDirs.map((directory) => brokerEpochIn(fs, directory));
  const [first = NO_BROKER_EPOCH] = epochs;
  return epochs.every((epoch) => epoch === first) ? first : NO_BROKER_EPOCH;
}

/** The broker epoch in the directory's clean shutdown file, or −1 if there is none. */
export function brokerEpochIn(fs: FileSystem, logDir: string): number {
  const data = fs.startup.readFile(join(logDir, CLEAN_SHUTDOWN));
  return data === null ? NO_BROKER_EPOCH : parseCleanShutdown(data.toString());
}
