import { array, float64, int64, string } from '../../schema/table.ts';
import { NULLABLE, samsaApi } from './define.ts';

/** Asks a broker for its share of each topic's traffic, per second. It omits topics without any in the last hour. */
export const DESCRIBE_TRAFFIC = samsaApi({
  name: 'DescribeTraffic',
  versions: '0',
  request: {
    /** Null selects every topic that the user may describe, without history. */
    topic: string('0+', { ...NULLABLE, entityType: 'topicName' }),
  },
  response: {
    /** The average of the last minute, or NaN if the topic has traffic but the broker has no room for its history. */
    topics: array('0+', { topic: string('0+'), messagesIn: float64('0+') }),
    /** The last hour, oldest first. All brokers sample at the same times. */
    history: array('0+', {
      timeMs: int64('0+'),
      messagesIn: float64('0+'),
      bytesIn: float64('0+'),
      bytesOut: float64('0+'),
    }),
  },
});
