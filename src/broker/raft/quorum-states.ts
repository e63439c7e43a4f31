/**
 * The states of a replica in an epoch, and the valid transitions. Corresponds to Kafka's `QuorumState` with pre-vote
 * (KIP-996). Observers (non-voting replicas) can only be unattached or followers.
 */

export type QuorumStateName = 'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned';

export const quorumTransitions: Readonly<Record<QuorumStateName, readonly QuorumStateName[]>> = {
  // Triggers, in order: higher epoch or vote cast; election timeout; sole voter; leader discovered.
  unattached: ['unattached', 'prospective', 'candidate', 'follower'],
  // Triggers, in order: higher epoch or too few pre-votes; vote cast; majority of pre-votes; leader discovered.
  prospective: ['unattached', 'prospective', 'candidate', 'follower'],
  // Triggers, in order: higher epoch; election timeout; majority of votes; leader discovered.
  candidate: ['unattached', 'prospective', 'leader', 'follower'],
  // Triggers, in order: higher epoch; leader of a higher epoch; shutdown, lost majority or removal from the voter set.
  leader: ['unattached', 'follower', 'resigned'],
  // Triggers, in order: higher epoch; fetch timeout; sole voter; new leader.
  follower: ['unattached', 'prospective', 'candidate', 'follower'],
  // Triggers, in order: higher epoch or election timeout; sole voter; leader of a higher epoch.
  resigned: ['unattached', 'candidate', 'follower'],
};

export function assertTransition(from: QuorumStateName, to: QuorumStateName): void {
  if (!quorumTransitions[from].includes(to)) throw new Error(`a replica that is ${from} cannot become ${to}`);
}
