/** After a crash, recovery cannot always tell a last batch whose base offset has risen from one that follows a gap. */
import { expect, it } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import { Follower } from '../../../src/broker/replication/follower.ts';
import { batch, DIRECTORY, openLog, readAll } from '../log/fixture.ts';

const at = (baseOffset: number): Buffer => batch(['a', 'b'], { baseOffset, partitionLeaderEpoch: 1 });

/** Tells the follower that the leader's log ends at `endOffset`. */
function diverge(log: Log, endOffset: number, mayBeElected: boolean): Promise<void> {
  return new Follower({ log, leaderId: 2, mayBeElected }, 1, () => {}).take({
    fetchOffset: log.logEndOffset,
    records: Buffer.alloc(0),
    highWatermark: endOffset,
    logStartOffset: 0,
    divergingEpoch: { epoch: 1, endOffset },
  });
}

it.each([
  { where: 'after another batch', last: 2, perSegment: 2, highWatermark: 0 },
  { where: 'alone in its segment', last: 2, perSegment: 1, highWatermark: 2 },
  { where: 'committed, and after a real gap', last: 8, perSegment: 2, highWatermark: 10 },
])('a follower refetches a last batch that has moved: $where', async ({ last, perSegment, highWatermark }) => {
  for (let bit = 0n; bit < 63n; bit++) {
    const moved = BigInt(last) ^ (1n << bit);
    if (moved < last) continue;
    const bench = await openLog({ segmentBytes: perSegment * at(0).length });
    for (const offset of [0, last]) await bench.log.appendAsFollower(at(offset));
    const expected = await readAll(bench.log);
    await bench.log.flush();
    const path = `${DIRECTORY}/${String(perSegment === 1 ? 2 : 0).padStart(20, '0')}.log`;
    const bytes = await bench.fs.readFile(path);
    bytes.writeBigInt64BE(moved, bytes.length - at(0).length);
    await bench.fs.writeFile(path, bytes);

    const log = await bench.reopen({ highWatermark, keptWrites: true });
    await new Follower({ log, leaderId: 2, mayBeElected: false }, 1, () => {}).begin();
    await diverge(log, last + 2, false);
    expect({ bit, end: log.logEndOffset }).toEqual({ bit, end: 2 });
    await log.appendAsFollower(at(last));
    expect(await readAll(log)).toEqual(expected);
  }
});

it('a follower that may be elected keeps the committed part of a gap, so that no offset is used twice', async () => {
  const { log } = await openLog();
  for (const offset of [0, 8]) await log.appendAsFollower(at(offset));
  log.updateHighWatermark(4);
  await diverge(log, 6, true);
  expect([log.logEndOffset, log.highWatermark]).toEqual([4, 4]);
});
