/** Recovery judges records by the flush setting that they were written with, and not by today's. */
import { expect, it } from 'vitest';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { DIRECTORY } from './fixture.ts';
import { commit, DURABLE, SIZE, start } from './restarts.ts';

const SEGMENT = `${DIRECTORY}/00000000000000000000.log`;
const BUFFERED = {};

/** Cuts the power, and leaves only the first record, although the checkpointed high watermark is higher. */
async function loseEnd(fs: MemoryFileSystem): Promise<void> {
  fs.crash();
  await fs.remove('/data/.samsa-journal');
  await fs.writeFile(SEGMENT, (await fs.readFile(SEGMENT)).subarray(0, SIZE));
}

it.each([
  ['an ordinary loss if the log is durable only now', BUFFERED, DURABLE, undefined],
  ['damage if the log was durable, although it no longer is', DURABLE, BUFFERED, 1],
])('a missing end is %s', async (_, before, after, holeFrom) => {
  const fs = new MemoryFileSystem({ tracksDurability: true });
  const { logs, log } = await start(fs, before);
  await commit(log, ['v0', 'v1']);
  await logs.checkpointHighWatermarks();
  fs.remount();
  await loseEnd(fs);
  expect((await start(fs, after)).log).toMatchObject({ logEndOffset: 1, hasLostRecords: true, holeFrom });
});

it.each([
  [BUFFERED, DURABLE, true],
  [DURABLE, BUFFERED, false],
])('a change from %o to %o is stored at startup', async (before, after, wasDurable) => {
  const fs = new MemoryFileSystem({ tracksDurability: true });
  await (await start(fs, before)).logs.close();
  await start(fs, after);
  fs.crash();
  expect((await start(fs, DURABLE)).log.wasDurable).toBe(wasDurable);
});

it('a log whose topic is made durable counts as such once its earlier records are flushed', async () => {
  for (const isFlushed of [false, true]) {
    const fs = new MemoryFileSystem({ tracksDurability: true });
    const { logs, log } = await start(fs, BUFFERED);
    await commit(log, ['v0']);
    log.updateConfig({ ...log.config, ...DURABLE });
    if (isFlushed) await log.flush();
    await logs.checkpointHighWatermarks();
    fs.crash();
    expect((await start(fs, DURABLE)).log.wasDurable).toBe(isFlushed);
  }
});

it('the records of Apache Kafka do not count as flushed', async () => {
  const fs = new MemoryFileSystem({ tracksDurability: true });
  await (await start(fs, DURABLE)).logs.close();
  await fs.replaceFile('/data/replication-offset-checkpoint', '0\n1\norders 0 0\n');
  expect((await start(fs, DURABLE)).log.wasDurable).toBe(false);
});
