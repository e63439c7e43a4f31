/**
 * A node is ready when it is safe to stop the next one: it votes if it should, and its replicas have caught up (ADR
 * 0190). The messages omit topic names, because `/ready` is unauthenticated.
 */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { count } from '../../common/text/wording.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { DiskStalls } from '../log/directories/disk-stalls.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import { voterWithId } from '../raft/voter-set.ts';
import { stallProblems } from './disk-problems.ts';
import { quorumProblems } from './quorum-problems.ts';

/** Returns what the node is waiting for, or undefined if it is ready. */
export function whyNotReady(config: BrokerConfig, metadata: MetadataNode, stalls: DiskStalls): string | undefined {
  return (
    stallProblems(stalls)[0] ??
    quorumProblems(metadata.quorum)[0] ??
    (config.roles.controller ? missingVote(config, metadata.quorum) : undefined) ??
    (config.roles.broker ? missingReplicas(config.nodeId, metadata.image()) : undefined)
  );
}

function missingVote(config: BrokerConfig, quorum: KRaftNode): string | undefined {
  const { nodeId, controllerQuorumAutoJoinEnable, samsaAutoVoters } = config;
  if (quorum.isSettledVoter) return undefined;
  const isJoining = controllerQuorumAutoJoinEnable && quorum.kraftVersion > 0;
  // A controller that the quorum does not list, and that does not ask to join, is a standby.
  if (!isJoining && voterWithId(quorum.voters, nodeId) === undefined) return undefined;
  return isJoining || samsaAutoVoters || quorum.kraftVersion === 0
    ? 'this controller is not a voter yet'
    : `this controller is not a voter. If its disk was replaced, run samsa cluster controllers add ${nodeId}`;
}

function missingReplicas(nodeId: number, image: MetadataImage): string | undefined {
  const registration = image.brokers.get(nodeId);
  if (registration?.fenced !== false || registration.inControlledShutdown) return 'this broker is fenced or stopping';
  let behind = 0;
  for (const { partitions } of image.topicsByName.values()) {
    for (const { leader, replicas, isr, addingReplicas } of partitions.values()) {
      // A partition without a leader waits for another broker, which may only be started once this one is ready. No
      // partition depends on a replica that a reassignment is still adding.
      if (leader === NO_LEADER || addingReplicas.includes(nodeId)) continue;
      if (replicas.includes(nodeId) && !isr.includes(nodeId)) behind++;
    }
  }
  return behind === 0 ? undefined : `this broker is catching up on ${count(behind, 'replica')}`;
}
