import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import {
  TransactionVerifier,
  type TransactionVerifierOptions,
} from '../../../../src/broker/log/admission/transaction-verifier.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';

const COORDINATOR = 5;

const REQUEST = {
  transactionalId: 'tx',
  producerId: 7,
  producerEpoch: 2,
  mayAdd: true,
  partitions: [
    { topic: 'orders', partition: 3 },
    { topic: 'sales', partition: 0 },
  ],
};

function verifierWith(
  ask: TransactionVerifierOptions['ask'],
  coordinatorOf: () => number | undefined = () => COORDINATOR,
) {
  const clock = new SimulatedClock();
  const options = { clock, ask, coordinatorOf, retryBackoffMs: 20, retryMaxMs: 100 };
  return { clock, verifier: new TransactionVerifier(options) };
}

describe('transaction verification', () => {
  it('asks the transaction coordinator to verify the partitions', async () => {
    const asked: unknown[] = [];
    const { verifier } = verifierWith(async (...request) => {
      asked.push(request);
      return ['NONE', 'TRANSACTION_ABORTABLE'];
    });
    expect(await verifier.verify(REQUEST)).toEqual(['NONE', 'TRANSACTION_ABORTABLE']);
    expect(asked).toEqual([[COORDINATOR, REQUEST]]);
  });

  it.each([
    ['a producer that was fenced', () => new KafkaError('PRODUCER_FENCED', ''), 'INVALID_PRODUCER_EPOCH'],
    ['a broker without permission', () => new KafkaError('CLUSTER_AUTHORIZATION_FAILED', ''), 'INVALID_TXN_STATE'],
    ['a coordinator that cannot be reached', () => new Error('closed'), 'NETWORK_EXCEPTION'],
    ['a coordinator that predates verification', () => new KafkaError('UNSUPPORTED_VERSION', ''), 'NONE'],
  ])('maps the failure caused by %s to an error code for the producer', async (_what, failure, error) => {
    const { verifier } = verifierWith(() => Promise.reject(failure()));
    expect(await verifier.verify(REQUEST)).toEqual([error, error]);
  });

  it('fails while no coordinator is available for the transactional ID', async () => {
    const { verifier } = verifierWith(
      async () => ['NONE', 'NONE'],
      () => undefined,
    );
    expect(await verifier.verify(REQUEST)).toEqual(['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_NOT_AVAILABLE']);
  });

  it('is retried briefly while the previous transaction is completing', async () => {
    let count = 0;
    const { clock, verifier } = verifierWith(async () =>
      ++count < 3 ? ['NONE', 'CONCURRENT_TRANSACTIONS'] : ['NONE'],
    );
    const verifying = verifier.verify(REQUEST);
    for (const ms of [0, 20, 20]) await clock.advance(ms);
    expect(await verifying).toEqual(['NONE']);
    expect(count).toBe(3);
  });

  it('stops retrying after the timeout, and is never retried for clients that add partitions to the transaction themselves', async () => {
    let count = 0;
    const { clock, verifier } = verifierWith(async () => {
      count++;
      return ['CONCURRENT_TRANSACTIONS'];
    });
    expect(await verifier.verify({ ...REQUEST, mayAdd: false })).toEqual(['CONCURRENT_TRANSACTIONS']);
    expect(count).toBe(1);
    const verifying = verifier.verify(REQUEST);
    for (const ms of [0, 20, 20, 20, 20, 20]) await clock.advance(ms);
    expect(await verifying).toEqual(['CONCURRENT_TRANSACTIONS']);
    expect(count).toBe(7);
  });
});
