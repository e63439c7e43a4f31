/** ConsumerGroupDescribe (KIP-848): describes consumer groups, including their members and assignments. */
import { CONSUMER_GROUP_DESCRIBE } from '../../../protocol/schema/69-consumer-group-describe.ts';
import { checkConsumerProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';
import { describeEach } from './shared/described-groups.ts';

export const consumerGroupDescribe = handler({
  api: CONSUMER_GROUP_DESCRIBE,
  access: 'byHandler',
  describes: [['groupIds']],
  pieces: [{ entries: ['groupIds'], responses: ['groups'] }],

  async handle(request, context, broker) {
    checkConsumerProtocol(broker);
    return describeEach(
      request,
      context,
      broker,
      (groupId) => broker.groups.describeConsumerGroup(groupId),
      ({ members }) =>
        members
          .flatMap(({ assignment, targetAssignment }) => [
            ...assignment.topicPartitions,
            ...targetAssignment.topicPartitions,
          ])
          .map(({ topicName }) => topicName),
    );
  },

  failed: ({ groupIds }, { errorCode }) => ({ groups: groupIds.map((groupId) => ({ groupId, errorCode })) }),
});
