/**
 * Counts the source cluster's pending delayed messages and warns about them. A delayed message is not written to its
 * topic until it is due, so a mirror cannot copy it before then (ADR 0103).
 */
import { listOffsetsRequest } from '../../../protocol/schema/02-list-offsets.ts';
import type { Cluster } from '../../client/cluster.ts';
import { scheduledCount } from '../../client/scheduling.ts';
import { count } from '../health/finding.ts';

/**
 * The first ListOffsets version for which brokers reject an unknown special timestamp. Before Kafka 3.9, they treat it
 * as an ordinary timestamp and return an offset.
 */
const FIRST_STRICT_LIST_OFFSETS_VERSION = 9;

/**
 * Counts the pending delayed messages for these topics. Unlike `scheduledCount`, it is safe to call on a cluster that
 * runs any release of Apache Kafka.
 */
export async function delayedMessageCount(source: Cluster, topics: readonly string[]): Promise<number> {
  const version = (await source.any()).versionOf(listOffsetsRequest) ?? 0;
  return version < FIRST_STRICT_LIST_OFFSETS_VERSION ? 0 : scheduledCount(source, topics);
}

/** Returns a warning if the source cluster has, or might have, undelivered delayed messages for these topics. */
export async function delayedMessageWarnings(source: Cluster, topics: readonly string[]): Promise<string[]> {
  try {
    const waiting = await delayedMessageCount(source, topics);
    if (waiting === 0) return [];
    return [
      `the source has ${count(waiting, 'delayed message')} waiting; a delayed message is copied only if it is delivered before the promotion`,
    ];
  } catch (failure) {
    return [`the source may have delayed messages, which are copied only once they are delivered: ${failure}`];
  }
}
