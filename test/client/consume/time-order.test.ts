import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { FetchedPartition, FetchOptions } from '../../../src/client/consume/fetch.ts';
import { TimeOrder } from '../../../src/client/consume/time-order.ts';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

type Order = 'oldest' | 'newest';

interface Batch {
  /** The number of offsets that compaction has removed just before this batch. */
  readonly gap: number;
  /** The timestamps of the batch's records. */
  readonly times: readonly number[];
  /** The size of each record. */
  readonly bytes: number;
}

const BYTES = Buffer.alloc(40_000);

/** A fake partition, from which the fake broker serves fetches. */
class Partition {
  readonly batches: (readonly ConsumedMessage[])[] = [];
  readonly end: number;

  constructor(partition: number, batches: readonly Batch[], gapAtEnd: number) {
    let offset = 0;
    for (const { gap, times, bytes } of batches) {
      offset += gap;
      this.batches.push(
        times.map((timestamp) => ({
          topic: 't',
          partition,
          offset: offset++,
          timestamp,
          key: null,
          value: BYTES.subarray(0, bytes),
          headers: [],
        })),
      );
    }
    this.end = offset + gapAtEnd;
  }

  get messages(): ConsumedMessage[] {
    return this.batches.flat();
  }
}

/**
 * A fake broker that responds to fetches like a real one: it returns whole batches up to the size limit, and always at
 * least one batch per response.
 */
class Broker {
  readonly partitions: readonly Partition[];
  fetches = 0;

  constructor(partitions: readonly Partition[]) {
    this.partitions = partitions;
  }

  async fetch({ partitions, maxBytes = 0, maxPartitionBytes = maxBytes, maxMessages = 0 }: FetchOptions) {
    this.fetches++;
    let left = maxBytes;
    return partitions.map(({ topic, partition, offset }): FetchedPartition => {
      const found: ConsumedMessage[] = [];
      let nextOffset = offset;
      let leftHere = Math.min(left, maxPartitionBytes);
      for (const batch of this.partitions[partition]!.batches) {
        if (batch.at(-1)!.offset < offset) continue;
        const bytes = batch.reduce((sum, { value }) => sum + value!.length, 0);
        const isFirst = left === maxBytes;
        if ((bytes > leftHere && !isFirst) || found.length >= maxMessages) break;
        left -= bytes;
        leftHere -= bytes;
        const wanted = batch.filter((message) => message.offset >= offset);
        const taken = wanted.slice(0, maxMessages - found.length);
        found.push(...taken);
        nextOffset = taken.at(-1)!.offset + 1;
        if (taken.length < wanted.length) break;
      }
      const endOffset = this.partitions[partition]!.end;
      const bytes = found.reduce((sum, { value }) => sum + value!.length, 0);
      const read = { messages: found, leftOut: 0, bytes };
      return {
        topic,
        partition,
        error: null,
        ...read,
        fetchOffset: offset,
        nextOffset,
        endOffset,
        highWatermark: endOffset,
      };
    });
  }

  /** Every partition starts at offset 0. */
  async listOffset(): Promise<number> {
    return 0;
  }

  /** Reads pages of `max` messages, each with a new reader that resumes where the previous one stopped. */
  async pages(order: Order, max: number, maxBytes = 1_000_000, memory = { grow: () => true, shrink: () => {} }) {
    const found: ConsumedMessage[][] = [];
    let offsets = new Map(this.partitions.map(({ end }, partition) => [partition, order === 'newest' ? end : 0]));
    const clock = new SimulatedClock();
    for (;;) {
      const reader = new TimeOrder({
        order,
        client: this,
        clock,
        slices: new TimeBudget(clock).slices().begin(),
        topic: 't',
        isolation: 'read_committed',
        memory,
        ranges: new Map(
          [...offsets].map(([partition, at]) => [
            partition,
            order === 'newest' ? { start: 0, end: at } : { start: at, end: Infinity },
          ]),
        ),
      });
      found.push(await reader.read({ maxMessages: max, maxBytes, maxWaitMs: 0, rotation: 0 }));
      if (!(await reader.hasMore())) return found;
      offsets = new Map(reader.offsets);
    }
  }
}

/** The expected order: by timestamp, preserving the order within each partition. */
function merged(order: Order, partitions: readonly Partition[]): ConsumedMessage[] {
  const left = partitions.map(({ messages }) => (order === 'newest' ? messages : messages.reverse()));
  const sign = order === 'newest' ? 1 : -1;
  const found: ConsumedMessage[] = [];
  for (;;) {
    const next = left.filter((messages) => messages.length > 0);
    if (next.length === 0) return found;
    found.push(next.reduce((a, b) => (sign * (b.at(-1)!.timestamp - a.at(-1)!.timestamp) > 0 ? b : a)).pop()!);
  }
}

const places = (messages: readonly ConsumedMessage[]) =>
  messages.map(({ partition, offset }) => `${partition}:${offset}`);

const someBatch = fc.record({
  gap: fc.oneof(fc.constant(0), fc.nat(5), fc.nat(10_000)),
  times: fc.array(fc.nat(100), { minLength: 1, maxLength: 40 }),
  bytes: fc.oneof(fc.nat(10), fc.nat(40_000)),
});
const somePartitions = fc
  .array(fc.tuple(fc.array(someBatch, { maxLength: 8 }), fc.nat(50)), { minLength: 1, maxLength: 5 })
  .map((all) => all.map(([batches, gapAtEnd], partition) => new Partition(partition, batches, gapAtEnd)));

describe.each(['oldest', 'newest'] as const)('the %s messages', (order) => {
  test('are merged across partitions by timestamp and without duplicates, regardless of offset gaps and batch boundaries', () =>
    fc.assert(
      fc.property(somePartitions, fc.integer({ min: 1, max: 50 }), async (partitions, max) => {
        const pages = await new Broker(partitions).pages(order, max, Number.MAX_SAFE_INTEGER);
        expect(places(pages.flat())).toEqual(places(merged(order, partitions)));
        for (const page of pages.slice(0, -1)) expect(page).toHaveLength(max);
      }),
      { numRuns: 100 },
    ));

  test('are returned exactly once and in order within each partition, even when memory is low', () =>
    fc.assert(
      fc.property(somePartitions, fc.integer({ min: 1, max: 50 }), async (partitions, max) => {
        const memory = { grow: () => false, shrink: () => {} };
        const found = (await new Broker(partitions).pages(order, max, 50_000, memory)).flat();
        for (const [partition, { messages }] of partitions.entries()) {
          const ofPartition = found.filter((message) => message.partition === partition);
          expect(places(ofPartition)).toEqual(places(order === 'newest' ? messages.reverse() : messages));
        }
      }),
      { numRuns: 100 },
    ));
});

describe('the newest messages', () => {
  test('are found even if each fetch takes longer than the time allowed for a whole read', async () => {
    const large = { gap: 0, times: [1], bytes: 40_000 };
    const broker = new Broker([new Partition(0, Array(20).fill(large), 0)]);
    const clock = new SimulatedClock();
    const fetch = (options: FetchOptions) => clock.advance(6000).then(() => broker.fetch(options));
    const reader = new TimeOrder({
      order: 'newest',
      client: { fetch, listOffset: broker.listOffset },
      clock,
      slices: new TimeBudget(clock).slices().begin(),
      topic: 't',
      isolation: 'read_committed',
      memory: { grow: () => true, shrink: () => {} },
      ranges: new Map([[0, { start: 0, end: 20 }]]),
    });
    const found = await reader.read({ maxMessages: 10, maxBytes: 100_000, maxWaitMs: 0, rotation: 0 });
    expect(found[0]?.offset).toBe(19);
  });

  test('are found in a few fetches, regardless of the size of the partitions and of the offset gaps', async () => {
    const dense = { gap: 0, times: Array(500).fill(0), bytes: 1000 };
    const batches = [...Array(40).fill(dense), { ...dense, gap: 1_000_000, times: [1] }];
    const broker = new Broker([new Partition(0, batches, 1_000_000)]);
    const reading = new SimulatedClock();
    const reader = new TimeOrder({
      order: 'newest',
      client: broker,
      clock: reading,
      slices: new TimeBudget(reading).slices().begin(),
      topic: 't',
      isolation: 'read_committed',
      memory: { grow: () => true, shrink: () => {} },
      ranges: new Map([[0, { start: 0, end: broker.partitions[0]!.end }]]),
    });
    const found = await reader.read({ maxMessages: 100, maxBytes: 4_000_000, maxWaitMs: 0, rotation: 0 });
    expect(found.slice(0, 3).map(({ offset }) => offset)).toEqual([1_020_000, 19_999, 19_998]);
    expect(found).toHaveLength(100);
    expect(broker.fetches).toBeLessThan(100);
  });
});
