/** Removes and copies log directories file by file, where the file system refuses to rename them. */
import { dirname } from 'node:path';
import { type FileSystem, isRefusal } from '../../../common/platform/files/file-system.ts';
import { copyFile, markLoss } from '../recovery/salvage.ts';
import { DELETED_TOPIC_ID, formatPartitionMetadata, LOSS_MARKER, PARTITION_METADATA } from './file-names.ts';
import { topicIdIn } from './found-logs.ts';
import { classify, isLogFile } from './log-files.ts';

/**
 * Removes a closed log under its own name. `DELETED_TOPIC_ID` is stored first and removed last, so the removal can be
 * repeated after a crash or an error.
 * @param keptIn the directory that is created for the files that must outlive the log, if there are any
 */
export async function removeInPlace(fs: FileSystem, directory: string, keptIn: string): Promise<void> {
  const marker = `${directory}/${PARTITION_METADATA}`;
  if (!(await fs.exists(directory))) return;
  if (topicIdIn(fs, directory).topicId !== DELETED_TOPIC_ID) {
    await fs.replaceFile(marker, formatPartitionMetadata(DELETED_TOPIC_ID));
  } else await fs.syncDirectory(directory);

  const entries = (await fs.list(directory)).filter(({ name }) => name !== PARTITION_METADATA);
  const removable = new Set(classify(entries).removable);
  const kept = entries.filter((entry) => !removable.has(entry));
  for (const { name } of removable) await fs.remove(`${directory}/${name}`);
  if (kept.length > 0) {
    await fs.makeDirectory(keptIn);
    await fs.syncDirectory(dirname(keptIn));
    // Salvage files without a loss marker are deleted, so both directories have one until the files have moved.
    if (kept.some(({ name }) => name === LOSS_MARKER)) await markLoss(fs, keptIn);
    await fs.syncDirectory(keptIn);
    for (const { name } of kept) if (name !== LOSS_MARKER) await fs.rename(`${directory}/${name}`, `${keptIn}/${name}`);
    await fs.syncDirectory(keptIn);
  }

  await fs.remove(`${directory}/${LOSS_MARKER}`);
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
  for (const { name, isDirectory } of await fs.list(from)) {
    if (isDirectory || !isLogFile(name)) continue;
    await copyFile(fs, `${from}/${name}`, `${to}/${name}`);
    // Retention falls back on the modification time.
    await fs.setModifiedMs(`${to}/${name}`, (await fs.stat(`${from}/${name}`)).modifiedMs);
  }
  await fs.syncDirectory(to);
}
