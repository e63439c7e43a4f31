import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../protocol/constants.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { AwaitedTopic } from '../broker/diagnostics/collectors/lookups.ts';
import type { Cluster } from '../client/cluster.ts';
import type { Position } from '../client/consume/fetch.ts';
import { listOffsets } from '../client/consume/offsets.ts';
import { scan } from '../client/consume/scan.ts';
import { requestError } from '../client/errors.ts';
import { findGroup, type Group, type Lag } from '../client/groups/groups.ts';
import { progressOf } from '../client/groups/progress.ts';
import { checkDrained } from '../client/share/job-counts.ts';
import type { Clock } from '../common/platform/clock.ts';
import { codedError } from '../common/text/coded-errors.ts';
import type { EmbeddedLink } from './link.ts';

/** Group states in which the partition assignment is final. */
const SETTLED = ['Stable', 'Empty'];

/**
 * Throws if a partition that the group reads has messages that it has not committed. That includes the messages that it
 * has skipped by starting at the latest offset, which a test would otherwise take for handled.
 */
export async function checkCaughtUp(
  client: EmbeddedLink,
  clock: Clock,
  groupId: string,
  awaited: readonly AwaitedTopic[] = [],
): Promise<void> {
  const cluster = client.cluster.createChild({ clock });
  try {
    const group = await findGroup(cluster, groupId);
    if (!SETTLED.includes(group.state)) {
      throw codedError('GROUP_NOT_CAUGHT_UP', `group ${groupId} has no assignment yet: it is ${group.state}`);
    }
    // For a share group, check its message counts instead of its offsets, because its stored start offset can lag
    // behind the records that it has completed.
    if (group.type === 'share') return void (await checkDrained(cluster, groupId));
    const { partitions } = await progressOf(cluster, group);
    if (partitions.length === 0) {
      throw codedError('GROUP_NOT_CAUGHT_UP', `group ${groupId} has no partitions and has committed nothing`);
    }
    const unknown = await partitionsUnknownTo(cluster, group, partitions, awaited);
    for (const { topic, partition, offset, end } of [...partitions, ...unknown]) {
      const reason = `group ${groupId} has not read all of ${partitionName({ topic, partition })}`;
      if (end === null) throw codedError('GROUP_NOT_CAUGHT_UP', `${partitionName({ topic, partition })} has no leader`);
      const position = offset ?? (await client.listOffset(topic, partition, EARLIEST_TIMESTAMP));
      if (!(await hasMessages(cluster, { topic, partition, offset: position }, end))) continue;
      if (offset !== null) {
        throw codedError('GROUP_NOT_CAUGHT_UP', `${reason}: ${offset} is committed, the end offset is ${end}`);
      }
      throw codedError('GROUP_NOT_CAUGHT_UP', `${reason}: nothing is committed, the end offset is ${end}`);
    }
  } finally {
    cluster.close();
  }
}

/**
 * The subscribed partitions that the coordinator does not count yet. It may learn of a new one later than the broker
 * that has accepted a message, and learns of an awaited topic only when the consumer has found it.
 */
async function partitionsUnknownTo(
  cluster: Cluster,
  { members }: Group,
  read: readonly TopicPartition[],
  awaited: readonly AwaitedTopic[],
): Promise<Pick<Lag, 'topic' | 'partition' | 'offset' | 'end'>[]> {
  const wanted = awaited.filter(({ clientId, alongside }) =>
    members.some((member) => member.clientId === clientId && alongside.every((topic) => member.topics.includes(topic))),
  );
  const subscribed = new Set([...members.flatMap(({ topics }) => topics), ...wanted.map(({ topic }) => topic)]);
  const known = new Set(read.map(partitionName));
  const unknown = (await cluster.metadata([...subscribed])).topics
    .flatMap(({ name, partitions }) =>
      partitions.map((each) => ({ topic: name ?? '', partition: each.partitionIndex })),
    )
    .filter((each) => !known.has(partitionName(each)));

  const ends = await listOffsets(cluster, unknown, LATEST_TIMESTAMP);
  return unknown.map((each) => ({ ...each, offset: null, end: ends.get(partitionName(each)) ?? null }));
}

/**
 * Whether there are any messages between `start` and `end`. Comparing offsets is not enough, because transaction
 * markers and aborted messages also occupy offsets.
 */
async function hasMessages(cluster: Cluster, start: Position, end: number): Promise<boolean> {
  try {
    for await (const { messages } of scan(cluster, start, end, { maxMessages: 1, isolation: 'read_committed' })) {
      if (messages.length > 0) return true;
    }
    return false;
  } catch (failure) {
    // An open transaction, for example, may still add messages.
    requestError(failure);
    return true;
  }
}
