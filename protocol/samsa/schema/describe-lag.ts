import { array, bool, float64, int32, int64, string } from '../../schema/table.ts';
import { TAGS } from '../tags.ts';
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

/** Where the lag is heading: see `Outlook` in `client/groups/outlook.ts`. A topic has that of its worst partition. */
const outlook = {
  /** Empty if the coordinator does not judge it. */
  trend: string('0+', { tagged: '0+', tag: TAGS.trend }),
  catchUpMs: float64('0+', { tagged: '0+', tag: TAGS.catchUpMs }),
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
        partitions: array('0+', {
          partition: int32('0+'),
          offset: float64('0+'),
          end: float64('0+'),
          ...progress,
          ...outlook,
          /** False if the group assigns its own partitions, and has no offset in this one. */
          isRead: bool('0+', { tagged: '0+', tag: TAGS.isRead, default: true }),
        }),
        ...outlook,
        /** Whether the group no longer reads the topic, although it has offsets there. */
        isLeftOver: bool('0+', { tagged: '0+', tag: TAGS.isLeftOver }),
      }),
      /** The last hour, summed over `topics`, oldest first. */
      history: array('0+', { timeMs: int64('0+'), ...progress }),
    }),
  },
});
