import type { RebalanceCause } from '../../../../../protocol/samsa/rebalances.ts';
import { NOTHING } from '../../runtime/decision.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { MemberState } from './current-assignment.ts';
import type { ModernGroup } from './modern-group.ts';
import type { ModernMember } from './roster.ts';

/** How long to wait before retrying a member's removal if its records could not be written to the log. */
const RETRY_MS = 500;

/** Session handling that differs by group type. */
export interface SessionRules<M extends ModernMember, G extends ModernGroup<M>> {
  find(state: GroupState, groupId: string): G | undefined;
  timeoutMs(state: GroupState, groupId: string, subscription: M['subscription']): number;
  /** The records that remove members and bump the group epoch. */
  remove(state: GroupState, group: G, members: readonly M[], cause: RebalanceCause): GroupRecord[];
}

interface Removal {
  readonly groupId: string;
  readonly memberId: string;
  /** For the log. */
  readonly reason: string;
  readonly cause: RebalanceCause;
  readonly epoch?: number;
}

/**
 * Member timers. The session timer fires when heartbeats stop, and the rebalance timer fires when a member fails to
 * revoke its partitions. Neither is cancelled when the member leaves, because its removal may be reverted.
 */
export class Sessions<M extends ModernMember, G extends ModernGroup<M>> {
  readonly #rules: SessionRules<M, G>;

  constructor(rules: SessionRules<M, G>) {
    this.#rules = rules;
  }

  start(state: GroupState, groupId: string, memberId: string, subscription: M['subscription']): void {
    const timeoutMs = this.#rules.timeoutMs(state, groupId, subscription);
    const removal: Removal = { groupId, memberId, reason: 'session timeout expired', cause: 'session-expired' };
    this.removeAfter(state, timerKey('session', groupId, memberId), timeoutMs, removal);
  }

  /**
   * Call after each reconciliation step. A member that must revoke partitions has to advance its epoch within the
   * rebalance timeout.
   */
  watchRevocation(state: GroupState, groupId: string, { memberId, current, subscription }: M): void {
    const key = timerKey('rebalance', groupId, memberId);
    const { rebalanceTimeoutMs } = subscription;
    if (current.state !== MemberState.UNREVOKED_PARTITIONS || rebalanceTimeoutMs === undefined) {
      state.timers.cancel(key);
      return;
    }
    const reason = 'it did not revoke its partitions in time';
    this.removeAfter(state, key, rebalanceTimeoutMs, {
      groupId,
      memberId,
      reason,
      cause: 'rebalance-timeout',
      epoch: current.epoch,
    });
  }

  /**
   * Restarts the timers of all members with their full timeouts. Called after the __consumer_offsets partition has been
   * loaded.
   */
  restart(state: GroupState, { groupId, members }: G): void {
    for (const member of members.values()) {
      this.start(state, groupId, member.memberId, member.subscription);
      this.watchRevocation(state, groupId, member);
    }
  }

  /**
   * Starts or replaces the timer named `key`, which removes the member when it fires. If `epoch` is given, the member
   * is removed only if it is still revoking partitions at that epoch. The revocation may have been reverted.
   */
  removeAfter(
    state: GroupState,
    key: string,
    timeoutMs: number,
    { groupId, memberId, reason, cause, epoch }: Removal,
  ): void {
    const end = (): GroupWrite<void> => {
      const group = this.#rules.find(state, groupId);
      const member = group?.members.get(memberId);
      if (group === undefined || member === undefined) return NOTHING;
      const isRevoking = member.current.epoch === epoch && member.current.state === MemberState.UNREVOKED_PARTITIONS;
      if (epoch !== undefined && !isRevoking) return NOTHING;
      state.logger.info({ groupId, memberId }, `removing member from group: ${reason}`);
      return { records: this.#rules.remove(state, group, [member], cause), response: undefined };
    };
    const isHeld = state.grace?.(groupId, timeoutMs, () => [memberId]);
    state.timers.scheduleUnless(isHeld, key, timeoutMs, end, RETRY_MS);
  }
}

/**
 * Builds the key for a member's timer. Clients choose the group ID and the member ID, so the key includes the group
 * ID's length to prevent collisions between groups.
 */
export function timerKey(purpose: string, groupId: string, memberId: string): string {
  return `${purpose}-${groupId.length}-${groupId}-${memberId}`;
}
