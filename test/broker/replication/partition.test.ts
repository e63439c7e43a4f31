import { describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import type { BrokerRegistration, PartitionRegistration } from '../../../src/broker/metadata/image/image.ts';
import type { IsrChange } from '../../../src/broker/replication/leader.ts';
import { Partition } from '../../../src/broker/replication/partition.ts';
import { Traffic } from '../../../src/broker/replication/traffic.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { batch, openLog, TOPIC_ID } from '../log/fixture.ts';
import { HeldFileSystem, PooledWrites } from '../log/held-writes.ts';

const BROKER = 1;

const ledIn = (leaderEpoch: number): PartitionRegistration => ({
  partition: 0,
  replicas: [BROKER],
  isr: [BROKER],
  removingReplicas: [],
  addingReplicas: [],
  leader: BROKER,
  leaderEpoch,
  partitionEpoch: leaderEpoch,
  directories: [],
  leaderRecoveryState: 0,
  elr: [],
  lastKnownElr: [],
  formerReplicas: [],
  lossEpoch: -1,
});

/** Creates a partition leader in epoch 1 whose disk writes the test can delay. */
async function bench(config: Partial<LogConfig> = {}) {
  const fs = new HeldFileSystem();
  const { log, clock } = await openLog(config, { fs, writes: new PooledWrites() });
  const registration = ledIn(1);
  const brokers = new Map<number, BrokerRegistration>();
  const proposals: IsrChange[] = [];
  const ports = {
    localBrokerId: BROKER,
    clock,
    logger: silentLogger,
    brokers: () => brokers,
    maxLagMs: 30_000,
    mayBeFenced: () => false,
    isrCounts: { shrinks: 0, expands: 0, refused: 0 },
    totalTraffic: new Traffic(),
    alterIsr: (change: IsrChange) => {
      proposals.push(change);
      return new Promise<never>(() => {});
    },
  };
  const partition = new Partition({ log, topicId: TOPIC_ID, registration, ports, onChange: () => {} });
  const append = (...values: string[]) => partition.append(batch(values), 'client');
  return { fs, log, partition, append, brokers, proposals };
}

/** Returns the base offset and leader epoch of each batch in the log. */
async function stamps(log: Log): Promise<[number, number][]> {
  const { records } = await log.read(0, { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'logEnd' });
  return [...batches(Buffer.concat(records))].map((each) => [each.baseOffset, each.partitionLeaderEpoch]);
}

describe('a re-elected leader', () => {
  it('starts its new epoch at the offset that follows any in-flight writes', async () => {
    const { fs, log, partition, append } = await bench();
    await append('a');
    const writing = fs.hold('write');
    const before = append('b', 'c');
    await writing;
    partition.update(ledIn(2));
    // The leader cannot look up epoch end offsets until its new epoch has started.
    expect(() => partition.endOffsetForEpoch(1)).toThrow('has not started leader epoch');
    fs.release();
    await Promise.all([before, append('d')]);
    expect(await stamps(log)).toEqual([
      [0, 1],
      [1, 1],
      [3, 2],
    ]);
    expect(partition.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 3 });
    expect(partition.endOffsetForEpoch(2)).toEqual({ leaderEpoch: 2, endOffset: 4 });
  });

  it('rejects queued appends from its old epoch, and accepts later ones', async () => {
    const { fs, log, partition, append } = await bench();
    const writing = fs.hold('write');
    const first = append('a');
    await writing;
    const waiting = append('b');
    partition.update(ledIn(2));
    const later = append('c');
    fs.release();
    await expect(waiting).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
    await Promise.all([first, later]);
    expect(await stamps(log)).toEqual([
      [0, 1],
      [1, 2],
    ]);
    expect(log.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 1 });
    expect(log.endOffsetForEpoch(2)).toEqual({ leaderEpoch: 2, endOffset: 2 });
  });

  it('does not add a follower to the ISR until the follower has also replicated the leader’s in-flight writes', async () => {
    const { fs, partition, append, brokers, proposals } = await bench();
    const follower = { id: 2, epoch: 102, fenced: false, inControlledShutdown: false };
    brokers.set(2, follower as BrokerRegistration);
    partition.update({ ...ledIn(1), partitionEpoch: 2, replicas: [BROKER, 2] });
    await append('a');
    const writing = fs.hold('write');
    const last = append('b');
    await writing;
    partition.update({ ...ledIn(2), partitionEpoch: 3, replicas: [BROKER, 2] });
    const fetch = { logStartOffset: 0, brokerEpoch: 102 };
    partition.followerFetched(2, { ...fetch, fetchOffset: 1, leaderEndOffset: 1 });
    expect(proposals).toEqual([]);
    fs.release();
    await last;
    await partition.log.deleteOldSegments();
    partition.followerFetched(2, { ...fetch, fetchOffset: 2, leaderEndOffset: 2 });
    expect(proposals).toMatchObject([{ leaderEpoch: 2, newIsr: [{ brokerId: BROKER }, { brokerId: 2 }] }]);
  });

  it.each(['write', 'sync'] as const)(
    'does not count a message twice while its %s operation is still pending',
    async (operation) => {
      const { fs, partition, append } = await bench({ flushMessages: 1 });
      await append('a');
      const held = fs.hold(operation);
      const appended = append('b', 'c');
      await held;
      partition.update(ledIn(2));
      fs.release();
      await appended;
      expect(partition.traffic.messagesIn).toBe(3);
    },
  );
});

describe('a follower that is elected', () => {
  it('does not apply the old leader’s high watermark to records that it is still writing', async () => {
    const { fs, log, partition } = await bench();
    partition.update({ ...ledIn(2), replicas: [BROKER, 2], leader: 2 });
    const records = batch(['a'], { partitionLeaderEpoch: 2 });
    const writing = fs.hold('write');
    const taken = partition.follower!.take({ fetchOffset: 0, records, highWatermark: 1, logStartOffset: 0 });
    await writing;
    partition.update({ ...ledIn(3), replicas: [BROKER, 2], isr: [BROKER, 2] });
    expect(() => partition.leader.checkEpochCommitted()).toThrow('has not established its high watermark yet');
    fs.release();
    await taken;
    expect([log.logEndOffset, log.highWatermark]).toEqual([1, 0]);
  });

  it('keeps its followers in the ISR while a slow disk delays the start of its epoch', async () => {
    const { fs, log, partition, append, proposals } = await bench();
    const writing = fs.hold('write');
    const first = append('a');
    await writing;
    partition.update({ ...ledIn(2), replicas: [BROKER, 2], isr: [BROKER, 2], leader: 2 });
    partition.update({ ...ledIn(3), replicas: [BROKER, 2], isr: [BROKER, 2] });
    partition.shrinkIsr();
    fs.release();
    await first;
    await log.deleteOldSegments();
    partition.shrinkIsr();
    expect(proposals).toEqual([]);
  });
});

describe('a leader that loses leadership', () => {
  it('no longer advances the high watermark, even if its own epoch had not started yet', async () => {
    const { fs, log, partition, append } = await bench();
    const writing = fs.hold('write');
    const first = append('a');
    await writing;
    partition.update(ledIn(2));
    partition.update({ ...ledIn(3), replicas: [BROKER, 2], leader: 2 });
    fs.release();
    await first;
    // This operation is queued after both epoch changes, so it waits for them.
    await log.deleteOldSegments();
    expect([log.logEndOffset, log.highWatermark]).toEqual([1, 0]);
  });

  it('rejects queued appends, but lets in-flight writes complete', async () => {
    const { fs, log, partition, append } = await bench();
    const writing = fs.hold('write');
    const first = append('a');
    await writing;
    const waiting = append('b');
    partition.update({ ...ledIn(2), replicas: [BROKER, 2], leader: 2 });
    await expect(append('c')).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
    fs.release();
    await expect(waiting).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
    await first;
    expect(await stamps(log)).toEqual([[0, 1]]);
    // The log records the new leader's epoch only when the first batch of that epoch arrives.
    expect(log.latestEpoch()).toBe(1);
  });
});
