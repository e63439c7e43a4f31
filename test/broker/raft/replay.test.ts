import { expect, it } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES } from '../../../protocol/records/batch.ts';
import type { RaftLog } from '../../../src/broker/raft/raft-log.ts';
import { readLog } from '../../../src/broker/raft/replay.ts';
import { bitFlips } from '../../support/bit-flips.ts';
import { FakeRaftLog } from '../../support/fake-raft-log.ts';
import { batch } from '../log/fixture.ts';

const LOG = Buffer.concat([0, 3, 6, 9].map((baseOffset) => batch(['a', 'b', 'c'], { baseOffset })));

/** Returns the base offsets of the replayed batches, followed by `error` if the replay failed. */
async function replayed(log: RaftLog, from: number, to: number): Promise<string> {
  const seen: (number | string)[] = [];
  try {
    for await (const { baseOffset } of readLog(log, from, to)) seen.push(baseOffset);
  } catch (error) {
    if (!(error instanceof KafkaError) && !String(error).includes('no complete batch')) throw error;
    seen.push('error');
  }
  return seen.join(' ');
}

it('replays the batches that overlap the range', async () => {
  const log = new FakeRaftLog({ bytes: LOG });
  expect(await replayed(log, 3, 9)).toBe('3 6');
  expect(await replayed(log, 4, 7)).toBe('3 6');
});

it('no flipped header bit makes a replay skip a batch, move it or end early without an error', async () => {
  const allowed = ['0 3 6 9', '0 3 6 error', '0 3 error', '0 error', 'error'];
  const failures: string[] = [];
  for (const { start } of allBatches(LOG)) {
    for (const { where, flipped } of bitFlips(LOG, start, start + BATCH_HEADER_BYTES)) {
      const result = await replayed(new FakeRaftLog({ bytes: flipped }), 0, 12);
      if (!allowed.includes(result)) failures.push(`${where}: ${result}`);
    }
  }
  expect(failures).toEqual([]);
});
