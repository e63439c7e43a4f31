/** Asks a cluster for what the balancer needs to know, and runs the balancer. */

import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { errorOf, throwIfFailed } from '../client/errors.ts';
import { describeLogDirs, type LogDir } from '../client/log-dirs.ts';
import { sleep } from '../common/async/sleep.ts';
import type { Layout, Plan, Search } from './balancer/layout.ts';
import { excludedBrokers } from './excluded-brokers.ts';
import { describeBrokers, sizesIn } from './health/cluster-health.ts';
import { listReassignments } from './replicas.ts';

/** Moves leave a tenth of each disk free, and at most this. */
const MAX_RESERVED_BYTES = 10 * 2 ** 30;
/** A search keeps the event loop for so long, and for one more step. */
const SLICE_MS = 2;

/**
 * Has the topics that the user may describe. A partition's size is that of its largest replica. Its traffic is 0.
 * @param leavingIds the brokers that are to lose their replicas
 */
export function readLayout(cluster: Cluster, ...leavingIds: number[]): Promise<Layout> {
  return cluster.retrying(async () => {
    const { brokers } = await describeBrokers(await cluster.any());
    const excluded = await excludedBrokers(cluster);
    const ongoing = await listReassignments(cluster);
    const { topics } = await cluster.metadata(null);
    const live = brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId]));
    const logDirs = await Promise.all(live.map(async (id) => describeLogDirs(await cluster.broker(id))));
    const sizes = logDirs.map(sizesIn);
    const targets = new Map(ongoing.map((each) => [partitionName(each), each.target]));
    const partitions = topics.flatMap((described) => {
      const topic = described.name ?? '';
      throwIfFailed(described, `topic ${topic}`);
      return described.partitions.map(
        ({ partitionIndex: partition, replicaNodes, isrNodes: isr, leaderId: leader }) => {
          const name = partitionName({ topic, partition });
          const bytes = Math.max(0, ...sizes.map((each) => each.get(name) ?? 0));
          const replicas = targets.get(name) ?? replicaNodes;
          return { topic, partition, replicas, isr, leader, bytes, traffic: 0, isMoving: targets.has(name) };
        },
      );
    });
    partitions.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
    // A broker that was unregistered too early still has replicas.
    const ids = new Set([
      ...brokers.map(({ brokerId }) => brokerId),
      ...partitions.flatMap(({ replicas }) => replicas),
    ]);
    return {
      partitions,
      brokers: [...ids]
        .sort((a, b) => a - b)
        .map((id) => {
          const registered = brokers.find(({ brokerId }) => brokerId === id);
          const open = logDirs[live.indexOf(id)]?.filter((dir) => !dir.isCordoned && errorOf(dir) === null);
          return {
            id,
            rack: registered?.rack ?? null,
            state: leavingIds.includes(id) ? 'leaving' : live.includes(id) ? 'up' : 'down',
            isClosed: registered === undefined || excluded.includes(id) || open?.length === 0,
            ...(open !== undefined && open.length > 0 && roomIn(open)),
          };
        }),
    };
  });
}

/**
 * As `readLayout`, with traffic: how much each partition grows within `sampleMs`. No API of Kafka tells more. Rejects when the
 * signal is aborted.
 */
export async function sampleLayout(cluster: Cluster, sampleMs: number, signal: AbortSignal): Promise<Layout> {
  const { clock } = cluster.ports;
  const first = await readLayout(cluster);
  if (sampleMs === 0) return first;
  const startMs = clock.monotonic();
  await sleep(cluster.ports.clock, sampleMs, signal);
  const { brokers, partitions } = await readLayout(cluster);
  const seconds = (clock.monotonic() - startMs) / 1000;
  const earlier = new Map(first.partitions.map((each) => [partitionName(each), each.bytes]));
  return {
    brokers,
    partitions: partitions.map((each) => {
      // Retention and compaction shrink a log.
      const growth = Math.max(0, each.bytes - (earlier.get(partitionName(each)) ?? each.bytes));
      return { ...each, traffic: Math.round(growth / seconds) };
    }),
  };
}

/** Runs a search to its end. It pauses now and then, because a broker that plans also has clients. */
export async function planned({ ports: { clock } }: Cluster, search: Search): Promise<Plan> {
  for (let endMs = clock.monotonic() + SLICE_MS; ; ) {
    const step = search.next();
    if (step.done === true) return step.value;
    if (clock.monotonic() < endMs) continue;
    await new Promise<void>((resolve) => clock.nextTurn(resolve));
    endMs = clock.monotonic() + SLICE_MS;
  }
}

/** A broker chooses the directory of a new replica itself, so each directory counts as the fullest. Old brokers tell nothing. */
function roomIn(dirs: readonly LogDir[]): { readonly roomBytes?: number } {
  if (dirs.some(({ usableBytes }) => usableBytes < 0)) return {};
  const rooms = dirs.map(({ usableBytes, totalBytes }) => usableBytes - Math.min(totalBytes / 10, MAX_RESERVED_BYTES));
  return { roomBytes: Math.max(0, Math.floor(Math.min(...rooms))) * dirs.length };
}
