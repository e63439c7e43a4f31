/**
 * Chooses the heartbeat intervals of members (ADR 0072). Members learn of changes only from heartbeat responses, so short intervals make
 * rebalances fast. But librdkafka also uses the interval as the timeout of its next ConsumerGroupHeartbeat, so it must cover a slow link
 * and a busy broker. With many members, the intervals grow up to the configured one, which limits the heartbeats per second.
 */
import type { Clock } from '../../../../common/platform/clock.ts';

/** `spacingMs` is the time between two heartbeats of all members in that phase together. */
const PACES = {
  /** The member has its target assignment. */
  stable: { shortestMs: 2000, spacingMs: 2 },
  /** Longer than `stable`, so that the previous owners have revoked the member's partitions before its next heartbeat. */
  reconciling: { shortestMs: 2500, spacingMs: 0.5 },
  /** The member waits for work of the broker. Never for consumer groups: only share and streams clients have a separate timeout. */
  initializing: { shortestMs: 100, spacingMs: 0.5 },
} as const;

export type MemberPhase = keyof typeof PACES;

export class HeartbeatPace {
  readonly #clock: Clock;
  /** The time of the last heartbeat that was planned, by phase. */
  readonly #planned = new Map<MemberPhase, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param longestMs the configured interval */
  next(phase: MemberPhase, longestMs: number): number {
    const { shortestMs, spacingMs } = PACES[phase];
    const nowMs = this.#clock.monotonic();
    const intervalMs = Math.max(shortestMs, (this.#planned.get(phase) ?? 0) + spacingMs - nowMs);
    if (intervalMs >= longestMs) return longestMs;
    this.#planned.set(phase, nowMs + intervalMs);
    return Math.ceil(intervalMs);
  }
}
