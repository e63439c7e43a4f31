/** The memory that fetched records keep allocated. */
import { describe, expect, it } from 'vitest';
import { TailBudget, TailCache } from '../../../src/broker/log/tail-cache.ts';
import type { FetchOptions } from '../../../src/broker/replication/fetch.ts';
import { nextTurn } from '../../../src/common/platform/real-time.ts';
import { batch } from '../log/fixture.ts';
import { Replicas } from './replicas.ts';

const LARGE_BYTES = 3_000_000;

/** A batch has its value twice. */
const textOf = (batchBytes: number): string => 'v'.repeat(batchBytes / 2);

describe('a small read does not keep a large buffer allocated', () => {
  it('from a segment', async () => {
    const replicas = await Replicas.open(1);
    for (const value of ['a', textOf(900_000), 'b']) await replicas.append(value);
    const { data, recordsBytes } = await replicas.fetch(undefined, { fetchOffset: 0, maxBytes: 900_000 });
    expect(data.records).toHaveLength(1);
    expect(data.records[0]!.buffer.byteLength).toBe(recordsBytes);
  });

  it('from the tail cache', () => {
    const cache = new TailCache(new TailBudget());
    const small = batch([textOf(10_000)]);
    cache.append(0, 2, Buffer.concat([small, batch([textOf(900_000)], { baseOffset: 1 })]));
    const [records] = cache.read(0, 2, 20_000, true)!.records;
    expect(records!.equals(small)).toBe(true);
    expect(records!.buffer.byteLength).toBeLessThan(2 * small.length);
  });
});

describe('a batch that exceeds the fetch memory', () => {
  async function withLargeBatch() {
    const replicas = await Replicas.open(2, { isr: [1], config: { maxMessageBytes: 2 * LARGE_BYTES } });
    await replicas.append(textOf(LARGE_BYTES));
    const unsent: (() => void)[] = [];
    const sizes: number[] = [];
    const errors: (string | undefined)[] = [];
    const start = (options: Partial<FetchOptions> = {}, id?: number): void => {
      const reads = replicas.startFetch(id, { fetchOffset: 0 }, options, 1, {
        onResponseSent: (sent) => unsent.push(sent),
      });
      void Promise.resolve(reads).then((found) => {
        sizes.push(found![0]!.recordsBytes);
        errors.push(found![0]!.error?.error);
      });
    };
    const pass = async (ms: number): Promise<void> => {
      for (let left = ms; left >= 0; left -= 100) {
        await nextTurn();
        if (left > 0) await replicas.clock.advance(100);
      }
    };
    return { replicas, unsent, sizes, errors, start, pass, size: replicas.leader.log.sizeInBytes };
  }

  it('is held once per client, however many connections fetch it', async () => {
    const { replicas, sizes, start, pass, size } = await withLargeBatch();
    for (let i = 0; i < 4; i++) start();
    await pass(100);
    expect(sizes).toEqual([size, 0, 0, 0]);
    expect(replicas.fetchMemory.heldBytes).toBe(size);
  });

  it('does not hold up other clients or followers', async () => {
    const { sizes, start, pass, size } = await withLargeBatch();
    start();
    start({ client: 'User:bob' });
    start({}, 2);
    start({}, 2);
    await pass(0);
    expect(sizes).toEqual([size, size, size, size]);
  });

  it('goes to a waiting fetch once the previous response is sent', async () => {
    const { replicas, unsent, sizes, start, pass, size } = await withLargeBatch();
    start();
    start({ maxRoomWaitMs: 1000 });
    await pass(500);
    expect(sizes).toEqual([size]);
    unsent.pop()!();
    await pass(100);
    expect(sizes).toEqual([size, size]);
    unsent.pop()!();
    expect(replicas.fetchMemory.heldBytes).toBe(0);
  });

  it('fails a fetch that would take an empty response for the end of the log, but not a long poll', async () => {
    const { errors, start, pass } = await withLargeBatch();
    start();
    start({ maxWaitMs: 300, maxRoomWaitMs: 300 });
    start({ maxWaitMs: 0, maxRoomWaitMs: 500 });
    await pass(500);
    expect(errors).toEqual([undefined, undefined, 'REPLICA_NOT_AVAILABLE']);
  });
});
