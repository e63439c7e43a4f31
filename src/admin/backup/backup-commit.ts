import type { Store } from '../../common/storage/store.ts';
import type { Warn } from '../copy/refusals.ts';
import { type Archive, type Backup, BackupError, DamagedObject, damage, segmentsOf } from './archive.ts';

/** Rejects unless the location is empty or has only backups of this cluster. */
export async function openArchive(archive: Archive, clusterId: string, warn: Warn) {
  const { store } = archive;
  const contents = await archive.contents();
  const { ids, damagedIndex } = contents;
  if (contents.clusterId === undefined && damagedIndex === undefined) {
    for await (const { key } of store.list('')) {
      throw new BackupError(
        `${store.name} is not a backup archive, and already contains ${key}. Choose an empty location`,
      );
    }
  }
  const last = ids.length === 0 ? undefined : await archive.readBackup(ids.at(-1)!).catch(damage);
  const previous = last instanceof DamagedObject ? undefined : last;
  if (previous?.isSlice === true) {
    throw new BackupError(`${store.name} holds a slice, which a backup cannot continue. Choose an empty location`);
  }
  const owner = contents.clusterId ?? previous?.clusterId;
  if (owner === undefined && damagedIndex !== undefined) {
    throw new BackupError(`${damagedIndex.message}. Choose an empty location`);
  }
  checkOwner(store, owner, clusterId);
  if (damagedIndex !== undefined) warn(`${damagedIndex.message}; this backup replaces it`);
  if (last instanceof DamagedObject) warn(`${last.message}, so all records are copied again`);
  return { ids, previous };
}

function checkOwner(store: Store, owner: string | undefined, clusterId: string): void {
  if (owner === undefined || owner === clusterId) return;
  throw new BackupError(
    `${store.name} has the backups of cluster ${owner}, not ${clusterId}. Give each cluster its own prefix`,
  );
}

/**
 * Completes a backup by writing its metadata object. That write makes the backup visible, so every segment that it
 * refers to must already exist.
 */
export async function commit(archive: Archive, backup: Backup): Promise<void> {
  const { id, clusterId } = backup;
  const findLost = async (): Promise<string | undefined> => {
    const usable = await archive.usableSegments();
    return [...segmentsOf(backup).keys()].find((key) => !usable.has(key));
  };
  checkOwner(archive.store, (await archive.contents()).clusterId, clusterId);
  let lost = await findLost();
  if (lost === undefined) {
    await archive.writeBackup(backup);
    // Check again, because a concurrent prune may have marked this backup's segments for deletion before the backup
    // became visible. From now on, pruning keeps them.
    lost = await findLost();
    if (lost !== undefined) await archive.deleteBackup(id);
    const others = (await archive.contents()).ids.filter((each) => each !== id);
    await archive.writeIndex({ clusterId, backups: lost === undefined ? [...others, id] : others });
  }
  if (lost !== undefined) {
    throw new BackupError(`${lost} was deleted from ${archive.store.name} during the backup; run the backup again`);
  }
  await archive.deleteCheckpoint();
}
