import { describe, expect, it, vi } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { outcome, settled } from '../support/counters.ts';
import { errorOf } from '../support/group-fixture.ts';
import { ID, ORDERS, TransactionFixture } from '../support/transaction-fixture.ts';

const OFFSETS = { topic: '__consumer_offsets', partition: 3 };

/** Creates a producer and opens a transaction that includes `partitions`. */
async function open(fixture: TransactionFixture, partitions = ORDERS) {
  const producer = await fixture.init();
  await fixture.add(producer, partitions);
  return producer;
}

describe('completing a transaction', () => {
  it('writes the prepare record, then markers to all partitions, and finally the completion record', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    const next = await fixture.end(await open(fixture, [...ORDERS, OFFSETS]), true);
    expect(next).toEqual({ producerId: 1000, producerEpoch: 1 });
    expect(fixture.markers.written).toEqual([
      {
        producerId: 1000,
        producerEpoch: 1,
        coordinatorEpoch: 5,
        committed: true,
        transactionVersion: 2,
        partitions: [...ORDERS, OFFSETS],
      },
    ]);
    expect(fixture.states().at(-1)).toBe('PREPARE_COMMIT');
    fixture.markers.release();
    await settled();
    expect(fixture.states()).toEqual(['EMPTY', 'ONGOING', 'PREPARE_COMMIT', 'COMPLETE_COMMIT']);
  });

  it('retries the marker for partitions that failed to write it', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.refusals.set(OFFSETS.topic, 'NOT_LEADER_OR_FOLLOWER');
    await fixture.end(await open(fixture, [...ORDERS, OFFSETS]), true);
    await settled();
    expect(await fixture.coordinator.describe(ID)).toMatchObject({
      transactionState: 'PrepareCommit',
      partitions: [OFFSETS],
    });
    fixture.markers.refusals.clear();
    await fixture.clock.advance(10);
    expect(fixture.markers.written.map(({ partitions }) => partitions.length)).toEqual([3, 1]);
    expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
  });

  it('waits for unreachable leaders and leaderless partitions, and logs a warning if that takes too long', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    fixture.markers.leaders.set(OFFSETS.topic, -1);
    await fixture.end(await open(fixture, [...ORDERS, OFFSETS]), false);
    fixture.markers.held.shift()!.fail(new Error('unreachable'));
    fixture.markers.holds = false;
    await fixture.clock.advance(29_000);
    expect(fixture.lines).toEqual([]);
    await fixture.clock.advance(60_000);
    expect(fixture.lines).toEqual([expect.stringContaining('cannot write transaction markers')]);
    fixture.markers.leaders.clear();
    await fixture.clock.advance(1000);
    expect(fixture.markers.written.map(({ partitions }) => partitions.length)).toEqual([2, 2, 1]);
    expect(fixture.states().at(-1)).toBe('COMPLETE_ABORT');
  });

  it('logs an unexpected error and retries the markers', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await open(fixture);
    vi.spyOn(fixture.markers, 'leaderOf').mockImplementationOnce(() => {
      throw new Error('broken');
    });
    await fixture.end(producer, true);
    await settled();
    expect(fixture.lines).toEqual(['failed to write transaction markers; retrying']);
    await fixture.clock.advance(10);
    expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
  });

  it('skips the marker for a deleted partition', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.leaders.set('orders', undefined);
    await fixture.end(await open(fixture), true);
    await settled();
    expect(fixture.markers.written).toEqual([]);
    expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
  });

  it.each(['INVALID_PRODUCER_EPOCH', 'TRANSACTION_COORDINATOR_FENCED'] as const)(
    'assigns a new producer ID if a marker fails with %s, because that error means that the coordinator has lost transaction state',
    async (error) => {
      const fixture = await TransactionFixture.elected();
      fixture.markers.refusals.set('orders', error);
      const late = await fixture.end(await open(fixture, [...ORDERS, OFFSETS]), true);
      await settled();
      expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
      expect(fixture.lines).toEqual([expect.stringContaining('lost')]);
      expect(await errorOf(fixture.add(late))).toBe('INVALID_PRODUCER_ID_MAPPING');
      expect(await fixture.init()).toEqual({ producerId: 1001, producerEpoch: 1 });
    },
  );

  it('retries the completion record if the append fails', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    await fixture.end(await open(fixture), true);
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'too few');
    fixture.markers.release();
    await settled();
    expect(fixture.states().at(-1)).toBe('PREPARE_COMMIT');
    await fixture.clock.advance(10);
    expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
    expect(fixture.markers.written).toHaveLength(1);
  });
});

describe('the next transaction', () => {
  it("starts as soon as the previous transaction's markers have been written", async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    const next = await fixture.end(await open(fixture), true);
    const added = fixture.add(next);
    expect(await outcome(added)).toBe('pending');
    fixture.markers.release();
    expect(await outcome(added)).toBe(undefined);
    expect(fixture.states().slice(-2)).toEqual(['COMPLETE_COMMIT', 'ONGOING']);
  });

  it("is rejected if the previous transaction's markers are not written within add.partitions.to.txn.retry.backoff.max.ms", async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    const producer = await open(fixture);
    const next = await fixture.end(producer, true);
    const waiting = [fixture.add(next), fixture.end(producer, true), fixture.init(next)].map(errorOf);
    await settled();
    await fixture.clock.advance(99);
    expect(await outcome(Promise.race(waiting))).toBe('pending');
    await fixture.clock.advance(1);
    expect(await Promise.all(waiting)).toEqual(Array(3).fill('CONCURRENT_TRANSACTIONS'));
  });
});

describe('after a failover, the coordinator', () => {
  it('completes prepared transactions with the new coordinator epoch', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    const next = await fixture.end(await open(fixture), true);
    const successor = await fixture.failover();
    await settled();
    expect(successor.markers.written).toMatchObject([{ committed: true, producerEpoch: 1, coordinatorEpoch: 6 }]);
    expect(successor.states().at(-1)).toBe('COMPLETE_COMMIT');
    fixture.markers.release();
    await settled();
    expect(successor.states().filter((state) => state === 'COMPLETE_COMMIT')).toHaveLength(1);
    await successor.add(next);
  });

  it('does not retry a marker from its earlier term, which could end the next transaction', async () => {
    const fixture = await TransactionFixture.elected();
    fixture.markers.holds = true;
    await fixture.end(await open(fixture), true);
    fixture.coordinator.resign(0, 6);
    const successor = new TransactionFixture({ writer: fixture.writer });
    await successor.coordinator.elect(0, 6);
    await settled();
    expect(successor.states().at(-1)).toBe('COMPLETE_COMMIT');
    successor.coordinator.shutdown();
    await fixture.coordinator.elect(0, 7);
    fixture.markers.held.shift()!.fail(new Error('unreachable'));
    await settled();
    await fixture.clock.advance(1000);
    expect(fixture.markers.written.map(({ coordinatorEpoch }) => coordinatorEpoch)).toEqual([5]);
  });

  it('leaves an open transaction open', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await open(fixture);
    const successor = await fixture.failover();
    expect(await successor.end(producer, true)).toEqual({ producerId: 1000, producerEpoch: 1 });
    expect(successor.markers.written).toMatchObject([{ partitions: ORDERS }]);
  });

  it('sends no transaction markers until the prepare record has been committed to the log', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await open(fixture);
    fixture.writer.commitsAtOnce = false;
    const ending = fixture.end(producer, true);
    ending.catch(() => {});
    await settled();
    const successor = await fixture.failover();
    await settled();
    expect([...fixture.markers.written, ...successor.markers.written]).toEqual([]);
    fixture.writer.commitsAtOnce = true;
    fixture.writer.commit(0);
    await settled();
    expect(successor.markers.written).toHaveLength(1);
  });
});

it('a transaction is still completed if its prepare record is committed only after the request has timed out', async () => {
  const fixture = await TransactionFixture.elected();
  const producer = await open(fixture);
  fixture.writer.commitsAtOnce = false;
  const ending = errorOf(fixture.end(producer, true));
  await fixture.clock.advance(70_000);
  expect(await ending).toBe('COORDINATOR_NOT_AVAILABLE');
  expect(fixture.markers.written).toEqual([]);
  fixture.writer.commitsAtOnce = true;
  fixture.writer.commit(0);
  await settled();
  expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
});
