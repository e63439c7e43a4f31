import { partitionName } from '../../../protocol/topic-partition.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Sources } from './collectors/collectors.ts';
import { MAX_NAME_CHARS } from './collectors/recent.ts';
import type { Evidence, GroupView, PartitionView, TopicReader } from './evidence.ts';
import { MAX_READS, MAX_TROUBLED, MAX_TYPO_SEARCHES, PEER_TIMEOUT_MS } from './examination-limits.ts';
import { describeGroups, offsetsOf, viewOf } from './group-views.ts';
import type { LeaderQueries } from './leader-queries.ts';
import { blockedQueues, troubledPartitions } from './led-partitions.ts';
import { similarTopic } from './similar-topic.ts';

const SETTLE_MS = 5000;

/** Assembles the evidence for the detectors from the collectors, the group coordinator and the partition leaders. */
export async function gather(
  sources: Sources,
  queries: LeaderQueries,
  isFinal: boolean,
  createdTopics: Evidence['createdTopics'],
): Promise<Evidence> {
  const { clock, image } = sources;
  const { clients, failures, incidents: recorded, lookups, samples, schemas } = sources.collectors;
  // Take the time first. On a busy broker, a state would otherwise seem to have lasted until after it was read.
  const nowMs = clock.monotonic();

  // Find the topics that are in use.
  const described = await describeGroups(sources);
  const members = described.flatMap((group) => group.members);
  const subscribed = new Set(members.flatMap(({ topics }) => topics ?? []));
  const sampled = new Set(topicsOf(samples.keys(clock.monotonic())));
  const offsetsBefore = await offsetsOf(sources, described);
  const committed = topicsOf([...offsetsBefore.values()].flat());
  const started = topicsOf(
    described.flatMap(({ groupId }) => sources.collectors.members.group(groupId)?.started ?? []),
  );
  const assigned = topicsOf(members.flatMap(({ partitions }) => partitions));

  // These clients look stuck from here, but other brokers may know better.
  const bootstraps = lookups.bootstraps(clients.all(clock.monotonic()));
  const tailing = tailingWithoutGroup(sources);
  const clientIds = [...bootstraps, ...tailing].map(({ client }) => client.clientId);

  // Query the partition leaders about those topics and clients.
  const topics = new Set([...subscribed, ...assigned, ...started, ...sampled, ...committed, ...topicsOf(tailing)]);
  const leaders = await queries.query([...topics], clientIds);
  const logs = new Map(leaders.partitions.map((log) => [partitionName(log), log]));
  const partitionCount = (topic: string) => image().topicsByName.get(topic)?.partitions.size;
  const written = (topic: string) => sumOfHighWatermarks(topic, partitionCount(topic) ?? 1, logs);

  // The name of a missing or empty topic may be a typo, so add the logs of topics with similar names.
  const missingTopics = lookups.missingTopics(clock.monotonic()).filter(({ topic }) => !partitionCount(topic));
  const unused = [...subscribed, ...started].filter((topic) => !partitionCount(topic) || written(topic) === 0);
  const similar = await findSimilar(sources, [...topicsOf(missingTopics), ...unused]);
  const unknown = [...similar.values()].filter((topic) => written(topic) === undefined);
  const similarLeaders = await queries.query(unknown, []);
  for (const log of similarLeaders.partitions) logs.set(partitionName(log), log);

  // Read the offsets after the logs. Kafka Streams deletes records as soon as it has committed them.
  const offsets = await offsetsOf(sources, described);

  // Read the registry after taking the incidents, so that it has every schema that their records can refer to.
  const incidents = recorded.all(clock.monotonic());
  let registry: Evidence['schemas'];
  if (incidents.some(({ kind }) => kind === 'value')) {
    const reading = schemas.read().then((read) => {
      registry = read;
    });
    await waitAtMost(clock, PEER_TIMEOUT_MS, reading);
  }

  const groups = described.flatMap((group) => {
    const after = offsets.get(group.groupId);
    return after === undefined ? [] : viewOf(sources, group, offsetsBefore.get(group.groupId) ?? [], after, logs);
  });

  return {
    nowMs,
    isFinal,
    settleMs: isFinal ? 0 : SETTLE_MS,
    brokerCount: image().brokers.size,
    createdTopics,
    groups: withinReadLimit(groups),
    troubled: troubledPartitions(sources, nowMs),
    tailing: tailing
      .filter(({ client }) => leaders.isComplete && !leaders.inGroups.has(client.clientId))
      .map((reader) => ({ ...reader, logs: leaders.partitions.filter(({ topic }) => topic === reader.topic) })),
    queues: blockedQueues(sources, nowMs),
    risingLags: sources.lag.rising(),
    deletedJobs: sources.queueRetention.losses(),
    failures: failures.all(nowMs),
    incidents,
    keys: leaders.keys.filter(({ topic }) => sampled.has(topic)),
    bootstraps: bootstraps.filter(({ client }) => leaders.isComplete && !leaders.elsewhere.has(client.clientId)),
    missingTopics,
    partitionCount,
    written,
    seenAfter: (position) => sources.lag.seenRecords.after(position),
    similar,
    schemas: registry,
  };
}

/** The clients that wait at the end of a topic, and are in no group that this broker coordinates. */
function tailingWithoutGroup(sources: Sources): TopicReader[] {
  const { members, reads } = sources.collectors;
  const inGroups = members.clientIds();
  const tailing = reads.tailing().filter(({ client }) => !inGroups.has(client.clientId));
  return tailing.slice(0, MAX_TROUBLED);
}

async function findSimilar(sources: Sources, topics: readonly string[]): Promise<Map<string, string>> {
  const similar = new Map<string, string>();
  const slices = sources.timeBudget.slices().begin();
  for (const topic of [...new Set(topics)].slice(0, MAX_TYPO_SEARCHES)) {
    if (slices.isOver) await slices.pause();
    const other = topic.length > MAX_NAME_CHARS ? undefined : similarTopic(topic, sources.image().topicsByName.keys());
    if (other !== undefined) similar.set(topic, other);
  }
  return similar;
}

function topicsOf(items: readonly { readonly topic: string }[]): string[] {
  return items.map(({ topic }) => topic);
}

/** Returns undefined unless `logs` has every partition of the topic. */
function sumOfHighWatermarks(
  topic: string,
  partitionCount: number,
  logs: ReadonlyMap<string, PartitionView>,
): number | undefined {
  const highWatermarks = Array.from({ length: partitionCount }, (_, partition) => {
    return logs.get(partitionName({ topic, partition }))?.highWatermark ?? Number.NaN;
  });
  const sum = highWatermarks.reduce((a, b) => a + b);
  return Number.isNaN(sum) ? undefined : sum;
}

/** Leaves out the groups with the most reads to examine, until the rest have at most `MAX_READS`. */
function withinReadLimit(groups: readonly GroupView[]): GroupView[] {
  let left = MAX_READS;
  return groups
    .map((group) => ({ group, reads: group.partitions.reduce((sum, { log }) => sum + (log?.reads.length ?? 0), 0) }))
    .sort((a, b) => a.reads - b.reads)
    .flatMap(({ group, reads }) => {
      left -= reads;
      return left < 0 ? [] : [group];
    });
}
