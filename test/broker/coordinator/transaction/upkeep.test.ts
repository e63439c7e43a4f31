import { expect, it } from 'vitest';
import { errorOf } from '../support/group-fixture.ts';
import { ID, ORDERS, TransactionFixture } from '../support/transaction-fixture.ts';

it('a transaction that exceeds its timeout is aborted and its producer is fenced', async () => {
  const fixture = await TransactionFixture.elected();
  const producer = await fixture.init(null, 15_000);
  await fixture.add(producer);
  await fixture.clock.advance(10_000);
  await fixture.add(producer, [{ topic: 'orders', partition: 7 }]);
  await fixture.clock.advance(9_999);
  expect(fixture.states().at(-1)).toBe('ONGOING');
  await fixture.clock.advance(1);
  expect(fixture.states().slice(-2)).toEqual(['PREPARE_ABORT', 'COMPLETE_ABORT']);
  expect(fixture.markers.written).toMatchObject([{ committed: false, producerEpoch: 1 }]);
  expect(fixture.lines).toEqual([expect.stringContaining('aborted timed-out transactions')]);
  expect(await errorOf(fixture.add(producer))).toBe('PRODUCER_FENCED');
  expect(await errorOf(fixture.end(producer, true))).toBe('PRODUCER_FENCED');
  // The producer's abort succeeds and returns its new epoch, as if the producer had aborted the transaction itself.
  expect(await fixture.end(producer, false)).toEqual({ ...producer, producerEpoch: 1 });
});

it('a two-phase commit transaction never times out', async () => {
  const fixture = await TransactionFixture.elected({ config: { transactionTwoPhaseCommitEnable: true } });
  const producer = await fixture.coordinator.initProducerId({
    transactionalId: ID,
    transactionTimeoutMs: 0,
    current: null,
    enableTwoPhaseCommit: true,
    keepPreparedTransaction: false,
  });
  await fixture.add(producer);
  await fixture.clock.advance(3_000_000);
  expect(fixture.states().at(-1)).toBe('ONGOING');
});

it('an unused transactional ID expires, but not while its transaction is open', async () => {
  const config = { transactionalIdExpirationMs: 50_000, transactionRemoveExpiredTransactionCleanupIntervalMs: 10_000 };
  const fixture = await TransactionFixture.elected({ config });
  const producer = await fixture.init(null, 80_000);
  await fixture.add(producer);
  await fixture.clock.advance(79_999);
  expect(fixture.states().at(-1)).toBe('ONGOING');
  await fixture.end(producer, true);
  await fixture.clock.advance(45_000);
  expect(fixture.states().at(-1)).toBe('COMPLETE_COMMIT');
  await fixture.clock.advance(15_000);
  expect(fixture.written().at(-1)).toBe(null);
  expect(await errorOf(fixture.coordinator.describe(ID))).toBe('TRANSACTIONAL_ID_NOT_FOUND');
  expect(await fixture.init()).toEqual({ producerId: 1001, producerEpoch: 0 });
});

it('transactions can be filtered by state, producer ID and duration when they are listed', async () => {
  const fixture = await TransactionFixture.elected();
  const init = (transactionalId: string) =>
    fixture.coordinator.initProducerId({
      transactionalId,
      transactionTimeoutMs: 60_000,
      current: null,
      enableTwoPhaseCommit: false,
      keepPreparedTransaction: false,
    });
  const list = async (filter: object) => {
    const all = { states: [], producerIds: [], longerThanMs: -1 };
    const { transactions, unknownStates } = await fixture.coordinator.list({ ...all, ...filter });
    return [...transactions.map(({ transactionalId }) => transactionalId), ...unknownStates];
  };
  await init('a-1');
  const second = await init('b-2');
  await fixture.coordinator.addPartitions({
    transactionalId: 'b-2',
    ...second,
    partitions: ORDERS,
    transactionVersion: 2,
  });
  await fixture.clock.advance(5000);
  expect(await list({})).toEqual(['a-1', 'b-2']);
  expect(await list({ states: ['Ongoing', 'Open'] })).toEqual(['b-2', 'Open']);
  expect(await list({ producerIds: [1000] })).toEqual(['a-1']);
  expect(await list({ states: ['Ongoing'], longerThanMs: 4999 })).toEqual(['b-2']);
  expect(await list({ states: ['Ongoing'], longerThanMs: 5000 })).toEqual([]);
  expect(await fixture.coordinator.summary()).toEqual({
    ids: new Map([
      ['Empty', 1],
      ['Ongoing', 1],
    ]),
    longestOpenMs: 5000,
  });
});
