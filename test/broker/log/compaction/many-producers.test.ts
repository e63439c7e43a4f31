/** A compaction must not pay for all of a log's producers in one step, or again for each segment. */
import { serialize } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { RunningJob } from '../../../../src/broker/log/compaction/running-job.ts';
import type { Log } from '../../../../src/broker/log/log.ts';
import { NOW, openLog } from '../fixture.ts';
import { compact, dump } from './fixture.ts';

const PRODUCERS = 5000;
const IDS = Array.from({ length: PRODUCERS }, (_, id) => id);

function record(baseOffset: number, producerId = -1, isTransactional = false): Buffer {
  const records = [{ timestamp: NOW, key: Buffer.from('k'), value: Buffer.from('v') }];
  return buildBatch(records, { baseOffset, producerId, producerEpoch: 0, baseSequence: 0, isTransactional });
}

function abort(baseOffset: number, producerId: number): Buffer {
  const marker = buildEndTxnMarker({
    type: 'abort',
    coordinatorEpoch: 0,
    producerId,
    producerEpoch: 0,
    timestamp: NOW,
  });
  marker.writeBigInt64BE(BigInt(baseOffset));
  return marker;
}

/** Each of the segments is compacted as a group of its own. */
async function addSegments(log: Log, count: number, producerId = -1, isTransactional = false): Promise<void> {
  for (let at = 0; at < count; at++) {
    await log.appendAsFollower(record(log.logEndOffset + 2 ** 31, producerId, isTransactional));
  }
}

/** Compacts a log, and returns the result and the sizes of the commands that the job received. */
async function compacted(write: (log: Log) => Promise<void>) {
  const { log, clock } = await openLog({ cleanupPolicy: new Set(['compact'] as const) });
  await write(log);
  await addSegments(log, 1);
  log.updateHighWatermark(log.logEndOffset);
  const send = vi.spyOn(RunningJob.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  await compact(log, clock);
  const sizes = send.mock.calls.filter(([sent]) => sent.type !== 'bytes').map(([sent]) => serialize(sent).length);
  send.mockRestore();
  return { lines: await dump(log), largest: Math.max(...sizes), total: sizes.reduce((sum, size) => sum + size) };
}

it('sends the producers once, in slices, and keeps the last batch of each', async () => {
  const run = (segments: number) =>
    compacted(async (log) => {
      await log.appendAsFollower(Buffer.concat(IDS.map((id) => record(id, id))));
      await addSegments(log, segments, PRODUCERS);
      await addSegments(log, 1);
    });
  const few = await run(1);
  const many = await run(10);
  expect(many.total).toBeLessThan(1.2 * few.total);
  expect(many.largest).toBeLessThan(64 * 1024);
  expect(many.lines.slice(0, PRODUCERS)).toEqual(IDS.map((id) => `${id}-${id} by ${id} []`));
  const last = PRODUCERS + 10 * 2 ** 31 + 9;
  expect(many.lines.filter((line) => line.includes(`by ${PRODUCERS}`))).toEqual([`${last}-${last} by ${PRODUCERS} []`]);
});

it('sends an aborted transaction once, however many segments it spans, and removes all its records', async () => {
  const run = (segments: number) =>
    compacted(async (log) => {
      await log.appendAsFollower(Buffer.concat(IDS.map((id) => record(id, id, true))));
      await addSegments(log, segments, 0, true);
      await addSegments(log, 1, PRODUCERS, true);
      await log.appendAsFollower(Buffer.concat([PRODUCERS, ...IDS].map((id, at) => abort(log.logEndOffset + at, id))));
    });
  const few = await run(1);
  const many = await run(10);
  expect(many.total).toBeLessThan(1.2 * few.total);
  expect(many.largest).toBeLessThan(65 * 1024);
  expect(many.lines.filter((line) => line.includes('k=v'))).toHaveLength(1);
  expect(many.lines.filter((line) => line.includes('marker'))).toHaveLength(PRODUCERS + 1);
});
