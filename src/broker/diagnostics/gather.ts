import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import { partitionKey, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { readableAssignment, readSubscription } from '../../client/groups/consumer-protocol.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import type { ListedGroup } from '../coordinator/group/requests.ts';
import type { Partition } from '../replication/partition.ts';
import { isAcquirable, isComplete } from '../share/window.ts';
import { senderOf } from './collectors/clients.ts';
import type { Collectors } from './collectors/collectors.ts';
import { MAX_NAME_CHARS } from './collectors/recent.ts';
import type {
  BlockedQueue,
  Evidence,
  FetchHistory,
  GroupView,
  MemberView,
  PartitionView,
  TopicReader,
} from './evidence.ts';
import { evidenceFromWire, type LeaderEvidence } from './leader-evidence.ts';
import type { DiagnosticsPorts } from './ports.ts';
import { similarTopic } from './similar-topic.ts';

const SETTLE_MS = 5000;
const PEER_TIMEOUT_MS = 1000;
/** Limits on the work of one examination. Whatever exceeds them is not examined. */
const MAX_GROUPS = 1000;
const MAX_PARTITIONS = 20_000;
/** Members can list any number of topics and partitions. These limit how many are examined, and how many decoded. */
const MAX_ENTRIES = 2 * MAX_PARTITIONS;
const MAX_ENTRIES_READ = 10 * MAX_ENTRIES;
/** Limits the `FetchHistory` entries to examine. An entry counts once for each group that consumes its partition. */
const MAX_READS = 100_000;
const MAX_TROUBLED = 100;
const MAX_TYPO_SEARCHES = 20;

type Offsets = readonly (TopicPartition & { readonly offset: number })[];
type Described = Pick<GroupView, 'groupId' | 'isManaged' | 'isStable' | 'members'>;

/** Assembles the evidence for the detectors from the collectors, the group coordinator and the partition leaders. */
export class Gatherer {
  readonly #ports: DiagnosticsPorts;
  readonly #collectors: Collectors;
  /** The brokers that have yet to respond to a query that has timed out. They get no further queries until they do. */
  readonly #late = new Set<number>();

  constructor(ports: DiagnosticsPorts, collectors: Collectors) {
    this.#ports = ports;
    this.#collectors = collectors;
  }

  async gather(isFinal: boolean, createdTopics: Evidence['createdTopics']): Promise<Evidence> {
    const { clock, image } = this.#ports;
    const { clients, failures, incidents: recorded, lookups, samples, schemas } = this.#collectors;
    // Take the time first. On a busy broker, a state would otherwise seem to have lasted until after it was read.
    const nowMs = clock.monotonic();

    // Find the topics that are in use.
    const described = await this.#describeGroups();
    const subscribed = subscribedTopics(described);
    const sampled = new Set(topicsOf(samples.keys(clock.monotonic())));
    const offsetsBefore = await this.#offsetsOf(described);
    const committed = topicsOf([...offsetsBefore.values()].flat());
    const started = this.#startedTopics(described);
    const assigned = assignedTopics(described);

    // These clients look stuck from here, but other brokers may know better.
    const bootstraps = lookups.bootstraps(clients.all(clock.monotonic()));
    const tailing = this.#tailingWithoutGroup();
    const clientIds = [...bootstraps, ...tailing].map(({ client }) => client.clientId);

    // Query the partition leaders about those topics and clients.
    const topics = new Set([...subscribed, ...assigned, ...started, ...sampled, ...committed, ...topicsOf(tailing)]);
    const leaders = await this.#fromLeaders([...topics], clientIds);
    const logs = new Map(leaders.partitions.map((log) => [partitionName(log), log]));
    const partitionCount = (topic: string) => image().topicsByName.get(topic)?.partitions.size;
    const written = (topic: string) => sumOfHighWatermarks(topic, partitionCount(topic) ?? 1, logs);

    // The name of a missing or empty topic may be a typo, so add the logs of topics with similar names.
    const missingTopics = lookups.missingTopics(clock.monotonic()).filter(({ topic }) => !partitionCount(topic));
    const unused = [...subscribed, ...started].filter((topic) => !partitionCount(topic) || written(topic) === 0);
    const similar = await this.#findSimilar([...topicsOf(missingTopics), ...unused]);
    const unknown = [...similar.values()].filter((topic) => written(topic) === undefined);
    const similarLeaders = await this.#fromLeaders(unknown, []);
    for (const log of similarLeaders.partitions) logs.set(partitionName(log), log);

    // Read the offsets after the logs. Kafka Streams deletes records as soon as it has committed them.
    const offsets = await this.#offsetsOf(described);

    // Read the registry after taking the incidents, so that it has every schema that their records can refer to.
    const incidents = recorded.all(clock.monotonic());
    let registry: Evidence['schemas'];
    if (incidents.some(({ kind }) => kind === 'value')) {
      const reading = schemas.read().then((read) => {
        registry = read;
      });
      await waitAtMost(clock, PEER_TIMEOUT_MS, reading);
    }

    return {
      nowMs,
      isFinal,
      settleMs: isFinal ? 0 : SETTLE_MS,
      brokerCount: image().brokers.size,
      createdTopics,
      groups: withinReadLimit(this.#groupViews(described, offsetsBefore, offsets, logs)),
      troubled: this.#troubled(nowMs),
      tailing: tailing
        .filter(({ client }) => leaders.isComplete && !leaders.inGroups.has(client.clientId))
        .map((reader) => ({ ...reader, logs: leaders.partitions.filter(({ topic }) => topic === reader.topic) })),
      queues: this.#blockedQueues(nowMs),
      failures: failures.all(nowMs),
      incidents,
      keys: leaders.keys.filter(({ topic }) => sampled.has(topic)),
      bootstraps: bootstraps.filter(({ client }) => leaders.isComplete && !leaders.elsewhere.has(client.clientId)),
      missingTopics,
      partitionCount,
      written,
      similar,
      schemas: registry,
    };
  }

  /** The topics in the latest OffsetFetch request of each group. */
  #startedTopics(described: readonly Described[]): string[] {
    const { members } = this.#collectors;
    return topicsOf(described.flatMap(({ groupId }) => members.group(groupId)?.started ?? []));
  }

  /** The clients that wait at the end of a topic, and are in no group that this broker coordinates. */
  #tailingWithoutGroup(): TopicReader[] {
    const { members, reads } = this.#collectors;
    const inGroups = members.clientIds();
    const tailing = reads.tailing().filter(({ client }) => !inGroups.has(client.clientId));
    return tailing.slice(0, MAX_TROUBLED);
  }

  /** Describes the partitions of `topics` that this broker leads. */
  asLeader(topics: readonly string[], clientIds: readonly string[]): LeaderEvidence {
    const { clock, image, replicas } = this.#ports;
    const { reads, samples, clients } = this.#collectors;
    const nowMs = clock.monotonic();
    const byPartition = topics.length === 0 ? new Map<string, FetchHistory[]>() : reads.byPartition(nowMs);
    const wanted = new Set(topics);
    const partitions: PartitionView[] = [];
    for (const topic of wanted) {
      for (const index of image().topicsByName.get(topic)?.partitions.keys() ?? []) {
        const partition = replicas.find(topic, index);
        if (partition?.isLeader && partitions.length < MAX_PARTITIONS) {
          partitions.push(this.#logOf(partition, byPartition, nowMs));
        }
      }
    }
    const known = new Set(clientIds.length === 0 ? [] : clients.all(nowMs).map(({ sender }) => sender.clientId));
    const keys = samples.keys(nowMs).filter(({ topic }) => wanted.has(topic));
    const groupClientIds = [...this.#collectors.members.clientIds()].filter((clientId) => clientIds.includes(clientId));
    return { nowMs, partitions, keys, clientIds: clientIds.filter((clientId) => known.has(clientId)), groupClientIds };
  }

  #logOf(partition: Partition, reads: ReadonlyMap<string, FetchHistory[]>, nowMs: number): PartitionView {
    const { topicPartition, topicId, log } = partition;
    const transaction = this.#collectors.writes.openTransaction(partition, nowMs);
    const { transactionWatch } = this.#ports;
    return {
      ...topicPartition,
      logStartOffset: log.logStartOffset,
      lastStableOffset: log.lastStableOffset,
      highWatermark: log.highWatermark,
      logEndOffset: log.logEndOffset,
      isTransactional: hasMarkers(log),
      transaction: transaction && {
        ...transaction,
        isHanging: transactionWatch.hangsAt(topicPartition, log.lastStableOffset),
      },
      reads: reads.get(partitionKey({ topicId, partition: topicPartition.partition })) ?? [],
    };
  }

  #troubled(nowMs: number): PartitionView[] {
    const troubled: PartitionView[] = [];
    const reads = this.#collectors.reads.byPartition(nowMs);
    const overtaken = new Set<string>();
    for (const [key, each] of reads) if (each.some(({ outOfRange }) => outOfRange?.wasReading)) overtaken.add(key);
    for (const partition of this.#ports.replicas.all()) {
      const { isLeader, log, topicId, topicPartition } = partition;
      const isTroubled =
        log.lastStableOffset < log.highWatermark ||
        (overtaken.size > 0 && overtaken.has(partitionKey({ topicId, partition: topicPartition.partition })));
      if (!isLeader || !isTroubled || isInternalTopic(topicPartition.topic)) continue;
      if (troubled.push(this.#logOf(partition, reads, nowMs)) === MAX_TROUBLED) break;
    }
    return troubled;
  }

  #blockedQueues(nowMs: number): BlockedQueue[] {
    const { groups, ports } = this.#ports.shares;
    const blocked: BlockedQueue[] = [];
    for (const group of groups) {
      const { maxRecordLocks: maxLocks } = group.settings();
      for (const { partition, window, acquiredMs } of group.partitions.values()) {
        const { startOffset: offset, size, runs } = window;
        const waiting = partition.log.highWatermark - offset - size;
        if (size < maxLocks || waiting <= 0 || runs.some(isAcquirable)) continue;
        if (window.count(({ deliveryState }) => isComplete(deliveryState)) < size / 2) continue;
        const sinceMs = nowMs - (ports.clock.monotonic() - acquiredMs);
        blocked.push({ groupId: group.id, ...partition.topicPartition, offset, maxLocks, waiting, sinceMs });
        if (blocked.length === MAX_TROUBLED) return blocked;
      }
    }
    return blocked;
  }

  async #fromLeaders(topics: readonly string[], clientIds: readonly string[]) {
    const { image, config } = this.#ports;
    const peers = [...image().brokers.values()].filter(({ id, fenced }) => id !== config.nodeId && !fenced);
    const responses = await Promise.all(
      peers.map(({ id }) => {
        const isLed = (topic: string): boolean =>
          [...(image().topicsByName.get(topic)?.partitions.values() ?? [])].some(({ leader }) => leader === id);
        return this.#ask(id, topics.filter(isLed), clientIds);
      }),
    );
    const remote = responses.flatMap((each) => each ?? []);
    const all = [this.asLeader(topics, []), ...remote];
    return {
      partitions: all.flatMap(({ partitions }) => partitions),
      keys: all.flatMap(({ keys }) => keys),
      elsewhere: new Set(remote.flatMap((each) => each.clientIds)),
      inGroups: new Set(remote.flatMap((each) => each.groupClientIds)),
      isComplete: !responses.includes(null),
    };
  }

  /** Resolves to null if the broker does not respond in time, or runs Apache Kafka. */
  async #ask(id: number, topics: readonly string[], clientIds: readonly string[]): Promise<LeaderEvidence[] | null> {
    const { clock, brokerClient } = this.#ports;
    if (topics.length === 0 && clientIds.length === 0) return [];
    if (this.#late.has(id)) return null;
    let found: LeaderEvidence[] | null | undefined;
    const asking = brokerClient
      .send(id, READ_EVIDENCE, { topics, clientIds })
      .then((response) =>
        response.errorCode === ErrorCode.NONE ? [evidenceFromWire(response, clock.monotonic())] : null,
      )
      // A detector that lacks evidence finds nothing. Health checks report the unreachable broker.
      .catch(() => null)
      .then((responses) => {
        found = responses;
        this.#late.delete(id);
      });
    await waitAtMost(clock, PEER_TIMEOUT_MS, asking);
    if (found === undefined) this.#late.add(id);
    return found ?? null;
  }

  async #findSimilar(topics: readonly string[]): Promise<Map<string, string>> {
    const similar = new Map<string, string>();
    const slices = this.#ports.timeBudget.slices().begin();
    for (const topic of [...new Set(topics)].slice(0, MAX_TYPO_SEARCHES)) {
      if (slices.isOver) await slices.pause();
      const other =
        topic.length > MAX_NAME_CHARS ? undefined : similarTopic(topic, this.#ports.image().topicsByName.keys());
      if (other !== undefined) similar.set(topic, other);
    }
    return similar;
  }

  async #describeGroups(): Promise<Described[]> {
    const { groups, timeBudget } = this.#ports;
    const listed = (await groups.list().catch(unlessMoved([]))).filter(
      ({ groupId, groupType, protocolType }) =>
        groupId.length <= MAX_NAME_CHARS && groupType !== 'share' && ['consumer', 'streams', ''].includes(protocolType),
    );
    listed.sort((a, b) => Number(a.groupState === 'Empty') - Number(b.groupState === 'Empty'));
    const described: Described[] = [];
    const slices = timeBudget.slices().begin();
    let entries = 0;
    let entriesRead = 0;
    for (const each of listed.slice(0, MAX_GROUPS)) {
      if (slices.isOver) await slices.pause();
      const group = await this.#describe(each).catch(unlessMoved(null));
      if (group === null) continue;
      const size = group.members.reduce((sum, one) => sum + (one.topics?.length ?? 0) + one.partitions.length, 0);
      entriesRead += size;
      if (entriesRead > MAX_ENTRIES_READ) break;
      if (entries + size > MAX_ENTRIES) continue;
      entries += size;
      described.push(group);
    }
    return described;
  }

  async #describe({ groupId, groupType, groupState }: ListedGroup): Promise<Described> {
    const { groups } = this.#ports;
    const tracked = this.#collectors.members.group(groupId);
    const clientOf = (member: { memberId: string; clientId: string; clientHost: string }) =>
      tracked?.members.get(member.memberId)?.client ?? senderOf(member.clientId, member.clientHost);
    const isConnect = groupId.startsWith('connect-');

    if (groupType === 'streams' || groupState === 'Empty') {
      return {
        groupId,
        isManaged: isConnect || groupType === 'streams',
        isStable: groupState === 'Empty',
        members: [],
      };
    }

    if (groupType === 'classic') {
      const group = await groups.describe(groupId);
      const members = group.members.map((member) => ({
        memberId: member.memberId,
        client: clientOf(member),
        topics: readSubscription(member.metadata),
        partitions: readableAssignment(member.assignment),
      }));
      const isManaged = isConnect || group.protocolName === 'stream';
      return { groupId, isManaged, isStable: group.groupState === 'Stable', members };
    }

    const group = await groups.describeConsumerGroup(groupId);
    const members = group.members.map((member) => ({
      memberId: member.memberId,
      client: clientOf(member),
      topics: member.subscribedTopicRegex ? null : member.subscribedTopicNames,
      partitions: member.assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    }));
    return { groupId, isManaged: isConnect, isStable: group.groupState === 'Stable', members };
  }

  async #offsetsOf(described: readonly Described[]) {
    const offsets = new Map<string, Offsets>();
    const slices = this.#ports.timeBudget.slices().begin();
    let count = 0;
    for (const { groupId } of described) {
      if (slices.isOver) await slices.pause();
      const fetched = await this.#ports.groups.fetchOffsets(groupId, null).catch(unlessMoved(null));
      if (fetched !== null) offsets.set(groupId, fetched);
      count += fetched?.length ?? 0;
      if (count > MAX_PARTITIONS) break;
    }
    return offsets;
  }

  /** Leaves out the groups whose offsets were not read. */
  #groupViews(
    described: readonly Described[],
    offsetsBefore: ReadonlyMap<string, Offsets>,
    offsetsAfter: ReadonlyMap<string, Offsets>,
    logs: ReadonlyMap<string, PartitionView>,
  ): GroupView[] {
    const views: GroupView[] = [];
    for (const group of described) {
      const before = offsetsBefore.get(group.groupId) ?? [];
      const after = offsetsAfter.get(group.groupId);
      if (after !== undefined) views.push(this.#viewOf(group, before, after, logs));
    }
    return views;
  }

  #viewOf(
    group: Described,
    offsetsBefore: Offsets,
    offsets: Offsets,
    logs: ReadonlyMap<string, PartitionView>,
  ): GroupView {
    const { members } = this.#collectors;
    const committed = new Map(offsets.filter(({ offset }) => offset >= 0).map((each) => [partitionName(each), each]));
    const before = new Map(offsetsBefore.map((each) => [partitionName(each), each.offset]));

    const owners = new Map<string, MemberView>();
    const all = new Map<string, TopicPartition>(committed);
    for (const member of group.members) for (const each of member.partitions) owners.set(partitionName(each), member);
    const tracked = members.group(group.groupId);
    for (const each of [...group.members.flatMap(({ partitions }) => partitions), ...(tracked?.started ?? [])]) {
      all.set(partitionName(each), each);
    }

    const { changedMs = Number.NEGATIVE_INFINITY, timeout = null, flaps = [], singleCommits = null } = tracked ?? {};
    return {
      ...group,
      partitions: Array.from(all, ([name, { topic, partition }]) => ({
        topic,
        partition,
        committed: committed.get(name)?.offset ?? null,
        committedBefore: before.get(name) ?? null,
        owner: owners.get(name),
        start: members.start(group.groupId, { topic, partition }),
        log: logs.get(name),
      })),
      history: { memberships: [...(tracked?.members.values() ?? [])], changedMs, timeout, flaps, singleCommits },
    };
  }
}

function topicsOf(items: readonly { readonly topic: string }[]): string[] {
  return items.map(({ topic }) => topic);
}

function subscribedTopics(groups: readonly Described[]): Set<string> {
  const members = groups.flatMap((group) => group.members);
  return new Set(members.flatMap(({ topics }) => topics ?? []));
}

function assignedTopics(groups: readonly Described[]): string[] {
  const members = groups.flatMap((group) => group.members);
  return topicsOf(members.flatMap(({ partitions }) => partitions));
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

function hasMarkers({ producers }: Partition['log']): boolean {
  for (const { coordinatorEpoch } of producers.entries()) if (coordinatorEpoch >= 0) return true;
  return false;
}

/** Handles the failure of a read from a group that has been deleted or has moved to another coordinator. */
function unlessMoved<T>(fallback: T): (failure: unknown) => T {
  return (failure) => {
    if (failure instanceof KafkaError) return fallback;
    throw failure;
  };
}
