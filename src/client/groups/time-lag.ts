/** Consumer lag in time: the age of the oldest message that a group has not consumed. */
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import type { Cluster } from '../cluster.ts';
import type { Position } from '../consume/fetch.ts';
import { readAt } from '../share/dead-letter-log.ts';
import { fromRetry } from '../share/retry-topic.ts';
import type { Lag } from './groups.ts';

/**
 * The maximum number of partitions for which the time lag is measured. Each partition needs its own fetch, because only
 * the first partition in a fetch is guaranteed to return a batch.
 */
const MAX_PARTITIONS = 100;
/**
 * The maximum number of fetches per partition. More than one may be needed to skip past deleted records and transaction
 * markers.
 */
const MAX_READS = 4;

/**
 * Returns the time lag of each partition in milliseconds, in the same order as `lags`. The partitions with the highest
 * offset lag are measured first. An entry is null if the user may not read the topic, if the message has no timestamp,
 * or if `MAX_PARTITIONS`, `MAX_READS` or the timeout was reached.
 */
export async function timeLags(cluster: Cluster, lags: readonly Lag[], timeoutMs: number): Promise<(number | null)[]> {
  const { clock } = cluster.ports;
  const late = new AbortController();
  const timer = clock.after(timeoutMs, () => late.abort(new Error('timed out')));
  const behind = lags.filter(({ lag }) => (lag ?? 0) > 0).sort((a, b) => b.lag! - a.lag!);
  const ages = new Map<Lag, number | null>();
  for (const each of behind.slice(0, MAX_PARTITIONS)) {
    const { topic, partition, offset, end, lag } = each;
    if (late.signal.aborted) break;
    if (end === null) continue;
    const age = ageAt(cluster, { topic, partition, offset: offset ?? end - lag! }, end);
    ages.set(each, await unlessAborted(age, late.signal).catch(() => null));
  }
  timer.cancel();
  return lags.map((each) => (each.lag !== null && each.lag <= 0 ? 0 : (ages.get(each) ?? null)));
}

async function ageAt(cluster: Cluster, position: Position, end: number): Promise<number | null> {
  let { offset } = position;
  for (let reads = 0; reads < MAX_READS && offset < end; reads++) {
    const { messages, nextOffset } = await readAt(cluster, { ...position, offset }, { maxMessages: 1, maxBytes: 4096 });
    // A job in a retry topic is as old as its original.
    const timestamp = messages[0] && fromRetry(messages[0]).message.timestamp;
    if (timestamp !== undefined) return timestamp < 0 ? null : Math.max(0, cluster.ports.clock.now() - timestamp);
    offset = nextOffset;
  }
  return offset < end ? null : 0;
}
