/** Looks up a group's topology and revalidates it whenever its topics change. */
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { GroupState } from '../group-state.ts';
import { invalidRequest } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { configureTopology } from './configured-topology.ts';
import { Endpoints } from './endpoints.ts';
import type { CheckedTopology, StreamsGroup } from './streams-group.ts';
import { topologyRecord } from './streams-records.ts';
import { inputsOf, isSameTopology, storedTopology, type Topology } from './topology.ts';

/**
 * Returns the group's topology. If the group has none yet, appends a record that stores the member's topology. A
 * topology with an older epoch is ignored rather than rejected.
 * @param joining the topology sent by a joining member
 * @throws INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY_EPOCH
 */
export function topologyOf(group: StreamsGroup, joining: Topology | null, records: ModernRecord[]): Topology {
  const sent = joining && storedTopology(joining);
  const stored = group.topology();
  if (stored === null) {
    if (sent === null) throw invalidRequest(`Group ${group.groupId} has no topology. The member must rejoin.`);
    records.push(topologyRecord(group.groupId, sent));
    return sent;
  }
  if (sent === null || sent.epoch < stored.epoch || isSameTopology(sent, stored)) return stored;
  throw new KafkaError(
    sent.epoch === stored.epoch ? 'STREAMS_INVALID_TOPOLOGY_EPOCH' : 'INVALID_REQUEST',
    `the topology differs from the one that the group has stored (epoch ${stored.epoch}), which cannot be changed; stop the application and delete the group, or use another application.id`,
  );
}

/** @throws STREAMS_INVALID_TOPOLOGY */
export function checkedTopology(state: GroupState, group: StreamsGroup, topology: Topology): CheckedTopology {
  let checked = group.checkedTopology?.topology === topology ? group.checkedTopology : null;
  if (checked !== null && group.checkedTopicsVersion === state.topicsVersion) return checked;
  const metadataHash = state.metadataHash(
    topology.subtopologies.flatMap((each) => [...inputsOf(each), ...each.stateChangelogTopics.map(({ name }) => name)]),
  );
  if (checked?.metadataHash !== metadataHash) {
    const { topicsByName } = state.image();
    const existing = (topic: string) => topicsByName.get(topic)?.partitions.size;
    const endpoints = new Endpoints(topology, existing);
    checked = { ...configureTopology(topology, existing), topology, metadataHash, endpoints };
  }
  group.checkedTopology = checked;
  group.checkedTopicsVersion = state.topicsVersion;
  return checked;
}
