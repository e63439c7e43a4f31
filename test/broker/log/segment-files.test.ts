import { describe, expect, it } from 'vitest';
import type { LogOptions } from '../../../src/broker/log/log.ts';
import { OpenFiles } from '../../../src/broker/log/segments/open-files.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { append, batch, DIRECTORY, NOW, openLog, readAll, searcher, values } from './fixture.ts';

/**
 * A file system that can block whole-file writes to matching file names, and records the writes that were allowed to
 * proceed.
 */
class HeldFileSystem extends MemoryFileSystem {
  readonly written: string[] = [];
  #held: { readonly names: RegExp; readonly released: Promise<void> } | undefined;

  hold(names: RegExp): () => void {
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.#held = { names, released };
    return release;
  }

  override async writeFile(path: string, data: Buffer | string, options: { readonly sync?: boolean } = {}) {
    const name = path.slice(DIRECTORY.length + 1);
    if (this.#held?.names.test(name)) await this.#held.released;
    this.written.push(name);
    await super.writeFile(path, data, options);
  }
}

const BATCH_BYTES = batch(['0']).length;
const THREE_A_SEGMENT = { segmentBytes: BATCH_BYTES * 3, indexIntervalBytes: 0 };
const FIRST = '00000000000000000000';

async function bench(config = {}, options: Partial<LogOptions> = {}) {
  const fs = new HeldFileSystem({ now: () => NOW, tracksDurability: true });
  const opened = await openLog({ ...THREE_A_SEGMENT, ...config }, { ...options, fs });
  const names = async () => (await fs.list(DIRECTORY)).map(({ name }) => name).sort();
  return { ...opened, fs, names };
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

describe('the checkpointed recovery point', () => {
  it('stays below the end of a segment until its index files are durable', async () => {
    const { log, fs } = await bench();
    for (const value of values('', 3)) await append(log, batch([value]));
    await log.flush();
    expect([log.recoveryPoint, log.recoveryPointCheckpoint]).toEqual([3, 2]);
    const release = fs.hold(/\.timeindex$/);
    await append(log, batch(['3']));
    await log.flush();
    await settle();
    expect([log.recoveryPoint, log.recoveryPointCheckpoint]).toEqual([4, 2]);
    release();
    await settle();
    // The recovery point is now in the next segment, which is active.
    expect(log.recoveryPointCheckpoint).toBe(3);
    await log.close();
    expect(log.recoveryPointCheckpoint).toBe(4);
  });

  it('stays below the end of a truncated segment until its index files are rewritten', async () => {
    const announced: number[] = [];
    const { log, reopen } = await bench();
    for (const value of values('', 3)) await append(log, batch([value]));
    await log.close();
    const again = await reopen({
      wasCleanlyClosed: true,
      onTruncation: async ({ recoveryPoint }) => void announced.push(recoveryPoint),
    });
    await again.truncateTo(2);
    expect(announced).toEqual([1]);
    await append(again, batch(['longer than what was cut off']));
    await again.flush();
    await settle();
    // Appending the new record caused a new segment to be rolled.
    expect([again.logEndOffset, again.recoveryPointCheckpoint]).toEqual([3, 2]);
    await again.close();
  });

  it.each(['after a roll', 'from an explicit flush() call'])(
    'is not moved beyond the truncation offset by a flush that runs concurrently with the truncation (flush %s)',
    async (flush) => {
      const announced: number[] = [];
      const onTruncation = async ({ recoveryPoint }: { recoveryPoint: number }) => void announced.push(recoveryPoint);
      const { log, fs, reopen } = await bench({}, { onTruncation });
      const release = fs.hold(/\.timeindex$/);
      for (const value of values('', 4)) await append(log, batch([value]));
      const truncated = log.truncateTo(2);
      await settle();
      const flushed = flush === 'after a roll' ? undefined : log.flush();
      release();
      await Promise.all([truncated, flushed]);
      expect(announced.filter((recoveryPoint) => recoveryPoint > 1)).toEqual([]);
      expect(log.recoveryPoint).toBeLessThanOrEqual(2);
      await append(log, batch(['new']));
      await log.flush();
      const recoveryPoint = log.recoveryPointCheckpoint;
      await log.abandon();
      fs.crash();
      const again = await reopen({ recoveryPoint });
      expect((await readAll(again)).map(([, value]) => value)).toEqual(['0', '1', 'new']);
      await again.close();
    },
  );
});

describe('index files', () => {
  it('are written when a segment is sealed, and the .index file is written last', async () => {
    const { log, fs } = await bench();
    for (const value of values('', 3)) await append(log, batch([value]));
    expect(fs.written).toEqual([]);
    await append(log, batch(['3']));
    await log.flush();
    await settle();
    const indexes = fs.written.filter((name) => name.endsWith('index'));
    expect(indexes).toEqual([`${FIRST}.timeindex`, `${FIRST}.index`]);
    await log.close();
  });

  it('are not rewritten if they are up to date, so a crash cannot leave them partially written', async () => {
    const { log, fs, reopen } = await bench();
    for (const value of values('', 3)) await append(log, batch([value]));
    await log.close();
    const again = await reopen({ wasCleanlyClosed: true });
    expect(again.recoveryPointCheckpoint).toBe(3);
    fs.written.length = 0;
    await append(again, batch(['3']));
    await again.flush();
    await settle();
    expect(fs.written.filter((name) => name.startsWith(FIRST) && name.endsWith('index'))).toEqual([]);
    expect(await again.offsetForTimestamp(NOW, searcher)).toMatchObject({ offset: 0 });
    await again.close();
  });

  it('are deleted if their segment is removed while they are being written', async () => {
    const { log, fs, clock, names } = await bench({ retentionBytes: BATCH_BYTES, fileDeleteDelayMs: 1000 });
    const release = fs.hold(/index$/);
    for (const value of values('', 4)) await append(log, batch([value]));
    log.updateHighWatermark(4);
    const removed = log.deleteOldSegments();
    await settle();
    release();
    expect(await removed).toBe(1);
    const left = (await names()).filter((name) => name.startsWith(FIRST) && !name.endsWith('.deleted'));
    expect(left).toEqual([]);
    await clock.advance(1001);
    await settle();
    expect((await names()).filter((name) => name.startsWith(FIRST))).toEqual([]);
    await log.close();
  });

  it('are rebuilt by the next startup if their rebuild was interrupted', async () => {
    const { log, fs, reopen } = await bench();
    for (const value of values('', 7)) await append(log, batch([value]));
    await log.close();
    await fs.remove(`${DIRECTORY}/${FIRST}.index`);
    // Both startups use a recovery point of 6, so neither of them scans the records below that offset.
    const mend = fs.inject({ operation: 'write', path: /0\.timeindex$/, code: 'EIO' });
    await expect(reopen({ recoveryPoint: 6 })).rejects.toThrow('EIO');
    mend();
    await fs.writeFile(`${DIRECTORY}/${FIRST}.timeindex`, '');
    const again = await reopen({ recoveryPoint: 6 });
    expect(await again.offsetForTimestamp(NOW, searcher)).toMatchObject({ offset: 0 });
    await again.close();
  });
});

describe('a closed log', () => {
  it('does not open any file when it is searched by timestamp', async () => {
    const openFiles = new OpenFiles(100);
    const { log, reopen } = await bench();
    for (const value of values('', 7)) await append(log, batch([value]));
    await log.close();
    const again = await reopen({ wasCleanlyClosed: true, openFiles });
    await again.close();
    await expect(again.offsetForTimestamp(NOW, searcher)).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
    await expect(again.offsetOfMaxTimestamp(searcher)).rejects.toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER' });
    expect(openFiles.count).toBe(0);
  });

  it.each(['append', 'close'])('leaves no file open, even if its disk failed during %s()', async (when) => {
    const openFiles = new OpenFiles(100);
    const { log, fs } = await bench({}, { openFiles });
    await append(log, batch(['0']));
    const operation = when === 'append' ? 'write' : 'sync';
    fs.inject({ operation, code: 'EIO' });
    if (when === 'append') {
      await expect(append(log, batch(['1']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    }
    const closed = log.close();
    if (when === 'close') await expect(closed).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await closed.catch(() => {});
    expect([log.isClosed, openFiles.count]).toEqual([true, 0]);
  });
});
