/**
 * Chooses the voters among the controllers, so that the quorum survives the loss of a machine whenever possible
 * (`samsa.auto.voters`, ADR 0061).
 */
import { controllerCount, MAX_CONTROLLERS } from '../../../common/config/cluster-size.ts';
import type { ReplicaKey } from '../../raft/replica-key.ts';

/** A controller's replica of the metadata log. A node whose disk was replaced appears twice, once per directory ID. */
export interface QuorumSeat extends ReplicaKey {
  /** The hostname of the node's controller listener, which identifies the machine that it runs on. */
  readonly machine: string;
  readonly rack: string | null;
  readonly isVoter: boolean;
  /**
   * A replica is `ready` if it is caught up, `away` if it is unreachable or lagging, and `lost` if it has been `away`
   * for too long.
   */
  readonly state: 'ready' | 'away' | 'lost';
}

export interface VoterChange<Seat> {
  readonly kind: 'add' | 'remove';
  readonly seat: Seat;
  /** The reason for the change, which is included in the log message. */
  readonly reason: string;
}

/**
 * Returns the next voter to add or remove, or undefined if no change is needed. After each change, a majority of the
 * voters is still ready, so the change can be committed. The leader is never removed.
 */
export function nextVoterChange<Seat extends QuorumSeat>(
  seats: readonly Seat[],
  leaderId: number,
): VoterChange<Seat> | undefined {
  const voters = seats.filter(({ isVoter }) => isVoter);
  const ready = seats.filter(({ state }) => state === 'ready');
  const leader = ready.find(({ id, isVoter }) => isVoter && id === leaderId);
  const silent = voters.filter(({ state }) => state !== 'ready');
  if (leader === undefined || 2 * silent.length >= voters.length) return undefined;

  const replaced = silent.find((voter) => ready.some(({ id }) => id === voter.id));
  if (replaced !== undefined) {
    return { kind: 'remove', seat: replaced, reason: 'its node has a new metadata directory' };
  }

  const apart = onOwnMachines(byPreference(ready, leader));
  const isSpread = apart.length === MAX_CONTROLLERS;
  if (silent.length > 0) {
    // Keep a lost voter in the voter set until another node can replace it. If the lost voter comes back, it can still
    // help to restore the quorum.
    if (!isSpread || silent.some(({ state }) => state === 'away')) return undefined;
    return { kind: 'remove', seat: silent[0]!, reason: 'it is down and another machine can replace it' };
  }

  // Voters are never split across exactly two machines, because the cluster could then lose quorum when either machine
  // fails.
  const beside = byPreference(ready, leader).filter(({ machine }) => machine === leader.machine);
  const wanted = isSpread ? apart : beside.slice(0, controllerCount(beside.length));
  const reason = isSpread
    ? 'three machines have one voter each'
    : 'with fewer than three machines, all voters are kept on one';
  const missing = wanted.find(({ isVoter }) => !isVoter);
  if (missing !== undefined) return { kind: 'add', seat: missing, reason };
  const surplus = voters.find((voter) => !wanted.includes(voter));
  return surplus && { kind: 'remove', seat: surplus, reason };
}

/** Sorts the leader first, then the other voters, then observers, to minimize voter changes. */
function byPreference<Seat extends QuorumSeat>(seats: readonly Seat[], leader: Seat): Seat[] {
  const rank = (seat: Seat): number => (seat === leader ? 0 : seat.isVoter ? 1 : 2);
  return [...seats].sort((a, b) => rank(a) - rank(b) || a.id - b.id);
}

/** Returns the first three replicas that run on different machines, preferring replicas in different racks. */
function onOwnMachines<Seat extends QuorumSeat>(seats: readonly Seat[]): Seat[] {
  const chosen: Seat[] = [];
  for (const needsOwnRack of [true, false]) {
    for (const seat of seats) {
      const isTaken = chosen.some(
        ({ machine, rack }) => machine === seat.machine || (needsOwnRack && rack !== null && rack === seat.rack),
      );
      if (!isTaken) chosen.push(seat);
    }
  }
  return chosen.slice(0, MAX_CONTROLLERS);
}
