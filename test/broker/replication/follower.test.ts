/** The scripts in `truncation/` show how a follower finds where its log diverges. */
import { describe, expect, it } from 'vitest';
import { Follower } from '../../../src/broker/replication/follower.ts';
import { batch, DIRECTORY, openLog, readAll, values } from '../log/fixture.ts';
import { HeldFileSystem, PooledWrites } from '../log/held-writes.ts';
import { content, Replicas } from './replicas.ts';

describe('a follower', () => {
  it('replicates the leader’s bytes, epochs and high watermark', async () => {
    const replicas = await Replicas.open(3);
    await replicas.append('a', 'b');
    replicas.elect(1);
    await replicas.append('c');
    for (const id of [2, 3]) expect(await replicas.follow(id)).toBeUndefined();
    expect(replicas.get(2).log.highWatermark).toBe(0);
    // The leader learns of the append from the next fetch, and the follower learns the high watermark from the fetch
    // after that.
    for (const id of [2, 3, 2, 3]) expect(await replicas.follow(id)).toBeUndefined();
    const [first, second, third] = await Promise.all([1, 2, 3].map((id) => content(replicas.get(id))));
    expect(first).toMatchObject({ logEndOffset: 3, highWatermark: 3 });
    expect([second, third]).toEqual([first, first]);
    expect(replicas.get(2).log.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 2 });
  });

  it('advances its log start offset to match the leader’s', async () => {
    const replicas = await Replicas.open(2);
    await replicas.append('a');
    await replicas.append('b');
    for (let round = 0; round < 2; round++) await replicas.follow(2);
    replicas.leader.deleteRecordsBefore(1);
    expect(replicas.leader.leader.lowWatermark).toBe(0);
    for (let round = 0; round < 2; round++) await replicas.follow(2);
    expect(replicas.get(2).log.logStartOffset).toBe(1);
    expect(replicas.leader.leader.lowWatermark).toBe(1);
  });

  it('holds back a deletion while it is down but could be elected', async () => {
    const replicas = await Replicas.open(2);
    await replicas.append('a');
    await replicas.append('b');
    for (let round = 0; round < 2; round++) await replicas.follow(2);
    replicas.broker(2, { fenced: true });
    replicas.update({ isr: [1], elr: [2] });
    replicas.leader.deleteRecordsBefore(1);
    expect(replicas.leader.leader.lowWatermark).toBe(0);
    replicas.update({ elr: [] });
    expect(replicas.leader.leader.lowWatermark).toBe(1);
  });

  it('rejects client requests with NOT_LEADER_OR_FOLLOWER', async () => {
    const follower = (await Replicas.open(2)).get(2);
    expect(() => follower.checkLeader(-1)).toThrow('broker 2 does not lead orders-0');
    expect(() => follower.leader).toThrow('broker 2 does not lead orders-0');
    await expect(follower.append(Buffer.alloc(0), 'client')).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
  });

  it('serves consumer fetches up to its log end offset, and rejects higher offsets with NOT_LEADER_OR_FOLLOWER', async () => {
    const replicas = await Replicas.open(2);
    await replicas.append('a');
    for (let round = 0; round < 3; round++) await replicas.follow(2);
    const consume = (fetchOffset: number) => replicas.fetch(undefined, { fetchOffset }, { readsAnyReplica: true }, 2);
    expect((await consume(0)).recordsBytes).toBeGreaterThan(0);
    expect((await consume(1)).error).toBeUndefined();
    expect((await consume(2)).error?.error).toBe('NOT_LEADER_OR_FOLLOWER');
  });

  it('ignores a response to a stale fetch', async () => {
    const replicas = await Replicas.open(2);
    await replicas.append('a');
    const { follower, log } = replicas.get(2);
    const { data, ...response } = await replicas.fetch(2, follower!.nextFetch);
    const records = Buffer.concat(data.records);
    await follower!.take({ ...response, records, fetchOffset: 5 });
    expect(log.logEndOffset).toBe(0);
    // Start a new leader epoch without changing the leader.
    replicas.elect(1);
    await follower!.take({ ...response, records, fetchOffset: 0 });
    expect([log.logEndOffset, replicas.get(2).follower === follower]).toEqual([0, false]);
  });

  it('applies the high watermark from a response even if it already has the records in that response', async () => {
    const { follower, log } = (await Replicas.open(2)).get(2);
    const records = batch(['a'], { partitionLeaderEpoch: 1 });
    await follower!.take({ fetchOffset: 0, records, highWatermark: 0, logStartOffset: 0 });
    // Simulate the response to a second fetch that was sent while the first was still in flight.
    await follower!.take({ fetchOffset: 0, records, highWatermark: 1, logStartOffset: 0 });
    expect([log.logEndOffset, log.highWatermark]).toEqual([1, 1]);
  });

  it('waits for an in-flight write to finish, and then resumes fetching at the offset that follows the written batch', async () => {
    const fs = new HeldFileSystem();
    const { log } = await openLog({}, { fs, writes: new PooledWrites() });
    const follower = new Follower({ log, leaderId: 2, mayBeElected: false }, 1, () => {});
    const writing = fs.hold('write');
    const records = batch(['a'], { partitionLeaderEpoch: 1 });
    const taken = follower.take({ fetchOffset: 0, records, highWatermark: 0, logStartOffset: 0 });
    await writing;
    const begun = follower.begin().then(() => follower.nextFetch);
    fs.release();
    await taken;
    expect(await begun).toMatchObject({ fetchOffset: 1 });
  });

  it.each([
    ['refetches lost records from its leader if it is outside the ISR', false, 1],
    ['keeps its records if it is electable', true, 3],
  ])('with a corrupt log %s', async (_, mayBeElected, fetchOffset) => {
    const stored = values('v', 3).map((value) => batch([value], { partitionLeaderEpoch: 1 }));
    const { log: before, fs, reopen } = await openLog();
    for (const [offset, value] of values('v', 3).entries()) {
      await before.appendAsFollower(batch([value], { partitionLeaderEpoch: 1, baseOffset: offset }));
    }
    await before.abandon();
    const path = `${DIRECTORY}/00000000000000000000.log`;
    const bytes = await fs.readFile(path);
    bytes[stored[0]!.length + 40]! ^= 1;
    await fs.writeFile(path, bytes);
    const log = await reopen({ keptWrites: true });
    expect(await readAll(log)).toEqual([
      [0, 'v0'],
      [2, 'v2'],
    ]);
    const follower = new Follower({ log, leaderId: 2, mayBeElected }, 1, () => {});
    await follower.begin();
    expect(follower.nextFetch).toMatchObject({ fetchOffset, lastFetchedEpoch: 1 });
    if (mayBeElected) return;
    const records = Buffer.concat([1, 2].map((at) => batch([`v${at}`], { partitionLeaderEpoch: 1, baseOffset: at })));
    await follower.take({ fetchOffset, records, highWatermark: 3, logStartOffset: 0 });
    expect(await readAll(log)).toEqual([0, 1, 2].map((at) => [at, `v${at}`]));
    expect(log.damagedFrom).toBeUndefined();
  });

  it('does not advance its log start offset beyond its own log end offset, even if the leader’s is higher', async () => {
    const { follower, log } = (await Replicas.open(2)).get(2);
    const records = batch(['a'], { partitionLeaderEpoch: 1 });
    await follower!.take({ fetchOffset: 0, records, highWatermark: 9, logStartOffset: 5 });
    expect([log.logStartOffset, log.logEndOffset]).toEqual([1, 1]);
  });

  it('adopts the leader’s log start offset even if the disk is too full to store it', async () => {
    const partition = (await Replicas.open(2)).get(2);
    const { log, fs } = await openLog({}, { hasManifest: true });
    partition.replaceLog(log);
    fs.inject({ operation: 'write', path: /manifest/, code: 'ENOSPC' });
    const records = batch(['a', 'b'], { partitionLeaderEpoch: 1 });
    await partition.follower!.take({ fetchOffset: 0, records, highWatermark: 2, logStartOffset: 1 });
    expect([log.logStartOffset, log.isOffline]).toEqual([1, false]);
  });

  it('keeps its follower state when only the ISR changes', async () => {
    const replicas = await Replicas.open(2);
    const { follower } = replicas.get(2);
    replicas.update({ isr: [1] });
    expect(replicas.get(2).follower).toBe(follower);
  });

  it.each([
    // Cases FollowerFetchOutOfRangeHigh and FollowerFetchOutOfRangeLow from AbstractFetcherThreadTest.
    ['truncates to the leader’s log end offset if that is lower', { logStartOffset: 0, logEndOffset: 2 }, [0, 2]],
    [
      'restarts at the leader’s log start offset if that is past its own log end',
      { logStartOffset: 7, logEndOffset: 9 },
      [7, 7],
    ],
    ['keeps its log if it ends within the leader’s range', { logStartOffset: 1, logEndOffset: 9 }, [0, 3]],
  ] as const)('whose fetch offset is out of range %s', async (_what, leader, expected) => {
    const replicas = await Replicas.open(2);
    for (const value of ['a', 'b', 'c']) await replicas.append(value);
    await replicas.follow(2);
    const { follower, log } = replicas.get(2);
    await follower!.outOfRange(leader);
    expect([log.logStartOffset, log.logEndOffset]).toEqual(expected);
  });
});
