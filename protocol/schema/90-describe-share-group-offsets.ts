import { TAGS } from '../samsa/tags.ts';
import { recordStates } from './structs.ts';
import { api, array, bool, int16, int32, int64, string, struct, uuid } from './table.ts';

export const DESCRIBE_SHARE_GROUP_OFFSETS = api({
  name: 'DescribeShareGroupOffsets',
  versions: '0-1',
  flexible: '0+',
  apiKey: 90,
  listeners: ['broker'],
  request: {
    groups: array('0+', {
      groupId: string('0+', { entityType: 'groupId' }),
      topics: array(
        '0+',
        {
          topicName: string('0+', { entityType: 'topicName' }),
          partitions: array('0+', 'int32'),
        },
        { nullable: '0+' },
      ),
    }),
    /**
     * Samsa extension. If true, the request is addressed to the partition leader, which returns the `deliveries` field
     * and its own start offset, which may be ahead of the persisted one.
     */
    asksLeader: bool('0+', { tagged: '0+', tag: TAGS.asksLeader, default: false, ignorable: true }),
    /** Samsa extension. With `asksLeader`, requests the `states` field as well. */
    asksStates: bool('0+', { tagged: '0+', tag: TAGS.asksStates, default: false, ignorable: true }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    groups: array('0+', {
      groupId: string('0+', { entityType: 'groupId' }),
      topics: array('0+', {
        topicName: string('0+', { entityType: 'topicName' }),
        topicId: uuid('0+'),
        partitions: array('0+', {
          partitionIndex: int32('0+'),
          startOffset: int64('0+'),
          leaderEpoch: int32('0+'),
          lag: int64('1+', { default: -1, ignorable: true }),
          errorCode: int16('0+'),
          errorMessage: string('0+', { nullable: '0+', default: null }),
          /**
           * Samsa extension, returned if `asksLeader` is set. It describes the acquisition locks, which exist only in
           * the leader's memory and which no Kafka API exposes.
           */
          deliveries: struct(
            '0+',
            {
              holders: array('0+', { memberId: string('0+'), count: int32('0+') }),
              /** The number of unfinished records with at least one failed delivery. */
              retrying: int32('0+'),
              /** The number of records that are waiting for their redelivery delay to expire. */
              delayed: int32('0+'),
              mostDelivered: array('0+', {
                offset: int64('0+'),
                deliveryCount: int16('0+'),
                isAcquired: bool('0+'),
                /**
                 * The time in milliseconds until the record's lock or retry delay expires, or −1 if the record has
                 * neither.
                 */
                dueMs: int32('0+'),
              }),
              /** Why the leader cannot write the partition's dead letters. */
              deadLetterProblem: string('0+', { tagged: '0+', tag: 0, nullable: '0+', default: null }),
              /** Whether the partition has had transactions lately, whose markers take offsets but are not jobs. */
              hasMarkers: bool('0+', { tagged: '0+', tag: 1, default: false }),
              /** The number of finished records from the leader's start offset on. */
              completed: int64('0+', { tagged: '0+', tag: 2, default: -1 }),
              /** Whether records wait for their dead letters, or for the state to note that these are written. */
              isArchiving: bool('0+', { tagged: '0+', tag: 3, default: false }),
            },
            { tagged: '0+', tag: TAGS.deliveries, nullable: '0+', default: null, ignorable: true },
          ),
          states: recordStates(10_001),
          /**
           * Samsa extension, returned if `asksLeader` is set: how many of the queue's unfinished jobs or dead letters
           * this leader's retention has deleted lately.
           */
          deletedJobs: int64('0+', { tagged: '0+', tag: TAGS.deletedJobs, default: 0, ignorable: true }),
        }),
      }),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      /**
       * Samsa extension, returned if `asksLeader` is set: whether somebody has chosen a dead-letter topic for the group,
       * or chosen to have none. Workers that may not describe the group's configs rely on it.
       */
      isConfigured: bool('0+', { tagged: '0+', tag: TAGS.isConfigured, default: false, ignorable: true }),
    }),
  },
});

export const [describeShareGroupOffsetsRequest, describeShareGroupOffsetsResponse] = DESCRIBE_SHARE_GROUP_OFFSETS;
