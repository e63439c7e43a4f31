/** DescribeShareGroupOffsets: the start offsets (KIP-932) and lag (KIP-1226) of share groups. */

import { AclOperation, groupForbidden, topicForbidden } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { DEAD_LETTER_TOPIC } from '../../../protocol/samsa/queues.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { nextIteration } from '../../common/async/sleep.ts';
import { checkShareGroupId } from '../coordinator/share/coordinator-key.ts';
import { deliveriesIn } from '../share/deliveries.ts';
import { mayDoToGroup, mayDoToTopic } from './access/access.ts';
import { checkShareProtocol } from './access/group-protocol.ts';
import type { BrokerContext, SharePosition } from './context.ts';
import { handler } from './handler.ts';
import { poolClientOf, type RequestContext } from './request-context.ts';

const PARTITIONS_PER_ITERATION = 1000;

interface Topic {
  readonly topicName: string;
  readonly partitions: readonly number[];
}

export const describeShareGroupOffsets = handler({
  api: DESCRIBE_SHARE_GROUP_OFFSETS,
  access: 'byHandler',
  describes: [['groups']],
  pieces: [
    {
      entries: ['groups', 'topics', 'partitions'],
      responses: ['groups', 'topics', 'partitions'],
      prepare(piece) {
        if (piece.asksLeader) throw tooManyForLeader();
        return piece;
      },
    },
  ],

  async handle(request, context, broker) {
    checkShareProtocol(broker);
    if (request.asksLeader && request.groups.length > 1) throw tooManyForLeader();

    // Request splitting counts only listed partitions, so yield to the event loop for those that null topics select.
    let started = 0;
    const yieldAfter = async (partitions: number): Promise<void> => {
      const iterations = Math.floor(started / PARTITIONS_PER_ITERATION);
      started += partitions;
      for (let done = 0; done < iterations; done++) await nextIteration(broker.shares.ports.clock);
    };

    const describeGroup = async ({ groupId, topics }: (typeof request.groups)[number]) => {
      try {
        if (!mayDoToGroup(broker, context, AclOperation.DESCRIBE, groupId)) throw groupForbidden(groupId);
        checkShareGroupId(groupId);
        if (request.asksLeader) {
          const isConfigured = broker.image().configs(ConfigResourceType.GROUP, groupId).has(DEAD_LETTER_TOPIC);
          const led = await describeLed(groupId, topics ?? [], request.asksStates, context, broker);
          return { groupId, isConfigured, topics: led };
        }
        return { groupId, topics: await describe(groupId, topics, yieldAfter, context, broker) };
      } catch (failure) {
        const { errorCode, message } = toKafkaError(failure);
        return { groupId, errorCode, errorMessage: message };
      }
    };

    let isGone = false;
    const stopWatching = context.onDisconnect(() => {
      isGone = true;
    });

    return broker.shares.stateReads.run(poolClientOf(context), async () => {
      // A series of requests that need no I/O would otherwise never yield.
      await nextIteration(broker.shares.ports.clock);
      stopWatching();
      if (isGone) throw new KafkaError('NETWORK_EXCEPTION', 'the client has disconnected');
      return { groups: await Promise.all(request.groups.map(describeGroup)) };
    });
  },

  failed: ({ groups }, { errorCode, message }) => ({
    groups: groups.map(({ groupId }) => ({ groupId, errorCode, errorMessage: message })),
  }),
});

/** Refuses a request that asks for the same partitions repeatedly, because each description can be large. */
function tooManyForLeader(): KafkaError {
  return new KafkaError(
    'INVALID_REQUEST',
    'a leader describes one group per request, with at most 2,000 topics and partitions',
  );
}

/**
 * If `requested` is null, describes all partitions that have share state, except in topics that the client may not
 * describe.
 */
async function describe(
  groupId: string,
  requested: readonly Topic[] | null,
  yieldAfter: (partitions: number) => Promise<void>,
  context: RequestContext,
  broker: BrokerContext,
) {
  const mayDescribe = ({ topicName }: Topic) => mayDoToTopic(broker, context, AclOperation.DESCRIBE, topicName);
  const allowed = (requested ?? (await topicsWithState(groupId, broker))).filter(mayDescribe);
  const forbidden = requested?.filter((topic) => !mayDescribe(topic)) ?? [];
  await yieldAfter(allowed.reduce((sum, { partitions }) => sum + partitions.length, 0));
  const all = allowed.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
  const positions = (await broker.sharePositions(groupId, all)).values();
  return [
    ...allowed.map(({ topicName, partitions }) => ({
      topicName,
      topicId: broker.image().topicsByName.get(topicName)?.id,
      partitions: partitions.map((partition) => response(partition, positions.next().value!)),
    })),
    ...forbidden.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map((partition) => response(partition, topicForbidden(topicName))),
    })),
  ];
}

/** Describes partitions that this broker leads. Used when the request sets Samsa's `asksLeader` field. */
async function describeLed(
  groupId: string,
  requested: readonly Topic[],
  withStates: boolean,
  context: RequestContext,
  broker: BrokerContext,
) {
  const client = poolClientOf(context);
  const describeOne = async (topic: string, partitionIndex: number) => {
    // This is also reported for a dead-letter topic, in which the group has no state.
    let deletedJobs = 0;
    try {
      if (!mayDoToTopic(broker, context, AclOperation.DESCRIBE, topic)) throw topicForbidden(topic);
      const partition = broker.replicas.get({ topic, partition: partitionIndex });
      partition.checkLeader(-1);
      deletedJobs = broker.queueRetention.deletedJobs(groupId, partition);
      return {
        partitionIndex,
        deletedJobs,
        ...(await deliveriesIn(broker.shares, groupId, partition, withStates, client)),
      };
    } catch (failure) {
      return { ...response(partitionIndex, toKafkaError(failure)), deletedJobs };
    }
  };
  // Remove duplicate partitions, because describing a partition requires a scan of its in-flight records.
  const byName = new Map(requested.map(({ topicName, partitions }) => [topicName, [...new Set(partitions)]]));
  return Promise.all(
    [...byName].map(async ([topicName, partitions]) => ({
      topicName,
      partitions: await Promise.all(partitions.map((partition) => describeOne(topicName, partition))),
    })),
  );
}

async function topicsWithState(groupId: string, { groups, image }: BrokerContext): Promise<Topic[]> {
  return [...(await groups.share.initializedPartitions(groupId))].flatMap(([topicId, partitions]) => {
    const topicName = image().topicsById.get(topicId)?.name;
    return topicName === undefined ? [] : [{ topicName, partitions }];
  });
}

function response(partitionIndex: number, position: SharePosition | KafkaError) {
  if (!(position instanceof KafkaError)) return { partitionIndex, ...position };
  return { partitionIndex, startOffset: -1, errorCode: position.errorCode, errorMessage: position.message };
}
