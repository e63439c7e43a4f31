import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Position } from '../../client/consume/fetch.ts';
import { peek } from '../../client/consume/peek.ts';
import { totalProgress } from '../../client/groups/outlook.ts';
import type { GroupProgress } from '../../client/groups/progress.ts';
import { inParallel } from '../../common/async/in-parallel.ts';

const PARALLEL_FETCHES = 16;
/** A broker returns at least one batch, however large it is. */
const FETCH_BYTES = 16 * 1024;
/** Limits the search among markers and aborted records. */
const MAX_FETCHES = 5;

type NextRecord = { readonly kind: 'found'; readonly timestamp: number } | { readonly kind: 'none' | 'unknown' };

/** Reads the age of a group's oldest unread records, for Apache Kafka, whose brokers do not report it. */
export class AgeMeter {
  /** The timestamps that the last refresh found, by position. A group that is stuck needs no further fetches. */
  #timestamps = new Map<string, NextRecord>();

  async withAges(cluster: Cluster, progress: GroupProgress): Promise<GroupProgress> {
    const found = new Map<string, NextRecord>();
    const partitions = [...progress.partitions];
    await inParallel([...partitions.entries()], PARALLEL_FETCHES, async ([at, each]) => {
      const { topic, partition, offset, end, lag } = each;
      if (lag === null || end === null) return;

      const position = { topic, partition, offset: offset ?? end - lag };
      const key = `${partitionName(position)} ${position.offset}`;
      const next: NextRecord =
        lag <= 0 ? { kind: 'none' } : (this.#timestamps.get(key) ?? (await nextRecord(cluster, position)));
      if (next.kind === 'unknown') return;

      if (next.kind === 'found') found.set(key, next);
      const ageMs = next.kind === 'found' ? Math.max(0, cluster.ports.clock.now() - next.timestamp) : 0;
      // Markers and aborted records are no lag, as on Samsa.
      partitions[at] = { ...each, ageMs, lag: next.kind === 'none' ? Math.min(lag, 0) : lag };
    });
    this.#timestamps = found;
    return { ...progress, ...totalProgress(partitions), partitions };
  }
}

async function nextRecord(cluster: Cluster, position: Position): Promise<NextRecord> {
  let { offset } = position;
  for (let fetches = 0; fetches < MAX_FETCHES; fetches++) {
    const fetched = await peek(cluster, { ...position, offset }, { maxMessages: 1, maxBytes: FETCH_BYTES });
    if (fetched === undefined) break;

    const [record] = fetched.messages;
    if (record !== undefined) {
      return record.timestamp < 0 ? { kind: 'unknown' } : { kind: 'found', timestamp: record.timestamp };
    }
    if (fetched.nextOffset >= fetched.highWatermark) return { kind: 'none' };
    // An open transaction hides the records that follow.
    if (fetched.nextOffset === offset) break;
    offset = fetched.nextOffset;
  }
  return { kind: 'unknown' };
}
