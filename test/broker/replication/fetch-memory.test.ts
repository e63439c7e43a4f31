/** The memory that fetched records keep allocated. */
import { describe, expect, it } from 'vitest';
import { TailBudget, TailCache } from '../../../src/broker/log/tail-cache.ts';
import { append, batch, openLog } from '../log/fixture.ts';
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

it('every consumer gets a batch that exceeds the fetch memory, which is charged until it is sent', async () => {
  const replicas = await Replicas.open(1, { config: { maxMessageBytes: 2 * LARGE_BYTES } });
  await replicas.append(textOf(LARGE_BYTES));
  const { sizeInBytes } = replicas.leader.log;
  const unsent: (() => void)[] = [];
  for (let consumer = 0; consumer < 3; consumer++) {
    const reads = await replicas.startFetch(undefined, { fetchOffset: 0 }, {}, 1, {
      onResponseSent: (sent) => unsent.push(sent),
    });
    expect(reads![0]!.recordsBytes).toBe(sizeInBytes);
  }
  expect([replicas.fetchMemory.heldBytes, replicas.fetchMemory.available('other') > 0]).toEqual([
    3 * sizeInBytes,
    true,
  ]);
  for (const sent of unsent) sent();
  expect(replicas.fetchMemory.heldBytes).toBe(0);
});

it('a fetch that fails unexpectedly after a file read rejects and releases its memory', async () => {
  const replicas = await Replicas.open(1);
  const { log, reopen } = await openLog();
  await append(log, batch([textOf(4000)]));
  await log.close();
  replicas.leader.replaceLog(await reopen({ wasCleanlyClosed: true }));

  const whenResponseIsNext = (): boolean => {
    if (replicas.fetchMemory.heldBytes > 0) throw new Error('unexpected');
    return true;
  };
  const fetch = replicas.startFetch(undefined, { fetchOffset: 0 }, {}, 1, { whenResponseIsNext });
  await expect(Promise.resolve(fetch)).rejects.toThrow('unexpected');
  expect(replicas.fetchMemory.heldBytes).toBe(0);
});
