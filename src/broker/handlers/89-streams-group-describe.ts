/** StreamsGroupDescribe (KIP-1071): describes streams groups, including their topology, members and tasks. */
import { STREAMS_GROUP_DESCRIBE } from '../../../protocol/schema/89-streams-group-describe.ts';
import { topicsOf } from '../coordinator/group/streams/topology.ts';
import { checkStreamsProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';
import { describeEach } from './shared/described-groups.ts';

/**
 * The status codes for a group's topology description (KIP-1331). Samsa never stores descriptions, like a Kafka broker
 * without a topology description plugin.
 */
const DescriptionStatus = { NOT_REQUESTED: 0, NOT_STORED: 1 } as const;

export const streamsGroupDescribe = handler({
  api: STREAMS_GROUP_DESCRIBE,
  access: 'byHandler',
  describes: [['groupIds']],
  pieces: [{ entries: ['groupIds'], responses: ['groups'] }],

  async handle(request, context, broker) {
    checkStreamsProtocol(broker);
    const topologyDescriptionStatus =
      DescriptionStatus[request.includeTopologyDescription ? 'NOT_STORED' : 'NOT_REQUESTED'];
    return describeEach(
      request,
      context,
      broker,
      async (groupId) => ({ ...(await broker.groups.describeStreamsGroup(groupId)), topologyDescriptionStatus }),
      ({ topology }) => topology?.subtopologies.flatMap(topicsOf) ?? [],
    );
  },

  failed: ({ groupIds }, { errorCode }) => ({ groups: groupIds.map((groupId) => ({ groupId, errorCode })) }),
});
