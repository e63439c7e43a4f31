import { committedOffsets as offsetsByPartition } from '../client/groups/committed-offsets.ts';
import type { EmbeddedLink } from './link.ts';

/**
 * A group's committed offset for a partition.
 * @example const offsets: CommittedOffset[] = await broker.committedOffsets('billing');
 */
export interface CommittedOffset {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next message to read. */
  readonly offset: number;
}

export async function committedOffsets({ cluster }: EmbeddedLink, groupId: string): Promise<CommittedOffset[]> {
  const found = await offsetsByPartition(cluster, groupId, null, { isStable: false });
  return Array.from(found.values(), ({ topic, partition, offset }) => ({ topic, partition, offset }));
}
