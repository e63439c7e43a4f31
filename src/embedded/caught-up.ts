import { EARLIEST_TIMESTAMP } from '../../protocol/constants.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { Position } from '../client/consume/fetch.ts';
import { findGroup, lagsOf } from '../client/groups/groups.ts';
import { checkDrained } from '../client/share/job-counts.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { EmbeddedLink } from './link.ts';

/** Group states in which the partition assignment is final. */
const SETTLED = ['Stable', 'Empty'];

/** Throws if the group has unread messages in any partition that is assigned to it or has a committed offset. */
export async function checkCaughtUp(client: EmbeddedLink, clock: Clock, groupId: string): Promise<void> {
  const cluster = client.cluster.createChild({ clock });
  try {
    const group = await findGroup(cluster, groupId);
    if (!SETTLED.includes(group.state)) throw new Error(`group ${groupId} has no assignment yet: it is ${group.state}`);
    // For a share group, check its message counts instead of its offsets, because its stored start offset can lag
    // behind the records that it has completed.
    if (group.type === 'share') return void (await checkDrained(cluster, groupId));
    const lags = (await lagsOf(cluster, group)).filter(({ offset, member }) => offset !== null || member !== undefined);
    if (lags.length === 0) throw new Error(`group ${groupId} has no partitions and has committed nothing`);
    for (const { topic, partition, offset, end } of lags) {
      const position = offset ?? (await client.listOffset(topic, partition, EARLIEST_TIMESTAMP));
      if (end === null || !(await hasMessages(client, { topic, partition, offset: position }, end))) continue;
      const reason = `group ${groupId} has not read all of ${partitionName({ topic, partition })}`;
      if (offset !== null) throw new Error(`${reason}: ${offset} is committed, the end offset is ${end}`);
      throw new Error(`${reason}: nothing is committed, the end offset is ${end}`);
    }
  } finally {
    cluster.close();
  }
}

/**
 * Whether there are any messages between `start` and `end`. Comparing offsets is not enough, because transaction
 * markers and aborted messages also occupy offsets.
 */
async function hasMessages(client: EmbeddedLink, start: Position, end: number): Promise<boolean> {
  for (let position = start; position.offset < end;) {
    const wanted = { partitions: [position], maxMessages: 1, isolation: 'read_committed' } as const;
    const [read] = await client.fetch(wanted);
    const isAtEnd = read === undefined || read.nextOffset === position.offset;
    if (isAtEnd || read.error !== null || read.messages.length > 0) return true;
    position = { ...position, offset: read.nextOffset };
  }
  return false;
}
