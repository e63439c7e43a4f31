import type { TransferOptions } from './transfer.ts';

export interface RestoreOptions extends TransferOptions {
  /** The point in time to restore to. Defaults to the end of the backup. */
  readonly atMs?: number | undefined;
  /** The backup to restore from. Defaults to the backup that covers the requested point in time. */
  readonly backupId?: string | undefined;
  /** The topics to restore, given as names, globs or topic IDs. Defaults to every topic in the source. */
  readonly topics?: readonly string[] | undefined;
  readonly renames?: ReadonlyMap<string, string>;
  /** Topic configs that override the archived ones. */
  readonly configs?: ReadonlyMap<string, string>;
  readonly replicationFactor?: number | undefined;
  /** Restores the archive's quotas, and its ACLs even if they reach beyond the restored topics and groups. */
  readonly allAcls?: boolean | undefined;
  /** If false, ACLs, quotas and users are neither restored nor reported. */
  readonly accessControl?: boolean;
  /** The name of the schema registry's topic. If null, schemas are not restored. */
  readonly schemasTopic?: string | null | undefined;
  /** If false, the archived logs of the coordinators and the scheduler are not read, for example if they are damaged. */
  readonly history?: boolean | undefined;
  /** Restores transactions from a tiered storage bucket even if some of their partitions were not uploaded. */
  readonly partialTransactions?: boolean | undefined;
  /** The partition counts by topic, which a tiered storage bucket does not record. */
  readonly partitionCounts?: ReadonlyMap<string, number>;
  /** The offset before which a partition ends, regardless of `atMs`. The key is its original `topic-partition`. */
  readonly endOffsets?: ReadonlyMap<string, number>;
  /** Restores the topics even if the offsets of some groups cannot be restored, because the groups are active. */
  readonly skipActiveGroups?: boolean | undefined;
  /** Restores the topics even if their retention will delete some of the records at its next check. */
  readonly allowExpired?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}
