import { EARLIEST_TIMESTAMP } from '../../protocol/constants.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import type { Position } from '../client/consume/fetch.ts';
import { scan } from '../client/consume/scan.ts';
import { requestError } from '../client/errors.ts';
import { findGroup, lagsOf } from '../client/groups/groups.ts';
import { checkDrained } from '../client/share/job-counts.ts';
import type { Clock } from '../common/platform/clock.ts';
import { codedError } from '../common/text/coded-errors.ts';
import type { EmbeddedLink } from './link.ts';

/** Group states in which the partition assignment is final. */
const SETTLED = ['Stable', 'Empty'];

/** Throws if the group has unread messages in any partition that is assigned to it or has a committed offset. */
export async function checkCaughtUp(client: EmbeddedLink, clock: Clock, groupId: string): Promise<void> {
  const cluster = client.cluster.createChild({ clock });
  try {
    const group = await findGroup(cluster, groupId);
    if (!SETTLED.includes(group.state)) {
      throw codedError('GROUP_NOT_CAUGHT_UP', `group ${groupId} has no assignment yet: it is ${group.state}`);
    }
    // For a share group, check its message counts instead of its offsets, because its stored start offset can lag
    // behind the records that it has completed.
    if (group.type === 'share') return void (await checkDrained(cluster, groupId));
    const lags = (await lagsOf(cluster, group)).filter(({ offset, member }) => offset !== null || member !== undefined);
    if (lags.length === 0) {
      throw codedError('GROUP_NOT_CAUGHT_UP', `group ${groupId} has no partitions and has committed nothing`);
    }
    for (const { topic, partition, offset, end } of lags) {
      const position = offset ?? (await client.listOffset(topic, partition, EARLIEST_TIMESTAMP));
      if (end === null || !(await hasMessages(cluster, { topic, partition, offset: position }, end))) continue;
      const reason = `group ${groupId} has not read all of ${partitionName({ topic, partition })}`;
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
