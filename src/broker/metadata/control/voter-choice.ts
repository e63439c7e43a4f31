/**
 * Decides which controllers vote, so that the quorum survives the loss of a machine wherever that is possible
 * (`samsa.auto.voters`, ADR 0061).
 */
import { controllerCount, MAX_CONTROLLERS } from '../../../common/config/cluster-size.ts';
import type { ReplicaKey } from '../../raft/replica-key.ts';

/** A controller's replica of the metadata log. A node that has lost its disk has two. */
export interface QuorumSeat extends ReplicaKey {
  /** The host of its controller listener. */
  readonly machine: string;
  readonly rack: string | null;
  readonly isVoter: boolean;
  /** `ready`: it has the whole log. `away`: it is silent or behind. `lost`: it has been away for too long. */
  readonly state: 'ready' | 'away' | 'lost';
}

export interface VoterChange<Seat> {
  readonly kind: 'add' | 'remove';
  readonly seat: Seat;
  /** For the log. */
  readonly reason: string;
}

/**
 * The next change of one voter, or undefined if the voters stay. After each change, most voters are ready, so it can be
 * committed. The leader always stays.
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
  if (replaced !== undefined) return { kind: 'remove', seat: replaced, reason: 'its node runs with a new directory' };

  const apart = onOwnMachines(byPreference(ready, leader));
  const isSpread = apart.length === MAX_CONTROLLERS;
  if (silent.length > 0) {
    // Without a replacement, a lost voter keeps its vote: if it returns, it can still save the quorum.
    if (!isSpread || silent.some(({ state }) => state === 'away')) return undefined;
    return { kind: 'remove', seat: silent[0]!, reason: 'it is lost, and another machine can take its place' };
  }

  // With a voter on each of two machines, the loss of either would stop the quorum.
  const beside = byPreference(ready, leader).filter(({ machine }) => machine === leader.machine);
  const wanted = isSpread ? apart : beside.slice(0, controllerCount(beside.length));
  const reason = isSpread
    ? 'three machines have one voter each'
    : 'with fewer than three machines, one of them has all voters';
  const missing = wanted.find(({ isVoter }) => !isVoter);
  if (missing !== undefined) return { kind: 'add', seat: missing, reason };
  const surplus = voters.find((voter) => !wanted.includes(voter));
  return surplus && { kind: 'remove', seat: surplus, reason };
}

/** The leader, the other voters, and then the rest, so that few voters change. */
function byPreference<Seat extends QuorumSeat>(seats: readonly Seat[], leader: Seat): Seat[] {
  const rank = (seat: Seat): number => (seat === leader ? 0 : seat.isVoter ? 1 : 2);
  return [...seats].sort((a, b) => rank(a) - rank(b) || a.id - b.id);
}

/** The first three seats on different machines, and in different racks as far as there are enough. */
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
