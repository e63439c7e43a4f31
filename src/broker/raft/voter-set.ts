/** Functions for inspecting the quorum's voter set and for changing it one voter at a time (KIP-853). */

import type { Voters } from './logged-batch.ts';
import type { RaftConfig } from './raft-config.ts';
import { describeReplica, matchesReplica, type ReplicaKey } from './replica-key.ts';

export type Voter = Voters[number];
type Endpoint = Voter['endpoints'][number];

export function voterKey(voter: Voter): ReplicaKey {
  return { id: voter.voterId, directoryId: voter.voterDirectoryId };
}

/**
 * Whether a replica is in the voter set. With kraft.version 0, voters have no directory ID, so only the node ID is
 * compared.
 */
export function isVoter(voters: Voters, key: ReplicaKey): boolean {
  return voters.some((voter) => matchesReplica(voterKey(voter), key));
}

export function voterWithId(voters: Voters, id: number): Voter | undefined {
  return voters.find(({ voterId }) => voterId === id);
}

/**
 * A per-voter delay that staggers elections. If several voters became candidates at the same time, they would split the
 * vote.
 */
export function electionStaggerMs(
  voters: Voters,
  id: number,
  { electionTimeoutMs }: Pick<RaftConfig, 'electionTimeoutMs'>,
): number {
  return (voters.filter(({ voterId }) => voterId < id).length * electionTimeoutMs) / 10;
}

export function majorityOf(voters: Voters): number {
  return Math.floor(voters.length / 2) + 1;
}

/** The voter set without `key`; undefined if `key` is not a voter or is the only voter. */
export function withoutVoter(voters: Voters, key: ReplicaKey): Voters | undefined {
  const rest = voters.filter((voter) => voter.voterId !== key.id || voter.voterDirectoryId !== key.directoryId);
  return rest.length === voters.length || rest.length === 0 ? undefined : rest;
}

/**
 * Returns the voter set with `updated` in place of the voter that has the same node ID and directory ID, or undefined
 * if there is no such voter.
 */
export function withUpdatedVoter(voters: Voters, updated: Voter): Voters | undefined {
  if (!isVoter(voters, voterKey(updated))) return undefined;
  return voters.map((voter) => (voter.voterId === updated.voterId ? updated : voter));
}

/** The voter set with updated endpoints for voter `id`. Returns `voters` itself if nothing changes. */
export function withEndpoints(voters: Voters, id: number, endpoints: readonly Endpoint[]): Voters {
  const known = voterWithId(voters, id);
  if (known === undefined) return voters;
  const isThere = (at: Endpoint) =>
    known.endpoints.some(({ name, host, port }) => name === at.name && host === at.host && port === at.port);
  if (endpoints.every(isThere)) return voters;
  const others = known.endpoints.filter(({ name }) => !endpoints.some((at) => at.name === name));
  return voters.map((voter) => (voter === known ? { ...voter, endpoints: [...endpoints, ...others] } : voter));
}

/** Formats the voters as in Kafka's error messages. */
export function describeVoters(voters: Voters): string {
  return voters.map((voter) => describeReplica(voterKey(voter))).join(', ');
}
