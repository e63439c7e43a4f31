import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';
import { append, batch, NOW, openLog, searcher, values } from './fixture.ts';

/** Creates a log with one single-record batch for each given timestamp, and three batches per segment. */
async function withTimes(times: readonly number[]) {
  const size = batch(['x']).length;
  const bench = await openLog({ segmentBytes: size * 3, indexIntervalBytes: 0 });
  for (const time of times) await append(bench.log, batch(['x'], { timestamp: NOW + time }));
  bench.log.updateHighWatermark(bench.log.logEndOffset);
  return bench;
}

/** A naive reference implementation of the offset lookup by timestamp. */
function first(times: readonly number[], from: number, time: number): number | undefined {
  const found = times.findIndex((each, offset) => offset >= from && each >= time);
  return found < 0 ? undefined : found;
}

describe('offsetForTimestamp', () => {
  it.each([
    ['increasing timestamps', values('', 12).map((each) => Number(each) * 10)],
    ['equal timestamps across segments', [0, 5, 5, 5, 5, 5, 5, 9, 9, 9, 9]],
    ['out-of-order timestamps', [50, 10, 20, 5, 90, 30, 80, 85, 95, 1, 2, 3]],
  ])('finds the first record at or after any given timestamp in a log with %s', async (_, times) => {
    for (const from of [0, 2, 3, 4]) {
      for (const isReopened of [false, true]) {
        const { log: written, reopen } = await withTimes(times);
        written.incrementLogStartOffset(from);
        let log = written;
        if (isReopened) {
          await written.close();
          log = await reopen({ wasCleanlyClosed: true, logStartOffset: from });
        }
        for (let time = -1; time <= 100; time++) {
          const found = await log.offsetForTimestamp(NOW + time, searcher);
          expect(found?.offset, `time ${time} from ${from}`).toBe(first(times, from, time));
        }
      }
    }
  });

  it('searches inside batches, and returns the record’s timestamp and leader epoch', async () => {
    const { log } = await openLog();
    await append(log, batch(['a', 'b', 'c']), 'client', 6);
    expect(await log.offsetForTimestamp(NOW + 1, searcher)).toEqual({ offset: 1, timestamp: NOW + 1, leaderEpoch: 6 });
    expect(await log.offsetForTimestamp(NOW + 3, searcher)).toBeNull();
  });
});

describe('timestamps in nanoseconds', () => {
  const NANOSECONDS = 1_700_000_000_123_456_789n;
  const LONGEST = 2n ** 63n - 1n;

  async function withExactTimes(times: readonly bigint[]) {
    const bench = await openLog({ indexIntervalBytes: 0, messageTimestampAfterMaxMs: 2 ** 63 });
    for (const exactTimestamp of times) {
      await append(bench.log, buildBatch([{ timestamp: 0, exactTimestamp, key: null, value: null }]));
    }
    return bench;
  }

  it.each([false, true])('are looked up with full precision (log reopened: %s)', async (isReopened) => {
    const times = [0n, 1n, 2n, 300n, 301n, 1000n].map((each) => NANOSECONDS + each);
    const { log: written, reopen } = await withExactTimes([...times, LONGEST]);
    let log = written;
    if (isReopened) {
      await written.close();
      log = await reopen({ wasCleanlyClosed: true });
    }
    for (const [offset, timestamp] of times.entries()) {
      expect(await log.offsetForTimestamp(timestamp, searcher)).toMatchObject({ offset, timestamp });
    }
    expect(await log.offsetForTimestamp(times.at(-1)! + 1n, searcher)).toMatchObject({ offset: 6, timestamp: LONGEST });
    expect(await log.offsetOfMaxTimestamp(searcher)).toMatchObject({ offset: 6, timestamp: LONGEST });
  });
});

describe('offsetOfMaxTimestamp', () => {
  it('returns the first record with the highest timestamp', async () => {
    const { log } = await withTimes([50, 10, 20, 5, 90, 30, 90, 85]);
    expect(await log.offsetOfMaxTimestamp(searcher)).toMatchObject({ offset: 4, timestamp: NOW + 90 });
  });

  it('returns the first record if no record has a timestamp', async () => {
    const { log } = await openLog();
    for (let at = 0; at < 2; at++) await append(log, buildBatch([{ timestamp: -1, key: null, value: null }]));
    expect(await log.offsetOfMaxTimestamp(searcher)).toMatchObject({ offset: 0, timestamp: -1 });
  });

  it('returns null for an empty log', async () => {
    const { log } = await openLog();
    expect(await log.offsetOfMaxTimestamp(searcher)).toBeNull();
  });
});

it('offsetForTimestamp searches inside a compressed legacy message, from the log start offset', async () => {
  const { log } = await openLog();
  const messages = [10, 30, 20].map((time) => ({ timestamp: NOW + time, key: null, value: Buffer.from('x') }));
  await log.appendAsFollower(buildLegacy(messages, { magic: 1, compression: 'gzip' }));
  log.updateHighWatermark(3);
  expect(await log.offsetForTimestamp(NOW + 20, searcher)).toMatchObject({ offset: 1, timestamp: NOW + 30 });

  log.incrementLogStartOffset(2);
  expect(await log.offsetForTimestamp(NOW + 20, searcher)).toMatchObject({ offset: 2, timestamp: NOW + 20 });
  expect(await log.offsetForTimestamp(NOW + 21, searcher)).toBeNull();
});
