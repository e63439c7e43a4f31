import { array, bool, float64, int32, int64, string } from '../../schema/table.ts';
import { NULLABLE, samsaApi } from './define.ts';

const progress = {
  /** Negative if the group has committed beyond the end. */
  lag: float64('0+'),
  /** The age of the oldest unread record, by its timestamp. */
  ageMs: float64('0+'),
  /** Offsets written per second. */
  inPerSecond: float64('0+'),
  /** Offsets committed per second. */
  outPerSecond: float64('0+'),
};

/** Asks a coordinator for the lag of its groups, in the topics that the user may describe. NaN stands for unknown. */
export const DESCRIBE_LAG = samsaApi({
  name: 'DescribeLag',
  versions: '0',
  request: {
    /** Null selects every group that the user may describe, without partitions or history. */
    groupId: string('0+', { ...NULLABLE, entityType: 'groupId' }),
    withHistory: bool('0+'),
  },
  response: {
    groups: array('0+', {
      groupId: string('0+'),
      topics: array('0+', {
        topic: string('0+'),
        ...progress,
        partitions: array('0+', { partition: int32('0+'), offset: float64('0+'), end: float64('0+'), ...progress }),
      }),
      /** The last hour, summed over `topics`, oldest first. */
      history: array('0+', { timeMs: int64('0+'), ...progress }),
    }),
  },
});
