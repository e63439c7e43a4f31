import { describe, expect, it } from 'vitest';
import { MemoryFileSystem } from '../../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { isTried } from '../../../support/long.ts';
import { append, batch, DIRECTORY, marker, NOW, openLog, produced, readAll } from '../fixture.ts';
import { compact } from './fixture.ts';
import { History } from './history.ts';

const CONFIG = {
  cleanupPolicy: new Set(['compact'] as const),
  segmentBytes: 1500,
  indexIntervalBytes: 200,
  fileDeleteDelayMs: 10,
};

/**
 * Creates a deterministic, fully flushed log of many small segments that contain keyed records, tombstones and
 * transactions.
 */
async function flushedLog(tracksDurability: boolean, crashSeed: number) {
  const fs = new MemoryFileSystem({ tracksDurability, random: seededRandom(crashSeed), now: () => NOW });
  const bench = await openLog(CONFIG, { fs });
  const random = seededRandom(11);
  const history = new History(bench.log, () => random.float());
  for (let write = 0; write < 45; write++) await history.write();
  await history.settle();
  // Raise the segment size limit, so that compaction merges adjacent small segments.
  bench.log.updateConfig({ ...bench.log.config, segmentBytes: 4000 });
  await bench.log.flush();
  await bench.log.compactable.settled();
  await fs.syncDirectory(DIRECTORY);
  return { ...bench, history };
}

type Rows = readonly (readonly [number, string])[];

describe('an interrupted compaction', () => {
  it('does not remove later segments, whichever bit in the header of the new segment’s last batch has flipped', async () => {
    const segmentAt = (offset: number) => `${DIRECTORY}/${String(offset).padStart(20, '0')}.log`;
    const batchAt = (baseOffset: number) => batch([String(baseOffset)], { baseOffset });
    const bytesFrom = (offset: number) => Buffer.concat([batchAt(offset), batchAt(offset + 1)]);
    for (let bit = 0; bit < 27 * 8; bit++) {
      const { log, fs, reopen } = await openLog(CONFIG);
      await log.abandon();
      for (const offset of [0, 2, 4]) await fs.writeFile(segmentAt(offset), bytesFrom(offset));
      const swap = bytesFrom(0);
      const last = swap.subarray(swap.length / 2);
      last[bit >> 3]! ^= 1 << (bit % 8);
      await fs.writeFile(`${segmentAt(0)}.swap`, swap);
      const again = await reopen({ keptWrites: true });
      // No checksum covers a base offset, so one that moves into a sealed segment looks right
      // (docs/concepts/guarantees.md).
      const intact = last.readBigInt64BE(0) === 3n ? [4, 5] : [2, 3, 4, 5];
      expect(await readAll(again, intact[0]), `bit ${bit}`).toEqual(intact.map((offset) => [offset, String(offset)]));
      await again.abandon();
    }
  });

  it.each([
    ['kill -9', false, 1, {}],
    ['a power failure', true, 2, {}],
    ['a power failure, while a group becomes several segments,', true, 2, { maxSegmentBytes: 300 }],
  ])(
    'leaves either the old or the new segments intact if %s occurs at any step',
    { tags: 'both' },
    async (_, tracksDurability, crashSeeds, options) => {
      const whole = await flushedLog(false, 1);
      const before: Rows = await readAll(whole.log);
      const logEndOffset = whole.log.logEndOffset;
      const stepsBefore = whole.fs.mutations;
      await compact(whole.log, whole.clock, options);
      await whole.clock.advance(10);
      const steps = whole.fs.mutations - stepsBefore;
      const after: Rows = await readAll(whole.log);
      expect(after.length).toBeLessThan(before.length / 2);
      expect(steps).toBeGreaterThan(30);

      const outcomes = new Set<string>();
      for (let step = 1; step <= steps; step++) {
        if (!isTried(step - 1, 14)) continue;
        for (let crashSeed = 1; crashSeed <= crashSeeds; crashSeed++) {
          const { log, fs, clock, reopen } = await flushedLog(tracksDurability, crashSeed);
          fs.powerOffAfter(step);
          await compact(log, clock, options).catch(() => {});
          await clock.advance(10);
          fs.crash();
          await log.abandon();
          const recovered = await reopen({ recoveryPoint: crashSeed % 2 === 0 ? logEndOffset : 0 });
          try {
            expect(recovered.logEndOffset).toBe(logEndOffset);
            const left = (await fs.list(DIRECTORY)).map(({ name }) => name);
            expect(left.filter((name) => /\.(cleaned|swap|deleted)$/.test(name))).toEqual([]);
            const found: Rows = await readAll(recovered);
            const offsets = new Set(found.map(([offset]) => offset));
            for (const [offset] of after) expect(offsets).toContain(offset);
            expect(before).toEqual(expect.arrayContaining([...found]));
            outcomes.add(found.length === before.length ? 'old' : found.length === after.length ? 'new' : 'between');
            // Repeating the compaction gives the same result as an uninterrupted run.
            recovered.updateHighWatermark(logEndOffset);
            await compact(recovered, clock);
            expect(await readAll(recovered)).toEqual(after);
          } catch (error) {
            throw new Error(`step ${step}, crash seed ${crashSeed}`, { cause: error });
          }
        }
      }
      expect(outcomes).toEqual(new Set(['old', 'between', 'new']));
    },
  );
});

it('a group whose result outgrows a segment becomes several, with the same records and aborted transactions', async () => {
  const compacted = async (options: { maxSegmentBytes?: number }) => {
    const { log, clock, reopen } = await flushedLog(false, 1);
    await compact(log, clock, options);
    await clock.advance(10);
    await log.close();
    const again = await reopen();
    again.updateHighWatermark(again.logEndOffset);
    const aborted: number[] = [];
    for await (const slice of again.compactable.aborted(again.logEndOffset)) aborted.push(...slice);
    return { rows: await readAll(again), aborted, segments: again.compactable.sealedSegments(0).length };
  };
  const whole = await compacted({});
  const split = await compacted({ maxSegmentBytes: 300 });
  expect(whole.aborted).not.toEqual([]);
  expect(split).toEqual({ ...whole, segments: expect.any(Number) });
  expect(split.segments).toBeGreaterThan(whole.segments);
});

it('a commit marker is flushed before compaction removes a value that its transaction has replaced', async () => {
  const { log, fs, clock } = await openLog({ ...CONFIG, segmentBytes: 100 });
  await append(log, batch(['k']));
  await append(log, produced(7, 0, ['k'], { isTransactional: true }));
  await append(log, batch(['other']));
  await append(log, marker('commit', 7), 'coordinator');
  log.updateHighWatermark(4);
  const flushedAtSwaps: number[] = [];
  fs.onOperation = (operation, path) => {
    if (operation === 'rename' && path.endsWith('.log.cleaned')) flushedAtSwaps.push(log.recoveryPoint);
  };
  await compact(log, clock);
  expect(flushedAtSwaps[0]).toBe(4);
});
