/**
 * Chooses the heartbeat intervals of members (ADR 0072). Members learn of changes only from heartbeat responses, so short intervals make
 * rebalances fast. But librdkafka also uses the interval as the timeout of its next ConsumerGroupHeartbeat, so it must cover a slow link
 * and a busy broker. With many members, the intervals grow up to the configured one, which limits the heartbeats per second.
 */
import type { Clock } from '../../../../common/platform/clock.ts';

/** `spacingMs` is the time between consecutive heartbeats across all members in a phase. */
const PACES = {
  /** The member has its target assignment. */
  stable: { minMs: 2000, spacingMs: 2 },
  /** Longer than `stable`, so that the previous owners have revoked the member's partitions before its next heartbeat. */
  reconciling: { minMs: 2500, spacingMs: 0.5 },
  /**
   * The member is waiting on the broker. Not used for consumer groups, because only share and streams clients have a
   * separate timeout.
   */
  initializing: { minMs: 100, spacingMs: 0.5 },
} as const;

export type MemberPhase = keyof typeof PACES;

export class HeartbeatPace {
  readonly #clock: Clock;
  /** The time of the latest scheduled heartbeat, by phase. */
  readonly #planned = new Map<MemberPhase, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param longestMs the configured interval */
  next(phase: MemberPhase, maxIntervalMs: number): number {
    const { minMs, spacingMs } = PACES[phase];
    const nowMs = this.#clock.monotonic();
    const intervalMs = Math.max(minMs, (this.#planned.get(phase) ?? 0) + spacingMs - nowMs);
    if (intervalMs >= maxIntervalMs) return maxIntervalMs;
    this.#planned.set(phase, nowMs + intervalMs);
    return Math.ceil(intervalMs);
  }
}
