/**
 * AlterShareGroupOffsets (KIP-932): resets the start offsets of an empty share group. Creates the group if it does not
 * exist.
 */

import { AclOperation, topicForbidden } from '../../../protocol/acls.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { checkShareGroupId } from '../coordinator/share/coordinator-key.ts';
import { checkStates } from '../share/deliveries.ts';
import { mayDoToTopic } from './access/access.ts';
import { checkShareProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';

export const alterShareGroupOffsets = handler({
  api: ALTER_SHARE_GROUP_OFFSETS,
  access: { group: 'READ' },
  fencesMirrorCoordinator: true,
  pieces: [{ entries: ['topics', 'partitions'], responses: ['responses', 'partitions'] }],
  isAdministrative: true,

  async handle({ groupId, topics }, context, broker) {
    checkShareProtocol(broker);
    checkShareGroupId(groupId);

    const startOffsets = new Map<string, Map<number, number>>();
    const checked = topics.map(({ topicName, partitions }) => {
      const isAllowed = mayDoToTopic(broker, context, AclOperation.READ, topicName);
      const topic = isAllowed ? broker.image().topicsByName.get(topicName) : undefined;
      const rejections = partitions.map(({ partitionIndex, startOffset, states }) => {
        if (!isAllowed) return topicForbidden(topicName);
        if (!topic?.partitions.has(partitionIndex)) {
          const where = partitionName({ topic: topicName, partition: partitionIndex });
          return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no partition ${where}.`);
        }
        const invalid = checkStates(startOffset, states);
        if (invalid !== undefined) return invalid;

        startOffsets.set(topic.id, (startOffsets.get(topic.id) ?? new Map()).set(partitionIndex, startOffset));
        return undefined;
      });
      return { topicName, topicId: topic?.id, partitions, rejections };
    });

    const failures = await broker.groups.share.alterOffsets(groupId, startOffsets, context.discardSignal());
    broker.lag.offsetsAltered(groupId);
    for (const { topicId = '', partitions, rejections } of checked) {
      for (const [at, { partitionIndex: partition, startOffset, states }] of partitions.entries()) {
        if (states.length === 0 || rejections[at] !== undefined || failures.get(topicId)?.has(partition)) continue;
        const key = { groupId, topicId, partition };
        rejections[at] = await broker.shares.importStates(key, startOffset, states).then(() => undefined, toKafkaError);
      }
    }

    const responses = checked.map(({ topicName, topicId, partitions, rejections }) => ({
      topicName,
      topicId,
      partitions: partitions.map(({ partitionIndex }, at) => {
        const error = rejections[at] ?? failures.get(topicId ?? '')?.get(partitionIndex);
        return { partitionIndex, errorCode: error?.errorCode, errorMessage: error?.message };
      }),
    }));
    return { responses };
  },
});
