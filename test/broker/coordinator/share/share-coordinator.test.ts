/**
 * These tests cover timing and failures. Individual requests are compared with Apache Kafka in
 * compat-tests/comparison/differential.
 */

import { expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { batches, records } from '../../../../protocol/records/batch.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { SharePartitionKey } from '../../../../src/broker/coordinator/share/persister.ts';
import { ShareCoordinator } from '../../../../src/broker/coordinator/share/share-coordinator.ts';
import { TimeBudget } from '../../../../src/common/async/time-budget.ts';
import { silentLogger } from '../../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { topicId } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { FakePartitionWriter } from '../support/fake-partition-writer.ts';
import { errorOf, NO_LOSSES } from '../support/group-fixture.ts';
import { imageWith } from '../support/share-image.ts';

const MINUTE_MS = 60_000;
const busy: SharePartitionKey = { groupId: 'g', topicId: topicId('jobs'), partition: 0 };
const idle: SharePartitionKey = { groupId: 'g', topicId: topicId('mails'), partition: 0 };

class PrunedLog extends FakePartitionWriter {
  startOffset = 0;

  override logStartOffset(): number {
    return this.startOffset;
  }

  deleteRecordsBefore(_partition: TopicPartition, offset: number): void {
    this.startOffset = offset;
  }

  /**
   * The sequence of record types in the log, one letter per record: `S` for a snapshot, `u` for an update and `x` for a
   * tombstone.
   */
  get kinds(): string {
    const all = this.log(0).batches.flatMap((bytes) => [...batches(bytes)].flatMap((batch) => [...records(batch)]));
    const kept = all.filter(({ offset }) => offset >= this.startOffset);
    return kept.map(({ key, value }) => (value === null ? 'x' : 'Su'[key!.readInt16BE(0)])).join('');
  }
}

async function start(writer = new PrunedLog(), topics: Record<string, number[]> = { jobs: [1], mails: [1] }) {
  const clock = new SimulatedClock();
  const world = { image: imageWith(topics) };
  const coordinator = new ShareCoordinator({
    writer,
    clock,
    timeBudget: new TimeBudget(clock),
    image: () => world.image,
    logger: silentLogger,
    numPartitions: () => 1,
    onWritten: () => {},
    lostOffsets: NO_LOSSES,
    config: {
      shareCoordinatorSnapshotUpdateRecordsPerSnapshot: 3,
      shareCoordinatorColdPartitionSnapshotIntervalMs: 5 * MINUTE_MS,
      shareCoordinatorStateTopicPruneIntervalMs: MINUTE_MS,
      shareCoordinatorAppendLingerMs: 0,
      shareCoordinatorWriteTimeoutMs: 10 * MINUTE_MS,
      shareCoordinatorLoadBufferSize: 1 << 20,
      shareCoordinatorStateTopicCompressionCodec: 0,
    },
  });
  await coordinator.elect(0, 0);
  const acknowledge = (offset: number, key = busy) => {
    const stateBatches = [
      { firstOffset: offset, lastOffset: offset, deliveryState: 2, deliveryCount: 1, isMoving: false },
    ];
    return coordinator.write(key, {
      stateEpoch: 1,
      leaderEpoch: 0,
      startOffset: 0,
      deliveryCompleteCount: offset,
      stateBatches,
    });
  };
  return { writer, clock, world, coordinator, acknowledge };
}

const acknowledgedUpTo = (lastOffset: number) => ({
  stateEpoch: 1,
  startOffset: 0,
  stateBatches: [{ firstOffset: 1, lastOffset, deliveryState: 2, deliveryCount: 1, isMoving: false }],
});

it('a read is retried while the coordinator has yet to learn of a loss that the leader knows', async () => {
  const { writer, coordinator } = await start();
  await coordinator.initialize(busy, 1, 7);
  await expect(coordinator.read(busy, 2, 2)).rejects.toMatchObject({ error: 'COORDINATOR_LOAD_IN_PROGRESS' });
  expect(writer.kinds).toBe('S');
});

it('records older than the oldest snapshot in use are deleted, and the next coordinator still loads the same state', async () => {
  const { writer, clock, coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  await coordinator.initialize(idle, 1, 7);
  await clock.advance(MINUTE_MS);
  for (let offset = 1; offset <= 9; offset++) await acknowledge(offset);
  expect(writer.kinds).toBe('SSuuuSuuuSu');
  await clock.advance(MINUTE_MS);
  expect(writer.kinds).toBe('SuuuSuuuSu');
  expect(await (await start(writer)).coordinator.read(busy, 0)).toEqual(acknowledgedUpTo(9));
  // The idle partition gets a new snapshot, so it no longer blocks the deletion of other partitions' records.
  await clock.advance(4 * MINUTE_MS);
  expect(writer.kinds).toBe('SuS');
  const next = (await start(writer)).coordinator;
  expect(await next.read(busy, 0)).toEqual(acknowledgedUpTo(9));
  expect(await next.read(idle, 0)).toEqual({ stateEpoch: 1, startOffset: 7, stateBatches: [] });
});

it('nothing is written while all share partitions are idle', async () => {
  const { writer, clock, coordinator } = await start();
  await coordinator.initialize(idle, 1, 0);
  await clock.advance(60 * MINUTE_MS);
  expect(writer.log(0).logEndOffset).toBe(2);
});

it('records are retained until the snapshot that replaces them is committed', async () => {
  const { writer, clock, coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  for (const offset of [1, 2, 3]) await acknowledge(offset);
  writer.commitsAtOnce = false;
  const written = acknowledge(4);
  await clock.advance(2 * MINUTE_MS);
  expect(writer.kinds).toBe('SuuuS');
  writer.commit(0);
  await written;
  await settled();
  expect(writer.kinds).toBe('S');
});

it('reads return only committed state, and a lost write is rolled back', async () => {
  const { writer, coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  await acknowledge(1);
  writer.holdsAppends = true;
  const written = errorOf(acknowledge(2));
  const read = errorOf(coordinator.read(busy, 0));
  await settled();
  writer.failNext(new KafkaError('NOT_LEADER_OR_FOLLOWER', 'another broker leads'));
  expect([await written, await read]).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR']);
  expect(await coordinator.read(busy, 0)).toEqual(acknowledgedUpTo(1));
});

it('a fenced leader stays fenced after a coordinator failover', async () => {
  const { writer, coordinator } = await start();
  await coordinator.initialize(busy, 1, 0);
  await coordinator.read(busy, 1);
  expect(await errorOf((await start(writer)).acknowledge(1))).toBe('FENCED_LEADER_EPOCH');
});

it('the share state of a deleted topic is removed even if no coordinator was notified of the deletion', async () => {
  const { writer, world, coordinator } = await start();
  await coordinator.initialize(busy, 1, 0);
  await coordinator.initialize(idle, 1, 0);
  const before = world.image.topicsByName.get('jobs')!;
  world.image = imageWith({ mails: [1] });
  await coordinator.topicsChanged([{ before, after: null }]);
  expect(writer.kinds).toBe('SSx');
  expect(await errorOf(coordinator.readSummary(busy))).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  const next = await start(writer, {});
  await next.clock.advance(MINUTE_MS);
  expect(await next.coordinator.summary()).toEqual([{ partition: 0, states: [], logStartOffset: 4 }]);
});

it('updates to a share partition that was idle lead to a new snapshot, so that they can be pruned', async () => {
  const { writer, clock, coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  await clock.advance(20 * MINUTE_MS);
  await acknowledge(1);
  expect(writer.kinds).toBe('Su');
  await clock.advance(7 * MINUTE_MS);
  expect(writer.kinds).toBe('S');
});

it.each([1, 4])('a repeated initialization keeps the progress of %i writes, also after a failover', async (writes) => {
  const { writer, coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  for (let offset = 1; offset <= writes; offset++) await acknowledge(offset);
  await coordinator.initialize(busy, 1, 0);
  const next = (await start(writer)).coordinator;
  await next.initialize(busy, 1, -1);
  expect(await next.read(busy, 0)).toEqual(acknowledgedUpTo(writes));

  await next.initialize(busy, 2, 0);
  expect(await next.read(busy, 0)).toEqual({ stateEpoch: 2, startOffset: 0, stateBatches: [] });
});

it('offsets can be altered twice in one state epoch, as the group coordinator of Kafka 4.4.0 does', async () => {
  const { coordinator, acknowledge } = await start();
  await coordinator.initialize(busy, 1, 0);
  await acknowledge(1);
  for (const startOffset of [5, 9, 2]) {
    await coordinator.initialize(busy, 2, startOffset);
    expect(await coordinator.read(busy, startOffset === 5 ? 1 : 2)).toMatchObject({ startOffset });
  }
});

it.each([
  [{}, 'NONE'],
  [{ deliveryState: 4 }, 'NONE'],
  [{ firstOffset: -1 }, 'INVALID_REQUEST'],
  [{ firstOffset: 1 }, 'INVALID_REQUEST'],
  [{ deliveryCount: -1 }, 'INVALID_REQUEST'],
  [{ deliveryState: -1 }, 'INVALID_REQUEST'],
  [{ deliveryState: 5 }, 'INVALID_REQUEST'],
])('a state batch of zeros with %j gets %s', async (fields, error) => {
  const { coordinator } = await start();
  await coordinator.initialize(busy, 1, 0);
  const stateBatches = [{ firstOffset: 0, lastOffset: 0, deliveryState: 0, deliveryCount: 0, ...fields }];
  const write = { stateEpoch: 1, leaderEpoch: 0, startOffset: 0, deliveryCompleteCount: 0, stateBatches };
  expect(await errorOf(coordinator.write(busy, write))).toBe(error);
});
