import { TAGS } from '../samsa/tags.ts';
import { shareNodeEndpoint } from './structs.ts';
import { api, array, bool, bytes, int16, int32, int64, string, struct, uuid } from './table.ts';

export const SHARE_ACKNOWLEDGE = api({
  name: 'ShareAcknowledge',
  versions: '1-2',
  flexible: '0+',
  apiKey: 79,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { nullable: '0+', default: null, entityType: 'groupId' }),
    memberId: string('0+', { nullable: '0+' }),
    shareSessionEpoch: int32('0+'),
    isRenewAck: bool('2+', { default: false }),
    topics: array('0+', {
      topicId: uuid('0+', { mapKey: true }),
      partitions: array('0+', {
        partitionIndex: int32('0+', { mapKey: true }),
        acknowledgementBatches: array('0+', {
          firstOffset: int64('0+'),
          lastOffset: int64('0+'),
          acknowledgeTypes: array('0+', 'int8'),
          /**
           * Samsa extension. The reason why the records were released or rejected. If the records are dead-lettered,
           * the reason is stored with them in the dead-letter topic.
           */
          errorMessage: string('0+', {
            tagged: '0+',
            tag: TAGS.errorMessage,
            nullable: '0+',
            default: null,
            ignorable: true,
          }),
          /**
           * Samsa extension. If true, the released records were never passed to a handler, so the broker does not
           * increase their delivery count.
           */
          isUnused: bool('0+', { tagged: '0+', tag: TAGS.isUnused, default: false, ignorable: true }),
          /**
           * Samsa extension. A batch with one delayed record for the group's retry topic. The broker schedules it in
           * place of the one record that is released (ADR 0098).
           */
          retry: bytes('0+', { tagged: '0+', tag: TAGS.retry, nullable: '0+', default: null, ignorable: true }),
        }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
    acquisitionLockTimeoutMs: int32('2+', { ignorable: true }),
    responses: array('0+', {
      topicId: uuid('0+', { mapKey: true }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+', default: null }),
        currentLeader: struct('0+', {
          leaderId: int32('0+'),
          leaderEpoch: int32('0+'),
        }),
        /**
         * Samsa extension. Why a record was released without its `retry`. The message is empty if there was no error,
         * and null if the request had no retries or the broker does not know that field.
         */
        retryErrorCode: int16('0+', { tagged: '0+', tag: TAGS.retryErrorCode, ignorable: true }),
        retryErrorMessage: string('0+', {
          tagged: '0+',
          tag: TAGS.retryErrorMessage,
          nullable: '0+',
          default: null,
          ignorable: true,
        }),
      }),
    }),
    nodeEndpoints: array('0+', shareNodeEndpoint),
  },
});

export const [shareAcknowledgeRequest, shareAcknowledgeResponse] = SHARE_ACKNOWLEDGE;
