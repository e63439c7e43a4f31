import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { type EmbeddedBroker, startBroker, type Transaction } from '../../src/index.ts';
import { offsetFetch } from '../support/apis.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const text = (messages: readonly { value: Buffer | null }[]) => messages.map(({ value }) => String(value));

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker({ topics: { orders: 1, bills: 1, audit: 1 } });
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

/** The messages of a topic, including those from open and aborted transactions. */
const everything = (topic: string) => broker.consume(topic, { isolation: 'read_uncommitted' });

describe('a transaction', () => {
  test('makes its messages visible atomically when its callback resolves, and returns the result', async () => {
    const result = await broker.transaction(async (tx) => {
      expect(await tx.send('bills', { key: 'anna', value: '12' })).toMatchObject({ partition: 0, offset: 0 });
      expect(await tx.send('audit', [{ value: 'a' }, { value: 'b' }])).toMatchObject([{ offset: 0 }, { offset: 1 }]);
      expect(text(await everything('bills'))).toEqual(['12']);
      expect(await broker.records('bills')).toEqual([]);
      return 'done';
    });
    expect(result).toBe('done');
    expect(text(await broker.records('bills'))).toEqual(['12']);
    expect(text(await broker.records('audit'))).toEqual(['a', 'b']);
  });

  test('keeps its messages invisible to consumers if its callback throws', async () => {
    const reason = new Error('no');
    const failing = broker.transaction(async (tx) => {
      await tx.send('bills', { value: '12' });
      await tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }]);
      throw reason;
    });
    await expect(failing).rejects.toBe(reason);
    await broker.transaction((tx) => tx.send('bills', { value: '13' }));
    expect(text(await broker.records('bills'))).toEqual(['13']);
    expect(text(await everything('bills'))).toEqual(['12', '13']);
    expect(await broker.committedOffsets('billing')).toEqual([]);
  });

  test('is aborted if a message cannot be written, even if its callback continues', async () => {
    const failing = broker.transaction(async (tx) => {
      await tx.send('bills', { value: '12' });
      await tx.send('bills', { value: '13', partition: 7 }).catch(() => {});
    });
    await expect(failing).rejects.toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    await broker.transaction((tx) => tx.send('bills', { value: '14' }));
    expect(text(await broker.records('bills'))).toEqual(['14']);
  });

  test('includes, in order, the calls that its callback did not await, but excludes calls that are made after it has completed', async () => {
    let late: Transaction | undefined;
    await broker.transaction((tx) => {
      late = tx;
      for (let i = 0; i < 10; i++) void tx.send('bills', { value: `${i}` });
    });
    expect(text(await broker.records('bills'))).toEqual([...'0123456789']);
    await expect(late!.send('bills', { value: 'late' })).rejects.toThrow('has ended');
  });

  test('sends no requests if it is empty', async () => {
    const fault = broker.faults.inject({
      api: 'EndTxn',
      clientId: 'samsa-embedded',
      error: 'UNKNOWN_SERVER_ERROR',
      optional: true,
    });
    expect(await broker.transaction(() => 7)).toBe(7);
    expect(fault.fired).toBe(0);
  });

  test('commits consumed offsets atomically with its messages', async () => {
    await broker.produce('orders', [{ value: 'tea' }, { value: 'milk' }]);
    for (const order of await broker.records('orders')) {
      await broker.transaction(async (tx) => {
        await tx.send('bills', { value: `bill for ${order.value}` });
        await tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: order.offset + 1 }]);
      });
    }
    const committed = await broker.waitForConsumerGroup('billing', POLL_TIMEOUT_MS);
    expect(committed).toEqual([{ topic: 'orders', partition: 0, offset: 2 }]);
    expect(text(await broker.records('bills'))).toEqual(['bill for tea', 'bill for milk']);
  });

  test('is aborted if it commits offsets with a generation that differs from the current generation of the group', async () => {
    const member = { memberId: 'unknown', generationId: 3 };
    const failing = broker.transaction(async (tx) => {
      await tx.send('bills', { value: '12' });
      await tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }], member);
    });
    await expect(failing).rejects.toMatchObject({ error: 'ILLEGAL_GENERATION' });
    expect(await broker.records('bills')).toEqual([]);
  });

  test('throws descriptive errors for misspelt fields and for messages passed as offsets', async () => {
    const commit = (offset: object) =>
      broker.transaction((tx) => tx.commitOffsets('billing', [offset as { topic: string; partition: 0; offset: 1 }]));
    await expect(commit({ topic: 'orders', partion: 0, offset: 1 })).rejects.toThrow('Did you mean partition?');
    await broker.produce('orders', { value: 'tea' });
    const [order] = await broker.records('orders');
    await expect(commit(order!)).rejects.toThrow('has no field');
  });

  test('can run concurrently with other transactions, and after a reset', async () => {
    const run = (i: number) => broker.transaction((tx) => tx.send('bills', { value: `${i}` }));
    await Promise.all(Array.from({ length: 20 }, (_, i) => run(i)));
    expect(await broker.records('bills')).toHaveLength(20);
    await broker.reset();
    await run(7);
    expect(text(await broker.records('bills'))).toEqual(['7']);
  });

  test('commits even if its coordinators are briefly unavailable', async () => {
    const fault = (api: 'InitProducerId' | 'TxnOffsetCommit' | 'EndTxn') =>
      broker.faults.inject({ api, clientId: 'samsa-embedded', error: 'COORDINATOR_NOT_AVAILABLE', count: 1 });
    const faults = (['InitProducerId', 'TxnOffsetCommit', 'EndTxn'] as const).map(fault);
    await broker.transaction(async (tx) => {
      await tx.send('bills', { value: '12' });
      await tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }]);
    });
    expect(faults.map(({ fired }) => fired)).toEqual([1, 1, 1]);
    expect(text(await broker.records('bills'))).toEqual(['12']);
    expect(text(await everything('bills'))).toEqual(['12']);
  });

  test('reports an error if its coordinator stays unavailable during the commit', async () => {
    const request = { api: 'EndTxn', clientId: 'samsa-embedded' } as const;
    const fault = broker.faults.inject({ ...request, error: 'COORDINATOR_NOT_AVAILABLE' });
    const pending = broker.transaction((tx) => tx.send('bills', { value: '12' }));
    const response = expect(pending).rejects.toThrow('it is unknown whether the transaction was committed');
    await fault.whenFired(1);
    await broker.clock.advance(61_000);
    await response;
    fault.remove();
    await broker.transaction((tx) => tx.send('bills', { value: '13' }));
    expect(text(await broker.records('bills'))).toEqual(['13']);
  });

  test('is aborted if it stays open for a minute, and a later attempt to commit it fails', async () => {
    const late = broker.transaction(async (tx) => {
      await tx.send('bills', { value: '12' });
      await broker.clock.advance(80_000);
    });
    await expect(late).rejects.toThrow('the transaction was not committed');
    expect(await broker.records('bills')).toEqual([]);
  });
});

describe('while a transaction is open', () => {
  test('a consumer that starts at the latest offset receives all messages of the transaction once it commits', async () => {
    await broker.produce('bills', { value: 'before' });
    const fetches = broker.faults.inject({ api: 'Fetch', clientId: 'samsa-embedded', delayMs: 1 });
    const read = await broker.transaction(async (tx) => {
      await tx.send('bills', { value: 'inside' });
      const reading = broker.consume('bills', { offset: 'latest', maxWaitMs: NEVER_MS });
      await fetches.whenFired(1);
      return { reading };
    });
    expect(text(await read.reading)).toEqual(['inside']);
  });

  test('a consumer that requires stable offsets gets UNSTABLE_OFFSET_COMMIT', async () => {
    await broker.transaction(async (tx) => {
      await tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }]);
      const topics = [{ name: 'orders', partitionIndexes: [0] }];
      const response = await broker.client.request(offsetFetch, 7, { groupId: 'billing', topics, requireStable: true });
      const errorCode = ErrorCode.UNSTABLE_OFFSET_COMMIT;
      expect(response.topics[0]!.partitions[0]).toMatchObject({ committedOffset: -1, errorCode });
    });
  });
});
