import type { Clock } from '../../../../common/platform/clock.ts';

/**
 * The heartbeat timing for each member phase. `minMs` is the shortest interval for one member, and `spacingMs` is the
 * minimum gap between the heartbeats of any two members in that phase.
 */
const PACES = {
  /** The member already owns exactly the partitions in its target assignment. */
  stable: { minMs: 2000, spacingMs: 2 },
  /**
   * The member has not reached its target assignment yet. The interval is longer than for `stable`, so that the
   * previous owners of its new partitions have time to revoke them before its next heartbeat.
   */
  reconciling: { minMs: 2500, spacingMs: 0.5 },
  /**
   * The member is waiting for the broker to finish initialization. This phase applies only to share and streams groups,
   * whose clients do not use the heartbeat interval as a timeout.
   */
  initializing: { minMs: 100, spacingMs: 0.5 },
} as const;

export type MemberPhase = keyof typeof PACES;

/**
 * Chooses heartbeat intervals (ADR 0072). Members learn of changes only from heartbeat responses, so short intervals
 * speed up rebalances. However, librdkafka also uses the interval as its request timeout, so it must be long enough for
 * a slow link or a busy broker. To limit the total heartbeat rate, intervals grow with the number of members, up to the
 * configured value.
 */
export class HeartbeatPace {
  readonly #clock: Clock;
  /** For each phase, the time at which the last heartbeat scheduled so far is due. */
  readonly #planned = new Map<MemberPhase, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns how long a member in this phase should wait before its next heartbeat.
   * @param maxIntervalMs the configured heartbeat interval, which is the upper limit
   * @param reportsSooner whether the response has an assignment that the member will acknowledge without waiting. No
   * time is then reserved for it, because unused reservations lengthen the intervals of all other members.
   */
  next(phase: MemberPhase, maxIntervalMs: number, reportsSooner = false): number {
    const { minMs, spacingMs } = PACES[phase];
    const nowMs = this.#clock.monotonic();
    const intervalMs = Math.max(minMs, (this.#planned.get(phase) ?? 0) + spacingMs - nowMs);
    if (intervalMs >= maxIntervalMs) return maxIntervalMs;
    if (!reportsSooner) this.#planned.set(phase, nowMs + intervalMs);
    return Math.ceil(intervalMs);
  }
}
