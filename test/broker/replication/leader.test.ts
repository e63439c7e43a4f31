/**
 * Tests partition leaders against Apache Kafka's rules. A name in parentheses refers to the equivalent test in Kafka's
 * `PartitionTest`.
 */

import { describe, expect, it, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { FOLLOWERS } from '../../../src/broker/replication/fetch-memory.ts';
import type { UncommittedAppend } from '../../../src/broker/replication/leader.ts';
import { SyncPromise } from '../../../src/common/async/sync-promise.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { batch, values } from '../log/fixture.ts';
import { MAX_LAG_MS, Replicas } from './replicas.ts';

/** Opens the replicas, and appends ten records that only the leader has. */
async function withTen(count: number, options: Parameters<typeof Replicas.open>[1] = {}): Promise<Replicas> {
  const replicas = await Replicas.open(count, options);
  for (const value of values('v', 10)) await replicas.append(value);
  return replicas;
}

const isrOf = ({ proposals }: Replicas) => proposals.map(({ change }) => change.newIsr.map(({ brokerId }) => brokerId));

describe('the high watermark', () => {
  it('is the lowest log end offset in the ISR', async () => {
    const replicas = await withTen(3);
    const { log } = replicas.leader;
    expect(log.highWatermark).toBe(0);
    await replicas.fetch(2, { fetchOffset: 10 });
    expect(log.highWatermark).toBe(0);
    await replicas.fetch(3, { fetchOffset: 4 });
    expect(log.highWatermark).toBe(4);
    await replicas.fetch(3, { fetchOffset: 10 });
    expect(log.highWatermark).toBe(10);
  });

  it('does not advance while the ISR is below min.insync.replicas (HighWatermarkAdvanceShouldNotAdvanceWhenUnderMinISR)', async () => {
    const replicas = await withTen(3, { isr: [1, 2], config: { minInsyncReplicas: 3 } });
    const { log } = replicas.leader;
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.fetch(3, { fetchOffset: 10 });
    expect([log.highWatermark, isrOf(replicas)]).toEqual([0, [[1, 2, 3]]]);
    await replicas.decideIsr();
    expect(log.highWatermark).toBe(10);
  });

  it('advances with a full ISR if the topic has fewer replicas than min.insync.replicas', async () => {
    const replicas = await withTen(2, { config: { minInsyncReplicas: 3 } });
    await replicas.fetch(2, { fetchOffset: 10 });
    expect(replicas.leader.log.highWatermark).toBe(10);
  });

  it('ignores a follower’s last fetch offset if another broker has been the leader since that fetch', async () => {
    const replicas = await withTen(3);
    for (let rounds = 0; rounds < 2; rounds++) await replicas.follow(2);
    replicas.elect(3, {}, [2, 3]);
    await replicas.follow(2);
    expect(replicas.get(2).log.logEndOffset).toBe(0);
    replicas.elect(1, { isr: [1, 2] });
    expect(replicas.leader.log.highWatermark).toBe(0);
    for (let rounds = 0; rounds < 2; rounds++) await replicas.follow(2);
    expect([replicas.get(2).log.logEndOffset, replicas.leader.log.highWatermark]).toEqual([10, 10]);
  });

  it.each([
    [{}, 10],
    [{ fenced: true }, 20],
    [{ inControlledShutdown: true }, 20],
  ])(
    'waits for a follower that left the ISR only if it can rejoin (broker state %o, HighWatermarkIncreasesWithFencedOrShutdownFollower)',
    async (change, expected) => {
      const replicas = await withTen(2);
      await replicas.fetch(2, { fetchOffset: 10 });
      expect(replicas.leader.log.highWatermark).toBe(10);
      replicas.broker(2, change);
      for (const value of values('w', 10)) await replicas.append(value);
      replicas.update({ isr: [1] });
      expect(replicas.leader.log.highWatermark).toBe(expected);
    },
  );
});

describe('ISR expansion', () => {
  it('adds a follower that has reached the high watermark (IsrExpansion)', async () => {
    const replicas = await withTen(2, { isr: [1] });
    await replicas.fetch(2, { fetchOffset: 3 });
    expect(replicas.proposals).toEqual([]);
    await replicas.fetch(2, { fetchOffset: 10 });
    expect(replicas.proposals.map(({ change }) => change)).toMatchObject([
      {
        partitionIndex: 0,
        leaderEpoch: 1,
        partitionEpoch: 1,
        newIsr: [
          { brokerId: 1, brokerEpoch: 101 },
          { brokerId: 2, brokerEpoch: 102 },
        ],
      },
    ]);
    // The high watermark already waits for the joining follower, even though the controller has not responded yet.
    await replicas.append('w');
    await replicas.clock.advance(MAX_LAG_MS + 1);
    await replicas.append('x');
    expect(replicas.leader.log.highWatermark).toBe(10);
    await replicas.decideIsr();
    await replicas.fetch(2, { fetchOffset: 12 });
    expect([replicas.leader.log.highWatermark, replicas.proposals]).toEqual([12, []]);
  });

  it('makes the high watermark wait for the joining follower while the change is pending, even if a metadata update repeats the controller’s previous response', async () => {
    const replicas = await withTen(3, { isr: [1] });
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.decideIsr();
    const known = replicas.registration;
    await replicas.fetch(3, { fetchOffset: 10 });
    expect(isrOf(replicas)).toEqual([[1, 2, 3]]);
    replicas.leader.update({ ...known, replicas: [...known.replicas] });
    await replicas.append('w');
    await replicas.clock.advance(MAX_LAG_MS + 1);
    await replicas.fetch(2, { fetchOffset: 11 });
    expect(replicas.leader.log.highWatermark).toBe(10);
  });

  it('requires the follower to reach the start of the leader epoch (FollowerDoesNotJoinISRUntilCaughtUpToOffsetWithinCurrentLeaderEpoch)', async () => {
    const replicas = await Replicas.open(3, { isr: [1, 3] });
    await replicas.append('k1', 'k2');
    await replicas.append('k3', 'k4', 'k5');
    await replicas.fetch(3, { fetchOffset: 2 });
    expect(replicas.leader.log.highWatermark).toBe(2);
    replicas.elect(3);
    replicas.elect(1);
    await replicas.append('k6', 'k7');
    for (const fetchOffset of [0, 2]) await replicas.fetch(2, { fetchOffset });
    expect(replicas.proposals).toEqual([]);
    await replicas.fetch(2, { fetchOffset: 5 });
    expect(isrOf(replicas)).toEqual([[1, 3, 2]]);
  });

  it.each([{ fenced: true }, { inControlledShutdown: true }, { epoch: 200 }])(
    'skips a follower whose broker registration has %o (IsrNotExpandedIfReplicaIsFencedOrShutdown, IsrCanExpandedIfBrokerEpochsMatch…)',
    async (change) => {
      const replicas = await withTen(2, { isr: [1] });
      replicas.broker(2, { ...change, fenced: change.fenced === true || change.epoch !== undefined });
      await replicas.fetch(2, { fetchOffset: 10 }, { follower: { brokerId: 2, brokerEpoch: 102 } });
      expect(replicas.proposals).toEqual([]);
      replicas.broker(2, { fenced: false, inControlledShutdown: false, epoch: 102 });
      await replicas.fetch(2, { fetchOffset: 10 });
      expect(isrOf(replicas)).toEqual([[1, 2]]);
    },
  );

  it.each([
    ['INELIGIBLE_REPLICA', 11],
    ['INVALID_UPDATE_VERSION', 10],
  ] as const)(
    'does not happen if the controller returns %s (IsrNotExpandedIfUpdateFails)',
    async (error, highWatermark) => {
      const replicas = await withTen(2, { isr: [1] });
      await replicas.fetch(2, { fetchOffset: 10 });
      await replicas.refuseIsr(new KafkaError(error, 'no'));
      await replicas.clock.advance(MAX_LAG_MS + 1);
      await replicas.append('w');
      // If the error leaves the outcome unknown, the leader assumes that the change was applied until new metadata
      // arrives.
      expect(replicas.leader.log.highWatermark).toBe(highWatermark);
      replicas.update({});
      expect(replicas.leader.log.highWatermark).toBe(11);
    },
  );
});

describe('ISR shrinking', () => {
  it('keeps a follower that fetches continuously from an idle partition', async () => {
    const replicas = await withTen(2);
    for (let fetches = 0; fetches < 3; fetches++) {
      await replicas.fetch(2, { fetchOffset: 10 });
      await replicas.clock.advance(MAX_LAG_MS);
    }
    await replicas.append('next');
    replicas.leader.shrinkIsr();
    expect(isrOf(replicas)).toEqual([]);
    await replicas.clock.advance(1);
    replicas.leader.shrinkIsr();
    expect(isrOf(replicas)).toEqual([[1]]);
  });

  it('removes a follower that has lagged for longer than replica.lag.time.max.ms (MaybeShrinkIsr)', async () => {
    const replicas = await withTen(3);
    const { leader } = replicas;
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.clock.advance(MAX_LAG_MS);
    leader.shrinkIsr();
    expect(replicas.proposals).toEqual([]);
    await replicas.clock.advance(1);
    leader.shrinkIsr();
    leader.shrinkIsr();
    expect([isrOf(replicas), leader.log.highWatermark]).toEqual([[[1, 2]], 0]);
    await replicas.decideIsr();
    // Unlike in Kafka, the smaller ISR applies only once it arrives with the metadata.
    expect(leader.log.highWatermark).toBe(0);
    leader.update(replicas.registration);
    expect(leader.log.highWatermark).toBe(10);
  });

  it('keeps a follower that has fetched all the records that the leader had at the time of its previous fetch (ShouldNotShrinkIsrIfPreviousFetchIsCaughtUp)', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(20_000);
    await replicas.fetch(2, { fetchOffset: 5 });
    await replicas.clock.advance(20_000);
    await replicas.append('w');
    await replicas.fetch(2, { fetchOffset: 10 });
    replicas.leader.shrinkIsr();
    expect(replicas.proposals).toEqual([]);
    await replicas.clock.advance(10_001);
    replicas.leader.shrinkIsr();
    expect(isrOf(replicas)).toEqual([[1]]);
  });

  it('keeps a follower that is at the log end offset, no matter how long ago it last fetched (ShouldNotShrinkIsrIfFollowerCaughtUpToLogEnd)', async () => {
    const replicas = await withTen(2);
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.shrinkIsr();
    expect(replicas.proposals).toEqual([]);
  });

  it('removes a lagging follower even if the leader’s log has moved to another log directory', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.replaceLog(replicas.leader.log);
    replicas.leader.shrinkIsr();
    expect(isrOf(replicas)).toEqual([[1]]);
  });

  it('keeps the latest proposed ISR change pending when an earlier one fails', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.shrinkIsr();
    replicas.update({});
    replicas.leader.shrinkIsr();
    await replicas.refuseIsr(new KafkaError('OPERATION_NOT_ATTEMPTED', 'no'));
    // Only one proposal is in flight at a time.
    replicas.leader.shrinkIsr();
    expect(replicas.proposals.map(({ change }) => change.partitionEpoch)).toEqual([2]);
  });

  it('has no effect if newer metadata arrives before the controller’s response (AlterIsrLeaderAndIsrRace)', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.shrinkIsr();
    replicas.update({ removingReplicas: [2], replicas: [1, 2] });
    await replicas.decideIsr();
    expect(replicas.leader.log.highWatermark).toBe(0);
  });
});

describe('a leader', () => {
  it('ignores metadata older than the controller’s response (IgnoreLeaderPartitionStateChangeWithOlderPartitionEpoch)', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.shrinkIsr();
    await replicas.decideIsr();
    const old = replicas.registration;
    replicas.leader.update(old);
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.decideIsr();
    replicas.leader.update(old);
    expect(replicas.leader.leader.isInSync(2)).toBe(true);
  });

  it('logs an ISR change with the partition, the old ISR and the new ISR', async () => {
    const debug = vi.fn();
    const replicas = await withTen(2, { isr: [1], logger: { ...silentLogger, debug } });
    await replicas.fetch(2, { fetchOffset: 10 });
    await replicas.decideIsr();
    expect(debug).toHaveBeenCalledWith({ partition: 'orders-0', before: [1], isr: [1, 2] }, expect.any(String));
  });

  it('accepts DeleteRecords for offset 0, and rejects offsets outside the committed records', async () => {
    const { leader } = await withTen(1);
    expect(leader.deleteRecordsBefore(0)).toBe(0);
    const outOfRange = expect.objectContaining({ error: 'OFFSET_OUT_OF_RANGE' });
    for (const offset of [-2, 11]) expect(() => leader.deleteRecordsBefore(offset)).toThrow(outOfRange);
  });

  it('waits for a metadata update if the AlterPartition response has a later leader epoch', async () => {
    const replicas = await withTen(2);
    await replicas.clock.advance(MAX_LAG_MS + 1);
    replicas.leader.shrinkIsr();
    replicas.proposals.shift()!.resolve({ leaderEpoch: 2, partitionEpoch: 2, isr: [1] });
    await Promise.resolve();
    expect(replicas.leader.log.highWatermark).toBe(0);
    replicas.elect(1, { isr: [1] });
    expect([replicas.leader.leaderEpoch, replicas.leader.log.highWatermark]).toEqual([2, 10]);
  });
});

describe('a follower fetch', () => {
  it('is rejected if the leader does not know the replica (FetchFromUnrecognizedFollower)', async () => {
    const replicas = await Replicas.open(2);
    const response = async (id: number, currentLeaderEpoch: number) =>
      (await replicas.fetch(id, { fetchOffset: 0, currentLeaderEpoch })).error?.error;
    expect([await response(3, 1), await response(4, -1)]).toEqual(['UNKNOWN_LEADER_EPOCH', 'NOT_LEADER_OR_FOLLOWER']);
    replicas.update({ replicas: [1, 2, 3, 4], addingReplicas: [3, 4] });
    expect([await response(3, 1), await response(4, -1)]).toEqual([undefined, undefined]);
  });

  it('with a stale broker epoch is rejected and has no effect (FenceFollowerFetchWithStaleBrokerEpoch)', async () => {
    const replicas = await withTen(2);
    await replicas.fetch(2, { fetchOffset: 4 });
    const stale = await replicas.fetch(2, { fetchOffset: 10 }, { follower: { brokerId: 2, brokerEpoch: 101 } });
    expect(stale.error?.error).toBe('NOT_LEADER_OR_FOLLOWER');
    expect(replicas.leader.log.highWatermark).toBe(4);
  });

  it('that had to wait for data does not update the follower’s state when its read is retried', async () => {
    const replicas = await withTen(2);
    const waiting = replicas.startFetch(2, { fetchOffset: 10 }, { maxWaitMs: 500 });
    expect(waiting).toBeInstanceOf(SyncPromise);
    await replicas.fetch(2, { fetchOffset: 10 }, { follower: { brokerId: 2, brokerEpoch: -1 } });
    replicas.broker(2, { epoch: 200 });
    await replicas.append('w');
    expect(await waiting).toMatchObject([{ errorCode: 0, highWatermark: 10, recordsBytes: expect.any(Number) }]);
    expect(replicas.leader.log.highWatermark).toBe(10);
  });

  it('does not count as progress in the new epoch if the leader changed while it was reading the file', async () => {
    const replicas = await withTen(3);
    const { log } = replicas.leader;
    // After a truncation, no records are cached in memory, so the fetch has to read the file.
    await log.truncateTo(9);
    const late = replicas.fetch(2, { fetchOffset: 5, currentLeaderEpoch: 1 });
    replicas.elect(3);
    replicas.elect(1, { isr: [1, 2] });
    expect((await late).error?.error).toBe('FENCED_LEADER_EPOCH');
    expect(log.highWatermark).toBe(0);
  });

  it('returns the diverging epoch if the follower’s log differs from the leader’s (LastFetchedOffsetValidation)', async () => {
    const replicas = await Replicas.open(2, { isr: [1], leaderEpoch: 0 });
    for (const [leaderEpoch, count] of [
      [0, 2],
      [3, 3],
      [3, 3],
      [4, 5],
      [7, 1],
      [9, 3],
      [10, 0],
    ] as const) {
      if (leaderEpoch !== replicas.leader.leaderEpoch) replicas.elect(1, { leaderEpoch });
      if (count > 0) await replicas.append(...values('v', count));
    }
    const { log } = replicas.leader;
    expect([log.logEndOffset, log.highWatermark]).toEqual([17, 17]);
    const read = async (lastFetchedEpoch: number, fetchOffset: number) => {
      const response = await replicas.fetch(2, { lastFetchedEpoch, fetchOffset, currentLeaderEpoch: 10 });
      return response.error?.error ?? response.divergingEpoch;
    };
    expect(await read(2, 5)).toEqual({ epoch: 0, endOffset: 2 });
    expect(await read(0, 4)).toEqual({ epoch: 0, endOffset: 2 });
    expect(await read(6, 6)).toEqual({ epoch: 4, endOffset: 13 });
    expect(await read(5, 9)).toEqual({ epoch: 4, endOffset: 13 });
    expect(await read(10, 18)).toEqual({ epoch: 10, endOffset: 17 });
    for (const [epoch, offset] of [
      [0, 2],
      [7, 14],
      [9, 17],
      [10, 17],
    ] as const) {
      expect(await read(epoch, offset)).toBeUndefined();
    }
    expect(await read(11, 5)).toBe('OFFSET_OUT_OF_RANGE');
    // Move the log start offset into the middle of epoch 3.
    log.incrementLogStartOffset(5);
    expect(await read(2, 8)).toEqual({ epoch: 2, endOffset: 5 });
    for (const epoch of [0, 3]) expect(await read(epoch, 5)).toBeUndefined();
    expect(await read(0, 0)).toBe('OFFSET_OUT_OF_RANGE');
    log.incrementLogStartOffset(10);
    for (const epoch of [5, 3]) expect(await read(epoch, 6)).toBe('OFFSET_OUT_OF_RANGE');
  });
});

describe('a consumer whose fetch is waiting for data', () => {
  /** Sends a fetch that has to wait for data. Its responses are added to the returned array. */
  function wait(replicas: Replicas, minBytes: number): unknown[] {
    const responses: unknown[] = [];
    const waiting = replicas.startFetch(undefined, { fetchOffset: 0 }, { maxWaitMs: 60_000, minBytes });
    if (!(waiting instanceof SyncPromise)) throw new Error('nothing had to be waited for');
    const responded = (response: unknown) => void responses.push(response);
    waiting.then(responded, responded);
    return responses;
  }

  it('receives new records before their producer is acknowledged, if it fetches only one partition', async () => {
    const replicas = await Replicas.open(1);
    const responses = wait(replicas, 1);
    const responsesAtAck = await new Promise((resolve, refused) => {
      replicas.leader.startAppend(batch(['a']), 'client', { appended: () => resolve(responses.length), refused });
    });
    expect(responsesAtAck).toBe(1);
  });

  it('receives already appended records as soon as they are committed', async () => {
    const replicas = await Replicas.open(2);
    await replicas.append('a');
    const { sizeInBytes } = replicas.leader.log;
    await replicas.append('b');
    const responses = wait(replicas, 2 * sizeInBytes);
    await replicas.append('c');
    await replicas.fetch(2, { fetchOffset: 1 });
    expect(responses).toEqual([]);
    await replicas.fetch(2, { fetchOffset: 2 });
    expect(responses).toMatchObject([[{ highWatermark: 2, recordsBytes: 2 * sizeInBytes }]]);
  });

  it('receives records that the leader already had when it was elected', async () => {
    const replicas = await Replicas.open(3);
    await replicas.append('a');
    await replicas.follow(2);
    replicas.elect(2);
    const responses = wait(replicas, 1);
    for (const id of [1, 3]) await replicas.fetch(id, { fetchOffset: 1 });
    expect(responses).toMatchObject([[{ highWatermark: 1, errorCode: 0 }]]);
  });
});

describe('a fetch', () => {
  it('neither reads nor waits if its client has disconnected', async () => {
    const replicas = await withTen(1);
    const disconnected = { whenResponseIsNext: () => false };
    expect(replicas.startFetch(undefined, { fetchOffset: 0 }, { maxWaitMs: 60_000 }, 1, disconnected)).toBeNull();
  });

  it.each([
    ['holds the memory of a large response until it is sent', 2000, true],
    ['releases the memory of a small response immediately', 10, false],
  ])('%s', async (_, valueBytes, isHeld) => {
    const replicas = await Replicas.open(1);
    await replicas.append('v'.repeat(valueBytes));
    const onSent: (() => void)[] = [];
    await replicas.startFetch(undefined, { fetchOffset: 0 }, {}, 1, { onResponseSent: (sent) => onSent.push(sent) });
    expect(replicas.fetchMemory.heldBytes).toBe(isHeld ? replicas.leader.log.sizeInBytes : 0);
    for (const sent of onSent) sent();
    expect(replicas.fetchMemory.heldBytes).toBe(0);
  });

  it('from a client that never reads its responses cannot exhaust the fetch memory of other clients and followers', async () => {
    const replicas = await Replicas.open(2);
    for (let i = 0; i < 5; i++) await replicas.append('v'.repeat(10_000));
    const { sizeInBytes } = replicas.leader.log;
    const read = async (client: string, id?: number) => {
      const options = { client, isolation: 'logEnd' } as const;
      const reads = await replicas.startFetch(id, { fetchOffset: 0 }, options, 1, { onResponseSent: () => {} });
      return reads![0]!.recordsBytes;
    };
    for (let i = 0; i < 100; i++) await read('User:mallory');
    expect(await read('User:mallory')).toBe(sizeInBytes / 5);
    expect(await read('User:alice')).toBe(sizeInBytes);
    for (let i = 0; i < 100; i++) await read(`User:other-${i}`);
    expect(await read(FOLLOWERS, 2)).toBe(sizeInBytes);
  });
});

describe('an append with acks=all', () => {
  /** Appends the records with acks=all, and collects the outcome of the append. */
  async function appendAll(replicas: Replicas, ...records: string[]) {
    const responses: string[] = [];
    const { leader } = replicas.leader;
    leader.checkEnoughInSync();
    const { lastOffset } = await replicas.append(...records);
    const append: UncommittedAppend = {
      endOffset: lastOffset + 1,
      committed: () => void responses.push('committed'),
      refused: ({ error }) => void responses.push(error),
    };
    leader.whenCommitted(append);
    return { responses, leader, append };
  }

  it('is acknowledged when all in-sync replicas have its records', async () => {
    const replicas = await Replicas.open(3);
    const first = await appendAll(replicas, 'a');
    const second = await appendAll(replicas, 'b');
    await replicas.fetch(2, { fetchOffset: 2 });
    expect([first.responses, second.responses]).toEqual([[], []]);
    await replicas.fetch(3, { fetchOffset: 1 });
    expect([first.responses, second.responses]).toEqual([['committed'], []]);
    await replicas.fetch(3, { fetchOffset: 2 });
    expect([first.responses, second.responses]).toEqual([['committed'], ['committed']]);
  });

  it('is acknowledged without waiting for later records if it is the retry of an earlier batch', async () => {
    const replicas = await Replicas.open(2);
    const first = await appendAll(replicas, 'a');
    const second = await appendAll(replicas, 'b');
    first.leader.whenCommitted({ ...first.append });
    await replicas.fetch(2, { fetchOffset: 1 });
    expect([first.responses, second.responses]).toEqual([['committed', 'committed'], []]);
    await replicas.fetch(2, { fetchOffset: 2 });
    expect(second.responses).toEqual(['committed']);
  });

  it('is acknowledged immediately if the leader is the only replica', async () => {
    expect((await appendAll(await Replicas.open(1), 'a')).responses).toEqual(['committed']);
  });

  it('is rejected before the write if the ISR is too small', async () => {
    const replicas = await Replicas.open(3, { isr: [1], config: { minInsyncReplicas: 2 } });
    await expect(appendAll(replicas, 'a')).rejects.toMatchObject({ error: 'NOT_ENOUGH_REPLICAS' });
    expect(replicas.leader.log.logEndOffset).toBe(0);
  });

  it('gets NOT_ENOUGH_REPLICAS_AFTER_APPEND if the ISR has shrunk after the write', async () => {
    const replicas = await Replicas.open(2, { config: { minInsyncReplicas: 2 } });
    const { leader, append, responses } = await appendAll(replicas, 'a');
    await replicas.fetch(2, { fetchOffset: 1 });
    replicas.update({ isr: [1] });
    // Simulate a duplicate of a batch that has already been committed.
    leader.whenCommitted(append);
    expect(responses).toEqual(['committed', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND']);
  });

  it('fails if the broker loses leadership, even if it is re-elected later', async () => {
    const replicas = await Replicas.open(2);
    const { leader, append, responses } = await appendAll(replicas, 'a');
    replicas.elect(2);
    expect(responses).toEqual(['NOT_LEADER_OR_FOLLOWER']);
    replicas.elect(1);
    leader.whenCommitted(append);
    expect(responses).toEqual(['NOT_LEADER_OR_FOLLOWER', 'NOT_LEADER_OR_FOLLOWER']);
  });

  it('keeps waiting if a new leader epoch starts with the same leader', async () => {
    const replicas = await Replicas.open(2);
    const { responses } = await appendAll(replicas, 'a');
    replicas.elect(1);
    expect(responses).toEqual([]);
    await replicas.fetch(2, { fetchOffset: 1 });
    expect(responses).toEqual(['committed']);
  });

  it('does not invoke its callback after forget() has been called', async () => {
    const replicas = await Replicas.open(2);
    const { leader, append, responses } = await appendAll(replicas, 'a');
    leader.forget(append);
    await replicas.fetch(2, { fetchOffset: 1 });
    expect(responses).toEqual([]);
  });
});
