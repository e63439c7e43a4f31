/** What is where in tiered topics, and whether their uploads fail. Apache Kafka tells the offsets, and Samsa also the rest. */

import type { TierFailure } from '../../protocol/broker-reports.ts';
import { EARLIEST_LOCAL_TIMESTAMP, LATEST_TIERED_TIMESTAMP } from '../../protocol/constants.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { leadersBytes, sumOf } from '../client/log-dirs.ts';
import { listOffsetsOnce } from '../client/offsets.ts';
import { fromBrokers, readReport } from '../client/reports.ts';
import { count, type Finding } from './health/finding.ts';

const TIMEOUT_MS = 2000;
/** A shorter failure is only a warning. */
const PROBLEM_AFTER_MS = 60_000;

/** Each value is null if it is not known. */
export interface TopicTiers {
  /** The size of the leaders' logs on their disks. */
  readonly localBytes: number | null;
  readonly remoteBytes: number | null;
  /** Why uploads, reads or deletions fail. Null if none does. */
  readonly failure: string | null;
  readonly partitions: readonly {
    readonly partition: number;
    /** The first offset on the leader's disk. */
    readonly localStart: number | null;
    /** The offset behind the last record in remote storage. Null if there is none. */
    readonly remoteEnd: number | null;
  }[];
}

/** Undefined, without a request, if the topic is not tiered. `configs` must include the defaults. */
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

/** A finding for each of these brokers whose remote storage fails. */
export async function tierFindings(cluster: Cluster, brokers: Iterable<number>): Promise<Finding[]> {
  const reports = await tierReports(cluster, brokers);
  return reports.flatMap(({ id, report }) => (report?.failure ? [findingOf(id, report.failure)] : []));
}

function findingOf(broker: number, { partitions, topics, sinceMs, waitingBytes, reason }: TierFailure): Finding {
  const effect =
    waitingBytes === 0
      ? `${count(partitions, 'partition')} cannot use it`
      : `${Math.ceil(waitingBytes / 1e6)} MB of ${count(partitions, 'partition')} wait for their upload, and stay on its disk`;
  return {
    status: sinceMs < PROBLEM_AFTER_MS ? 'warning' : 'problem',
    text: `remote storage has failed on broker ${broker} for ${count(Math.ceil(sinceMs / 1000), 'second')}: ${effect}`,
    advice: `The last error: ${reason}. The broker tries again by itself.`,
    topics,
  };
}

/** The report is null for Apache Kafka, and for a broker that does not answer. */
export function tierReports(cluster: Cluster, brokers: Iterable<number>) {
  return fromBrokers(cluster, { patienceMs: TIMEOUT_MS, brokers }, async (_, id) => {
    const report = id < 0 ? null : await readReport(cluster, id, 'tier');
    return Array.isArray(report?.remoteBytes) ? report : null;
  });
}
