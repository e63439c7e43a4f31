import { createHash, type Hash } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { VerificationRequest } from '../../../../src/broker/log/admission/transaction-verifier.ts';
import { TransactionalWrites } from '../../../../src/broker/log/admission/transactional-writes.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { marker, openLog, produced } from '../fixture.ts';

interface Asked extends VerificationRequest {
  response(...errors: ErrorName[]): void;
}

/** Creates partitions of the topic `orders`, and a fake transaction coordinator whose responses the test controls. */
async function bench(count = 1, isVerificationEnabled = () => true) {
  const partitions = await Promise.all(
    Array.from({ length: count }, async (_, partition) => ({
      name: `orders-${partition}`,
      topicPartition: { topic: 'orders', partition },
      log: (await openLog()).log,
      checkLeader: () => {},
    })),
  );
  const asked: Asked[] = [];
  const results: string[] = [];
  const writes = new TransactionalWrites({
    clock: new SimulatedClock(),
    isVerificationEnabled,
    verifier: {
      verify: (request) => new Promise((resolve) => asked.push({ ...request, response: (...all) => resolve(all) })),
    },
  });
  /** Admits a batch and appends it once it is verified. The outcome is added to `results`. */
  const write = (
    index: number,
    baseSequence: number,
    more: { addsPartition?: boolean; producerEpoch?: number; transactionalId?: string } = {},
  ) => {
    const { addsPartition = true, producerEpoch = 0, transactionalId = 'tx' } = more;
    const partition = partitions[index]!;
    const name = `${index}:${baseSequence}`;
    const refused = (thrown: unknown) => results.push(`${name} ${(thrown as KafkaError).error}`);
    const records = produced(7, baseSequence, ['a'], { producerEpoch, isTransactional: true });
    writes.admit(
      partition,
      { transactionalId, producerId: 7, producerEpoch, baseSequence, addsPartition },
      {
        refused,
        verified: () =>
          partition.log.startAppend(
            records,
            { leaderEpoch: 0, origin: 'client', ...writes.rules },
            { refused, appended: () => results.push(name) },
          ),
      },
    );
  };
  return { partitions, asked, results, write };
}

/** Waits for pending promises and log writes to finish. */
const settled = () => new SimulatedClock().advance(0).then(() => new SimulatedClock().advance(0));

describe('transactional batches', () => {
  it('wait for a single verification request that covers all partitions, and are appended in order', async () => {
    const { asked, results, write } = await bench(2);
    write(0, 0);
    write(0, 1);
    write(1, 0);
    await settled();
    expect(results).toEqual([]);
    expect(asked).toHaveLength(1);
    expect(asked[0]).toMatchObject({
      transactionalId: 'tx',
      producerId: 7,
      producerEpoch: 0,
      mayAdd: true,
      partitions: [
        { topic: 'orders', partition: 0 },
        { topic: 'orders', partition: 1 },
      ],
    });
    write(0, 2);
    asked[0]!.response('NONE', 'NONE');
    await settled();
    expect(results.filter((name) => name.startsWith('0'))).toEqual(['0:0', '0:1', '0:2']);
    write(0, 3);
    await settled();
    expect(results).toContain('0:3');
    expect(asked).toHaveLength(1);
  });

  it('for other partitions are verified in a single request after the in-flight verification request completes', async () => {
    const { asked, results, write } = await bench(3);
    write(0, 0);
    await settled();
    write(1, 0);
    write(2, 0);
    await settled();
    expect(asked).toHaveLength(1);
    asked[0]!.response('NONE');
    await settled();
    expect(asked[1]?.partitions.map(({ partition }) => partition)).toEqual([1, 2]);
    asked[1]!.response('NONE', 'TRANSACTION_ABORTABLE');
    await settled();
    expect(results.sort()).toEqual(['0:0', '1:0', '2:0 TRANSACTION_ABORTABLE']);
  });

  it('are all rejected if the coordinator rejects the first, and are verified again on retry', async () => {
    const { asked, results, write } = await bench();
    write(0, 0);
    write(0, 1);
    await settled();
    asked[0]!.response('NOT_COORDINATOR');
    await settled();
    expect(results.splice(0)).toEqual(['0:0 NOT_COORDINATOR', '0:1 NOT_COORDINATOR']);
    write(0, 1);
    await settled();
    asked[1]!.response('NONE');
    await settled();
    // The second batch is rejected unless the first is retried before it.
    expect(results.splice(0)).toEqual(['0:1 OUT_OF_ORDER_SEQUENCE_NUMBER']);
    write(0, 0);
    write(0, 1);
    await settled();
    expect(results).toEqual(['0:0', '0:1']);
  });

  it.each([
    [0, 2],
    [2, 1],
  ])('that wait while a marker of version %i arrives need %i requests', async (transactionVersion, requests) => {
    const { partitions, asked, results, write } = await bench();
    write(0, 0);
    await settled();
    const source = { leaderEpoch: 0, origin: 'coordinator', transactionVersion } as const;
    await partitions[0]!.log.appendAsLeader(marker('commit', 7, 0, 0), source);
    for (let at = 0; at < requests; at++) {
      expect(results).toEqual([]);
      asked[at]!.response('NONE');
      await settled();
    }
    expect([results, asked.length]).toEqual([['0:0'], requests]);
  });

  it("do not share the outcome of another transactional ID's verification", async () => {
    const { asked, results, write } = await bench();
    write(0, 1, { transactionalId: 'evil' });
    write(0, 0);
    await settled();
    expect(asked.map(({ transactionalId }) => transactionalId)).toEqual(['evil', 'tx']);
    asked[0]!.response('INVALID_PRODUCER_ID_MAPPING');
    asked[1]!.response('NONE');
    await settled();
    expect(results).toEqual(['0:1 INVALID_PRODUCER_ID_MAPPING', '0:0']);
  });

  it('do not each hash a long transactional ID', async () => {
    const { asked, results, write } = await bench();
    const hashed = vi.spyOn(Object.getPrototypeOf(createHash('sha256')) as Hash, 'update');
    onTestFinished(() => hashed.mockRestore());
    const transactionalId = 'x'.repeat(32_767);
    for (let sequence = 0; sequence < 50; sequence++) write(0, sequence, { transactionalId });
    await settled();
    asked[0]!.response('INVALID_PRODUCER_ID_MAPPING');
    await settled();
    expect(results).toHaveLength(50);
    expect(hashed).toHaveBeenCalledTimes(1);
  });

  it('from other producers do not wait for a pending verification', async () => {
    const { partitions, results, write } = await bench();
    write(0, 0);
    await settled();
    const { log } = partitions[0]!;
    await log.appendAsLeader(produced(8, 0, ['b']), { leaderEpoch: 0, origin: 'client' });
    expect(results).toEqual([]);
  });

  it('skip verification if it is disabled, but still add their partitions to the transaction', async () => {
    const { asked, results, write } = await bench(1, () => false);
    write(0, 0, { addsPartition: false });
    await settled();
    expect(results.splice(0)).toEqual(['0:0']);
    expect(asked).toEqual([]);
    write(0, 0, { producerEpoch: 1 });
    await settled();
    expect(asked).toHaveLength(1);
  });
});
