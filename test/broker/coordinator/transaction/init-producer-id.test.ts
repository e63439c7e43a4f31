import { describe, expect, it } from 'vitest';
import { errorOf } from '../support/group-fixture.ts';
import { ID, ORDERS, TransactionFixture } from '../support/transaction-fixture.ts';

describe('InitProducerId', () => {
  it('returns epoch 0 for a new transactional ID, and bumps the epoch for each later producer', async () => {
    const fixture = await TransactionFixture.elected();
    expect(await fixture.init()).toEqual({ producerId: 1000, producerEpoch: 0 });
    expect(await fixture.init()).toEqual({ producerId: 1000, producerEpoch: 1 });
  });

  it('bumps the epoch for a producer that re-initializes with its current ID and epoch, and returns the same response if the request is retried', async () => {
    const fixture = await TransactionFixture.elected();
    const first = await fixture.init();
    const second = await fixture.init(first);
    expect(second).toEqual({ producerId: 1000, producerEpoch: 1 });
    expect(await fixture.init(first)).toEqual(second);
    expect(await fixture.init(second)).toEqual({ producerId: 1000, producerEpoch: 2 });
  });

  it('fences a producer once another producer has taken over its transactional ID', async () => {
    const fixture = await TransactionFixture.elected();
    const zombie = await fixture.init();
    await fixture.init();
    expect(await errorOf(fixture.init(zombie))).toBe('PRODUCER_FENCED');
    expect(await errorOf(fixture.init({ producerId: 7, producerEpoch: 1 }))).toBe('PRODUCER_FENCED');
    expect(await errorOf(fixture.add(zombie))).toBe('PRODUCER_FENCED');
    expect(await errorOf(fixture.end(zombie, true))).toBe('PRODUCER_FENCED');
  });

  it('recognizes a retry after a coordinator failover', async () => {
    const fixture = await TransactionFixture.elected();
    const first = await fixture.init();
    const second = await fixture.init(first);
    expect(await (await fixture.failover()).init(first)).toEqual(second);
  });

  it("does not let a fenced producer abort its successor's transaction", async () => {
    const fixture = await TransactionFixture.elected();
    const zombie = await fixture.init();
    const successor = await fixture.init();
    await fixture.add(successor);
    expect(await errorOf(fixture.init(zombie))).toBe('PRODUCER_FENCED');
    expect(await errorOf(fixture.end(successor, true))).toBe('NONE');
  });

  it('lets a producer abort its own transaction by bumping its epoch', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await fixture.init();
    await fixture.add(producer);
    expect(await errorOf(fixture.init(producer))).toBe('CONCURRENT_TRANSACTIONS');
    expect(await fixture.init(producer)).toEqual({ ...producer, producerEpoch: producer.producerEpoch + 1 });
  });

  it('ignores a delayed copy of a request once the producer has used its result', async () => {
    const fixture = await TransactionFixture.elected();
    const first = await fixture.init();
    const second = await fixture.init(first);
    await fixture.add(second, ORDERS, 0);
    await fixture.end(second, true, 0);
    expect(await errorOf(fixture.init(first))).toBe('PRODUCER_FENCED');
    expect(await errorOf(fixture.end(second, true, 0))).toBe('NONE');
  });

  it.each([
    [2, { producerEpoch: 1, transactionVersion: 2 }],
    [1, { producerEpoch: 1, transactionVersion: 0 }],
  ])('aborts an open transaction with transaction.version %i, and lets the producer retry', async (version, abort) => {
    const fixture = await TransactionFixture.elected({ transactionVersion: version });
    const zombie = await fixture.init();
    await fixture.add(zombie);
    expect(await errorOf(fixture.init())).toBe('CONCURRENT_TRANSACTIONS');
    expect(await fixture.init()).toEqual({ producerId: 1000, producerEpoch: 2 });
    expect(fixture.markers.written).toMatchObject([{ committed: false, coordinatorEpoch: 5, ...abort }]);
    expect(await errorOf(fixture.end(zombie, true))).toBe('PRODUCER_FENCED');
  });

  it('returns a new producer ID when the producer epoch reaches its maximum', async () => {
    const fixture = await TransactionFixture.elected();
    const last = await fixture.withLastEpoch();
    const next = await fixture.init(last);
    expect(next).toEqual({ producerId: 1001, producerEpoch: 0 });
    expect(await fixture.init(last)).toEqual(next);
  });

  it.each([
    ['an empty transactional ID', { transactionalId: '' }, 'INVALID_REQUEST'],
    ['a timeout of 0', { transactionTimeoutMs: 0 }, 'INVALID_TRANSACTION_TIMEOUT'],
    ['a timeout above the limit', { transactionTimeoutMs: 900_001 }, 'INVALID_TRANSACTION_TIMEOUT'],
    ['two-phase commit if it is disabled', { enableTwoPhaseCommit: true }, 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'],
    ['a request to keep a prepared transaction', { keepPreparedTransaction: true }, 'UNSUPPORTED_VERSION'],
  ])('rejects %s', async (_what, request, error) => {
    const { coordinator } = await TransactionFixture.elected();
    const response = coordinator.initProducerId({
      transactionalId: ID,
      transactionTimeoutMs: 60_000,
      current: null,
      enableTwoPhaseCommit: false,
      keepPreparedTransaction: false,
      ...request,
    });
    expect(await errorOf(response)).toBe(error);
  });
});
