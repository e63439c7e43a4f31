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

interface Tracked extends UncleanElection {
  /** The brokers that have been in the ISR since, and so have truncated whatever the election lost. */
  readonly rejoined: Set<number>;
}

/** Remembers each partition's last unclean election, with which a follower judges what it truncates (ADR 0085). */
export class UncleanElections {
  /** By topic ID and partition. */
  readonly #elections = new Map<string, Map<number, Tracked>>();

  /** The last unclean election of a partition, unless the broker has rejoined the ISR since. */
  find(topicId: string, partition: number, brokerId: number): UncleanElection | undefined {
    const election = this.#elections.get(topicId)?.get(partition);
    return election?.rejoined.has(brokerId) === false ? election : undefined;
  }

  /** Call this for each PartitionChangeRecord, with the partition before and after it. */
  noteChange(
    { topicId, leaderRecoveryState, isr }: Change,
    before: PartitionRegistration,
    { partition, leader, leaderEpoch, replicas }: PartitionRegistration,
  ): void {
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
    const election = { epoch: leaderEpoch, reelected, cleanEpoch, rejoined: new Set<number>() };
    getOrInsert(this.#elections, topicId, () => new Map()).set(partition, election);
  }

  forget(topicId: string): void {
    this.#elections.delete(topicId);
  }

  keepOnly(exists: (topicId: string) => boolean): void {
    for (const topicId of this.#elections.keys()) {
      if (!exists(topicId)) this.forget(topicId);
    }
  }
}

interface Change {
  readonly topicId: string;
  readonly leaderRecoveryState: number;
  readonly isr: readonly number[] | null;
}
