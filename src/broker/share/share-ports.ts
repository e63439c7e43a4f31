/** The broker services that share partitions depend on, and the statistics that share partitions collect. */

import type { KafkaError } from '../../../protocol/errors.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { MemberGrace } from '../../common/platform/member-grace.ts';
import type { Random } from '../../common/platform/random.ts';
import type { ShareGroupSettings } from '../config/share-group-config.ts';
import type { Persister } from '../coordinator/share/persister.ts';
import type { FetchPorts } from '../replication/fetch.ts';
import type { Partition } from '../replication/partition.ts';
import type { Run } from './window.ts';

/** A partition's records that a group has marked for dead-lettering. */
export interface DeadRecords {
  readonly group: ShareGroup;
  readonly partition: Partition;
  readonly runs: readonly Run[];
  readonly stateEpoch: number;
  /** Whether the records were loaded in this state, so that an earlier leader may have written their letters. */
  readonly isResumed: boolean;
  /** Aborted when this broker stops serving the share partition. */
  readonly signal: AbortSignal;
  /** Starts a check that aborts `signal` if the group has been deleted, or its offsets altered. */
  readonly checkState: () => void;
  /** Reports why the dead letters cannot be written, or undefined once they can. */
  readonly onProblem: (problem: string | undefined) => void;
}

/** A worker's copy of the record at `offset`, as a batch for the retry topic. */
export interface Retry {
  readonly offset: number;
  readonly batch: Buffer;
}

/** The share partition whose records move to the retry topic. */
export interface RetrySource {
  readonly queue: string;
  readonly topicId: string;
  readonly partition: number;
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** Aborted when this broker stops serving the share partition. */
  readonly signal: AbortSignal;
}

export interface ScheduledRetries {
  /** The offsets whose retries are stored. Undefined if the outcome is unknown. */
  readonly offsets: readonly number[] | undefined;
  /** Why the others were refused. */
  readonly problem: KafkaError | undefined;
}

export interface SharePorts extends FetchPorts {
  readonly clock: Clock;
  readonly random: Pick<Random, 'float'>;
  readonly persister: Pick<Persister, 'read' | 'write' | 'readSummary'>;
  /** Resolves when the records are in the group's dead-letter topic, or it no longer has one. Rejects if it is aborted. */
  readonly writeDeadLetters: (dead: DeadRecords) => Promise<void>;
  readonly retries: {
    /**
     * Stores retries in the scheduler. Never rejects.
     * @param ownerOf returns the owner who is charged for them, or throws if the worker may not write them
     */
    schedule(source: RetrySource, retries: readonly Retry[], ownerOf: () => string): Promise<ScheduledRetries>;
    /** Resolves with those of the offsets whose retries have been stored. Rejects if that may be known later. */
    find(source: RetrySource, offsets: readonly number[]): Promise<number[]>;
  };
  /** Logs a warning, rate-limited per `kind`. */
  readonly warn: (kind: string, message: string) => void;
  readonly stats: ShareStats;
  /** On a test broker, keeps the locks of a running member while the clock is advanced. */
  readonly memberGrace?: MemberGrace | undefined;
  /**
   * Every operation that passes over a window runs in this budget, under its group's owner. That keeps a group's
   * operations in order, and large windows from stalling the broker.
   */
  readonly timeBudget: TimeBudget;
}

/** A share group with sessions or unfinished work on this broker. */
export interface ShareGroup {
  readonly id: string;
  /** The `poolClient` whose request made this broker serve the group. The group's work is scheduled under this key. */
  readonly owner: string;
  /** The `poolClient` that fetched most recently. Dead letters are read and written on its behalf. */
  client: string;
  settings(): ShareGroupSettings;
  readonly deadLetters: { records: number; requests: number; failedRequests: number };
}

/** Totals since broker startup. */
export class ShareStats {
  /** The number of acknowledged records, indexed by `AcknowledgeType`. */
  readonly acknowledged = [0, 0, 0, 0, 0];
  loads = 0;
  loadMs = 0;
  /** The number of share sessions that were evicted because their connection closed. */
  evictions = 0;
  /** The number of fetches that timed out while waiting for records. */
  expiredFetches = 0;
}
