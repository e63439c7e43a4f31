/** Collects the balancer's input from a cluster, and runs the balancer. */

import { comparePartitions, partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { errorOf, throwIfFailed } from '../client/errors.ts';
import { describeLogDirs, type LogDir, sizesIn } from '../client/resources/log-dirs.ts';
import { nextIteration, sleep } from '../common/async/sleep.ts';
import type { Layout, Plan, Search } from './balancer/layout.ts';
import { excludedBrokers } from './excluded-brokers.ts';
import { describeBrokers } from './health/cluster-health.ts';
import { listReassignments } from './replicas.ts';

/** The balancer leaves 10% of each disk free when it places replicas, but never reserves more than this many bytes. */
const MAX_RESERVED_BYTES = 10 * 2 ** 30;
/**
 * How long the balancer may run before it yields to the event loop. It can overrun this time by at most one planning
 * step.
 */
const SLICE_MS = 2;

/**
 * Reads the layout of the topics that the user may describe. A partition's size is that of its largest replica, and its
 * traffic is reported as 0.
 * @param leavingIds the brokers to drain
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
    partitions.sort(comparePartitions);

    // Include brokers that were unregistered while they still had replicas.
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
            ...(open !== undefined && open.length > 0 && availableSpaceIn(open)),
          };
        }),
    };
  });
}

/**
 * Like `readLayout`, but estimates traffic from each partition's growth over `sampleMs`, since no Kafka API reports it.
 * Rejects when the signal is aborted.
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
      // Clamp the growth at zero, because retention and compaction can shrink a log.
      const growth = Math.max(0, each.bytes - (earlier.get(partitionName(each)) ?? each.bytes));
      return { ...each, traffic: Math.round(growth / seconds) };
    }),
  };
}

/** Runs a search to completion, yielding to the event loop periodically because it may run inside a broker. */
export async function planned({ ports: { clock } }: Cluster, search: Search): Promise<Plan> {
  for (let endMs = clock.monotonic() + SLICE_MS; ;) {
    const step = search.next();
    if (step.done === true) return step.value;
    if (clock.monotonic() < endMs) continue;
    await nextIteration(clock);
    endMs = clock.monotonic() + SLICE_MS;
  }
}

/**
 * Estimates a broker's free space, assuming that every log directory is as full as the fullest one, since the broker
 * chooses where a new replica goes. Old brokers do not report free space.
 */
function availableSpaceIn(dirs: readonly LogDir[]): { readonly availableBytes?: number } {
  if (dirs.some(({ usableBytes }) => usableBytes < 0)) return {};
  const available = dirs.map(
    ({ usableBytes, totalBytes }) => usableBytes - Math.min(totalBytes / 10, MAX_RESERVED_BYTES),
  );
  return { availableBytes: Math.max(0, Math.floor(Math.min(...available))) * dirs.length };
}
