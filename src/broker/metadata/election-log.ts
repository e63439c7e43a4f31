/**
 * Logs the leader and replica changes that the active controller makes, so that operators can reconstruct what happened
 * later (ADR 0085).
 */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { logList } from '../../common/platform/logging/log-list.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count } from '../../common/text/wording.ts';
import type { UncleanRecovery } from './control/unclean-recovery.ts';
import { isUncleanlyElected, type MetadataDelta, type PartitionRegistration } from './image/image.ts';

interface Changed {
  readonly name: string;
  readonly before: PartitionRegistration;
  readonly after: PartitionRegistration;
}

/** A new instance is created each time this node becomes the active controller. */
export class ElectionLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #recovery: UncleanRecovery;
  readonly #activeSinceMs: number;
  /** The time at which each partition lost its leader, if that happened while this controller was active. */
  readonly #leaderlessSinceMs = new Map<string, number>();

  constructor(clock: Clock, logger: Logger, recovery: UncleanRecovery) {
    this.#clock = clock;
    this.#logger = logger;
    this.#recovery = recovery;
    this.#activeSinceMs = clock.monotonic();
  }

  /** @param delta the metadata changes made by one committed controller operation */
  committed({ from, topics }: MetadataDelta): void {
    const changes: Changed[] = [];
    for (const { before: old, after: topic, partitions } of topics.values()) {
      for (const [partition, { before, after }] of partitions) {
        const name = partitionName({ topic: (topic ?? old)?.name ?? '', partition });
        if (after === null) this.#leaderlessSinceMs.delete(name);
        else if (before !== null) changes.push({ name, before, after });
      }
    }
    // Do not log leader changes in a single-broker cluster. There, every partition loses and regains its leader on each
    // restart, and the broker already logs the restart.
    if (from.brokers.size > 1) this.#logLeaders(changes.filter(({ before, after }) => before.leader !== after.leader));
    const reassigned = changes.filter(({ before, after }) => String(before.replicas) !== String(after.replicas));
    this.#summarize(
      'changed the replicas of',
      reassigned.map(({ name, before, after }) => `${name}: [${before.replicas}] -> [${after.replicas}]`),
    );
  }

  #logLeaders(changes: readonly Changed[]): void {
    const moved: string[] = [];
    const lost: string[] = [];
    const compared: string[] = [];
    for (const change of changes) {
      const { name, before, after } = change;
      if (after.leader === NO_LEADER) {
        this.#leaderlessSinceMs.set(name, this.#clock.monotonic());
        lost.push(`${name}: was ${before.leader}, epoch ${after.leaderEpoch}, ISR [${after.isr}], ELR [${after.elr}]`);
        continue;
      }
      const outage = before.leader === NO_LEADER ? ` after ${this.#endOutage(name)} without a leader` : '';
      const previous = before.leader === NO_LEADER ? 'none' : before.leader;
      const entry = `${name}: ${previous} -> ${after.leader}, epoch ${after.leaderEpoch}${outage}`;
      if (!isUncleanlyElected(after)) moved.push(entry);
      else if (this.#recovery.takeHarmless(name)) compared.push(entry);
      else this.#warnOfUnclean(change, outage);
    }
    this.#summarize('found no leader for', lost);
    this.#summarize('elected new leaders for', moved);
    this.#summarize('compared all replicas after unclean shutdowns, and elected the most complete one for', compared);
  }

  #warnOfUnclean({ name, before, after }: Changed, outage: string): void {
    const { replicas, isr, elr, lastKnownElr } = before;
    const { leader, leaderEpoch } = after;
    const role = lastKnownElr[0] === leader ? ', the last known leader,' : '';
    this.#logger.warn(
      { partition: name, leader, leaderEpoch, replicas, isr, elr, lastKnownElr },
      `unclean leader election: broker ${leader}${role} leads ${name} in epoch ${leaderEpoch}${outage}; ` +
        'it may lack acknowledged records, which the other replicas will truncate',
    );
  }

  /**
   * Marks a partition as having a leader again, and returns how long it was leaderless, as observed by this controller.
   */
  #endOutage(name: string): string {
    const sinceMs = this.#leaderlessSinceMs.get(name);
    this.#leaderlessSinceMs.delete(name);
    const ms = Math.round(this.#clock.monotonic() - (sinceMs ?? this.#activeSinceMs));
    return sinceMs === undefined ? `at least ${ms} ms` : `${ms} ms`;
  }

  #summarize(what: string, entries: readonly string[]): void {
    logList(entries, (partitions) =>
      this.#logger.info({ partitions }, `${what} ${count(partitions.length, 'partition')}`),
    );
  }
}
