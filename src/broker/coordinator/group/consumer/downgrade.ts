/** Downgrades a consumer group to a classic group when the last consumer protocol member has left (KIP-848). */

import { NOTHING } from '../../runtime/decision.ts';
import { ClassicGroup } from '../classic/group.ts';
import { groupRecord } from '../classic/group-record.ts';
import { ClassicMember, EMPTY_ASSIGNMENT } from '../classic/member.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/protocols.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { partitionsOf } from '../modern/current-assignment.ts';
import { encodeAssignment } from './classic-protocol.ts';

/** How long to wait before retrying a downgrade whose records could not be written to the log. */
const RETRY_MS = 500;

/**
 * If only classic members remain, schedules the group's downgrade to a classic group. The downgrade runs after the
 * current operation.
 */
export function downgradeSoon(state: GroupState, groupId: string): void {
  state.timers.schedule(`downgrade-${groupId}`, 0, () => downgrade(state, groupId), RETRY_MS);
}

function downgrade(state: GroupState, groupId: string): GroupWrite<void> {
  const group = state.find('consumer', groupId);
  const { consumerMigrationPolicy: policy, groupMaxSize } = state.config;
  if (group === undefined || group.isEmpty() || (policy !== 'bidirectional' && policy !== 'downgrade')) return NOTHING;

  const members: ClassicMember[] = [];
  for (const { memberId, subscription } of group.members.values()) {
    const { classicMemberMetadata, instanceId, clientId, clientHost, rebalanceTimeoutMs } = subscription;
    if (classicMemberMetadata === null) return NOTHING;
    const { sessionTimeoutMs, supportedProtocols: protocols } = classicMemberMetadata;
    const identity = { memberId, groupInstanceId: instanceId, clientId, clientHost };
    const protocolType = CONSUMER_PROTOCOL_TYPE;
    members.push(new ClassicMember({ ...identity, protocolType, protocols, sessionTimeoutMs, rebalanceTimeoutMs }));
  }
  if (members.length > groupMaxSize) return NOTHING;

  const epochs = new Map(Array.from(group.members.values(), ({ memberId, current }) => [memberId, current.epoch]));
  const classic = new ClassicGroup({
    groupId,
    state: 'STABLE',
    generationId: [...epochs.values()].reduce((max, epoch) => Math.max(max, epoch + 1), group.epochs().epoch),
    protocolType: CONSUMER_PROTOCOL_TYPE,
    protocolName: null,
    // No member knows that it leads, so whichever coordinator restores this record starts a rebalance.
    leaderId: null,
    stateTimestampMs: state.clock.now(),
    members,
  });
  const protocolName = classic.electProtocol() ?? '';
  classic.protocolName = protocolName;

  // Store what the members own, because their targets may include partitions that others have not revoked yet.
  const assignments = members.map((member): [string, Buffer] => {
    const metadata = member.metadata(protocolName);
    const owned = partitionsOf(group.member(member.memberId).current.assigned);
    return [
      member.memberId,
      metadata.length === 0 ? EMPTY_ASSIGNMENT : encodeAssignment(state.image(), owned, metadata),
    ];
  });
  state.classic.formerEpochs.set(groupId, epochs);

  state.logger.info({ groupId, members: members.length }, 'group switches back to the classic protocol');
  return {
    records: [...group.tombstones(), groupRecord(classic, new Map(assignments))],
    response: undefined,
    // A write that has timed out can still be committed, so the group's type tells whether the downgrade stands.
    onCompleted: () => {
      if (state.classic.get(groupId) === undefined) state.classic.formerEpochs.delete(groupId);
    },
  };
}
