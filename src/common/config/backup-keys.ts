/** The broker configs in which `samsa backup` records the state of a cluster's backups. */

export const LAST_BACKUP = 'samsa.backup.last.timestamp';
export const MAX_BACKUP_AGE = 'samsa.backup.max.age.ms';
export const DEFAULT_MAX_BACKUP_AGE_MS = 2 * 86_400_000;
