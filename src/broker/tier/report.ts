/** The state of a broker's tiered partitions for `samsa doctor`, `samsa topic describe` and the console. */
import { MAX_FAILING_TOPICS, type TierFailure, type TierReport } from '../../../protocol/broker-reports.ts';
import type { TieredPartition } from './partitions/tiered-partition.ts';
import { StoreError } from './stores/store.ts';

/** Together with the topic limit, these keep a report below the 32 KB string limit of the Kafka protocol. */
const MAX_SIZES_CHARS = 20_000;
const MAX_REASON_CHARS = 1000;

/**
 * @param lasting the partitions with persistent failures. Brief failures are reported only if they come from the store,
 * because the others occur with every election.
 * @param nowMs the current monotonic time
 */
export function tierReport(
  all: Iterable<TieredPartition>,
  lasting: readonly TieredPartition[],
  nowMs: number,
): TierReport {
  const sizes = new Map<string, number>();
  const failing = new Set(lasting);
  for (const each of all) {
    const { id, partition } = each.remote;
    if (partition.isLeader) sizes.set(id.topic, (sizes.get(id.topic) ?? 0) + each.status().remoteBytes);
    if (each.failure?.error instanceof StoreError || each.remote.failure !== undefined) failing.add(each);
  }
  let chars = 0;
  const remoteBytes = [...sizes]
    .sort(([, a], [, b]) => b - a)
    .filter((entry) => {
      chars += JSON.stringify(entry).length + 1;
      return chars <= MAX_SIZES_CHARS;
    });
  return { remoteBytes, failure: failureOf([...failing], nowMs) };
}

function failureOf(failing: readonly TieredPartition[], nowMs: number): TierFailure | null {
  const [oldest] = failing
    .flatMap(({ failure, remote }) => failure ?? remote.failure ?? [])
    .sort((a, b) => a.sinceMs - b.sinceMs);
  if (oldest === undefined) return null;
  const { error, sinceMs } = oldest;
  return {
    partitions: failing.length,
    topics: [...new Set(failing.map(({ remote }) => remote.id.topic))].slice(0, MAX_FAILING_TOPICS),
    sinceMs: Math.round(nowMs - sinceMs),
    reason: (error instanceof Error ? error.message : String(error)).slice(0, MAX_REASON_CHARS),
    waitingBytes: failing.reduce((sum, each) => sum + each.status().copyLagBytes, 0),
  };
}
