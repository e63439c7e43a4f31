/**
 * Runs randomized simulations of transactions. Use `npm run test:simulation -- transactions --seeds 10000` to check
 * that many seeds, or `-- transactions --seed 7` to replay one seed and print its events.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { TransactionCoordinator } from '../../../src/broker/coordinator/transaction/transaction-coordinator.ts';
import { TransactionShard } from '../../../src/broker/coordinator/transaction/transaction-shard.ts';
import { writeTxnMarkers } from '../../../src/broker/handlers/27-write-txn-markers.ts';
import { TransactionVerifier } from '../../../src/broker/log/admission/transaction-verifier.ts';
import { ProducerState } from '../../../src/broker/log/appends/producer-state.ts';
import { seeds } from '../../support/long.ts';
import { findViolation, forSeeds, overSeeds } from '../seeds.ts';
import { runPauses, runPowerCuts, runTransactions, runTransactionsOnThree } from './run-transactions.ts';

const SEEDS = seeds(1, 30);
const PAUSE_SEEDS = seeds(2, 20);
const CLUSTER_SEEDS = 20;
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const MUTATION_SEEDS = 20;

describe('transactions on a simulated machine', () => {
  it('uphold their guarantees with every random seed', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
    const outcomes = (await overSeeds(SEEDS, runTransactions)).map((run) => run.outcomes);
    for (const { committed, aborted } of outcomes) expect(Math.min(committed, aborted)).toBeGreaterThan(0);
  });

  it('uphold their guarantees through repeated power failures', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
    for (const { outcomes } of await overSeeds(SEEDS, runPowerCuts)) expect(outcomes.committed).toBeGreaterThan(0);
  });

  it('uphold their guarantees while the broker is paused', { ...forSeeds(PAUSE_SEEDS), tags: 'both' }, async () => {
    for (const { outcomes } of await overSeeds(PAUSE_SEEDS, runPauses)) expect(outcomes.committed).toBeGreaterThan(0);
  });

  it('uphold their guarantees on three brokers', { ...forSeeds(CLUSTER_SEEDS), tags: 'long' }, async () => {
    for (const { outcomes } of await overSeeds(CLUSTER_SEEDS, runTransactionsOnThree)) {
      expect(outcomes.committed).toBeGreaterThan(0);
    }
  });

  it('are deterministic for a given seed', { tags: 'long' }, async () => {
    expect(await runTransactions(1)).toEqual(await runTransactions(1));
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation detects a broker that', () => {
  afterEach(() => vi.restoreAllMocks());

  it('lets consumers read past the last stable offset', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    vi.spyOn(ProducerState.prototype, 'firstUnstableOffset').mockReturnValue(undefined);
    await findViolation(MUTATION_SEEDS, runTransactions, /uncommitted read|aborted read/);
  });

  it('acknowledges the commit of an aborted transaction, between pauses', forSeeds(PAUSE_SEEDS), async () => {
    const { endTransaction } = TransactionCoordinator.prototype;
    vi.spyOn(TransactionCoordinator.prototype, 'endTransaction').mockImplementation(function (
      this: TransactionCoordinator,
      request,
    ) {
      return endTransaction.call(this, request).catch((failure: unknown) => {
        if (failure instanceof KafkaError && failure.error === 'PRODUCER_FENCED') return request;
        throw failure;
      });
    });
    await findViolation(PAUSE_SEEDS, runPauses, /lost write/);
  });

  it('drops transaction markers', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    const { handle, failed } = writeTxnMarkers;
    let requests = 0;
    vi.spyOn(writeTxnMarkers, 'handle').mockImplementation((request, context, broker) => {
      const isDropped = ++requests % 20 === 0;
      return isDropped ? failed(request, new KafkaError('NONE', ''), context) : handle(request, context, broker);
    });
    await findViolation(MUTATION_SEEDS, runTransactions, /hanging transaction|lost write|aborted read/);
  });

  it('does not complete prepared transactions after a crash', {
    ...forSeeds(MUTATION_SEEDS),
    tags: 'long',
  }, async () => {
    vi.spyOn(TransactionShard.prototype, 'onLoaded').mockImplementation(() => {});
    await findViolation(MUTATION_SEEDS, runTransactions, /CONCURRENT_TRANSACTIONS/);
  });

  it('lets a fenced producer end the transaction of its successor', {
    ...forSeeds(MUTATION_SEEDS),
    tags: 'long',
  }, async () => {
    const { endTransaction } = TransactionCoordinator.prototype;
    vi.spyOn(TransactionCoordinator.prototype, 'endTransaction').mockImplementation(async function (
      this: TransactionCoordinator,
      request,
    ) {
      const { producerEpoch } = await this.describe(request.transactionalId);
      return endTransaction.call(this, { ...request, producerEpoch });
    });
    await findViolation(MUTATION_SEEDS, runTransactions, /lost write|aborted read|uncommitted read/);
  });

  it('does not verify that a partition belongs to the transaction', {
    ...forSeeds(MUTATION_SEEDS),
    tags: 'long',
  }, async () => {
    const { verify } = TransactionVerifier.prototype;
    vi.spyOn(TransactionVerifier.prototype, 'verify').mockImplementation(async function (
      this: TransactionVerifier,
      request,
    ) {
      return (await verify.call(this, request)).map(() => 'NONE');
    });
    await findViolation(MUTATION_SEEDS, runTransactions, /hanging transaction|aborted read/);
  });
});

it('a log that was created during startup is not reported as lost after a power failure', async () => {
  expect((await runPowerCuts(181910505)).outcomes.committed).toBeGreaterThan(0);
});
