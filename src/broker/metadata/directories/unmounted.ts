/** Prevents a node from formatting an empty mount point, whose records the volume would hide once it is mounted. */
import { hasSafeguard, offSwitch, type SafeguardConfig } from '../../../common/config/safeguards.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { DirectoryError, readMetaProperties } from './meta-properties.ts';

/** Throws `DirectoryError` if an unformatted directory belongs on a volume that is not mounted. Writes nothing. */
export function refuseUnmounted(fs: FileSystem, paths: readonly string[], config: SafeguardConfig): void {
  if (!hasSafeguard(config, 'missing-volumes')) return;
  for (const path of new Set(paths)) {
    const point = fs.missingMount(path);
    if (point === undefined || readMetaProperties(fs, path) !== undefined) continue;
    throw new DirectoryError(
      `refusing to format ${path}, because /etc/fstab lists ${point}, which is not mounted. Nothing was changed. ` +
        `Mount it, or remove it from /etc/fstab; ${offSwitch('missing-volumes')}`,
    );
  }
}
