/** Creates and deletes a topic, and deletes its messages. */
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { DELETE_TOPICS } from '../../../protocol/schema/20-delete-topics.ts';
import { comparePartitions, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { type OffsetSpec, resolveOffsets } from '../../client/consume/offset-spec.ts';
import { type Isolation, listOffsetsOnce } from '../../client/consume/offsets.ts';
import { throwIfFailed, throwIfTopicFailed, topicErrorOf } from '../../client/errors.ts';
import { withRetriesDeleted } from '../../client/groups/groups.ts';
import { selectedPartitions } from '../../client/groups/topic-selection.ts';
import { topicConfigs } from '../../client/resources/configs.ts';
import { createTopic, type NewTopic } from '../../client/resources/topics.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { compactedAdvice, deleteRecordsOfEach } from '../partitions.ts';
import { newPlan, offsetPins, type Pins, pinnedOffset } from './change.ts';

/** The last DeleteTopics version that identifies topics only by name. */
const DELETE_TOPICS_VERSION = 5;
/** With more pins, a plan's ID might not fit in a URL of 8 KB, which is the default limit of proxies such as nginx. */
const MAX_PINNED_PARTITIONS = 300;
/** Long enough for a broker to apply a leader change that another already knows about. */
const LEADER_TIMEOUT_MS = 2_000;

export function prepareTopicCreation(cluster: Cluster, topic: NewTopic) {
  const create = (cluster: Cluster, validateOnly: boolean) =>
    cluster.retrying(async () => {
      const created = await createTopic(cluster, topic, { timeoutMs: cluster.config.requestTimeoutMs, validateOnly });
      throwIfFailed(created, `topic ${topic.name}`);
      const { numPartitions: partitions, replicationFactor } = created;
      // Brokers older than 2.4 do not return the partition count.
      const size =
        partitions < 0
          ? "with the cluster's default number of partitions"
          : `${count(partitions, 'partition')}, replication factor ${replicationFactor}`;
      return { counts: { partitions, replicationFactor }, size };
    });
  return {
    async preview() {
      const details = await create(cluster, true);
      return { ...details, plan: newPlan({ scope: topic.name, steps: [`Create ${topic.name}: ${details.size}`] }) };
    },
    apply: (cluster: Cluster) => create(cluster, false),
  };
}

/** A topic in use keeps receiving messages, so the plan holds as long as it is the same topic, and is not newly in use. */
export function prepareTopicDeletion(cluster: Cluster, topic: string) {
  return {
    async preview() {
      const { topicId, partitions } = await currentTopic(cluster, topic);
      // A topic can be deleted even if its size is unknown, as it is while a partition has no leader.
      const ranges = await rangesOf(cluster, partitions, 0).catch(() => undefined);
      const offsets = ranges?.reduce((sum, { start, end }) => sum + end - start, 0);

      const size = offsets === undefined ? '' : ` (${count(offsets, 'offset')} so far)`;
      const loss = offsets === 0 ? `${topic} has no records. Its configs` : `The records of ${topic}${size}`;
      const plan = newPlan({
        scope: { topicId, isEmpty: offsets === 0 },
        steps: [`Delete ${topic}, with ${count(partitions.length, 'partition')}`],
        losses: [`${loss} cannot be restored.`],
      });
      return { plan };
    },
    async apply(cluster: Cluster): Promise<void> {
      for (const { error } of await deleteTopicsAtOnce(cluster, [topic])) if (error !== null) throw error;
    },
  };
}

/** Sends one request for all topics, so that a queue's retries are deleted with the last of its topics. */
export async function deleteTopicsAtOnce(cluster: Cluster, names: readonly string[], isForced = false) {
  const body = { topicNames: [...names], timeoutMs: cluster.config.requestTimeoutMs, isForced };
  const responses = await withRetriesDeleted(cluster, async () => {
    const link = await cluster.any();
    return (await link.send(DELETE_TOPICS, body, { maxVersion: DELETE_TOPICS_VERSION })).responses;
  });
  return responses.map((response) => ({ name: response.name ?? '', error: topicErrorOf(response) }));
}

interface RecordDeletionRequest {
  readonly topic: string;
  readonly partitions?: readonly number[] | undefined;
  /** The first message to keep in each partition. Default: none is kept. */
  readonly before?: OffsetSpec | undefined;
}

/**
 * Messages that arrive after the preview are kept, unless there are too many partitions to pin. The plan then says so.
 * Only an explicit offset goes beyond the last stable offset, because consumers would get half of an open transaction.
 */
export async function prepareRecordDeletion(cluster: Cluster, request: RecordDeletionRequest, pins: Pins) {
  const { topic, before } = request;
  const partitions = await selectedPartitions(cluster, [request]);
  const targetsOf = async (cluster: Cluster) => {
    // The broker refuses an offset beyond the end, which `resolveOffsets` would turn into the deletion of everything.
    if (before?.kind === 'offset') return partitions.map((each) => ({ ...each, before: before.offset, isCut: false }));

    const stable = await offsetsOf(cluster, partitions, LATEST_TIMESTAMP, LEADER_TIMEOUT_MS, 'read_committed');
    const kept = before && (await resolveOffsets(cluster, partitions, before));
    return partitions.map((each, at) => {
      const wanted = kept?.get(partitionName(each)) ?? Number.POSITIVE_INFINITY;
      return { ...each, before: Math.min(wanted, stable[at]!), isCut: stable[at]! < wanted };
    });
  };

  let previewed: (TopicPartition & { before: number })[] | undefined;
  return {
    async preview() {
      const { topicId } = await currentTopic(cluster, topic);
      await refuseCompacted(cluster, topic);
      const ranges = await rangesOf(cluster, partitions);
      let offsets = 0;
      const remaining: string[] = [];
      previewed = (await targetsOf(cluster)).map(({ isCut, ...each }, at) => {
        const { start, end } = ranges[at]!;
        const wanted = each.before;
        if (before?.kind === 'offset') requireWithin(each, wanted, end);
        const target = before?.kind === 'offset' ? wanted : pinnedOffset(pins, each.partition, wanted, end);
        offsets += Math.max(0, target - start);
        if (isCut && wanted < end) remaining.push(`${partitionName(each)} from offset ${wanted}`);
        return { ...each, before: target };
      });

      const ends = previewed.map((each) => [each.partition, each.before] as const);
      const isPinned = ends.length <= MAX_PINNED_PARTITIONS;
      const where = request.partitions === undefined ? topic : someOf(partitions.map(partitionName));
      const step = isPinned
        ? `Delete the ${before === undefined ? 'current' : 'earlier'} records of ${where}. Later records, the configs`
        : `Delete the ${before === undefined ? '' : 'earlier '}records of ${where}, including those that arrive until you confirm. The configs`;
      const plan = newPlan({
        scope: { topicId, ends: isPinned ? ends : offsets === 0 },
        pins: isPinned ? offsetPins(ends) : undefined,
        warnings:
          remaining.length === 0 ? [] : [`A transaction is open, so these records remain: ${someOf(remaining)}.`],
        ...(offsets > 0 && {
          steps: [`${step} and the groups are kept`],
          losses: [`These records (${count(offsets, 'offset')}${isPinned ? '' : ' so far'}) cannot be restored.`],
        }),
      });
      return { partitions: previewed, plan };
    },
    async apply(cluster: Cluster) {
      const results = await deleteRecordsOfEach(cluster, previewed ?? (await targetsOf(cluster)));
      return { partitions: results.sort(comparePartitions) };
    },
  };
}

/** Leaves the decision to the broker if the user may not read the topic's configs. */
async function refuseCompacted(cluster: Cluster, topic: string): Promise<void> {
  const policies = await cluster.retrying(async () => topicConfigs(await cluster.any(), [topic], 'cleanup.policy'));
  if (policies.get(topic) === 'compact') throw new KafkaError('INVALID_REQUEST', compactedAdvice(topic));
}

export function requireWithin(partition: TopicPartition, offset: number, end: number): void {
  if (offset <= end) return;
  throw new KafkaError('OFFSET_OUT_OF_RANGE', `${partitionName(partition)} ends at offset ${end}, before ${offset}`);
}

/** Bypasses the metadata cache, which may describe an earlier topic of the same name. */
export async function currentTopic(cluster: Cluster, topic: string) {
  const found = (await cluster.metadata([topic])).topics[0]!;
  throwIfTopicFailed(found);
  const indexes = found.partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
  return { topicId: found.topicId, partitions: indexes.map((partition) => ({ topic, partition })) };
}

/** Each partition's start and end offset. */
export async function rangesOf(cluster: Cluster, partitions: readonly TopicPartition[], timeoutMs = LEADER_TIMEOUT_MS) {
  const starts = await offsetsOf(cluster, partitions, EARLIEST_TIMESTAMP, timeoutMs);
  const ends = await offsetsOf(cluster, partitions, LATEST_TIMESTAMP, timeoutMs);
  return starts.map((start, at) => ({ start, end: ends[at]! }));
}

/** Does not wait long for a leader, and names the partitions that have none. */
function offsetsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  timestamp: number,
  timeoutMs: number,
  isolation?: Isolation,
): Promise<number[]> {
  const names = partitions.map(partitionName);
  return cluster.retrying(async () => {
    const { found, failure } = await listOffsetsOnce(cluster, partitions, timestamp, isolation);
    if (failure === undefined) return names.map((name) => found.get(name)!);
    if (!isTransientFailure(failure)) throw failure;
    const missing = someOf(names.filter((name) => !found.has(name)));
    throw new KafkaError('LEADER_NOT_AVAILABLE', `no leader is available for ${missing}`, { cause: failure });
  }, timeoutMs);
}
