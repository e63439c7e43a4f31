import { partitionError } from './structs.ts';
import { api, array, bool, int8, int16, int32, int64, string } from './table.ts';

export const WRITE_TXN_MARKERS = api({
  name: 'WriteTxnMarkers',
  versions: '1-2',
  flexible: '1+',
  apiKey: 27,
  listeners: ['broker'],
  request: {
    markers: array('0+', {
      producerId: int64('0+', { entityType: 'producerId' }),
      producerEpoch: int16('0+'),
      transactionResult: bool('0+'),
      topics: array('0+', {
        name: string('0+', { entityType: 'topicName' }),
        partitionIndexes: array('0+', 'int32'),
      }),
      coordinatorEpoch: int32('0+'),
      transactionVersion: int8('2+', { default: 0, ignorable: true }),
    }),
  },
  response: {
    markers: array('0+', {
      producerId: int64('0+', { entityType: 'producerId' }),
      topics: array('0+', {
        name: string('0+', { entityType: 'topicName' }),
        partitions: array('0+', partitionError),
      }),
    }),
  },
});

export const [writeTxnMarkersRequest] = WRITE_TXN_MARKERS;
