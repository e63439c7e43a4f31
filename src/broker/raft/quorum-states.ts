/**
 * The states of a replica in an epoch, and the valid transitions. Kafka's `QuorumState` with pre-vote (KIP-996).
 * Observers, which are replicas without a vote, are only unattached or followers.
 */

export type QuorumStateName = 'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned';

export const quorumTransitions: Readonly<Record<QuorumStateName, readonly QuorumStateName[]>> = {
  // Next: higher epoch or vote in this one; election time-out; sole voter; known leader.
  unattached: ['unattached', 'prospective', 'candidate', 'follower'],
  // Next: higher epoch or too few pre-votes; vote in this epoch; majority of pre-votes; known leader.
  prospective: ['unattached', 'prospective', 'candidate', 'follower'],
  // Next: higher epoch; election time-out; majority of votes; known leader.
  candidate: ['unattached', 'prospective', 'leader', 'follower'],
  // Next: higher epoch; its leader; shutdown, lost majority or removal from the voters.
  leader: ['unattached', 'follower', 'resigned'],
  // Next: higher epoch; fetch time-out; it became the sole voter; another leader.
  follower: ['unattached', 'prospective', 'candidate', 'follower'],
  // Next: higher epoch, or its own after the election time-out; sole voter; leader of a higher epoch.
  resigned: ['unattached', 'candidate', 'follower'],
};

export function assertTransition(from: QuorumStateName, to: QuorumStateName): void {
  if (!quorumTransitions[from].includes(to)) throw new Error(`a replica that is ${from} cannot become ${to}`);
}
