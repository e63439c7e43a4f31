import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { Log, type LogOptions } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import { IndexCache } from '../../../src/broker/log/segments/index-cache.ts';
import { OffsetIndex } from '../../../src/broker/log/segments/offset-index.ts';
import { OpenFiles } from '../../../src/broker/log/segments/open-files.ts';
import { rebuildIndexes } from '../../../src/broker/log/segments/segment-index.ts';
import { TimeIndex } from '../../../src/broker/log/segments/time-index.ts';
import { TailBudget } from '../../../src/broker/log/tail-cache.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, DIRECTORY, NOW, openLog, readAll, searcher, TOPIC_ID } from './fixture.ts';

const BATCHES = 1500;
/** With one index entry per batch, 600 batches produce a 4,800-byte index, which is larger than a page. */
const config: LogConfig = {
  ...defaultLogConfig,
  indexIntervalBytes: 0,
  segmentBytes: 600 * 72,
  fileDeleteDelayMs: 1000,
};

/** A log with a few segments in a real directory; the last segment is short. */
async function bench(usesMaps: boolean, options: Partial<LogOptions> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-indexes-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const clock = new SimulatedClock(NOW);
  const fs = new NodeFileSystem({ usesMaps });
  const open = (more: Partial<LogOptions> = {}): Promise<Log> =>
    Log.open({
      directory,
      topicPartition: { topic: 'orders', partition: 0 },
      topicId: TOPIC_ID,
      config,
      fs,
      clock,
      logger: silentLogger,
      ...options,
      ...more,
    });
  const log = await open();
  for (let from = 0; from < BATCHES; from += 100) {
    await Promise.all(Array.from({ length: 100 }, (_, i) => append(log, value(from + i))));
  }
  log.updateHighWatermark(log.logEndOffset);
  return { directory, clock, log, open };
}

function value(index: number): Buffer {
  return batch([String(index).padStart(4, '0')], { timestamp: NOW + index });
}

/** Lists the index files in `directory` that this process has memory-mapped. Only Linux reports them. */
function mapped(directory: string): string[] {
  if (process.platform !== 'linux') return [];
  const lines = readFileSync('/proc/self/maps', 'utf8').split('\n');
  return lines.filter((line) => line.includes(directory)).map((line) => line.slice(line.lastIndexOf('/') + 1));
}

describe.each([
  ['memory-mapped', true],
  ['heap-loaded', false],
])('%s indexes of sealed segments', (_, usesMaps) => {
  it('locate every record, even with a tiny index cache and a low open file limit', async () => {
    const cache = new IndexCache({ segments: 1 });
    const { log } = await bench(usesMaps, { indexCache: cache, openFiles: new OpenFiles(1), tailBudget: noTail() });
    for (const offset of [0, 599, 600, 1199, 1200, 1499, 7, 1300, 888]) {
      const [first] = await readAll(log, offset);
      expect(first).toEqual([offset, String(offset).padStart(4, '0')]);
      expect(await log.offsetForTimestamp(NOW + offset, searcher)).toMatchObject({ offset, timestamp: NOW + offset });
      expect(cache.size).toBeLessThanOrEqual(1);
    }
    const readers = Array.from({ length: 20 }, (_, i) => readAll(log, (i * 379) % BATCHES));
    const lengths = (await Promise.all(readers)).map((found) => found.length);
    expect(lengths).toEqual(Array.from({ length: 20 }, (_, i) => BATCHES - ((i * 379) % BATCHES)));
    await log.close();
  });

  it('become writable again when a truncation makes their segment the active one', async () => {
    const { log, open, directory } = await bench(usesMaps, { tailBudget: noTail() });
    await readAll(log, 0);
    await log.truncateTo(300);
    for (let index = 300; index < 500; index++) await append(log, value(index));
    expect((await readAll(log, 0)).map(([offset]) => offset)).toEqual(Array.from({ length: 500 }, (_, i) => i));
    await log.close();
    expect(mapped(directory)).toEqual([]);
    const again = await open({ wasCleanlyClosed: true });
    expect((await readAll(again, 0)).length).toBe(500);
    await again.close();
  });

  it('are unmapped before their files are deleted', async () => {
    const { log, clock, directory } = await bench(usesMaps, { tailBudget: noTail() });
    await readAll(log, 0);
    await log.flush();
    await readAll(log, 0);
    const names = ['00000000000000000000.index', '00000000000000000000.timeindex'];
    if (usesMaps && process.platform === 'linux') expect(mapped(directory)).toEqual(expect.arrayContaining(names));
    log.incrementLogStartOffset(1300);
    expect(await log.deleteOldSegments()).toBe(2);
    await clock.advance(config.fileDeleteDelayMs + 1);
    await log.flush();
    await log.close();
    expect(mapped(directory)).toEqual([]);
  });
});

it("reads keep working while the log's directory is renamed, even if none of its files is open", async () => {
  const { log, directory } = await bench(true, { openFiles: new OpenFiles(1), tailBudget: noTail() });
  await log.flush();
  const away = `${directory}-gone`;
  onTestFinished(() => rmSync(away, { recursive: true, force: true }));
  const limits = { maxBytes: 100, minOneMessage: true, isolation: 'logEnd' } as const;
  const reading = Promise.all([0, 700, 1300, 100].map((offset) => log.read(offset, limits)));
  const moving = log.moveAway(away);
  const more = Promise.all([1, 701, 1301, 101].map((offset) => log.read(offset, limits)));
  await moving;
  const last = await log.read(702, limits);
  const sizes = [...(await reading), ...(await more), last].map(({ sizeInBytes }) => sizeInBytes);
  expect(sizes).toEqual(sizes.map(() => value(0).length));
  await log.abandon();
});

it('a damaged index is rebuilt from the log', async () => {
  const { log, open, directory } = await bench(true, { tailBudget: noTail() });
  await log.close();
  const fs = new NodeFileSystem();
  await fs.writeFile(`${directory}/00000000000000000000.index`, Buffer.alloc(8000));
  await fs.remove(`${directory}/00000000000000000600.timeindex`);
  const again = await open({ wasCleanlyClosed: true });
  expect(await again.offsetForTimestamp(NOW + 500, searcher)).toMatchObject({ offset: 500 });
  expect(await again.offsetForTimestamp(NOW + 700, searcher)).toMatchObject({ offset: 700 });
  await again.close();
});

it("a rebuilt time index contains the segment's highest timestamp, even if that timestamp is not in the last batch", async () => {
  const { log, fs, reopen } = await openLog({ segmentBytes: 3 * value(0).length });
  for (const index of [10, 50, 20, 60]) await append(log, value(index));
  await log.close();
  await fs.remove(`${DIRECTORY}/00000000000000000000.timeindex`);
  const again = await reopen({ wasCleanlyClosed: true });
  again.updateHighWatermark(4);
  expect(await again.offsetForTimestamp(NOW + 40, searcher)).toMatchObject({ offset: 1, timestamp: NOW + 50 });
});

it('the index cache evicts the least recently used indexes when it exceeds its heap limit', () => {
  const cache = new IndexCache({ heapBytes: 30_000 });
  const indexes = () => ({ offsets: new OffsetIndex(0, Buffer.alloc(12_000)), times: new TimeIndex(0) });
  const first = {};
  const second = {};
  const third = {};
  cache.set(first, indexes());
  cache.set(second, indexes());
  cache.get(first);
  cache.set(third, indexes());
  expect([first, second, third].map((segment) => cache.get(segment) !== undefined)).toEqual([true, false, true]);
});

function noTail(): NonNullable<LogOptions['tailBudget']> {
  return new TailBudget(0, 0);
}

it.each([0, 101, 2 ** 40])('rebuilt indexes omit a batch whose base offset was corrupted to %i', async (corrupt) => {
  async function* scan() {
    yield [100, 101, corrupt, 103].map((baseOffset, at) => ({
      batch: new BatchView(buildBatch([{ timestamp: NOW + at, key: null, value: null }], { baseOffset })),
      position: 5000 * at,
    }));
  }
  const { offsets, times } = await rebuildIndexes(100, scan());
  expect(Array.from({ length: offsets.count }, (_, at) => offsets.at(at).offset)).toEqual([101, 103]);
  expect(times.last()).toEqual({ timestamp: NOW + 3, offset: 103 });
});
