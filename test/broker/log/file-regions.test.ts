import { describe, expect, it, vi } from 'vitest';
import { BatchView, batches } from '../../../protocol/records/batch.ts';
import type { FileRegion } from '../../../protocol/wire/message-part.ts';
import type { Isolation, Log, LogOptions } from '../../../src/broker/log/log.ts';
import { OpenFiles } from '../../../src/broker/log/segments/open-files.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { append, batch, DIRECTORY, marker, openLog, produced } from './fixture.ts';

const SEGMENT_BYTES = 4 * 1024 ** 2;

interface Stored {
  readonly bytes: Buffer;
  readonly lastOffset: number;
  readonly nextOffset: number;
}

/**
 * Creates a log with batches of many sizes and some aborted transactions, then reopens it so that the tail cache is
 * empty.
 */
async function filledLog(random: Random, options: Partial<LogOptions> = {}) {
  const bench = await openLog({ segmentBytes: SEGMENT_BYTES, indexIntervalBytes: 4096 });
  const { fs } = bench;
  const open = fs.open.bind(fs);
  fs.open = async (...file) => Object.assign(await open(...file), { isSendable: true });
  const sequences = [0, 0];
  const firstOffsets = new Map<number, number>();
  const aborts: { producerId: number; firstOffset: number; lastOffset: number }[] = [];
  while (bench.log.sizeInBytes < 0.9 * SEGMENT_BYTES) {
    const values = Array.from({ length: 1 + Math.floor(random.float() * 3) }, () =>
      'v'.repeat(random.float() < 0.5 ? random.float() * 300 : random.float() * 40_000),
    );
    const producerId = Math.floor(random.float() * 4);
    if (producerId > 1) {
      await append(bench.log, batch(values));
      continue;
    }
    const sequence = sequences[producerId]!;
    sequences[producerId] = sequence + values.length;
    const firstOffset = firstOffsets.get(producerId) ?? bench.log.logEndOffset;
    firstOffsets.set(producerId, firstOffset);
    await append(bench.log, produced(producerId, sequence, values, { isTransactional: true }));
    if (random.float() < 0.3) {
      const type = random.float() < 0.5 ? 'abort' : 'commit';
      const { lastOffset } = await append(bench.log, marker(type, producerId), 'coordinator');
      if (type === 'abort') aborts.push({ producerId, firstOffset, lastOffset });
      firstOffsets.delete(producerId);
    }
  }
  await bench.log.close();
  const log = await bench.reopen({ wasCleanlyClosed: true, ...options });
  // Read once, so that the segment file is already open.
  await log.read(0, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
  return { ...bench, log, aborts };
}

/** Returns the bytes that a client would receive for the file region if `sendfile` were not used. */
async function contentOf(region: FileRegion): Promise<Buffer> {
  const content = Buffer.alloc(region.length);
  for (let at = 0; at < content.length; at += 100_000) await region.fill(content.subarray(at, at + 100_000), at);
  return content;
}

function read(log: Log, from: number, maxBytes: number, isolation: Isolation, mayStayInFile: boolean) {
  return log.read(from, { maxBytes, isolation, minOneMessage: true, mayStayInFile, verifies: true });
}

describe('file region reads', () => {
  it.each([1, 2, 3])(
    'return complete batches, starting at the requested offset and staying within the size and offset limits (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const { log, aborts } = await filledLog(random);
      const stored = await storedBatches(log);
      const isolations: Isolation[] = ['logEnd', 'highWatermark', 'lastStable'];
      let regions = 0;
      let aborted = 0;
      for (let i = 0; i < 300; i++) {
        log.updateHighWatermark(Math.floor(random.float() * (log.logEndOffset + 1)));
        const isolation = isolations[i % 3]!;
        const bound = isolation === 'lastStable' ? log.lastStableOffset : log.highWatermark;
        const from = Math.floor(random.float() * log.logEndOffset);
        const maxBytes = Math.floor(random.float() * 700_000);
        const response = await read(log, from, maxBytes, isolation, true);
        // If a region is possible, an oversized first batch is one too.
        const firstBytes = stored.find(({ lastOffset }) => lastOffset >= from)!.bytes.length;
        const wanted = wantedOf(stored, from, bound, maxBytes < 128 * 1024 ? maxBytes : Math.max(maxBytes, firstBytes));
        if (response.region === undefined) {
          // Ordering the aborted transactions of several producers needs the records.
          const to = [...batches(wanted)].at(-1)?.nextOffset ?? from;
          const overlapping = aborts.filter(({ firstOffset, lastOffset }) => firstOffset < to && lastOffset >= from);
          const hasSeveral = isolation === 'lastStable' && new Set(overlapping.map((each) => each.producerId)).size > 1;
          if (!hasSeveral) expect(wanted.length).toBeLessThan(128 * 1024);
          continue;
        }
        regions++;
        expect(response.records).toEqual([]);
        const bytes = await contentOf(response.region);
        expect(bytes.length).toBe(response.sizeInBytes);
        expect(bytes.equals(wanted)).toBe(true);
        expect(response.nextOffset).toBe([...batches(bytes)].at(-1)!.nextOffset);
        const inMemory = await read(log, from, bytes.length, isolation, false);
        // Skip the comparison if the in-memory read stopped at an earlier offset, which can happen because it starts at
        // an index entry.
        if (inMemory.nextOffset !== response.nextOffset) continue;
        expect(response.abortedTransactions).toEqual(inMemory.abortedTransactions);
        if ((response.abortedTransactions?.length ?? 0) > 0) aborted++;
      }
      expect(regions).toBeGreaterThan(50);
      expect(aborted).toBeGreaterThan(0);
    },
  );

  it('fall back to in-memory reads above the high watermark, where records can still be truncated', async () => {
    const { log } = await filledLog(seededRandom(4));
    const [, second] = await storedBatches(log);
    log.updateHighWatermark(second!.nextOffset);
    expect((await read(log, 0, 1e6, 'logEnd', true)).region).toBeUndefined();
    log.updateHighWatermark(log.logEndOffset);
    expect((await read(log, 0, 1e6, 'logEnd', true)).region).toBeDefined();
  });

  it('mark the log as failed if its evicted file cannot be reopened', async () => {
    const openFiles = new OpenFiles(1);
    const { log, fs } = await filledLog(seededRandom(5), { openFiles });
    log.updateHighWatermark(log.logEndOffset);
    const { region } = await read(log, 0, 1e6, 'highWatermark', true);
    await openFiles.closeIdle();
    fs.inject({ operation: 'open', path: /\.log$/, code: 'EIO' });
    await expect(contentOf(region!)).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(log.isOffline).toBe(true);
  });

  it('mark the log as failed on a disk error', async () => {
    const { log, fs } = await filledLog(seededRandom(5));
    log.updateHighWatermark(log.logEndOffset);
    const { region } = await read(log, 0, 1e6, 'highWatermark', true);
    const { region: other } = await read(log, 0, 1e6, 'highWatermark', true);
    fs.inject({ operation: 'read', path: /\.log$/, code: 'EIO' });
    await expect(contentOf(region!)).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(log.isOffline).toBe(true);
    await expect(contentOf(other!)).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
  });
});

describe('a file region for a consumer', () => {
  const SEGMENT = `${DIRECTORY}/${'0'.repeat(20)}.log`;

  /** Opens a filled log, with a function that flips a bit in the middle batch. `at` may count from the batch's end. */
  async function withFlip(at: number) {
    const onCorruption = vi.fn();
    const { log, fs, clock } = await filledLog(seededRandom(6), { onCorruption });
    log.updateHighWatermark(log.logEndOffset);
    const stored = await storedBatches(log);
    const middle = stored.length >> 1;
    const before = Buffer.concat(stored.slice(0, middle).map(({ bytes }) => bytes));
    const flip = async (): Promise<void> => {
      const { bytes } = stored[middle]!;
      const file = await fs.open(SEGMENT);
      await file.write([Buffer.of(bytes.at(at)! ^ 1)], before.length + (at < 0 ? bytes.length + at : at));
      await file.close();
    };
    return { log, clock, flip, before, onCorruption, offset: stored[middle - 1]!.nextOffset };
  }

  it.each([
    ['records', -2],
    ['base offset', 7],
    ['length', 11],
    ['magic', 16],
  ])('ends before a batch with a flipped bit in its %s, which is reported', async (_, at) => {
    const { log, flip, before, offset, onCorruption } = await withFlip(at);
    await flip();
    const { records, region } = await read(log, 0, SEGMENT_BYTES, 'highWatermark', true);
    expect(region).toBeUndefined();
    expect(Buffer.concat(records).equals(before)).toBe(true);
    await expect(read(log, offset, 1e6, 'highWatermark', true)).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
    expect(onCorruption).toHaveBeenCalledWith(offset, offset + 1);
  });

  it('is verified again after five seconds, however often it is read meanwhile', async () => {
    const { log, clock, flip, offset } = await withFlip(-2);
    const readAll = () => read(log, 0, SEGMENT_BYTES, 'highWatermark', true);
    expect((await readAll()).region).toBeDefined();
    await flip();
    await clock.advance(4000);
    expect((await readAll()).region).toBeDefined();
    await clock.advance(1000);
    expect((await readAll()).nextOffset).toBe(offset);
  });

  it('is verified if only its start has been', async () => {
    const { log, flip, offset } = await withFlip(-2);
    await flip();
    expect((await read(log, 0, 500_000, 'highWatermark', true)).region).toBeDefined();
    expect((await read(log, 0, SEGMENT_BYTES, 'highWatermark', true)).nextOffset).toBe(offset);
  });

  it('may hold a batch of over a megabyte', async () => {
    const { log, fs, reopen } = await openLog({ maxMessageBytes: SEGMENT_BYTES });
    const open = fs.open.bind(fs);
    fs.open = async (...file) => Object.assign(await open(...file), { isSendable: true });
    for (const size of [10, 1_500_000, 10]) await append(log, batch(['v'.repeat(size)]));
    await log.close();
    const again = await reopen({ wasCleanlyClosed: true });
    again.updateHighWatermark(3);
    await read(again, 0, 1, 'highWatermark', false);
    expect((await read(again, 0, SEGMENT_BYTES, 'highWatermark', true)).region?.length).toBe(again.sizeInBytes);
  });
});

async function storedBatches(log: Log): Promise<Stored[]> {
  const found: Stored[] = [];
  for (let at = 0; at < log.logEndOffset; at = found.at(-1)!.nextOffset) {
    const { records } = await log.read(at, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
    const bytes = Buffer.concat(records);
    const { lastOffset, nextOffset } = new BatchView(bytes);
    found.push({ bytes, lastOffset, nextOffset });
  }
  return found;
}

/** Returns the longest sequence of complete batches that `read` may return, ignoring segment boundaries. */
function wantedOf(stored: readonly Stored[], from: number, bound: number, maxBytes: number): Buffer {
  const first = stored.findIndex(({ lastOffset }) => lastOffset >= from);
  const wanted: Buffer[] = [];
  let size = 0;
  for (const { bytes, lastOffset } of stored.slice(first)) {
    size += bytes.length;
    if (lastOffset >= bound || size > maxBytes) break;
    wanted.push(bytes);
  }
  return Buffer.concat(wanted);
}
