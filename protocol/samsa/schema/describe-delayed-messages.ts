import { array, int16, int32, int64, string } from '../../schema/table.ts';
import { TAGS } from '../tags.ts';
import { NULLABLE, samsaApi } from './define.ts';

/** Counts the pending delayed messages of partitions that the receiving broker leads (ADR 0098). */
export const DESCRIBE_DELAYED_MESSAGES = samsaApi({
  name: 'DescribeDelayedMessages',
  versions: '0',
  request: {
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitionIndexes: array('0+', 'int32'),
    }),
    /** Asks for `retries`. Any broker may store those, whichever leads the topic. */
    retryTopic: string('0+', { ...NULLABLE, tagged: '0+', tag: TAGS.retryTopic, ignorable: true }),
  },
  response: {
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        count: int64('0+'),
      }),
    }),
    /** The retries that this broker's scheduler delivers next, each with the position of its original record. */
    retries: array(
      '0+',
      { topic: string('0+'), partition: int64('0+'), offset: int64('0+'), deliveries: int64('0+'), dueMs: int64('0+') },
      { tagged: '0+', tag: TAGS.retries, ignorable: true },
    ),
  },
});
