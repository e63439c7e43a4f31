/** The lists of aborted transactions in `read_committed` fetches. */
import { describe, expect, it } from 'vitest';
import type { Isolation } from '../../../src/broker/log/log.ts';
import { Fetch } from '../../../src/broker/replication/fetch.ts';
import { FetchMemory } from '../../../src/broker/replication/fetch-memory.ts';
import { ParkedRequests } from '../../../src/broker/replication/parked-requests.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { nextIteration } from '../../../src/common/platform/real-time.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, marker, NOW, openLog, produced, TOPIC_ID } from '../log/fixture.ts';
import { Replicas } from './replicas.ts';

const OPEN = 100;

const MARKER_BYTES = marker('abort', 0).length;
const READ_BYTES = OPEN * MARKER_BYTES;

/** Fetches the markers of `OPEN` aborted transactions, `repeats` times in one request. */
async function fetchMarkers(
  repeats: number,
  maxBytes: number,
  memoryBytes = 1024 ** 3,
  { readMs = 0, goneAt = Infinity, earlierParts = {}, isolation = 'lastStable' as Isolation } = {},
) {
  const replicas = await Replicas.open(1);
  const { leader } = replicas;
  for (let id = 0; id < OPEN; id++) await leader.append(produced(id, 0, ['v'], { isTransactional: true }), 'client');
  for (let id = 0; id < OPEN; id++) await leader.append(marker('abort', id), 'coordinator');
  const wanted = Array.from({ length: repeats }, () => ({
    topic: 'orders',
    topicId: TOPIC_ID,
    partition: 0,
    fetchOffset: OPEN,
    maxBytes: READ_BYTES,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: 0,
  }));
  const fetchMemory = new FetchMemory(memoryBytes);
  const onSent: (() => void)[] = [];
  let started = 0;
  const clock = Object.assign(new SimulatedClock(), { monotonic: () => started * readMs });
  const reads = await new Fetch(
    wanted,
    {
      client: 'User:alice',
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes,
      isolation,
      mayStayInFile: false,
      readsAnyReplica: false,
      closestReplica: undefined,
      throttle: undefined,
      follower: undefined,
      find: () => {
        started++;
        return leader;
      },
    },
    {
      whenResponseIsNext: () => started < goneAt,
      onDisconnect: () => () => {},
      waitEnded: () => {},
      hasRecords: false,
      onResponseSent: (sent) => onSent.push(sent),
      ...earlierParts,
    },
    { clock, parked: new ParkedRequests(replicas.clock), fetchMemory, buffers: new BufferPool() },
  ).start();
  const { heldBytes } = fetchMemory;
  for (const sent of onSent) sent();
  expect(fetchMemory.heldBytes).toBe(0);
  const lengths = (reads ?? []).map(({ data }) => data.abortedTransactions?.length);
  const sizes = (reads ?? []).map(({ recordsBytes }) => recordsBytes);
  // Records never come without their list.
  if (isolation === 'lastStable') expect(lengths).toEqual(sizes.map((size) => size / MARKER_BYTES));
  return {
    reads,
    started,
    lengths,
    sizes,
    heldBytes,
    listed: lengths.reduce((sum: number, length) => sum + (length ?? 0), 0),
  };
}

describe('aborted transactions', () => {
  it('come with all records of an ordinary response, and only with records', async () => {
    const { lengths, sizes } = await fetchMarkers(3, 2 * READ_BYTES + 50);
    expect(sizes.map((size) => size > 0)).toEqual([true, true, false]);
    expect(lengths).toEqual([OPEN, OPEN, 0]);
  });

  it('count toward the size of a response', async () => {
    const { listed } = await fetchMarkers(300, 100 * READ_BYTES);
    expect(listed * MARKER_BYTES + (listed - 1000 - OPEN) * 16).toBeLessThanOrEqual(100 * READ_BYTES);
  });

  it('count toward fetch memory', async () => {
    const { listed, heldBytes } = await fetchMarkers(300, 1024 ** 2, 400_000);
    expect(heldBytes).toBeGreaterThanOrEqual(listed * (MARKER_BYTES + 100));
    expect(listed).toBeLessThanOrEqual(400_000 / (MARKER_BYTES + 100) + OPEN);
  });
});

it.each([
  [100, 100],
  [101, 0],
])('a read_uncommitted fetch of %i partitions whose time is over reads %i', async (repeats, served) => {
  const options = { isolation: 'highWatermark', earlierParts: { hasRecords: true, fullAtMs: 0 } } as const;
  const { sizes } = await fetchMarkers(repeats, 1024 ** 2, undefined, options);
  expect(sizes.filter((size) => size > 0)).toHaveLength(served);
});

describe('searches for aborted transactions', () => {
  it.each([
    [50, 4],
    [5000, 1],
  ])('that take %i ms each fill a response after %i of them', async (readMs, served) => {
    const { sizes } = await fetchMarkers(20, 1024 ** 2, undefined, { readMs });
    expect(sizes.map((size) => size > 0)).toEqual(sizes.map((_, at) => at < served));
  });

  it('are not started once earlier parts of the request have used up the time', async () => {
    const earlierParts = { hasRecords: true, fullAtMs: 0 };
    expect((await fetchMarkers(3, 1024 ** 2, undefined, { earlierParts })).sizes).toEqual([0, 0, 0]);
  });

  it('are not started after the client has disconnected', async () => {
    expect(await fetchMarkers(20, 1024 ** 2, undefined, { goneAt: 3 })).toMatchObject({ reads: null, started: 3 });
  });

  it.each([
    ['transaction indexes', true],
    ['many segments', false],
  ])('in %s wait for a later iteration once the time is spent, and clients take turns', async (_, hasAborted) => {
    let nowMs = 0;
    const turns: (() => void)[] = [];
    const clock = Object.assign(new SimulatedClock(), {
      monotonic: () => (nowMs += 10),
      nextIteration: (run: () => void) => turns.push(run),
    });
    const timeBudget = new TimeBudget(clock);
    const { log } = await openLog({ segmentMs: 1 }, { timeBudget });
    await append(log, produced(7, 0, ['v'], { isTransactional: hasAborted }));
    if (hasAborted) await append(log, marker('abort', 7), 'coordinator');
    else for (let at = 1; at < 20; at++) await append(log, batch(['v'], { timestamp: NOW + 10 * at }));
    log.updateHighWatermark(log.logEndOffset);

    const served: string[] = [];
    const reads = ['mallory', 'mallory', 'mallory', 'mallory', 'alice'].map(async (client) => {
      const data = await log.read(0, { maxBytes: 1, minOneMessage: true, isolation: 'lastStable', client });
      served.push(client);
      return data.abortedTransactions;
    });
    await nextIteration();
    expect(served.length).toBeLessThanOrEqual(1);
    while (served.length < reads.length) {
      turns.shift()?.();
      await nextIteration();
    }
    expect(served.at(-1)).toBe('mallory');
    for (const list of await Promise.all(reads)) {
      expect(list).toEqual(hasAborted ? [{ producerId: 7, firstOffset: 0 }] : []);
    }
  });
});
