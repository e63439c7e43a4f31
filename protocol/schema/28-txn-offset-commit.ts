import { partitionError } from './structs.ts';
import { api, array, int16, int32, int64, string, uuid } from './table.ts';

export const TXN_OFFSET_COMMIT = api({
  name: 'TxnOffsetCommit',
  versions: '0-6',
  flexible: '3+',
  apiKey: 28,
  listeners: ['broker'],
  request: {
    transactionalId: string('0+', { entityType: 'transactionalId' }),
    groupId: string('0+', { entityType: 'groupId' }),
    producerId: int64('0+', { entityType: 'producerId' }),
    producerEpoch: int16('0+'),
    generationIdOrMemberEpoch: int32('3+', { default: -1 }),
    memberId: string('3+'),
    groupInstanceId: string('3+', { nullable: '3+', default: null }),
    topics: array('0+', {
      name: string('0-5', { ignorable: true, entityType: 'topicName' }),
      topicId: uuid('6+', { ignorable: true }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        committedOffset: int64('0+'),
        committedLeaderEpoch: int32('2+', { default: -1, ignorable: true }),
        committedMetadata: string('0+', { nullable: '0+' }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    topics: array('0+', {
      name: string('0-5', { ignorable: true, entityType: 'topicName' }),
      topicId: uuid('6+', { ignorable: true }),
      partitions: array('0+', partitionError),
    }),
  },
});
