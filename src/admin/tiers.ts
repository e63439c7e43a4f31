/**
 * Reports local and remote storage usage and upload failures for tiered topics. With Apache Kafka brokers, only the
 * offsets are available.
 */

import { EARLIEST_LOCAL_TIMESTAMP, LATEST_TIERED_TIMESTAMP } from '../../protocol/constants.ts';
import type { Finding, TierFailure } from '../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { listOffsetsOnce } from '../client/consume/offsets.ts';
import { leadersBytes, sumOf } from '../client/resources/log-dirs.ts';
import { fromBrokers, readReport } from '../client/samsa/reports.ts';
import { count } from '../common/text/wording.ts';

const TIMEOUT_MS = 2000;
/**
 * A remote storage failure is first reported as a warning. Once it has lasted this long, it is reported as a problem.
 */
const PROBLEM_AFTER_MS = 60_000;

/** A topic's local and remote storage usage. Unknown values are null. */
export interface TopicTiers {
  /** The total on-disk size of the leader replicas. */
  readonly localBytes: number | null;
  readonly remoteBytes: number | null;
  /** Why uploads, reads or deletions are failing. Null if there is no failure. */
  readonly failure: string | null;
  readonly partitions: readonly {
    readonly partition: number;
    /** The leader's local log start offset. */
    readonly localStart: number | null;
    /** The offset after the last record in remote storage. Null if nothing has been uploaded. */
    readonly remoteEnd: number | null;
  }[];
}

/** Describes a topic's storage tiers, or returns undefined if it is not tiered. `configs` must include the defaults. */
export async function topicTiers(
  cluster: Cluster,
  { name, partitions }: TopicMetadata,
  configs: readonly { readonly name: string; readonly value: string | null }[],
): Promise<TopicTiers | undefined> {
  if (!configs.some((each) => each.name === 'remote.storage.enable' && each.value === 'true')) return undefined;
  const topic = name ?? '';
  const places = partitions.map(({ partitionIndex: partition }) => ({ topic, partition }));
  const [{ found: localStarts }, { found: lastRemotes }, sizes, reports] = await Promise.all([
    listOffsetsOnce(cluster, places, EARLIEST_LOCAL_TIMESTAMP),
    listOffsetsOnce(cluster, places, LATEST_TIERED_TIMESTAMP),
    leadersBytes(cluster, places),
    tierReports(cluster, new Set(partitions.map(({ leaderId }) => leaderId))),
  ]);
  const failures = reports.flatMap(({ report }) => report?.failure ?? []);
  return {
    localBytes: sumOf(places.map((place) => sizes.get(partitionName(place)))),
    remoteBytes: sumOf(reports.map(({ report }) => new Map(report?.remoteBytes).get(topic))),
    failure: failures.find(({ topics }) => topics.includes(topic))?.reason ?? null,
    partitions: places.map((place) => {
      const lastRemote = lastRemotes.get(partitionName(place)) ?? -1;
      const localStart = localStarts.get(partitionName(place)) ?? null;
      return { partition: place.partition, localStart, remoteEnd: lastRemote < 0 ? null : lastRemote + 1 };
    }),
  };
}

/** Returns one finding for each broker that is failing to access remote storage. */
export async function tierFindings(cluster: Cluster, brokers: Iterable<number>): Promise<Finding[]> {
  const reports = await tierReports(cluster, brokers);
  return reports.flatMap(({ id, report }) => (report?.failure ? [findingOf(id, report.failure)] : []));
}

function findingOf(broker: number, { partitions, topics, sinceMs, waitingBytes, reason }: TierFailure): Finding {
  const effect =
    waitingBytes === 0
      ? `${count(partitions, 'partition')} cannot use remote storage`
      : `${Math.ceil(waitingBytes / 1e6)} MB of ${count(partitions, 'partition')} are waiting for upload and remain on local disk`;
  return {
    status: sinceMs < PROBLEM_AFTER_MS ? 'warning' : 'problem',
    text: `remote storage has been failing on broker ${broker} for ${count(Math.ceil(sinceMs / 1000), 'second')}: ${effect}`,
    advice: `Last error: ${reason}. The broker retries automatically.`,
    topics,
  };
}

/** Fetches each broker's tiered storage report, which is null for Apache Kafka and for brokers that do not respond. */
export function tierReports(cluster: Cluster, brokers: Iterable<number>) {
  return fromBrokers(cluster, { timeoutMs: TIMEOUT_MS, brokers }, async (id) =>
    id < 0 ? null : readReport(cluster, id, 'tier'),
  );
}
