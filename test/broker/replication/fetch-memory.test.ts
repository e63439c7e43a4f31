/** The memory that fetched records keep allocated. */
import { describe, expect, it, vi } from 'vitest';
import { TailBudget, TailCache } from '../../../src/broker/log/tail-cache.ts';
import type { FetchOptions } from '../../../src/broker/replication/fetch.ts';
import { FetchMemory } from '../../../src/broker/replication/fetch-memory.ts';
import { TurnBudget } from '../../../src/common/async/scheduler.ts';
import { nextTurn } from '../../../src/common/platform/real-time.ts';
import { batch, TOPIC_ID } from '../log/fixture.ts';
import { Replicas } from './replicas.ts';

const MIB = 1024 ** 2;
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

describe('beyond its share of fetch memory', () => {
  /** Alice has used up her share, and reads no response. */
  async function withoutRoom(batchBytes: number, isCached: boolean) {
    const replicas = await Replicas.open(1);
    await replicas.append(textOf(batchBytes));
    const size = replicas.leader.log.sizeInBytes;
    if (!isCached) for (let i = 0; i < 2; i++) await replicas.append(textOf(900_000));
    replicas.fetchMemory.take('User:alice', MIB);
    const closed: number[] = [];
    const connections = [0, 1, 2].map((id) => ({ close: () => void closed.push(id) }));
    const fetch = async (id: number, options: Partial<FetchOptions> = {}) => {
      const response = { connection: connections[id], onResponseSent: () => {} };
      let isDone = false;
      const wanted = { fetchOffset: 0, maxBytes: 1 };
      const reads = Promise.resolve(replicas.startFetch(undefined, wanted, options, 1, response)).finally(() => {
        isDone = true;
      });
      for (await nextTurn(); !isDone; await nextTurn()) await replicas.clock.advance(100);
      return (await reads)![0]!;
    };
    return { replicas, size, closed, fetch };
  }

  describe.each([
    ['the tail cache', true],
    ['a segment', false],
  ])('a client that reads from %s', (_, isCached) => {
    it.each([
      ['one large batch in all', 500_000, [true, false, false]],
      ['one small batch per connection', 5000, [true, true, false]],
    ])('holds %s', async (_, batchBytes, expected) => {
      const { fetch } = await withoutRoom(batchBytes, isCached);
      const reads = [await fetch(0), await fetch(1), await fetch(1)];
      expect(reads.map(({ recordsBytes }) => recordsBytes > 0)).toEqual(expected);
    });

    it('streams a large batch from the file if it can, which leaves room for a fetch that cannot', async () => {
      const { replicas, size, fetch } = await withoutRoom(500_000, isCached);
      const { region } = (await fetch(0, { mayStream: true })).data;
      const { data } = await fetch(1);
      expect(region).toMatchObject({ length: size, pieceBytes: 65_536 });
      expect(replicas.fetchMemory.heldBytes).toBe(MIB + size + 65_536);
      const sent = Buffer.alloc(size);
      await region!.fill(sent, 0);
      expect(sent.equals(Buffer.concat(data.records))).toBe(true);
    });
  });

  describe('a refused fetch of three partitions', () => {
    /** The first two have a large batch and the last is empty. Another connection holds Alice's one large batch. */
    async function refused(options: Partial<FetchOptions> = {}) {
      const { replicas, size } = await withoutRoom(500_000, true);
      const unsent: (() => void)[] = [];
      await replicas.startFetch(undefined, { fetchOffset: 0 }, {}, 1, { onResponseSent: (sent) => unsent.push(sent) });
      const logReads = vi.spyOn(replicas.leader, 'read');
      const resumed = new TurnBudget(replicas.clock);
      const wanted = [0, 0, 1].map((fetchOffset, partition) => ({
        ...{ topic: 'orders', topicId: TOPIC_ID, partition, fetchOffset, maxBytes: MIB },
        ...{ currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: 0 },
      }));
      const all = { maxWaitMs: 30_000, maxRoomWaitMs: 30_000, resumed, ...options };
      const reads = Promise.resolve(replicas.startFetchOf(wanted, undefined, all));
      return { replicas, size, unsent, logReads, resumed, reads };
    }

    it('reads one log per attempt, and is not woken by appends', async () => {
      const { replicas, size, unsent, logReads, reads } = await refused();
      expect(logReads).toHaveBeenCalledTimes(1);
      for (let i = 0; i < 5; i++) await replicas.append('a');
      await nextTurn();
      expect(logReads).toHaveBeenCalledTimes(1);
      await replicas.clock.advance(100);
      expect(logReads).toHaveBeenCalledTimes(2);
      unsent.pop()!();
      await replicas.clock.advance(100);
      expect((await reads)!.map(({ recordsBytes }) => recordsBytes)).toEqual([size, 0, 0]);
    });

    it('reads again only within the turn budget', async () => {
      const { replicas, logReads, resumed } = await refused();
      const deferred = vi.spyOn(resumed, 'run').mockImplementation(() => {});
      await replicas.clock.advance(1000);
      expect(logReads).toHaveBeenCalledTimes(1);
      deferred.mock.calls[0]![1]();
      expect(logReads).toHaveBeenCalledTimes(2);
    });

    it('stops at shutdown, and does not report a skipped partition as empty', async () => {
      const { replicas, logReads, reads } = await refused({ maxWaitMs: 0 });
      replicas.parkedAt(1).close();
      const errors = (await reads)!.map(({ error }) => error?.error);
      expect(errors).toEqual(['REPLICA_NOT_AVAILABLE', 'REPLICA_NOT_AVAILABLE', undefined]);
      expect(logReads).toHaveBeenCalledTimes(2);
    });
  });

  it('many consumers of one client all get a batch that exceeds the fetch memory', async () => {
    const replicas = await Replicas.open(1, { config: { maxMessageBytes: 2 * LARGE_BYTES } });
    await replicas.append(textOf(LARGE_BYTES));
    const response = { onResponseSent: (sent: () => void) => void replicas.clock.after(10, sent) };
    const fetches = Array.from({ length: 20 }, () =>
      replicas.startFetch(undefined, { fetchOffset: 0 }, { maxRoomWaitMs: 20_000 }, 1, response),
    );
    for (const _ of fetches) {
      await nextTurn();
      await replicas.clock.advance(100);
    }
    for (const reads of fetches) expect((await reads)![0]!.recordsBytes).toBe(replicas.leader.log.sizeInBytes);
  });

  it("a connection is closed once it has kept its own client's fetches waiting for 30 seconds", async () => {
    const { replicas, closed, fetch } = await withoutRoom(500_000, true);
    await fetch(0);
    await fetch(1, { client: 'User:bob' });
    await fetch(2);
    await replicas.clock.advance(30_000);
    expect(closed).toEqual([]);
    await fetch(2);
    expect(closed).toEqual([0]);
  });

  it('all clients together hold 128 MiB of large batches, and cannot keep it from others', () => {
    const memory = new FetchMemory(1);
    let closed = 0;
    const holders = Array.from({ length: 128 }, () => ({ close: () => void closed++ }));
    for (const [id, holder] of holders.entries()) {
      expect(memory.admitBatch(`10.0.0.${id}`, holder, MIB)).toBe(true);
      memory.awaitsClient(`10.0.0.${id}`, holder, holder, 0);
    }
    expect(memory.admitBatch('User:alice', {}, MIB)).toBe(false);
    memory.waitsForRoom('User:alice', 30_000);
    expect(closed).toBe(128);
    memory.dismiss(holders[0]!);
    expect(memory.admitBatch('User:alice', {}, MIB)).toBe(true);
  });
});
