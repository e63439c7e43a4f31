/** Removes and copies log directories file by file, where the file system refuses to rename them. */
import { dirname } from 'node:path';
import { type FileSystem, isRefusal } from '../../../common/platform/files/file-system.ts';
import { copyFile } from '../recovery/salvage.ts';
import { DELETED_TOPIC_ID, formatPartitionMetadata, PARTITION_METADATA } from './file-names.ts';
import { topicIdIn } from './found-logs.ts';
import { isOwnEntry } from './log-files.ts';
import type { SalvageFiles } from './salvage-files.ts';

/**
 * Removes a closed log under its own name. `DELETED_TOPIC_ID` is stored first and removed last, so the removal can be
 * repeated after a crash or an error.
 * @param keptIn the directory that is created for the files that the broker did not create, if there are any
 */
export async function removeInPlace(
  fs: FileSystem,
  directory: string,
  keptIn: string,
  salvage: SalvageFiles,
): Promise<void> {
  const marker = `${directory}/${PARTITION_METADATA}`;
  if (!(await fs.exists(directory))) return;
  if (topicIdIn(fs, directory).topicId !== DELETED_TOPIC_ID) {
    await fs.replaceFile(marker, formatPartitionMetadata(DELETED_TOPIC_ID));
  } else await fs.syncDirectory(directory);

  const entries = (await fs.list(directory)).filter(({ name }) => name !== PARTITION_METADATA);
  await salvage.migrate(
    directory,
    entries.map(({ name }) => name),
  );
  const kept = entries.filter((entry) => !isOwnEntry(entry));
  for (const { name } of entries.filter(isOwnEntry)) await fs.remove(`${directory}/${name}`);
  if (kept.length > 0) {
    await fs.makeDirectory(keptIn);
    await fs.syncDirectory(dirname(keptIn));
    for (const { name } of kept) await fs.rename(`${directory}/${name}`, `${keptIn}/${name}`);
    await fs.syncDirectory(keptIn);
  }

  await fs.remove(marker);
  await fs.syncDirectory(directory);
  await fs.remove(directory).catch((error: unknown) => {
    // An empty directory does no harm, and a new log can use it.
    if (!isRefusal(error)) throw error;
  });
  await fs.syncDirectory(dirname(directory));
}

/** Copies the files of a closed log to a new directory, and flushes them. */
export async function copyLogFiles(fs: FileSystem, from: string, to: string): Promise<void> {
  await fs.makeDirectory(to);
  const files = (await fs.list(from)).filter(isOwnEntry);
  for (const { name } of files) await copyFile(fs, `${from}/${name}`, `${to}/${name}`);
  await fs.syncDirectory(to);
}
