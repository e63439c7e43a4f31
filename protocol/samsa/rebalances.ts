/** Why groups rebalance. The names are stable, and a later release may add others. */
export const REBALANCE_CAUSES = [
  'joined',
  'left',
  /** It sent JoinGroup again, or changed what its assignment depends on. */
  'rejoined',
  'subscription-changed',
  'session-expired',
  /** It did not take its next step in a rebalance within the rebalance timeout. */
  'rebalance-timeout',
  'poll-timeout',
  /** It left one poll interval after its last progress, and then joined again, which `unsubscribe()` can also cause. */
  'suspected-poll-timeout',
  'topics-changed',
  'config-changed',
  /** The coordinator failed to store an assignment, or took over a group that needs a new one. */
  'coordinator',
] as const;

export type RebalanceCause = (typeof REBALANCE_CAUSES)[number];

/** The rebalances of a group since its coordinator took it over. Each new generation or group epoch is one. */
export interface Rebalances {
  readonly total: number;
  /** How many of them began within the last `recentMs`, which is at most ten minutes. */
  readonly recent: number;
  readonly recentMs: number;
  readonly last: {
    readonly ageMs: number;
    readonly cause: RebalanceCause;
    /** True if the member joined again after `cause` had removed it. */
    readonly isReturn: boolean;
    /** The member that caused it, if any. */
    readonly memberId: string | null;
    readonly clientId: string | null;
  };
}
