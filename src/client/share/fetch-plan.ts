/**
 * Assigns pending `receive` calls (receivers) to brokers and decides how long each fetch may wait. Every fetch is made
 * for specific receivers, so that no message is locked without a receiver to process it (ADR 0053).
 */
import type { Receiver } from './receivers.ts';

/**
 * The maximum time a fetch may wait when there is only one broker. This also bounds how long the fetch can delay a
 * graceful shutdown.
 */
const LONG_WAIT_MS = 500;
/** The maximum fetch wait time with multiple brokers and at least one receiver per broker. */
const SHARED_WAIT_MS = 100;
/**
 * The maximum fetch wait time when there are fewer receivers than brokers, in which case the receivers must poll the
 * brokers in turn.
 */
const ROTATING_WAIT_MS = 25;
/** How often to poll a broker whose last fetch was empty, as long as some other broker is still delivering messages. */
const PROBE_MS = 50;
/**
 * The maximum fetch wait time while the consumer holds locks. Acknowledgements cannot be sent until the fetch returns,
 * so the wait time is short right after a delivery and then grows to this limit.
 */
const HOLDING_WAIT_MS = 100;
const MIN_HOLDING_WAIT_MS = 5;

/** The planner's view of a broker that leads some of the queue's partitions. Times are monotonic. */
export interface Source {
  readonly nodeId: number;
  readonly isBusy: boolean;
  /** Whether the last fetch acquired any records. */
  readonly hasMessages: boolean;
  /** When the last fetch started. */
  readonly askedMs: number;
  /**
   * The time at which the broker last delivered records, or undefined if the consumer holds no locks on records from
   * this broker.
   */
  readonly holdingSinceMs: number | undefined;
}

export interface PlannedFetch<S extends Source> {
  readonly source: S;
  readonly receivers: readonly Receiver[];
  readonly waitMs: number;
}

export interface FetchPlan<S extends Source> {
  readonly fetches: readonly PlannedFetch<S>[];
  /** The time at which to plan the fetches again, unless another event triggers planning sooner. */
  readonly againMs: number;
}

export function planFetches<S extends Source>(
  sources: readonly S[],
  all: readonly Receiver[],
  nowMs: number,
): FetchPlan<S> {
  let free = all.filter(({ askingAt, isEnding }) => askingAt === undefined && !isEnding);
  const idle = sources.filter(({ isBusy }) => !isBusy).sort((a, b) => a.askedMs - b.askedMs);
  const isAnyFull = sources.some(({ hasMessages }) => hasMessages);
  let fullLeft = idle.filter(({ hasMessages }) => hasMessages).length;

  const fetches: PlannedFetch<S>[] = [];
  let againMs = Number.POSITIVE_INFINITY;
  for (const source of idle) {
    const due = free.filter(({ dueMs, asked }) => dueMs <= nowMs && !asked.has(source.nodeId));
    const notDue = free.filter(({ dueMs }) => dueMs > nowMs);

    let count = 1;
    let waitMs = 0;
    if (sources.length === 1) {
      count = notDue.length;
      waitMs = LONG_WAIT_MS;
    } else if (source.hasMessages) {
      count = Math.ceil(notDue.length / fullLeft--);
    } else if (!isAnyFull) {
      waitMs = all.length >= sources.length ? SHARED_WAIT_MS : ROTATING_WAIT_MS;
    } else if (nowMs < source.askedMs + PROBE_MS) {
      count = 0;
      if (notDue.length > 0) againMs = Math.min(againMs, source.askedMs + PROBE_MS);
    }

    const receivers = new Set([...due, ...notDue.slice(0, count)]);
    if (receivers.size === 0) continue;
    free = free.filter((each) => !receivers.has(each));

    for (const { dueMs } of receivers) waitMs = Math.min(waitMs, Math.max(0, dueMs - nowMs));
    if (source.holdingSinceMs !== undefined) {
      waitMs = Math.min(waitMs, HOLDING_WAIT_MS, Math.max(MIN_HOLDING_WAIT_MS, (nowMs - source.holdingSinceMs) / 2));
    }
    fetches.push({ source, receivers: [...receivers], waitMs: Math.ceil(waitMs) });
  }

  return { fetches, againMs };
}
