/**
 * Tests how the log validates transaction markers and the first batch of a transaction. The rules follow Kafka's
 * `ProducerAppendInfo` (KIP-890).
 */
import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Verification } from '../../../src/broker/log/admission/verification.ts';
import type { Log, TransactionRules } from '../../../src/broker/log/log.ts';
import { append, batch, marker, openLog, produced } from './fixture.ts';
import { HeldFileSystem } from './held-writes.ts';

/** `transaction.version` 2: a marker's epoch is one higher than the epoch of its records. */
const V2: TransactionRules = { transactionVersion: 2 };
const VERIFIED: TransactionRules = { mustBeVerified: true };

const ID = 7;

function transactional(producerEpoch: number, baseSequence: number, value = 'a'): Buffer {
  return produced(ID, baseSequence, [value], { producerEpoch, isTransactional: true });
}

/** Writes the marker that ends the producer's transaction, as a coordinator would. */
function end(log: Log, producerEpoch: number, rules: TransactionRules = V2, coordinatorEpoch = 0) {
  const source = { leaderEpoch: 0, origin: 'coordinator', ...rules } as const;
  return log.appendAsLeader(marker('commit', ID, coordinatorEpoch, producerEpoch), source);
}

function write(log: Log, producerEpoch: number, baseSequence: number) {
  const source = { leaderEpoch: 0, origin: 'client', ...VERIFIED } as const;
  return log.appendAsLeader(transactional(producerEpoch, baseSequence), source);
}

function begin(log: Log, producerEpoch: number, baseSequence = 0, addsPartition = true): Verification | undefined {
  return log.producers.beginVerification({ producerId: ID, producerEpoch, baseSequence }, addsPartition, 0);
}

const refusedWith = (error: string) => ({ error });

describe('a transaction marker', () => {
  it('must have a higher epoch than its transaction’s records under transaction.version 2', async () => {
    const { log } = await openLog();
    await append(log, transactional(3, 0));
    await expect(end(log, 2)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
    await expect(end(log, 3)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
    await end(log, 4);
    log.updateHighWatermark(log.logEndOffset);
    expect(log.lastStableOffset).toBe(2);
  });

  it('is accepted as a retry if the transaction has already ended, but rejected if it has an older producer epoch', async () => {
    const { log } = await openLog();
    await append(log, transactional(3, 0));
    await end(log, 4);
    expect(await end(log, 4)).toMatchObject({ baseOffset: 2 });
    await expect(end(log, 3)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
  });

  it("that is resent by a retry does not end the producer's next transaction", async () => {
    const { log } = await openLog();
    await append(log, transactional(3, 0));
    await end(log, 4);
    await append(log, transactional(4, 0));
    await expect(end(log, 4)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
    log.updateHighWatermark(log.logEndOffset);
    expect(log.lastStableOffset).toBe(2);
  });

  it('completes a transaction at the maximum epoch, which cannot be bumped', async () => {
    const { log } = await openLog();
    await append(log, transactional(32_767, 0));
    await end(log, 32_767);
  });

  it.each([0, 1])(
    'has the same epoch as its transaction’s records under transaction.version %i',
    async (transactionVersion) => {
      const { log } = await openLog();
      await append(log, transactional(3, 0));
      await expect(end(log, 2, { transactionVersion })).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
      await end(log, 3, { transactionVersion });
      // The producer's sequence continues, because its epoch is unchanged.
      await append(log, transactional(3, 1));
    },
  );

  it('from an older coordinator epoch is rejected', async () => {
    const { log } = await openLog();
    await end(log, 3, V2, 5);
    await expect(end(log, 4, V2, 4)).rejects.toMatchObject(refusedWith('TRANSACTION_COORDINATOR_FENCED'));
  });

  it('is accepted by a follower if the leader has accepted it', async () => {
    const leader = await openLog();
    await append(leader.log, transactional(3, 0));
    await end(leader.log, 4);
    await end(leader.log, 4);
    const { records } = await leader.log.read(0, { maxBytes: 10_000, minOneMessage: true, isolation: 'logEnd' });
    const { log } = await openLog();
    await log.appendAsFollower(Buffer.concat(records));
    const expected = Array.from(leader.log.producers.entries(), (entry) => ({ ...entry, isReplayed: true }));
    expect([...log.producers.entries()]).toEqual(expected);
  });
});

describe('the first batch of a transaction', () => {
  it('is rejected until the transaction is verified; later batches need no verification', async () => {
    const { log } = await openLog();
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_TXN_STATE'));
    const verification = begin(log, 0);
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_TXN_STATE'));
    verification?.end();
    await write(log, 0, 0);
    expect(begin(log, 0, 1)).toBeUndefined();
    await write(log, 0, 1);
  });

  it('is rejected if a transaction marker arrived before the coordinator responded to the verification request', async () => {
    const { log } = await openLog();
    const verification = begin(log, 0);
    await end(log, 1);
    verification?.end();
    // The marker has a newer epoch.
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
    const causes = 'epoch 1 has fenced it; its transaction timed out, or another producer uses its transactional.id';
    await expect(write(log, 0, 0)).rejects.toThrow(causes);
    expect(() => begin(log, 0)).toThrow(causes);
  });

  it('is rejected if a marker with the same epoch arrived before the coordinator responded to the verification request (transaction.version 0)', async () => {
    const { log } = await openLog();
    const verification = begin(log, 0, 0, false);
    await end(log, 0, {});
    verification?.end();
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_TXN_STATE'));
  });

  it('can be verified before the marker of a previous transaction with the same epoch arrives', async () => {
    const { log } = await openLog();
    await append(log, transactional(0, 0));
    begin(log, 1)?.end();
    await end(log, 1);
    await write(log, 1, 0);
  });

  it('is verified again after a marker that keeps the epoch, even if its transaction wrote nothing here', async () => {
    const { log } = await openLog();
    begin(log, 0)?.end();
    await end(log, 0, {});
    expect(begin(log, 0)?.isVerified).toBe(false);
  });

  it('must have sequence number 0 if the producer uses a new epoch for each transaction', async () => {
    const { log } = await openLog();
    begin(log, 0, 2)?.end();
    await expect(write(log, 0, 2)).rejects.toMatchObject(refusedWith('OUT_OF_ORDER_SEQUENCE_NUMBER'));
    await write(log, 0, 0);
  });

  it('must have the lowest sequence number seen so far if the epoch is unchanged', async () => {
    const { log } = await openLog();
    begin(log, 0, 5, false);
    begin(log, 0, 4, false)?.end();
    await expect(write(log, 0, 5)).rejects.toMatchObject(refusedWith('OUT_OF_ORDER_SEQUENCE_NUMBER'));
    await write(log, 0, 4);
    await write(log, 0, 5);
  });

  it('with a newer epoch is verified again, and fences older epochs once it is appended', async () => {
    const { log } = await openLog();
    begin(log, 0)?.end();
    const next = begin(log, 1);
    await expect(write(log, 1, 0)).rejects.toMatchObject(refusedWith('INVALID_TXN_STATE'));
    next?.end();
    await write(log, 1, 0);
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_PRODUCER_EPOCH'));
  });

  it('is not fenced by a newer producer epoch whose verification the coordinator rejected', async () => {
    const { log } = await openLog();
    begin(log, 0)?.end();
    const forged = begin(log, 9);
    await write(log, 0, 0);
    forged?.end(new KafkaError('INVALID_PRODUCER_EPOCH', 'nobody has this epoch'));
    expect(begin(log, 0, 1)).toBeUndefined();
    await write(log, 0, 1);
  });

  it('does not leave a verification behind for every epoch that the coordinator rejected', async () => {
    const { log } = await openLog();
    const rejected = Array.from({ length: 1000 }, (_, epoch) => {
      const verification = begin(log, epoch);
      verification?.end(new KafkaError('INVALID_PRODUCER_EPOCH', 'nobody has this epoch'));
      return verification;
    });
    const kept = rejected.filter((verification, epoch) => begin(log, epoch) === verification);
    expect(kept.length).toBeLessThanOrEqual(10);
  });

  it('is verified again after its verification has expired', async () => {
    const { log, clock } = await openLog();
    const { producers } = log;
    producers.beginVerification({ producerId: ID, producerEpoch: 0, baseSequence: 0 }, true, clock.now())?.end();
    await clock.advance(1000);
    log.removeExpiredProducers(1000);
    await expect(write(log, 0, 0)).rejects.toMatchObject(refusedWith('INVALID_TXN_STATE'));
  });
});

it('the timestamp reported for the oldest open transaction is that of the transaction’s last batch', async () => {
  const { log } = await openLog();
  const at = (timestamp: number, producerId: number, baseSequence: number) =>
    append(log, batch(['a'], { timestamp, producerId, producerEpoch: 0, baseSequence, isTransactional: true }));
  expect(log.producers.oldestTransactionTimestamp()).toBeUndefined();
  await at(1000, ID, 0);
  await at(1500, 8, 0);
  await at(2000, ID, 1);
  expect(log.producers.oldestTransactionTimestamp()).toBe(2000);
  await append(log, marker('abort', ID), 'coordinator');
  expect(log.producers.oldestTransactionTimestamp()).toBe(1500);
});

it('a read_committed reader sees no aborted records from a segment that is deleted during the read', async () => {
  const fs = new HeldFileSystem();
  const bench = await openLog({ retentionBytes: 0 }, { fs });
  await append(bench.log, transactional(0, 0));
  await append(bench.log, marker('abort', ID), 'coordinator');
  await bench.log.close();
  const log = await bench.reopen();
  log.updateHighWatermark(2);
  const held = fs.hold('read', /0\.log$/);
  const read = log.read(0, { maxBytes: 1000, minOneMessage: true, isolation: 'lastStable' });
  await held;
  expect(await log.deleteOldSegments()).toBe(1);
  fs.release();
  await expect(read).rejects.toMatchObject(refusedWith('OFFSET_OUT_OF_RANGE'));
});
