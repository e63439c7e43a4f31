/**
 * Structs that are identical in several APIs. If Kafka ever changes one of them for just one API, give that API its own
 * copy.
 */

import { TAGS } from '../samsa/tags.ts';
import {
  array,
  bool,
  type Fields,
  int8,
  int16,
  int32,
  int64,
  string,
  struct,
  uint16,
  uuid,
  type Versions,
} from './table.ts';

export const quorumNodeEndpoint = {
  nodeId: int32('1+', { entityType: 'brokerId', mapKey: true }),
  host: string('1+'),
  port: uint16('1+'),
} as const satisfies Fields;

export const quorumEpochResponse = {
  errorCode: int16('0+'),
  topics: array('0+', {
    topicName: string('0+', { entityType: 'topicName' }),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      leaderId: int32('0+', { entityType: 'brokerId' }),
      leaderEpoch: int32('0+'),
    }),
  }),
  nodeEndpoints: array('1+', quorumNodeEndpoint, { tagged: '1+', tag: 0 }),
} as const satisfies Fields;

export const shareStateResults = {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  }),
} as const satisfies Fields;

export const shareStateQuery = {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      leaderEpoch: int32('0+'),
      // Samsa's own: the coordinator waits until its metadata has this leader epoch, which may have followed a loss.
      awaitedEpoch: int32('0+', { tagged: '0+', tag: TAGS.awaitedEpoch, default: -1, ignorable: true }),
    }),
  }),
} as const satisfies Fields;

export const topicIdPartitions = {
  topicId: uuid('0+'),
  partitions: array('0+', 'int32'),
} as const satisfies Fields;

export const groupHeartbeatResponse = {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+', { nullable: '0+', default: null }),
  memberEpoch: int32('0+'),
  heartbeatIntervalMs: int32('0+'),
  assignment: struct(
    '0+',
    {
      topicPartitions: array('0+', topicIdPartitions),
    },
    { nullable: '0+', default: null },
  ),
} as const satisfies Fields;

export const aclFilter = {
  resourceTypeFilter: int8('0+'),
  resourceNameFilter: string('0+', { nullable: '0+' }),
  patternTypeFilter: int8('1+', { default: 3 }),
  principalFilter: string('0+', { nullable: '0+' }),
  hostFilter: string('0+', { nullable: '0+' }),
  operation: int8('0+'),
  permissionType: int8('0+'),
} as const satisfies Fields;

export const alteredConfigsResponse = {
  throttleTimeMs: int32('0+'),
  responses: array('0+', {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    resourceType: int8('0+'),
    resourceName: string('0+'),
  }),
} as const satisfies Fields;

export const partitionError = {
  partitionIndex: int32('0+'),
  errorCode: int16('0+'),
} as const satisfies Fields;

export const shareNodeEndpoint = {
  nodeId: int32('0+', { entityType: 'brokerId', mapKey: true }),
  host: string('0+'),
  port: int32('0+'),
  rack: string('0+', { nullable: '0+', default: null }),
} as const satisfies Fields;

export const keyValue = {
  key: string('0+'),
  value: string('0+'),
} as const satisfies Fields;

export const streamsTopicInfo = {
  name: string('0+', { entityType: 'topicName' }),
  partitions: int32('0+'),
  replicationFactor: int16('0+'),
  topicConfigs: array('0+', keyValue),
} as const satisfies Fields;

export const streamsEndpoint = {
  host: string('0+'),
  port: uint16('0+'),
} as const satisfies Fields;

export const taskOffset = {
  subtopologyId: string('0+'),
  partition: int32('0+'),
  offset: int64('0+'),
} as const satisfies Fields;

export const taskIds = {
  subtopologyId: string('0+'),
  partitions: array('0+', 'int32'),
} as const satisfies Fields;

export const namedTopicPartitions = {
  topicId: uuid('0+'),
  topicName: string('0+', { entityType: 'topicName' }),
  partitions: array('0+', 'int32'),
} as const satisfies Fields;

export const describedAssignment = {
  topicPartitions: array('0+', namedTopicPartitions),
} as const satisfies Fields;

/** The stored state of consecutive records in a share partition. */
export const stateBatch = {
  firstOffset: int64('0+'),
  lastOffset: int64('0+'),
  deliveryState: int8('0+'),
  deliveryCount: int16('0+'),
  /** Samsa extension. The records' next delivery has failed, and their retries may have been scheduled (ADR 0098). */
  isMoving: bool('0+', { tagged: '0+', tag: TAGS.isMoving, default: false, ignorable: true }),
} as const satisfies Fields;

/**
 * A Samsa extension with the state of the records from the start offset onwards, as in `__share_group_state`. It lets a
 * copy of a queue skip the finished records behind an unfinished one (ADR 0130).
 */
export const recordStates = (tag: number) =>
  array(
    '0+',
    { firstOffset: int64('0+'), lastOffset: int64('0+'), deliveryState: int8('0+'), deliveryCount: int16('0+') },
    { tagged: '0+', tag, ignorable: true },
  );

/** The part of a coordinator's topic that one broker's listing is complete for. */
export interface Coverage {
  /** The topic's partition count, or 0 if it does not exist yet. */
  readonly numPartitions: number;
  readonly partitions: number[];
}

/** A Samsa extension that requests the `coverage` of a listing. */
export function asksCoverage(versions: Versions) {
  return bool(versions, { tagged: versions, tag: TAGS.asksCoverage, default: false, ignorable: true });
}

/** A Samsa extension with a `Coverage`. It lets any client tell whether the brokers' listings are complete. */
export function coverage(versions: Versions) {
  return struct(
    versions,
    { numPartitions: int32(versions), partitions: array(versions, 'int32') },
    { tagged: versions, tag: TAGS.coverage, nullable: versions, default: null, ignorable: true },
  );
}
