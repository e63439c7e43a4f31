/** Logic shared by ShareFetch and ShareAcknowledge. */

import { AclOperation } from '../../../../protocol/acls.ts';
import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { retryTopicOf } from '../../../../protocol/samsa/scheduling.ts';
import { type PartitionId, partitionKey, partitionName } from '../../../../protocol/topic-partition.ts';
import { checkShareGroupId } from '../../coordinator/share/coordinator-key.ts';
import { SHARE_VERSION } from '../../metadata/features.ts';
import type { Partition } from '../../replication/partition.ts';
import { ownerKey } from '../../scheduler/usage.ts';
import { type AcknowledgementBatch, parseAcknowledgements } from '../../share/acknowledgements.ts';
import { MAX_SESSION_PARTITIONS, type ShareMember } from '../../share/share-sessions.ts';
import { checkTopicAccess, checkTopicAccessById } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';
import { leaderHint } from './leader-hint.ts';

/** The maximum length of a member ID, which is the length of a hyphenated UUID. */
const MAX_MEMBER_ID = 36;

interface ShareRequest {
  readonly groupId: string | null;
  readonly memberId: string | null;
  readonly isRenewAck: boolean;
  readonly topics: readonly {
    readonly topicId: string;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly acknowledgementBatches: readonly AcknowledgementBatch[];
    }[];
  }[];
}

export interface RequestedPartition extends PartitionId {
  readonly batches: readonly AcknowledgementBatch[];
}

/** The result of applying a request's acknowledgements to one partition. */
export interface AcknowledgeResult extends PartitionId {
  readonly error: KafkaError | undefined;
  /** Why a record was released without its retry, or null if none was. Absent if the request had no retries. */
  readonly retryError?: KafkaError | null;
}

/** @throws UNSUPPORTED_VERSION if share groups are disabled, or INVALID_REQUEST for an invalid ID */
export function memberOf({ groupId, memberId }: ShareRequest, broker: BrokerContext): ShareMember {
  if ((broker.image().features.get(SHARE_VERSION) ?? 0) < 1) {
    throw new KafkaError('UNSUPPORTED_VERSION', `share groups are disabled; upgrade the feature ${SHARE_VERSION}`);
  }
  if (groupId === null) throw new KafkaError('INVALID_REQUEST', 'the request has no group ID');
  checkShareGroupId(groupId);
  if (!memberId || memberId.length > MAX_MEMBER_ID) {
    throw new KafkaError('INVALID_REQUEST', `the member ID must have 1 to ${MAX_MEMBER_ID} characters`);
  }
  return { groupId, memberId };
}

/** Identifies a share session's connection. In-process clients count as one, because they open one per request. */
export function connectionOf({ session }: RequestContext): number {
  return session.isLocal ? -1 : session.connectionNumber;
}

/**
 * Removes duplicates from the requested partitions. As in Kafka, the last entry for a partition takes precedence.
 * @throws SHARE_SESSION_LIMIT_REACHED if there are more than a session can have
 */
export function requestedPartitions({ topics }: ShareRequest): RequestedPartition[] {
  const requested = new Map<string, RequestedPartition>();
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex: partition, acknowledgementBatches: batches } of partitions) {
      requested.set(partitionKey({ topicId, partition }), { topicId, partition, batches });
      if (requested.size <= MAX_SESSION_PARTITIONS) continue;
      const message = `a share request is limited to ${MAX_SESSION_PARTITIONS} partitions`;
      throw new KafkaError('SHARE_SESSION_LIMIT_REACHED', message);
    }
  }
  return [...requested.values()];
}

/**
 * Returns the name of a partition's topic, after checking that the partition exists and that the client may read it.
 * @throws UNKNOWN_TOPIC_ID, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION
 */
export function readableTopic(
  { topicId, partition }: PartitionId,
  context: RequestContext,
  broker: BrokerContext,
): string {
  const topic = broker.image().topicsById.get(topicId);
  if (topic === undefined) throw new KafkaError('UNKNOWN_TOPIC_ID', `there is no topic with ID ${topicId}`);
  checkTopicAccessById(broker, context, AclOperation.READ, topic.name, topicId);
  if (topic.partitions.has(partition)) return topic.name;
  const where = partitionName({ topic: topic.name, partition });
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no partition ${where}`);
}

/**
 * Returns the local replica of a partition, after checking that this broker is its leader.
 * @throws NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR
 */
export function ledPartition(topic: string, { topicId, partition }: PartitionId, broker: BrokerContext): Partition {
  const found = broker.replicas.get({ topic, partition });
  // The local replica may still belong to an earlier topic with the same name, because replicas can briefly lag behind
  // the metadata.
  if (found.topicId !== topicId) throw new KafkaError('NOT_LEADER_OR_FOLLOWER', `${topic} is being recreated`);
  found.checkLeader(-1);
  return found;
}

/** Applies the acknowledgements, in one event loop iteration if there is time. Resolves when all are persisted or have failed. */
export async function acknowledgeAll(
  requested: readonly RequestedPartition[],
  { groupId, memberId, isRenewAck }: ShareMember & Pick<ShareRequest, 'isRenewAck'>,
  context: RequestContext,
  broker: BrokerContext,
): Promise<AcknowledgeResult[]> {
  const ownerOfRetries = (): string => {
    checkTopicAccess(broker, context, AclOperation.WRITE, retryTopicOf(groupId));
    context.quota?.produced();
    return ownerKey(poolClientOf(context));
  };

  const acknowledge = async (each: RequestedPartition): Promise<AcknowledgeResult> => {
    const { topicId, partition: index, batches } = each;
    let partition: Partition | undefined;
    try {
      const topic = readableTopic(each, context, broker);
      const acknowledgements = parseAcknowledgements(batches, isRenewAck);
      if (acknowledgements.length > 0) {
        partition = ledPartition(topic, each, broker);
        partition.traffic.shareAcknowledgements++;

        const share = broker.shares.find(groupId, partition);
        if (share === undefined) {
          throw new KafkaError(
            'UNKNOWN_TOPIC_OR_PARTITION',
            `this leader has not delivered any records from ${partition.name}`,
          );
        }
        const retryError = (await share.acknowledge(memberId, acknowledgements, ownerOfRetries)) ?? null;
        if (batches.some(({ retry }) => retry)) return { topicId, partition: index, error: undefined, retryError };
      }

      return { topicId, partition: index, error: undefined };
    } catch (thrown) {
      if (partition !== undefined) partition.traffic.failedShareAcknowledgements++;
      if (!(thrown instanceof KafkaError)) broker.logger.error({ err: thrown, groupId }, 'acknowledgement failed');
      return { topicId, partition: index, error: toKafkaError(thrown) };
    }
  };

  const results: Promise<AcknowledgeResult>[] = [];
  await new Promise<void>((resolve) => {
    broker.shares.ports.timeBudget.run(broker.shares.ownerOf(groupId, poolClientOf(context)), () => {
      const each = requested[results.length];
      if (each === undefined) resolve();
      else results.push(acknowledge(each));
      return each !== undefined;
    });
  });
  return Promise.all(results);
}

type ErrorFields = { errorCode?: number; errorMessage?: string } & ReturnType<typeof leaderHint>;

/** The error fields of a partition response. Leadership errors include the current leader. */
export function errorFields(error: KafkaError | undefined, wanted: PartitionId, broker: BrokerContext): ErrorFields {
  if (error === undefined) return {};
  const topic = broker.image().topicsById.get(wanted.topicId)?.name;
  const hint = leaderHint(error, { topic, partition: wanted.partition }, broker);
  return { errorCode: error.errorCode, errorMessage: error.message, ...hint };
}
