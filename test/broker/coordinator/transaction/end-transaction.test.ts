import { describe, expect, it } from 'vitest';
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { ProducerIdentity } from '../../../../src/broker/coordinator/transaction/requests.ts';
import { errorOf } from '../support/group-fixture.ts';
import { ORDERS, TransactionFixture } from '../support/transaction-fixture.ts';

/**
 * Drives the transactional ID into the given state. Resolves with the producer's identity before and after its last
 * epoch bump.
 */
async function inState(fixture: TransactionFixture, state: string, version: number) {
  const previous = await fixture.init();
  const first = await fixture.init();
  if (state === 'Empty') return { current: first, previous };
  await fixture.add(first, ORDERS, version);
  if (state === 'Ongoing') return { current: first, previous };
  const next = await fixture.end(first, state === 'CompleteCommit', version);
  return { current: version === 2 ? next : first, previous: first };
}

describe('EndTxn with transaction.version 2', () => {
  // Mirrors the table in Apache Kafka's TransactionCoordinator, after KAFKA-20785 and KAFKA-21181. `bump` means that the request succeeds with a new
  // epoch.
  it.each([
    ['Ongoing', 'bump', 'PRODUCER_FENCED', 'bump', 'PRODUCER_FENCED'],
    ['Empty', 'bump', 'PRODUCER_FENCED', 'bump', 'PRODUCER_FENCED'],
    ['CompleteAbort', 'bump', 'NONE', 'bump', 'PRODUCER_FENCED'],
    ['CompleteCommit', 'bump', 'INVALID_TXN_STATE', 'bump', 'NONE'],
  ])(
    'in state %s returns %s for an abort, %s for a retried abort, %s for a commit and %s for a retried commit',
    async (state, ...expected) => {
      const outcomes: (ErrorName | 'bump')[] = [];
      for (const committed of [false, true]) {
        for (const isRepeated of [false, true]) {
          const fixture = await TransactionFixture.elected();
          const { current, previous } = await inState(fixture, state, 2);
          const asked = isRepeated ? previous : current;
          let response: ProducerIdentity | undefined;
          const error = await errorOf(
            fixture.end(asked, committed).then((identity) => {
              response = identity;
            }),
          );
          const isBump = response !== undefined && response.producerEpoch === current.producerEpoch + 1;
          if (error === 'NONE' && !isBump) expect(response).toEqual(current);
          outcomes.push(isBump ? 'bump' : error);
        }
      }
      expect(outcomes).toEqual(expected);
    },
  );

  it('commits an empty transaction without markers', async () => {
    const fixture = await TransactionFixture.elected();
    await fixture.add(await fixture.end(await fixture.init(), true));
    expect(fixture.states()).toEqual(['EMPTY', 'PREPARE_COMMIT', 'COMPLETE_COMMIT', 'ONGOING']);
    expect(fixture.markers.written).toEqual([]);
  });

  it('returns a new producer ID when the producer epoch is exhausted, even if the first response was lost', async () => {
    const fixture = await TransactionFixture.elected();
    const last = await fixture.withLastEpoch();
    await fixture.add(last);
    const next = { producerId: 1001, producerEpoch: 0 };
    expect(await fixture.end(last, true)).toEqual(next);
    expect(fixture.markers.written).toMatchObject([{ producerId: 1000, producerEpoch: 32_767 }]);
    expect(await fixture.end(last, true)).toEqual(next);
    expect(await errorOf(fixture.end(last, false))).toBe('INVALID_TXN_STATE');
    await fixture.add(next);
    expect(await fixture.end(next, false)).toEqual({ producerId: 1001, producerEpoch: 1 });
  });
});

describe('EndTxn from older clients', () => {
  it('fences a replaced transaction.version 2 producer instead of treating its request as a retry', async () => {
    for (const committed of [true, false]) {
      const fixture = await TransactionFixture.elected();
      const replaced = await fixture.init();
      const older = await fixture.init();
      await fixture.add(older, ORDERS, 0);
      await fixture.end(older, committed, 0);
      expect(await errorOf(fixture.end(replaced, committed, 2))).toBe('PRODUCER_FENCED');
    }
  });

  it.each([
    ['Ongoing', 'NONE', 'NONE'],
    ['Empty', 'INVALID_TXN_STATE', 'INVALID_TXN_STATE'],
    ['CompleteAbort', 'NONE', 'INVALID_TXN_STATE'],
    ['CompleteCommit', 'INVALID_TXN_STATE', 'NONE'],
  ])(
    'in state %s returns %s for an abort and %s for a commit, without bumping the epoch',
    async (state, ...expected) => {
      const outcomes: ErrorName[] = [];
      for (const committed of [false, true]) {
        const fixture = await TransactionFixture.elected();
        const { current } = await inState(fixture, state, 0);
        outcomes.push(await errorOf(fixture.end(current, committed, 0)));
        expect(fixture.written().at(-1)?.producerEpoch).toBe(current.producerEpoch);
      }
      expect(outcomes).toEqual(expected);
    },
  );
});

describe('a transactional ID', () => {
  it('is unknown to the coordinator until InitProducerId is called for it', async () => {
    const fixture = await TransactionFixture.elected();
    const unknownProducer = { producerId: 1, producerEpoch: 0 };
    expect(await errorOf(fixture.add(unknownProducer))).toBe('INVALID_PRODUCER_ID_MAPPING');
    expect(await errorOf(fixture.end(unknownProducer, true))).toBe('INVALID_PRODUCER_ID_MAPPING');
    expect(await errorOf(fixture.end(unknownProducer, true, 0))).toBe('INVALID_PRODUCER_ID_MAPPING');
    const unknown = fixture.coordinator.verifyPartitions({
      transactionalId: 'other',
      ...unknownProducer,
      partitions: ORDERS,
    });
    expect(await unknown).toEqual(['INVALID_PRODUCER_ID_MAPPING', 'INVALID_PRODUCER_ID_MAPPING']);
  });

  it('passes verification for the partitions that were added to its transaction', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await fixture.init();
    const verify = (identity = producer) =>
      fixture.coordinator.verifyPartitions({ transactionalId: 'payments', ...identity, partitions: ORDERS });
    expect(await verify()).toEqual(['TRANSACTION_ABORTABLE', 'TRANSACTION_ABORTABLE']);
    await fixture.add(producer, ORDERS.slice(1));
    expect(await verify()).toEqual(['TRANSACTION_ABORTABLE', 'NONE']);
    expect(await verify({ ...producer, producerEpoch: 9 })).toEqual(['PRODUCER_FENCED', 'PRODUCER_FENCED']);
    fixture.markers.holds = true;
    const next = await fixture.end(producer, true);
    expect(await verify(next)).toEqual(['CONCURRENT_TRANSACTIONS', 'CONCURRENT_TRANSACTIONS']);
  });

  it('causes no log write when a partition that is already in its transaction is added again', async () => {
    const fixture = await TransactionFixture.elected();
    const producer = await fixture.init();
    await fixture.add(producer);
    await fixture.add(producer, ORDERS.slice(0, 1));
    expect(fixture.states()).toEqual(['EMPTY', 'ONGOING']);
  });
});
