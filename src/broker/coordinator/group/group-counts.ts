import type { GroupType } from './group.ts';

/** Group metrics since broker startup. Operations are counted even if their write fails. */
export class GroupCounts {
  committedOffsets = 0;
  expiredOffsets = 0;
  /** The number of offsets removed by OffsetDelete requests, group deletions or topic deletions. */
  deletedOffsets = 0;
  /**
   * The number of rebalances by group type: completed generations for classic groups, and group epoch bumps for the
   * other types.
   */
  readonly rebalances: Record<GroupType, number> = { classic: 0, consumer: 0, share: 0, streams: 0 };
}
