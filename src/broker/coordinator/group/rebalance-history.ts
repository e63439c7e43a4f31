import type { RebalanceCause, Rebalances } from '../../../../protocol/samsa/rebalances.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock-port.ts';

const RECENT_MS = 10 * 60_000;
const MAX_RECENT = 100;

/** What has started a rebalance. */
export interface Trigger {
  readonly cause: RebalanceCause;
  readonly member?: { readonly memberId: string; readonly clientId: string } | undefined;
  /** True for the second round of a cooperative rebalance, which keeps the cause of the first. */
  readonly isFollowUp?: boolean;
}

interface Entry {
  total: number;
  /** When the latest rebalances began, oldest first. */
  timesMs: number[];
  last: Pick<Rebalances['last'], 'cause' | 'memberId' | 'clientId'>;
}

/**
 * Remembers the rebalances of the groups in one __consumer_offsets partition. It is kept only in memory, and counts a
 * rebalance even if its write fails.
 */
export class RebalanceHistory {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #groups = new Map<string, Entry>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  add(groupId: string, { cause, member, isFollowUp = false }: Trigger): void {
    const nowMs = this.#clock.monotonic();
    const last = { cause, memberId: member?.memberId ?? null, clientId: member?.clientId ?? null };
    const entry = getOrInsert(this.#groups, groupId, () => ({ total: 0, timesMs: [], last }));
    entry.total++;
    entry.timesMs = [...recentOf(entry, nowMs), nowMs].slice(-MAX_RECENT);
    if (!isFollowUp) entry.last = last;
  }

  /** Returns null if the group has not rebalanced. */
  describe(groupId: string): Rebalances | null {
    const entry = this.#groups.get(groupId);
    if (entry === undefined) return null;

    const nowMs = this.#clock.monotonic();
    const recent = recentOf(entry, nowMs);
    return {
      total: entry.total,
      recent: recent.length,
      recentMs: Math.ceil(nowMs - (recent[0] ?? nowMs)),
      last: { ...entry.last, ageMs: Math.round(nowMs - entry.timesMs.at(-1)!), isReturn: false },
    };
  }

  totals(): { readonly groupId: string; readonly total: number }[] {
    return Array.from(this.#groups, ([groupId, { total }]) => ({ groupId, total }));
  }

  forget(groupId: string): void {
    this.#groups.delete(groupId);
  }
}

function recentOf({ timesMs }: Entry, nowMs: number): number[] {
  return timesMs.filter((atMs) => nowMs - atMs <= RECENT_MS);
}
