/**
 * The timers of members: a session ends without heartbeats, and a rebalance if the member does not give up its partitions. They are
 * not cancelled when the member leaves, because that may be reverted.
 */
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { MemberState } from './current-assignment.ts';
import type { ModernGroup } from './modern-group.ts';
import type { ModernMember } from './roster.ts';

/** When a removal is tried again that could not be written. */
const RETRY_MS = 500;
const NOTHING: GroupWrite<void> = { records: [], response: undefined };

/** What differs between types of groups. */
export interface SessionRules<M extends ModernMember, G extends ModernGroup<M>> {
  find(state: GroupState, groupId: string): G | undefined;
  timeoutMs(state: GroupState, groupId: string, subscription: M['subscription']): number;
  /** The records that remove members and raise the group's epoch. */
  remove(state: GroupState, group: G, members: readonly M[]): GroupRecord[];
}

export class Sessions<M extends ModernMember, G extends ModernGroup<M>> {
  readonly #rules: SessionRules<M, G>;

  constructor(rules: SessionRules<M, G>) {
    this.#rules = rules;
  }

  /** The member has sent a heartbeat. */
  start(state: GroupState, groupId: string, memberId: string, subscription: M['subscription']): void {
    const timeoutMs = this.#rules.timeoutMs(state, groupId, subscription);
    const reason = 'its session expired without a heartbeat';
    this.removeAfter(state, timerKey('session', groupId, memberId), timeoutMs, { groupId, memberId, reason });
  }

  /** The member has made a step towards its target. If it must give up partitions, it has to leave its epoch in time. */
  watchRevocation(state: GroupState, groupId: string, { memberId, current, subscription }: M): void {
    const key = timerKey('rebalance', groupId, memberId);
    const { rebalanceTimeoutMs } = subscription;
    if (current.state !== MemberState.UNREVOKED_PARTITIONS || rebalanceTimeoutMs === undefined) {
      state.timers.cancel(key);
      return;
    }
    const reason = 'it did not give up its partitions in time';
    this.removeAfter(state, key, rebalanceTimeoutMs, { groupId, memberId, reason, epoch: current.epoch });
  }

  /** The partition was loaded. All timers start again in full. */
  restart(state: GroupState, { groupId, members }: G): void {
    for (const member of members.values()) {
      this.start(state, groupId, member.memberId, member.subscription);
      this.watchRevocation(state, groupId, member);
    }
  }

  /** Starts or replaces the timer `key`, which removes the member. With `epoch`, only if the member is still in it. */
  removeAfter(
    state: GroupState,
    key: string,
    timeoutMs: number,
    { groupId, memberId, reason, epoch }: { groupId: string; memberId: string; reason: string; epoch?: number },
  ): void {
    const end = (): GroupWrite<void> => {
      const group = this.#rules.find(state, groupId);
      const member = group?.members.get(memberId);
      if (group === undefined || member === undefined) return NOTHING;
      if (epoch !== undefined && epoch !== member.current.epoch) return NOTHING;
      state.logger.info({ groupId, memberId }, `a member is removed from its group: ${reason}`);
      return { records: this.#rules.remove(state, group, [member]), response: undefined };
    };
    state.timers.schedule(key, timeoutMs, end, RETRY_MS);
  }
}

/** Clients choose both ids, so the length keeps the keys of different groups apart. */
export function timerKey(purpose: string, groupId: string, memberId: string): string {
  return `${purpose}-${groupId.length}-${groupId}-${memberId}`;
}
