/**
 * StreamsGroupTopologyDescriptionUpdate (KIP-1331). Kafka stores descriptions only through a Java plugin. Samsa behaves
 * like Kafka without that plugin: heartbeats never request a description, and this request is rejected.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE } from '../../../protocol/schema/93-streams-group-topology-description-update.ts';
import { checkStreamsProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';

export const streamsGroupTopologyDescriptionUpdate = handler({
  api: STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
  access: { group: 'READ' },

  handle(_request, _context, broker) {
    checkStreamsProtocol(broker);
    throw new KafkaError(
      'UNSUPPORTED_VERSION',
      'Samsa does not store topology descriptions; the group works without one',
    );
  },
});
