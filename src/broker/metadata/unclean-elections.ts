import { LeaderRecoveryState, NO_LEADER } from '../../../protocol/constants.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { PartitionRegistration } from './image/image.ts';

export interface UncleanElection {
  /** The leader epoch that the election started. */
  readonly epoch: number;
  /**
   * The elected broker, if it was also the last leader, and no earlier election may have lost records that a replica
   * still has. Committed records are then missing only if this broker's own disk has lost them.
   */
  readonly reelected: number | undefined;
  /** The epoch of the last leader before the election, unless an earlier election may have cost it records. */
  readonly cleanEpoch: number | undefined;
}

export interface PastElection {
  readonly topicId: string;
  readonly partition: number;
  /** The leader epoch that the election started. */
  readonly leaderEpoch: number;
  /** By the controller's clock. */
  readonly atMs: number;
}

export type PastElections = Pick<UncleanElections, 'after' | 'duringOutage'>;

/** A period in which a partition had no leader. */
interface Outage {
  readonly sinceMs: number;
  /** The leader epoch that ended it. */
  readonly endedBy?: number;
}

/** A failed broker stays the leader until its session expires, which takes 9 seconds by default. */
const UNNOTICED_MS = 60_000;
/** How many elections are kept per partition. */
const MAX_HISTORY = 8;

interface Tracked extends UncleanElection {
  /** The brokers that have been in the ISR since, and so have truncated whatever the election lost. */
  readonly rejoined: Set<number>;
  /** This election and the earlier ones, oldest first. */
  readonly history: readonly PastElection[];
}

/** Remembers each partition's last unclean elections, which the metadata image does not keep (ADR 0085). */
export class UncleanElections {
  /** By topic ID and partition. */
  readonly #elections = new Map<string, Map<number, Tracked>>();
  /** Each partition's last outage, by topic ID and partition. */
  readonly #outages = new Map<string, Map<number, Outage>>();

  /** The last unclean election of a partition, unless the broker has rejoined the ISR since. */
  find(topicId: string, partition: number, brokerId: number): UncleanElection | undefined {
    const election = this.#elections.get(topicId)?.get(partition);
    return election?.rejoined.has(brokerId) === false ? election : undefined;
  }

  /** The elections of a partition after `leaderEpoch`, oldest first. */
  after(topicId: string, partition: number, leaderEpoch: number): PastElection[] {
    const history = this.#elections.get(topicId)?.get(partition)?.history ?? [];
    return history.filter((election) => election.leaderEpoch > leaderEpoch);
  }

  /** The elections of all partitions while this one had no working leader, if that ended after `leaderEpoch`. */
  duringOutage(topicId: string, partition: number, leaderEpoch: number): PastElection[] {
    const outage = this.#outages.get(topicId)?.get(partition);
    if (outage?.endedBy === undefined || outage.endedBy <= leaderEpoch) return [];
    const tracked = [...this.#elections.values()].flatMap((ofTopic) => [...ofTopic.values()]);
    return tracked.flatMap(({ history }) => history).filter(({ atMs }) => atMs >= outage.sinceMs - UNNOTICED_MS);
  }

  /** Call this for each PartitionChangeRecord, with the partition before and after it. */
  noteChange(
    { topicId, leaderRecoveryState, isr }: Change,
    before: PartitionRegistration,
    { partition, leader, leaderEpoch, replicas }: PartitionRegistration,
    atMs: number,
  ): void {
    if ((before.leader === NO_LEADER) !== (leader === NO_LEADER)) {
      const outages = getOrInsert(this.#outages, topicId, () => new Map<number, Outage>());
      // An outage that began before the snapshot has no start time.
      const sinceMs = outages.get(partition)?.sinceMs ?? Number.NEGATIVE_INFINITY;
      outages.set(partition, leader === NO_LEADER ? { sinceMs: atMs } : { sinceMs, endedBy: leaderEpoch });
    }

    const earlier = this.#elections.get(topicId)?.get(partition);
    if (leaderRecoveryState !== LeaderRecoveryState.RECOVERING) {
      for (const id of isr ?? []) earlier?.rejoined.add(id);
      return;
    }

    const isEarlierOpen = earlier !== undefined && !replicas.every((id) => earlier.rejoined.has(id));
    const hasEarlierLoss = isEarlierOpen && earlier.reelected !== leader;
    // Losing the leader has started an epoch too.
    const cleanEpoch = isEarlierOpen ? undefined : before.leaderEpoch - (before.leader === NO_LEADER ? 1 : 0);
    const reelected = before.lastKnownElr[0] === leader && !hasEarlierLoss ? leader : undefined;
    const history = [...(earlier?.history ?? []), { topicId, partition, leaderEpoch, atMs }].slice(-MAX_HISTORY);
    const election = { epoch: leaderEpoch, reelected, cleanEpoch, rejoined: new Set<number>(), history };
    getOrInsert(this.#elections, topicId, () => new Map()).set(partition, election);
  }

  forget(topicId: string): void {
    this.#elections.delete(topicId);
    this.#outages.delete(topicId);
  }

  keepOnly(exists: (topicId: string) => boolean): void {
    for (const topicId of [...this.#elections.keys(), ...this.#outages.keys()]) {
      if (!exists(topicId)) this.forget(topicId);
    }
  }
}

interface Change {
  readonly topicId: string;
  readonly leaderRecoveryState: number;
  readonly isr: readonly number[] | null;
}
