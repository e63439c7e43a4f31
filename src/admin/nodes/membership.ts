/** Removes a node from the quorum and unregisters it. Each step is idempotent. */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { UNREGISTER_BROKER } from '../../../protocol/schema/64-unregister-broker.ts';
import { REMOVE_RAFT_VOTER } from '../../../protocol/schema/81-remove-raft-voter.ts';
import {
  UNREGISTER_CONTROLLER,
  unregisterControllerRequest,
} from '../../../protocol/schema/94-unregister-controller.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { describeBrokers } from '../health/cluster-health.ts';
import { quorumOf, replicaOf } from '../health/controllers.ts';
import { isSilent } from '../health/quorum-health.ts';

const AUTO_VOTERS = 'samsa.auto.voters';

export interface Membership {
  readonly isBroker: boolean;
  readonly isRunning: boolean;
  /** The node's entry in the voter set, or null if the node is not a voter. */
  readonly vote: { readonly directoryId: string; readonly isStatic: boolean } | null;
  readonly otherVoters: number;
  readonly otherRunningVoters: number;
}

/** Describes a node's roles and liveness in the cluster. */
export function membershipOf(cluster: Cluster, id: number): Promise<Membership> {
  return cluster.retrying(async () => {
    const { brokers } = await describeBrokers(await cluster.any());
    const { currentVoters, observers } = await quorumOf(cluster);
    const voters = currentVoters.map(replicaOf);
    const replicas = [...voters, ...observers.map(replicaOf)];
    const runs = (nodeId: number): boolean => {
      const broker = brokers.find(({ brokerId }) => brokerId === nodeId);
      if (broker !== undefined) return !broker.isFenced;
      return replicas.some((replica) => replica.nodeId === nodeId && !isSilent(replica, voters));
    };
    const directoryId = voters.find(({ nodeId }) => nodeId === id)?.directoryId;
    const others = voters.filter(({ nodeId }) => nodeId !== id);
    return {
      isBroker: brokers.some(({ brokerId }) => brokerId === id),
      isRunning: runs(id),
      vote: directoryId === undefined ? null : { directoryId, isStatic: directoryId === ZERO_UUID },
      otherVoters: others.length,
      otherRunningVoters: others.filter(({ nodeId }) => runs(nodeId)).length,
    };
  });
}

/** Whether a running broker would automatically rejoin the quorum after being removed. */
export function joinsByItself(cluster: Cluster, id: number): Promise<boolean> {
  return hasAnyOn(cluster, id, ['controller.quorum.auto.join.enable', AUTO_VOTERS]);
}

/**
 * Whether the active controller manages the voter set (ADR 0061). Returns false if the active controller is not also a
 * live broker, because only brokers expose their configs.
 */
export async function choosesVoters(cluster: Cluster, leaderId: number): Promise<boolean> {
  const { brokers } = await cluster.retrying(() => cluster.metadata([]));
  return brokers.some(({ nodeId }) => nodeId === leaderId) && (await hasAnyOn(cluster, leaderId, [AUTO_VOTERS]));
}

/**
 * Throws INVALID_REQUEST if the cluster would lose quorum without the machine that this voter runs on. The check
 * applies only to clusters that span several machines and manage their voters automatically.
 */
export async function checkMachineCanLeave(cluster: Cluster, id: number): Promise<void> {
  const { voterHosts, leaderId } = await cluster.retrying(() => quorumOf(cluster));
  const { brokers } = await cluster.retrying(() => cluster.metadata([]));
  const host = voterHosts.get(id);
  const beside = [...voterHosts.values()].filter((each) => each === host);
  const isNeeded = 2 * beside.length >= voterHosts.size && new Set(brokers.map((each) => each.host)).size > 1;
  if (host === undefined || !isNeeded || !(await choosesVoters(cluster, leaderId))) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `node ${id} cannot leave the quorum: the quorum depends on the machine ${host}. Add a third machine first, ` +
      'and wait until the voters have spread.',
  );
}

async function hasAnyOn(cluster: Cluster, id: number, keys: string[]): Promise<boolean> {
  const configs = await cluster.retrying(() => describeBroker(cluster, id, keys));
  return configs.some(({ value }) => value === 'true');
}

export function removeVoter(cluster: Cluster, voterId: number, voterDirectoryId: string): Promise<void> {
  return cluster.retrying(async () => {
    const { clusterId } = await cluster.metadata([]);
    const response = await (await cluster.any()).send(REMOVE_RAFT_VOTER, { clusterId, voterId, voterDirectoryId });
    if (response.errorCode !== ErrorCode.VOTER_NOT_FOUND) throwIfFailed(response, `the removal of voter ${voterId}`);
  });
}

/**
 * Unregisters a stopped node. If `metadata.version` is below 4.4, the node's controller registration cannot be removed
 * and stays in place.
 */
export function unregister(cluster: Cluster, id: number): Promise<void> {
  return cluster.retrying(async () => {
    const link = await cluster.any();
    // Unregister the broker last: as long as it is registered, a rerun of the command can find the node.
    if (link.versionOf(unregisterControllerRequest) !== undefined) {
      const response = await link.send(UNREGISTER_CONTROLLER, { controllerId: id });
      const harmless: number[] = [ErrorCode.CONTROLLER_ID_NOT_REGISTERED, ErrorCode.UNSUPPORTED_VERSION];
      if (!harmless.includes(response.errorCode)) throwIfFailed(response, `the removal of controller ${id}`);
    }
    const response = await link.send(UNREGISTER_BROKER, { brokerId: id });
    if (response.errorCode !== ErrorCode.BROKER_ID_NOT_REGISTERED) {
      throwIfFailed(response, `the removal of broker ${id}`);
    }
  });
}

/** Whether a majority of the current voters would still be running while this node is down. */
export function hasMajorityWithout({ otherVoters, otherRunningVoters }: Membership): boolean {
  return 2 * otherRunningVoters > otherVoters + 1;
}

/**
 * Throws INVALID_REQUEST if a voter cannot leave the quorum.
 * @param keepsVoteWhileRunning whether the node would rejoin automatically, and so must be stopped first
 */
export function checkQuorum(id: number, node: Membership, keepsVoteWhileRunning: boolean): void {
  const refuse = (why: string) => new KafkaError('INVALID_REQUEST', `node ${id} cannot leave the quorum: ${why}`);
  if (node.vote === null) return;
  if (node.otherVoters === 0) throw refuse('it is the only controller. Add another one first.');
  if (node.vote.isStatic) {
    throw refuse('the voters are static. Run `samsa cluster features upgrade kraft.version=1` first.');
  }
  if (2 * node.otherRunningVoters <= node.otherVoters) {
    throw refuse('too few of the other controllers are running. Start them first.');
  }
  if (keepsVoteWhileRunning && !hasMajorityWithout(node)) {
    throw refuse('it would rejoin automatically. Restart it without controller.quorum.auto.join.enable first.');
  }
}
