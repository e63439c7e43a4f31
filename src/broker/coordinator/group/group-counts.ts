import type { GroupType } from './group.ts';

/** Group metrics since broker startup. Operations are counted even if their write fails. */
export class GroupCounts {
  committedOffsets = 0;
  expiredOffsets = 0;
  /** Offsets removed by OffsetDelete, group deletion or topic deletion. */
  deletedOffsets = 0;
  /** Completed generations for classic groups, and epoch bumps for other group types. */
  readonly rebalances: Record<GroupType, number> = { classic: 0, consumer: 0, share: 0, streams: 0 };
}
