/**
 * The balancer is a pure function that computes replica moves from a cluster layout. In priority order, its goals are
 * to drain leaving brokers, to spread replicas across racks, and to equalize replica counts, bytes, traffic, leader
 * counts and leader traffic. A later goal never undoes an earlier one, and each goal runs until it makes no more
 * progress, so a balanced layout yields an empty plan (ADR 0057).
 */
import type { Layout, Move, Plan, Search } from './layout.ts';
import { evenLeaders } from './leaders.ts';
import { fits, type Load, type PartitionPlacement, Placement, unevenPairs } from './placement.ts';
import { evenBytesOnce, evenLeaderTrafficOnce, evenTrafficOnce } from './swaps.ts';

/** Plans the moves that drain leaving brokers and balance the rest. */
export function* planBalance(layout: Layout): Search {
  const placement = new Placement(layout);
  const stuck = yield* emptyLeaving(placement);
  yield* spreadOverRacks(placement);
  while (evenReplicasOnce(placement) || evenBytesOnce(placement) || evenTrafficOnce(placement)) yield;
  do {
    yield* evenLeaders(placement, placement.partitions);
    yield;
  } while (evenLeaderTrafficOnce(placement));
  return { moves: movesOf(placement.partitions), stuck };
}

/** Plans only the moves that drain leaving brokers. Partitions with the smallest ISR come first. */
export function* planRemoval(layout: Layout): Search {
  const placement = new Placement(layout);
  const stuck = yield* emptyLeaving(placement);
  const moved = placement.partitions.filter(({ reason }) => reason !== undefined);
  yield* evenLeaders(placement, moved);
  return { moves: movesOf(moved.sort((a, b) => a.before.isr.length - b.before.isr.length)), stuck };
}

function movesOf(partitions: readonly PartitionPlacement[]): Move[] {
  return partitions.flatMap(({ before, replicas: to, isHealthy, reason = 'leaders' }) => {
    const { topic, partition, replicas: from, leader } = before;
    const added = to.filter((id) => !from.includes(id)).length;
    const needsElection = isHealthy && to[0] !== leader;
    const isCopy = added > 0;
    if (!isCopy && to[0] === from[0] && !needsElection) return [];
    return [
      {
        topic,
        partition,
        from,
        to,
        bytes: added * before.bytes,
        reason: isCopy || reason === 'traffic' ? reason : 'leaders',
      },
    ];
  });
}

/**
 * Drains the leaving brokers. For each partition, it moves as many replicas off those brokers as it can, unless the
 * controller would reject the resulting assignment.
 */
function* emptyLeaving(placement: Placement): Search<Plan['stuck']> {
  const stuck: Plan['stuck'][number][] = [];
  // Place the largest partitions first, so that the small ones can then even out the remaining differences between
  // brokers.
  for (const placed of [...placement.partitions].sort((a, b) => b.before.bytes - a.before.bytes)) {
    const { topic, partition, replicas, leader, isMoving } = placed.before;
    if (!replicas.some((id) => placement.isLeaving(id))) continue;
    const closed = replicas.filter((id) => placement.isClosed(id));
    const given = [...new Set([...closed, ...replicas.filter((id) => placement.isLeaving(id))])];
    const targets = isMoving || leader < 0 ? 0 : targetsOf(placement, placed).length;
    if (targets < given.length) {
      const others = [...placement.loads.keys()].filter((id) => !replicas.includes(id));
      const lack = others.length < given.length ? 'too few brokers' : 'no room';
      stuck.push({ topic, partition, why: isMoving ? 'moving' : leader < 0 ? 'no leader' : lack });
      placed.isHealthy = false;
      if (targets < closed.length) continue;
    }
    for (const from of given.slice(0, targets)) {
      const gain = ({ id }: Load): number => placement.rackGain(placed, from, id);
      const [to] = targetsOf(placement, placed).sort((a, b) => gain(b) - gain(a));
      placement.move(placed, from, to!.id, 'leaving');
    }
    yield;
  }
  return stuck;
}

function* spreadOverRacks(placement: Placement): Search<void> {
  for (const placed of placement.partitions) {
    if (!placed.isHealthy) continue;
    // Move followers first to avoid a leader change.
    for (const from of [...placed.replicas].reverse()) {
      const isAlone = placement.rackGain(placed, from, -1) === 0;
      if (isAlone) continue;
      const to = targetsOf(placement, placed).find(({ id }) => placement.rackGain(placed, from, id) > 0);
      if (to !== undefined) placement.move(placed, from, to.id, 'racks');
      yield;
    }
  }
}

/** The brokers that could host a new replica of the partition, least loaded first. */
function targetsOf({ loads }: Placement, placed: PartitionPlacement): Load[] {
  return [...loads.values()]
    .filter((load) => !load.partitions.has(placed) && fits(placed, load))
    .sort((a, b) => a.partitions.size - b.partitions.size || a.bytes - b.bytes);
}

/**
 * Moves one replica, preferring one whose topic is underrepresented on the target and whose size evens out disk usage.
 */
function evenReplicasOnce(placement: Placement): boolean {
  for (const [from, to] of unevenPairs(placement, ({ partitions }) => partitions.size, 1)) {
    const idealBytes = (from.bytes - to.bytes) / (from.partitions.size - to.partitions.size);
    let best: { placed: PartitionPlacement; surplus: number; miss: number } | undefined;
    for (const placed of placement.movable(from, to)) {
      const { topic, bytes } = placed.before;
      const surplus = from.replicasByTopic.get(topic)! - (to.replicasByTopic.get(topic) ?? 0);
      const miss = Math.abs(bytes - idealBytes);
      if (best === undefined || (surplus - best.surplus || best.miss - miss) > 0) best = { placed, surplus, miss };
    }
    if (best === undefined) continue;
    placement.move(best.placed, from.id, to.id, 'replicas');
    return true;
  }
  return false;
}
