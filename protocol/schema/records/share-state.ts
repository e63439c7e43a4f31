/** The keys and values of __share_group_state. `apiKey` is the record type. */
import { TAGS } from '../../samsa/tags.ts';
import { stateBatch } from '../structs.ts';
import { array, int32, int64, message, string, uuid } from '../table.ts';

export const shareSnapshotKey = message({
  name: 'ShareSnapshotKey',
  versions: '0',
  flexible: 'none',
  apiKey: 0,
  fields: {
    groupId: string('0'),
    topicId: uuid('0'),
    partition: int32('0'),
  },
});

export const shareSnapshotValue = message({
  name: 'ShareSnapshotValue',
  versions: '0',
  flexible: '0+',
  apiKey: 0,
  fields: {
    snapshotEpoch: int32('0+'),
    stateEpoch: int32('0+'),
    leaderEpoch: int32('0+'),
    startOffset: int64('0+'),
    deliveryCompleteCount: int32('0+', { tagged: '0+', tag: 0, default: -1 }),
    createTimestamp: int64('0+'),
    writeTimestamp: int64('0+'),
    stateBatches: array('0+', stateBatch),
    // Samsa's own: the leader epoch of the partition that this position has seen.
    seenEpoch: int32('0+', { tagged: '0+', tag: TAGS.seenEpoch, default: -1, ignorable: true }),
  },
});

export const shareUpdateKey = message({
  name: 'ShareUpdateKey',
  versions: '0',
  flexible: 'none',
  apiKey: 1,
  fields: {
    groupId: string('0'),
    topicId: uuid('0'),
    partition: int32('0'),
  },
});

export const shareUpdateValue = message({
  name: 'ShareUpdateValue',
  versions: '0',
  flexible: '0+',
  apiKey: 1,
  fields: {
    snapshotEpoch: int32('0+'),
    leaderEpoch: int32('0+'),
    startOffset: int64('0+'),
    deliveryCompleteCount: int32('0+', { tagged: '0+', tag: 0, default: -1 }),
    stateBatches: array('0+', stateBatch),
    // Samsa's own: the leader epoch of the partition that this position has seen.
    seenEpoch: int32('0+', { tagged: '0+', tag: TAGS.seenEpoch, default: -1, ignorable: true }),
  },
});
