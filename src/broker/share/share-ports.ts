/** What share partitions use of the broker, and what they count. */

import type { Clock } from '../../common/platform/clock.ts';
import type { Random } from '../../common/platform/random.ts';
import type { ShareGroupSettings } from '../config/share-group-config.ts';
import type { Persister } from '../coordinator/share/persister.ts';
import type { FetchPorts } from '../replication/fetch.ts';
import type { Partition } from '../replication/partition.ts';
import type { Run } from './window.ts';

/** Records of a partition that a group has given up. */
export interface DeadRecords {
  readonly group: ShareGroup;
  readonly partition: Partition;
  readonly runs: readonly Run[];
  /** Aborted when this broker does not serve the share partition any more. */
  readonly signal: AbortSignal;
}

export interface SharePorts extends FetchPorts {
  readonly clock: Clock;
  readonly random: Pick<Random, 'float'>;
  readonly persister: Pick<Persister, 'read' | 'write'>;
  /** Resolves when the records are in the group's dead-letter topic. Rejects after the last attempt. */
  readonly writeDeadLetters: (dead: DeadRecords) => Promise<void>;
  /** Logs a warning, but not often for the same `kind`. */
  readonly warn: (kind: string, message: string) => void;
  readonly stats: ShareStats;
}

/** A share group with sessions or unfinished work on this broker. */
export interface ShareGroup {
  readonly id: string;
  /** The current ones. */
  settings(): ShareGroupSettings;
  readonly deadLetters: { records: number; requests: number; failedRequests: number };
}

/** Sums since the broker's start. */
export class ShareStats {
  /** Records by `AcknowledgeType`. */
  readonly acknowledged = [0, 0, 0, 0, 0];
  loads = 0;
  loadMs = 0;
  /** Sessions that ended with their connection. */
  evictions = 0;
  /** Fetches that waited until their time was over. */
  expiredFetches = 0;
}
