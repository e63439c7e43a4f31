/** Computes each broker's load before and after a set of replica moves. */
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Layout, Move, PartitionLayout } from './layout.ts';

/** `traffic` is the total write rate of a broker's replicas, in bytes per second. */
export function sharesOf({ brokers, partitions }: Layout, moves: readonly Move[]) {
  const targets = new Map(moves.map(({ topic, partition, to }) => [partitionName({ topic, partition }), to]));
  const moved = partitions.map((each) => {
    const to = targets.get(partitionName(each));
    return to === undefined ? each : { ...each, replicas: to, leader: to[0]! };
  });
  const share = (id: number, all: readonly PartitionLayout[]) => {
    const own = all.filter(({ replicas }) => replicas.includes(id));
    const leads = own.filter(({ leader }) => leader === id).length;
    return {
      replicas: own.length,
      leads,
      bytes: bytesOf(own),
      traffic: own.reduce((sum, each) => sum + each.traffic, 0),
    };
  };
  return brokers.map(({ id, rack, state, isClosed = false }) => ({
    broker: id,
    rack,
    state: state === 'up' && isClosed ? ('closed' as const) : state,
    before: share(id, partitions),
    after: share(id, moved),
  }));
}

export function bytesOf(all: readonly { readonly bytes: number }[]): number {
  return all.reduce((sum, { bytes }) => sum + bytes, 0);
}
