/**
 * Balances disk usage and traffic by swapping replicas or leaderships between two brokers. A swap leaves each broker's
 * replica and leader counts unchanged.
 */

import { comparePartitions } from '../../../protocol/topic-partition.ts';
import { prefer } from './leaders.ts';
import { type Load, type PartitionPlacement, type Placement, unevenPairs } from './placement.ts';

/**
 * Allowed imbalance: a fraction of the average load or a small absolute amount, whichever is larger. The fraction is
 * higher for traffic, which fluctuates.
 */
const TOLERANCES = {
  bytes: { part: 0.1, negligible: 1024 * 1024 },
  traffic: { part: 0.2, negligible: 256 * 1024 },
} as const;
/** How many of a broker's partitions are tried as swap candidates, each against all partitions of the other broker. */
const TRIED_PARTITIONS = 20;

type Measure = keyof typeof TOLERANCES;

/** An exchange of replicas between two brokers. `returned` is null for a one-way move. */
interface Swap {
  readonly given: PartitionPlacement;
  readonly returned: PartitionPlacement | null;
}

/** Swaps a large replica for a small one. Returns false if no swap helps. */
export function evenBytesOnce(placement: Placement): boolean {
  const tolerance = toleranceOf(placement, 'bytes');
  const bytesOf = (placed: PartitionPlacement | null): number => amountOf(placed, 'bytes');
  const bySize = (a: PartitionPlacement | null, b: PartitionPlacement | null): number => bytesOf(a) - bytesOf(b);
  for (const [from, to] of unevenPairs(placement, ({ bytes }) => bytes, tolerance)) {
    const gap = from.bytes - to.bytes;
    const returns = returnsOf(placement, from, to).sort(bySize);
    let best: (Swap & { gain: number }) | undefined;
    let at = 0;
    for (const given of placement.movable(from, to).sort(bySize)) {
      // Find the replica whose size is closest to `idealBytes`. `idealBytes` only increases from one iteration to the
      // next, so a single pass over the candidates is enough.
      const idealBytes = bytesOf(given) - gap / 2;
      while (at + 1 < returns.length && bytesOf(returns[at + 1]!) <= idealBytes) at++;
      for (const returned of returns.slice(at, at + 2)) {
        const gain = gainOf(bytesOf(given), bytesOf(returned), gap, tolerance);
        if (gain > (best?.gain ?? 0)) best = { given, returned, gain };
      }
    }
    if (best === undefined) continue;
    swapReplicas(placement, best, from, to, 'bytes');
    return true;
  }
  return false;
}

/**
 * Swaps a high-traffic replica for a low-traffic one, unless that makes disk usage more uneven. Returns false if no
 * swap helps.
 */
export function evenTrafficOnce(placement: Placement): boolean {
  const tolerance = toleranceOf(placement, 'traffic');
  const bytesTolerance = toleranceOf(placement, 'bytes');
  /** Total imbalance above the tolerance, summed over broker pairs, after moving `bytes` from `from` to `to`. */
  const excess = (from: Load, to: Load, bytes: number): number => {
    const over = (gap: number): number => Math.max(0, Math.abs(gap) - bytesTolerance);
    let sum = over(from.bytes - to.bytes - 2 * bytes);
    for (const other of placement.loads.values()) {
      if (other !== from && other !== to) {
        sum += over(from.bytes - bytes - other.bytes) + over(to.bytes + bytes - other.bytes);
      }
    }
    return sum;
  };
  for (const [from, to] of unevenPairs(placement, ({ traffic }) => traffic, tolerance)) {
    const before = excess(from, to, 0);
    const best = bestForTraffic(placement.movable(from, to), returnsOf(placement, from, to), {
      gap: from.traffic - to.traffic,
      tolerance,
      isAllowed: ({ given, returned }) => excess(from, to, given.before.bytes - amountOf(returned, 'bytes')) <= before,
    });
    if (best === undefined) continue;
    swapReplicas(placement, best, from, to, 'traffic');
    return true;
  }
  return false;
}

/**
 * Swaps the leaders of a high-traffic partition and a low-traffic partition, which requires no data to be copied.
 * Returns false if no swap helps.
 */
export function evenLeaderTrafficOnce(placement: Placement): boolean {
  const led = ({ id, partitions }: Load): PartitionPlacement[] =>
    [...partitions].filter(({ replicas }) => replicas[0] === id);
  const sums = new Map<Load, number>();
  for (const load of placement.loads.values()) {
    sums.set(
      load,
      led(load).reduce((sum, { before }) => sum + before.traffic, 0),
    );
  }
  const trafficOf = (load: Load): number => sums.get(load)!;
  const tolerance = toleranceOf(placement, 'traffic', trafficOf);
  const shared = (from: Load, to: Load): PartitionPlacement[] =>
    led(from).filter((each) => each.isHealthy && to.partitions.has(each));
  for (const [from, to] of unevenPairs(placement, trafficOf, tolerance)) {
    const gap = trafficOf(from) - trafficOf(to);
    const best = bestForTraffic(shared(from, to), shared(to, from), { gap, tolerance, isAllowed: () => true });
    if (best === undefined) continue;
    prefer(best.given, to.id);
    prefer(best.returned!, from.id);
    for (const placed of [best.given, best.returned!]) placed.reason ??= 'traffic';
    return true;
  }
  return false;
}

function bestForTraffic(
  givens: PartitionPlacement[],
  returns: readonly (PartitionPlacement | null)[],
  { gap, tolerance, isAllowed }: { gap: number; tolerance: number; isAllowed: (swap: Swap) => boolean },
): Swap | undefined {
  const miss = ({ before }: PartitionPlacement): number => Math.abs(before.traffic - gap / 2);
  // Break ties by partition name, so that the order is deterministic and planning again on the resulting layout tries
  // the same partitions.
  const busy = givens
    .filter(({ before }) => before.traffic > 0)
    .sort((a, b) => miss(a) - miss(b) || comparePartitions(a.before, b.before));
  let best: (Swap & { gain: number }) | undefined;
  for (const given of busy.slice(0, TRIED_PARTITIONS)) {
    for (const returned of returns) {
      const gain = gainOf(given.before.traffic, amountOf(returned, 'traffic'), gap, tolerance);
      if (gain > (best?.gain ?? 0) && isAllowed({ given, returned })) best = { given, returned, gain };
    }
  }
  return best;
}

/**
 * Returns how much closer a swap brings two brokers to their mean load, or 0 if the gain is negligible. To count, the
 * gain must exceed either a tenth of the tolerance or half of the amount moved. The second condition allows many small
 * swaps whose gains add up.
 */
function gainOf(given: number, returned: number, gap: number, tolerance: number): number {
  const gain = Math.min(given - returned, gap - (given - returned));
  const minGain = Math.max(tolerance / 1000, Math.min(tolerance / 10, (given + returned) / 2));
  return gain > minGain ? gain : 0;
}

function toleranceOf({ loads }: Placement, measure: Measure, of = (load: Load): number => load[measure]): number {
  const { part, negligible } = TOLERANCES[measure];
  const total = [...loads.values()].reduce((sum, load) => sum + of(load), 0);
  return Math.max(negligible, Math.round((part * total) / loads.size));
}

function amountOf(placed: PartitionPlacement | null, measure: Measure): number {
  return placed?.before[measure] ?? 0;
}

/**
 * Returns the partitions that broker `to` could give to broker `from` in a swap. If `from` has more replicas, the list
 * also includes null, which stands for a one-way move.
 */
function returnsOf(placement: Placement, from: Load, to: Load): (PartitionPlacement | null)[] {
  return [...(from.partitions.size > to.partitions.size ? [null] : []), ...placement.movable(to, from)];
}

function swapReplicas(placement: Placement, { given, returned }: Swap, from: Load, to: Load, reason: Measure): void {
  placement.move(given, from.id, to.id, reason);
  if (returned !== null) placement.move(returned, to.id, from.id, reason);
}
