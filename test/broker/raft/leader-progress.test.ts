import { describe, expect, it } from 'vitest';
import { LeaderProgress } from '../../../src/broker/raft/leader-progress.ts';
import type { Voters } from '../../../src/broker/raft/logged-batch.ts';
import { NO_DIRECTORY } from '../../../src/broker/raft/replica-key.ts';

const directory = (id: number) => `${'A'.repeat(20)}${id}A`;
const key = (id: number) => ({ id, directoryId: directory(id) });
const voters = (...ids: number[]): Voters =>
  ids.map((id) => ({
    voterId: id,
    voterDirectoryId: directory(id),
    endpoints: [],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  }));

/** Creates the progress tracker of node 1, which is the leader of an epoch that started at offset 10. */
function leader(nowMs = 1000): LeaderProgress {
  return new LeaderProgress({ local: key(1), epochStartOffset: 10, granting: [1, 2], fetchTimeoutMs: 2000, nowMs });
}

describe('the high watermark', () => {
  it('is the highest offset that a majority of the voters has flushed, provided that the flushed records include one from the current epoch', () => {
    const progress = leader();
    expect(progress.flushed(15, voters(1, 2, 3))).toBe(false);
    // The records are replicated to a majority, but all of them are from earlier epochs, so nothing is committed yet.
    expect(progress.fetched(key(2), 10, 15, 1001, voters(1, 2, 3))).toBe(false);
    expect(progress.highWatermark).toBeUndefined();
    expect(progress.fetched(key(2), 11, 15, 1002, voters(1, 2, 3))).toBe(true);
    expect(progress.highWatermark).toBe(11);
    expect(progress.fetched(key(3), 15, 15, 1003, voters(1, 2, 3))).toBe(true);
    expect(progress.highWatermark).toBe(15);
  });

  it('never decreases, even if a replica reports a lower offset', () => {
    const progress = leader();
    progress.flushed(20, voters(1, 2, 3));
    progress.fetched(key(2), 20, 20, 1001, voters(1, 2, 3));
    progress.fetched(key(2), 12, 20, 1002, voters(1, 2, 3));
    expect(progress.highWatermark).toBe(20);
  });

  it('ignores fetches from observers and from a voter with a different directory ID', () => {
    const progress = leader();
    progress.flushed(20, voters(1, 2, 3));
    progress.fetched(key(4), 20, 20, 1001, voters(1, 2, 3));
    progress.fetched({ id: 2, directoryId: directory(9) }, 20, 20, 1002, voters(1, 2, 3));
    expect(progress.highWatermark).toBeUndefined();
  });

  it('does not count the leader’s own log once the leader is no longer a voter', () => {
    const progress = leader();
    progress.flushed(20, voters(2, 3));
    progress.fetched(key(2), 20, 20, 1001, voters(2, 3));
    expect(progress.highWatermark).toBeUndefined();
    progress.fetched(key(3), 18, 20, 1002, voters(2, 3));
    expect(progress.highWatermark).toBe(18);
  });
});

describe('a leader', () => {
  it('must receive fetches from a majority within 1.5 times the fetch timeout', () => {
    const progress = leader(1000);
    expect(progress.quorumDeadlineMs(voters(1, 2, 3, 4, 5))).toBe(4000);
    progress.fetched(key(2), 10, 15, 2000, voters(1, 2, 3, 4, 5));
    expect(progress.quorumDeadlineMs(voters(1, 2, 3, 4, 5))).toBe(4000);
    progress.fetched(key(3), 10, 15, 2500, voters(1, 2, 3, 4, 5));
    expect(progress.quorumDeadlineMs(voters(1, 2, 3, 4, 5))).toBe(5500);
    expect(progress.quorumDeadlineMs(voters(1))).toBe(Number.POSITIVE_INFINITY);
    // The sole voter receives a fetch from an observer that then becomes the second voter.
    progress.fetched(key(2), 10, 10, 9000, voters(1));
    expect(progress.quorumDeadlineMs(voters(1, 2))).toBe(12_000);
  });

  it('prefers the most up-to-date voter as its successor', () => {
    const progress = leader();
    progress.fetched(key(2), 12, 15, 1001, voters(1, 2, 3));
    progress.fetched(key(3), 14, 15, 1001, voters(1, 2, 3));
    expect(progress.successors(voters(1, 2, 3))).toEqual([key(3), key(2)]);
  });

  it('identifies the voters that have not fetched for a while, so that they can be sent BeginQuorumEpoch', () => {
    const progress = leader();
    const needingBeginEpoch = (nowMs: number) =>
      progress.needingBeginEpoch(voters(1, 2, 3), nowMs, 1000).map(({ voterId }) => voterId);
    expect(needingBeginEpoch(1000)).toEqual([2, 3]);
    progress.fetched(key(2), 10, 15, 1100, voters(1, 2, 3));
    expect(needingBeginEpoch(1200)).toEqual([3]);
    expect(needingBeginEpoch(2100)).toEqual([2, 3]);
    // A voter that responds is not immediately sent another request.
    progress.recordBeginEpochResponse(2, 2110);
    expect(needingBeginEpoch(2111)).toEqual([3]);
    expect(needingBeginEpoch(3110)).toEqual([2, 3]);
  });

  it('identifies a voter by its directory ID, ignoring fetches from another directory of the same node', () => {
    const progress = leader();
    const replaced = { id: 3, directoryId: directory(9) };
    progress.fetched(key(3), 12, 15, 1100, voters(1, 2, 3));
    progress.fetched(replaced, 18, 18, 1200, voters(1, 2, 3));
    const described = progress.describe(voters(1, 2, 3), 18, 1300);
    expect(described.voters[2]).toMatchObject({ ...key(3), logEndOffset: 12, lastFetchTimestamp: 1100 });
    expect(described.observers).toMatchObject([{ ...replaced, logEndOffset: 18, lastFetchTimestamp: 1200 }]);
    // Before kraft.version 1, voters have no directory IDs, so a new directory replaces the old one.
    const anywhere = voters(1, 2, 3).map((voter) => ({ ...voter, voterDirectoryId: NO_DIRECTORY }));
    const earlier = progress.describe(anywhere, 18, 1300);
    expect(earlier.voters[2]).toMatchObject({ id: 3, directoryId: NO_DIRECTORY, logEndOffset: 18 });
    expect(earlier.observers).toEqual([]);
  });

  it('reports no timestamp in the future if the wall clock has fallen behind a little', () => {
    const progress = leader();
    progress.fetched(key(2), 15, 15, 1100, voters(1, 2));
    const described = progress.describe(voters(1, 2), 15, 1300, 5000, 6290);
    expect(described.voters.map(({ lastFetchTimestamp }) => lastFetchTimestamp)).toEqual([6290, 6100]);
  });

  it('reports when a replica was last caught up, for DescribeQuorum', () => {
    const progress = leader();
    progress.fetched(key(4), 12, 15, 1100, voters(1));
    progress.fetched(key(4), 15, 18, 1200, voters(1));
    const { observers } = progress.describe(voters(1), 18, 1300);
    // At time 1200 the replica reached the log end offset that the leader had at time 1100.
    expect(observers).toEqual([{ ...key(4), logEndOffset: 15, lastFetchTimestamp: 1200, lastCaughtUpTimestamp: 1100 }]);
  });
});
