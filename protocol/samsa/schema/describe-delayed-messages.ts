import { array, int16, int32, int64, string } from '../../schema/table.ts';
import { samsaApi } from './define.ts';

/** Counts the pending delayed messages of partitions that the receiving broker leads (ADR 0098). */
export const DESCRIBE_DELAYED_MESSAGES = samsaApi({
  name: 'DescribeDelayedMessages',
  versions: '0',
  request: {
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitionIndexes: array('0+', 'int32'),
    }),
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
  },
});
