import { expect, it } from 'vitest';
import { errorOf } from '../support/group-fixture.ts';
import { TransactionFixture } from '../support/transaction-fixture.ts';

it("partitions are not added while too many records of the transactional ID's owner wait to be committed", async () => {
  const { coordinator } = await TransactionFixture.elected();
  const begin = async (transactionalId: string) => {
    const options = { transactionTimeoutMs: 60_000, enableTwoPhaseCommit: false, keepPreparedTransaction: false };
    const producer = await coordinator.initProducerId({ transactionalId, current: null, ...options }, transactionalId);
    return (...topics: string[]) => {
      const partitions = topics.map((topic) => ({ topic, partition: 0 }));
      return coordinator.addPartitions({ transactionalId, ...producer, partitions, transactionVersion: 2 });
    };
  };
  const [greedy, other] = [await begin('greedy'), await begin('other')];
  await greedy(...Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(30_000, 'x')));
  // Each of these writes the whole transaction again.
  const added = [...Array.from({ length: 80 }, (_, at) => greedy(`t${at}`)), other('t')];
  const errors = await Promise.all(added.map((each) => errorOf(each)));
  expect(errors.slice(-2)).toEqual(['COORDINATOR_LOAD_IN_PROGRESS', 'NONE']);
  await greedy('last');
});
