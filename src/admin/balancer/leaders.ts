/** Balances preferred leaders by reordering replicas, which copies no data. */
import type { Search } from './layout.ts';
import type { PartitionPlacement, Placement } from './placement.ts';

interface Handover {
  readonly placed: PartitionPlacement;
  readonly from: number;
  readonly to: number;
}

/** @param changeable the partitions whose leader may change; the rest only contribute to the leader counts */
export function* evenLeaders(
  { loads, partitions }: Placement,
  changeable: readonly PartitionPlacement[],
): Search<void> {
  const leads = new Map([...loads.keys()].map((id) => [id, 0]));
  const add = (id: number, count: number): void => {
    if (leads.has(id)) leads.set(id, leads.get(id)! + count);
  };
  for (const { replicas } of partitions) add(replicas[0]!, 1);
  const led = new Map([...loads.keys()].map((id) => [id, new Set<PartitionPlacement>()]));
  for (const placed of changeable) if (placed.isHealthy) led.get(placed.replicas[0]!)?.add(placed);
  for (let chain = nextChain(leads, led); chain.length > 0; chain = nextChain(leads, led)) {
    for (const { placed, from, to } of chain) {
      prefer(placed, to);
      led.get(from)!.delete(placed);
      led.get(to)!.add(placed);
      add(from, -1);
      add(to, 1);
    }
    yield;
  }
}

/** Makes one of a partition's replicas its preferred leader. */
export function prefer(placed: PartitionPlacement, leader: number): void {
  placed.replicas = [leader, ...placed.replicas.filter((id) => id !== leader)];
}

/**
 * Finds a chain of leadership transfers whose net effect is that one broker leads one partition fewer and another
 * broker leads one more. The receiving broker must currently lead at least two fewer partitions than the first. The two
 * brokers may have no partition in common, so this is a breadth-first search through intermediate brokers. Returns an
 * empty list if no such chain exists.
 */
function nextChain(
  leads: ReadonlyMap<number, number>,
  led: ReadonlyMap<number, ReadonlySet<PartitionPlacement>>,
): Handover[] {
  const fewest = Math.min(...leads.values());
  for (const [start, count] of [...leads].sort((a, b) => b[1] - a[1])) {
    if (count - fewest < 2) break;
    const chains = new Map<number, Handover[]>([[start, []]]);
    for (const [from, chain] of chains) {
      for (const placed of led.get(from)!) {
        for (const to of placed.replicas) {
          if (leads.has(to) && !chains.has(to)) chains.set(to, [...chain, { placed, from, to }]);
        }
      }
      if (chains.size === leads.size) break;
    }
    const [end] = [...chains.keys()].sort((a, b) => leads.get(a)! - leads.get(b)!);
    if (count - leads.get(end!)! >= 2) return chains.get(end!)!;
  }
  return [];
}
