import type { BrokerLayout, Layout, PartitionLayout, Reason } from './layout.ts';

export interface PartitionPlacement {
  readonly before: PartitionLayout;
  /**
   * Whether balancing may move the partition: it has a leader, all remaining replicas are in sync, and it was not
   * reassigned recently.
   */
  isHealthy: boolean;
  replicas: number[];
  reason?: Reason;
}

/** The load of a broker that is up and accepts new replicas. */
export interface Load {
  readonly id: number;
  readonly partitions: Set<PartitionPlacement>;
  readonly replicasByTopic: Map<string, number>;
  bytes: number;
  traffic: number;
  /**
   * The available disk space. Replicas that are moving off this broker still count as used space, because they may not
   * leave until after the new replicas have arrived.
   */
  availableBytes: number;
}

/** The balancer's working copy of a layout, with the load of each broker. */
export class Placement {
  readonly partitions: readonly PartitionPlacement[];
  /** The load of each broker that is up and accepts new replicas, keyed by broker ID. */
  readonly loads = new Map<number, Load>();
  readonly #brokers: ReadonlyMap<number, BrokerLayout>;

  constructor({ brokers, partitions }: Layout) {
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]));
    for (const { id, state, isClosed, availableBytes = Infinity } of [...brokers].sort((a, b) => a.id - b.id)) {
      if (state !== 'up' || isClosed === true) continue;
      this.loads.set(id, {
        id,
        partitions: new Set(),
        replicasByTopic: new Map(),
        bytes: 0,
        traffic: 0,
        availableBytes,
      });
    }
    this.partitions = partitions.map((before) => {
      const { replicas, isr, leader, isMoving, isResting = false } = before;
      const isInSync = replicas.every((id) => this.isLeaving(id) || (this.loads.has(id) && isr.includes(id)));
      return { before, replicas: [...replicas], isHealthy: isInSync && leader >= 0 && !isMoving && !isResting };
    });
    for (const placed of this.partitions) for (const id of placed.replicas) this.#count(placed, id, 1);
  }

  isLeaving(id: number): boolean {
    return this.#brokers.get(id)?.state === 'leaving';
  }

  isClosed(id: number): boolean {
    return this.#brokers.get(id)?.isClosed === true;
  }

  /** Change in the number of racks a partition spans if its replica moves from `from` to `to`: −1, 0 or 1. */
  rackGain({ replicas }: PartitionPlacement, from: number, to: number): number {
    const isShared = (id: number): boolean => {
      const rack = this.#brokers.get(id)?.rack ?? null;
      return rack !== null && replicas.some((other) => other !== from && this.#brokers.get(other)?.rack === rack);
    };
    return Number(isShared(from)) - Number(isShared(to));
  }

  /**
   * Returns the partitions whose replica can move from broker `from` to broker `to` without reducing the number of
   * racks that the partition spans.
   */
  movable(from: Load, to: Load): PartitionPlacement[] {
    return [...from.partitions].filter(
      (placed) =>
        placed.isHealthy &&
        !to.partitions.has(placed) &&
        fits(placed, to) &&
        this.rackGain(placed, from.id, to.id) >= 0,
    );
  }

  move(placed: PartitionPlacement, from: number, to: number, reason: Reason): void {
    placed.replicas[placed.replicas.indexOf(from)] = to;
    placed.reason ??= reason;
    this.#count(placed, from, -1);
    this.#count(placed, to, 1);
  }

  #count(placed: PartitionPlacement, id: number, sign: 1 | -1): void {
    const load = this.loads.get(id);
    if (load === undefined) return;
    const { topic, bytes, traffic, replicas } = placed.before;
    if (sign > 0) load.partitions.add(placed);
    else load.partitions.delete(placed);
    load.replicasByTopic.set(topic, (load.replicasByTopic.get(topic) ?? 0) + sign);
    load.bytes += sign * bytes;
    load.traffic += sign * traffic;
    if (!replicas.includes(id)) load.availableBytes -= sign * bytes;
  }
}

/** Whether a broker has enough disk space for a replica. */
export function fits({ before }: PartitionPlacement, { id, availableBytes }: Load): boolean {
  return before.bytes < availableBytes || before.replicas.includes(id);
}

/** Broker pairs whose loads differ by more than `tolerance`, as [higher, lower], sorted by descending difference. */
export function unevenPairs({ loads }: Placement, measure: (load: Load) => number, tolerance: number): [Load, Load][] {
  const all = [...loads.values()];
  const gap = ([from, to]: [Load, Load]): number => measure(from) - measure(to);
  return all
    .flatMap((from) => all.map((to): [Load, Load] => [from, to]))
    .filter((pair) => gap(pair) > tolerance)
    .sort((a, b) => gap(b) - gap(a));
}
