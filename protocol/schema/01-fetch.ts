import { TAGS } from '../samsa/tags.ts';
import { api, array, bool, int8, int16, int32, int64, int64bits, records, string, struct, uuid } from './table.ts';

export const FETCH = api({
  name: 'Fetch',
  versions: '4-18',
  flexible: '12+',
  apiKey: 1,
  listeners: ['broker', 'controller'],
  request: {
    clusterId: string('12+', { nullable: '12+', tagged: '12+', tag: 0, default: null, ignorable: true }),
    replicaId: int32('0-14', { default: -1, entityType: 'brokerId' }),
    replicaState: struct(
      '15+',
      {
        replicaId: int32('15+', { default: -1, entityType: 'brokerId' }),
        replicaEpoch: int64('15+', { default: -1 }),
      },
      { tagged: '15+', tag: 1 },
    ),
    maxWaitMs: int32('0+'),
    minBytes: int32('0+'),
    maxBytes: int32('3+', { default: 2147483647, ignorable: true }),
    isolationLevel: int8('4+', { default: 0, ignorable: true }),
    sessionId: int32('7+', { default: 0, ignorable: true }),
    sessionEpoch: int32('7+', { default: -1, ignorable: true }),
    topics: array('0+', {
      topic: string('0-12', { ignorable: true, entityType: 'topicName' }),
      topicId: uuid('13+', { ignorable: true }),
      partitions: array('0+', {
        partition: int32('0+'),
        currentLeaderEpoch: int32('9+', { default: -1, ignorable: true }),
        fetchOffset: int64('0+'),
        lastFetchedEpoch: int32('12+', { default: -1 }),
        logStartOffset: int64('5+', { default: -1, ignorable: true }),
        partitionMaxBytes: int32('0+'),
        replicaDirectoryId: uuid('17+', { tagged: '17+', tag: 0, ignorable: true }),
        highWatermark: int64bits('18+', { tagged: '18+', tag: 1, default: 9223372036854775807n, ignorable: true }),
      }),
    }),
    forgottenTopicsData: array('7+', {
      topic: string('7-12', { ignorable: true, entityType: 'topicName' }),
      topicId: uuid('13+', { ignorable: true }),
      partitions: array('7+', 'int32'),
    }),
    rackId: string('11+', { ignorable: true }),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    errorCode: int16('7+', { ignorable: true }),
    sessionId: int32('7+', { default: 0 }),
    responses: array('0+', {
      topic: string('0-12', { ignorable: true, entityType: 'topicName' }),
      topicId: uuid('13+', { ignorable: true }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        highWatermark: int64('0+'),
        lastStableOffset: int64('4+', { default: -1, ignorable: true }),
        logStartOffset: int64('5+', { default: -1, ignorable: true }),
        divergingEpoch: struct(
          '12+',
          {
            epoch: int32('12+', { default: -1 }),
            endOffset: int64('12+', { default: -1 }),
            /**
             * Samsa's extension, for its own followers: the leader flushes records before it acknowledges them, and its
             * log is undamaged (ADR 0085).
             */
            isLeaderDurable: bool('12+', { tagged: '12+', tag: TAGS.isLeaderDurable, default: false, ignorable: true }),
            /** Samsa's extension: the last earlier epoch in the leader's log, if that log is undamaged (ADR 0085). */
            previousLeaderEpoch: int32('12+', {
              tagged: '12+',
              tag: TAGS.previousLeaderEpoch,
              default: -1,
              ignorable: true,
            }),
          },
          { tagged: '12+', tag: 0 },
        ),
        currentLeader: struct(
          '12+',
          {
            leaderId: int32('12+', { default: -1, entityType: 'brokerId' }),
            leaderEpoch: int32('12+', { default: -1 }),
          },
          { tagged: '12+', tag: 1 },
        ),
        snapshotId: struct(
          '12+',
          {
            endOffset: int64('0+', { default: -1 }),
            epoch: int32('0+', { default: -1 }),
          },
          { tagged: '12+', tag: 2 },
        ),
        abortedTransactions: array(
          '4+',
          {
            producerId: int64('4+', { entityType: 'producerId' }),
            firstOffset: int64('4+'),
          },
          { nullable: '4+', ignorable: true },
        ),
        preferredReadReplica: int32('11+', { default: -1, entityType: 'brokerId' }),
        records: records('0+', { nullable: '0+' }),
      }),
    }),
    nodeEndpoints: array(
      '16+',
      {
        nodeId: int32('16+', { entityType: 'brokerId', mapKey: true }),
        host: string('16+'),
        port: int32('16+'),
        rack: string('16+', { nullable: '16+', default: null }),
      },
      { tagged: '16+', tag: 0 },
    ),
  },
});

export const [fetchRequest, fetchResponse] = FETCH;
