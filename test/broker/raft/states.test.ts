import { describe, expect, it } from 'vitest';
import { type EpochState, grantsVote } from '../../../src/broker/raft/epoch-state.ts';
import type { Voters } from '../../../src/broker/raft/logged-batch.ts';
import { assertTransition, type QuorumStateName, quorumTransitions } from '../../../src/broker/raft/quorum-member.ts';
import { NO_DIRECTORY } from '../../../src/broker/raft/replica-key.ts';
import { VoterHistory } from '../../../src/broker/raft/voter-history.ts';
import { Votes } from '../../../src/broker/raft/votes.ts';

const key = (id: number) => ({ id, directoryId: NO_DIRECTORY });
const voters = (...ids: number[]): Voters =>
  ids.map((voterId) => ({
    voterId,
    voterDirectoryId: NO_DIRECTORY,
    endpoints: [],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  }));

describe('a quorum state transition', () => {
  it('is rejected unless it is listed in the transition table', () => {
    expect(() => assertTransition('candidate', 'leader')).not.toThrow();
    const forbidden: [QuorumStateName, QuorumStateName][] = [
      ['follower', 'leader'],
      ['unattached', 'leader'],
      ['prospective', 'leader'],
      ['leader', 'candidate'],
      ['leader', 'leader'],
      ['resigned', 'leader'],
      ['resigned', 'resigned'],
      ['candidate', 'candidate'],
    ];
    for (const [from, to] of forbidden) {
      expect(() => assertTransition(from, to)).toThrow(`invalid quorum state transition from ${from} to ${to}`);
    }
  });

  it('to the leader state is allowed only from the candidate state', () => {
    const before = Object.entries(quorumTransitions).filter(([, next]) => next.includes('leader'));
    expect(before.map(([name]) => name)).toEqual(['candidate']);
  });
});

describe('a vote (KIP-595, KIP-996)', () => {
  const votes = new Votes(voters(1, 2, 3), key(1));
  const leader = { id: 3, endpoints: [] };
  const unattached: EpochState = { name: 'unattached', epoch: 5, leaderId: -1, votedKey: null, deadlineMs: 0 };
  const follower: EpochState = {
    name: 'follower',
    epoch: 5,
    leader,
    votedKey: null,
    deadlineMs: 0,
    hasFetched: false,
    membershipCheckMs: 0,
    hasUpdated: false,
    snapshot: null,
  };
  const prospective: EpochState = { name: 'prospective', epoch: 5, leader: null, votedKey: null, votes, deadlineMs: 0 };
  const resigned: EpochState = { name: 'resigned', epoch: 5, successors: [], acknowledged: new Set(), deadlineMs: 0 };
  // Each case lists the response to a vote and to a pre-vote from node 2, whose log is up to date.
  it.each<[string, EpochState, boolean, boolean]>([
    ['an unattached replica', unattached, true, true],
    ['an unattached replica that voted for the candidate', { ...unattached, votedKey: key(2) }, true, true],
    ['an unattached replica that voted for another candidate', { ...unattached, votedKey: key(3) }, false, true],
    ['an unattached replica that knows a leader', { ...unattached, leaderId: 3 }, false, true],
    ['a prospective candidate', prospective, true, true],
    ['a prospective candidate that knew a leader', { ...prospective, leader }, false, true],
    ['a candidate', { name: 'candidate', epoch: 5, votes, deadlineMs: 0 }, false, true],
    ['a follower that has not fetched', follower, false, true],
    ['a follower that has fetched', { ...follower, hasFetched: true }, false, false],
    ['a resigned leader', resigned, false, true],
  ])('is correctly granted or denied by %s', (_, state, vote, preVote) => {
    expect(grantsVote(state, key(2), { isLogUpToDate: true, preVote: false })).toBe(vote);
    expect(grantsVote(state, key(2), { isLogUpToDate: true, preVote: true })).toBe(preVote);
    for (const isPreVote of [false, true]) {
      expect(grantsVote(state, key(2), { isLogUpToDate: false, preVote: isPreVote })).toBe(false);
    }
  });

  it('is counted once per voter, and is not counted if it comes from a non-voter', () => {
    const election = new Votes(voters(1, 2, 3, 4, 5), key(1));
    election.record(2, true);
    election.record(2, true);
    election.record(9, true);
    expect(election.isGranted).toBe(false);
    election.record(3, true);
    expect(election.isGranted).toBe(true);
    expect(election.granting).toEqual([1, 2, 3]);
  });

  it('fails once too few undecided voters remain for the candidate to reach a majority', () => {
    const election = new Votes(voters(1, 2, 3), key(1));
    election.record(2, false);
    expect(election.isRejected).toBe(false);
    election.record(3, false);
    expect(election.isRejected).toBe(true);
  });
});

it('the first election in a new cluster requires the votes of all voters', () => {
  const election = new Votes(voters(1, 2, 3), key(1), true);
  election.record(2, true);
  expect([election.isGranted, election.isRejected]).toEqual([false, false]);
  election.record(3, true);
  expect(election.isGranted).toBe(true);
  const refused = new Votes(voters(1, 2, 3), key(1), true);
  refused.record(2, false);
  expect(refused.isRejected).toBe(true);
});

describe('voter sets in the log', () => {
  it('take effect when written, and are reverted by a truncation', () => {
    const history = new VoterHistory(voters(1));
    history.add(
      [
        { type: 'kraftVersion', kraftVersion: 1 },
        { type: 'kraftVoters', voters: voters(1, 2) },
      ],
      5,
    );
    history.add([{ type: 'kraftVoters', voters: voters(1, 2, 3) }], 9);
    expect(history.voters).toEqual(voters(1, 2, 3));
    expect(history.votersOffset).toBe(9);
    expect(history.at(9)).toEqual({ kraftVersion: 1, voters: voters(1, 2) });
    history.truncateTo(9);
    expect(history.voters).toEqual(voters(1, 2));
    history.truncateTo(6);
    expect([history.voters, history.kraftVersion]).toEqual([voters(1), 1]);
  });

  it('can be trimmed from the in-memory history without losing the set that is in effect at the log start offset', () => {
    const history = new VoterHistory([]);
    history.add([{ type: 'kraftVoters', voters: voters(1) }], 2);
    history.add([{ type: 'kraftVoters', voters: voters(1, 2) }], 6);
    history.trimBefore(5);
    expect(history.at(5).voters).toEqual(voters(1));
    history.trimBefore(8);
    expect(history.at(8).voters).toEqual(voters(1, 2));
  });
});
