import { TAGS } from '../samsa/tags.ts';
import { api, array, bool, int16, int32, string, uuid } from './table.ts';

export const DELETE_TOPICS = api({
  name: 'DeleteTopics',
  versions: '1-6',
  flexible: '4+',
  apiKey: 20,
  listeners: ['broker', 'controller'],
  request: {
    topics: array('6+', {
      name: string('6+', { nullable: '6+', default: null, entityType: 'topicName' }),
      topicId: uuid('6+'),
    }),
    topicNames: array('0-5', 'string', { ignorable: true, entityType: 'topicName' }),
    timeoutMs: int32('0+'),
    /** Samsa extension. If true, system topics are deleted too. */
    isForced: bool('4+', { tagged: '4+', tag: TAGS.isForced, default: false, ignorable: true }),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    responses: array('0+', {
      name: string('0+', { nullable: '6+', entityType: 'topicName', mapKey: true }),
      topicId: uuid('6+', { ignorable: true }),
      errorCode: int16('0+'),
      errorMessage: string('5+', { nullable: '5+', default: null, ignorable: true }),
    }),
  },
});

export const [deleteTopicsRequest, deleteTopicsResponse] = DELETE_TOPICS;
