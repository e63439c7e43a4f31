import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { LOG_INVENTORY, MANIFEST, OUTDATED_MANIFEST, parseDirectoryName, SEGMENT_CHECKPOINT } from './file-names.ts';

const OUTDATED: ReadonlySet<string> = new Set([LOG_INVENTORY, MANIFEST, OUTDATED_MANIFEST, SEGMENT_CHECKPOINT]);

/**
 * Takes over a log directory that Apache Kafka has used last, by removing the files that Kafka has not kept up to date.
 * Every startup repeats this until `LogDirectory.checkpointLogEnds` has replaced Kafka's high watermark checkpoint.
 */
export async function takeOverFromKafka(fs: FileSystem, logDir: string): Promise<void> {
  const logs = fs.startup
    .list(logDir)
    .filter(({ name, isDirectory, linkTo }) => (isDirectory || linkTo === 'directory') && parseDirectoryName(name));

  for (const directory of [logDir, ...logs.map(({ name }) => `${logDir}/${name}`)]) {
    const outdated = fs.startup.list(directory).filter(({ name }) => OUTDATED.has(name));
    for (const { name } of outdated) await fs.remove(`${directory}/${name}`);
    if (outdated.length > 0) await fs.syncDirectory(directory);
  }
}
