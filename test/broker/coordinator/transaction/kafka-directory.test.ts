import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { batches, records } from '../../../../protocol/records/batch.ts';
import type { Transaction } from '../../../../src/broker/coordinator/transaction/transaction.ts';
import { transactionRecordSerde } from '../../../../src/broker/coordinator/transaction/transaction-records.ts';
import { settled } from '../support/counters.ts';
import { FakePartitionWriter } from '../support/fake-partition-writer.ts';
import { TransactionFixture } from '../support/transaction-fixture.ts';

/** The golden file is described in the README in its directory. */
const segment = readFileSync(new URL('../../../golden/transaction-state/0.log', import.meta.url));
const stored = [...batches(segment)].flatMap((batch) => [...records(batch)]);
const serde = transactionRecordSerde(() => 2);

const PARTITIONS = [0, 1].map((partition) => ({ topic: 'txn', partition }));

/** Normalizes the timestamps, which differ between runs. */
function timeless(transaction: Transaction | null) {
  return { ...transaction, startMs: Math.sign(transaction!.startMs), updatedMs: 0, lastProducerEpoch: 0 };
}

describe('a transaction log written by Apache Kafka', () => {
  it('can be decoded and re-encoded to exactly the same bytes', () => {
    expect(stored.length).toBe(13);
    for (const { key, value } of stored) expect(serde.encode(serde.decode(key, value)!)).toEqual({ key, value });
  });

  it('matches the records that Samsa writes for the same requests', async () => {
    const fixture = await TransactionFixture.elected({ firstProducerId: 7 });
    const transactionalId = 'tx-1';
    let producer = await fixture.coordinator.initProducerId({
      transactionalId,
      transactionTimeoutMs: 60_000,
      current: null,
      enableTwoPhaseCommit: false,
      keepPreparedTransaction: false,
    });
    for (const committed of [false, true, true, false]) {
      const request = { transactionalId, ...producer, transactionVersion: 2 };
      await fixture.coordinator.addPartitions({ ...request, partitions: PARTITIONS });
      producer = await fixture.coordinator.endTransaction({ ...request, committed });
      await settled();
    }
    const theirs = stored.map(({ key, value }) => serde.decode(key, value)!.transaction);
    expect(fixture.written().map(timeless)).toEqual(theirs.map(timeless));
  });

  it('can be loaded and used for further transactions', async () => {
    const writer = new FakePartitionWriter();
    writer.fill(0, segment);
    const { coordinator } = await TransactionFixture.elected({ writer });
    expect(await coordinator.describe('tx-1')).toMatchObject({
      producerId: 7,
      producerEpoch: 4,
      transactionState: 'CompleteAbort',
      transactionTimeoutMs: 60_000,
    });
    const request = { transactionalId: 'tx-1', producerId: 7, producerEpoch: 4, transactionVersion: 2 };
    await coordinator.addPartitions({ ...request, partitions: PARTITIONS });
    expect(await coordinator.endTransaction({ ...request, committed: true })).toEqual({
      producerId: 7,
      producerEpoch: 5,
    });
  });

  it('uses record value version 0 if transaction.version is below 1', () => {
    const transaction = serde.decode(stored[1]!.key, stored[1]!.value)!;
    const { value } = transactionRecordSerde(() => 0).encode(transaction);
    expect(value!.readInt16BE(0)).toBe(0);
    expect(serde.decode(stored[1]!.key, value)!.transaction).toMatchObject({ state: 'ONGOING', producerId: 7 });
  });
});
