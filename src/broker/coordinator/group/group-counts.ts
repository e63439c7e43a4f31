import type { GroupType } from './group.ts';

/** What the groups of a broker have done since its start, for metrics. Decisions count, also if their write fails. */
export class GroupCounts {
  committedOffsets = 0;
  expiredOffsets = 0;
  /** By OffsetDelete, with their group, or with their topic. */
  deletedOffsets = 0;
  /** Completed generations of classic groups, and new epochs of the others. */
  readonly rebalances: Record<GroupType, number> = { classic: 0, consumer: 0, share: 0, streams: 0 };
}
