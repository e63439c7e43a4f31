/** How long salvage files are kept, and the migration of those that earlier versions stored in partition directories. */
import { describe, expect, it } from 'vitest';
import type { LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { DIRECTORY, drain, NOW, salvagePath, TOPIC_ID, valuesIn } from './fixture.ts';
import { commit, open, start, TP } from './restarts.ts';

const DAY_MS = 86_400_000;
const KNOWN = { topicName: () => TP.topic };
const UNKNOWN = { topicName: () => undefined };
const DELETED = { ...UNKNOWN, wasDeleted: async () => true };

/** The contents of all salvage files and loss markers, by path. */
function savedIn(fs: MemoryFileSystem, directory = '/data'): Record<string, string> {
  const { startup } = fs;
  const found: Record<string, string> = {};
  for (const { name, isDirectory } of startup.list(directory)) {
    const path = `${directory}/${name}`;
    if (isDirectory) Object.assign(found, savedIn(fs, path));
    else if (/salvage|samsa-loss/.test(name)) found[path] = String(startup.readFile(path));
  }
  return found;
}

describe('a spare file', () => {
  it.each<[string, Partial<LogManagerOptions>, boolean, number]>([
    ['is in sync', KNOWN, true, 7],
    ['is out of sync', { ...KNOWN, isInSync: () => false }, true, Number.POSITIVE_INFINITY],
    ['is missing', { ...KNOWN, assignedDirectory: () => 'here' }, false, Number.POSITIVE_INFINITY],
    ['was reassigned', KNOWN, false, 7],
    ['has a topic that the metadata lacks', UNKNOWN, false, 7],
    ['was deleted with its topic', DELETED, false, -1],
  ])('expires as it should if its replica %s', async (_, options, hasLog, maxDays) => {
    for (const days of [0, 7, 8, 1000]) {
      const fs = new MemoryFileSystem({ now: () => NOW - days * DAY_MS });
      await fs.makeDirectory('/data');
      for (const kind of ['spare', 'lost']) await fs.writeFile(salvagePath(1, kind), kind);
      const logs = await open(fs, {}, options);
      if (hasLog) await logs.getOrCreate(TP, TOPIC_ID);
      await logs.checkSavedFiles();
      expect(Object.values(savedIn(fs)).sort(), `${days} days`).toEqual(days > maxDays ? ['lost'] : ['lost', 'spare']);
    }
  });

  it('becomes a lost one if its partition loses records', async () => {
    const { logs, log } = await start(new MemoryFileSystem());
    await commit(log, ['a', 'b', 'c']);
    await log.truncateTo(2, { reason: 'of a test', isLoss: false });
    expect(logs.lostFiles()).toEqual([]);
    await log.truncateTo(1, { reason: 'of a test', isLoss: true });
    expect(logs.lostFiles().map(({ path }) => path)).toEqual([salvagePath(2, 'lost'), salvagePath(1, 'lost')]);
  });
});

describe('the salvage files of an earlier version', () => {
  const OLD_NAME = '00000000000000000001.log.salvage';

  async function oldDirectory(fs: MemoryFileSystem, isLoss: boolean): Promise<void> {
    const { logs, log } = await start(fs);
    await commit(log, ['kept']);
    await logs.close();
    await fs.replaceFile(`${DIRECTORY}/${OLD_NAME}`, 'first');
    await fs.replaceFile(`${DIRECTORY}/${OLD_NAME}-2`, 'second');
    if (isLoss) await fs.replaceFile(`${DIRECTORY}/.samsa-loss`, '');
  }

  it.each(['lost', 'spare'])('become %s files, although the power fails at any step', async (kind) => {
    for (let step = 1, isDone = false; !isDone; step++) {
      const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(step) });
      await oldDirectory(fs, kind === 'lost');
      fs.powerOffAfter(step);
      await open(fs, {}, KNOWN).catch(() => {});
      isDone = !fs.isPoweredOff;
      fs.crash();

      const { logs, log } = await start(fs, {}, KNOWN);
      const saved = savedIn(fs);
      // An interrupted copy stays beside the complete one.
      expect(Object.values(saved), `step ${step}`).toEqual(expect.arrayContaining(['first', 'second']));
      for (const path of Object.keys(saved)) expect(path).toContain(salvagePath(1, kind));
      expect(logs.lostFiles().length > 0).toBe(kind === 'lost');
      expect(await valuesIn(log)).toEqual(['kept']);
    }
  });

  it('are renamed if the disk is full', async () => {
    const fs = new MemoryFileSystem();
    await oldDirectory(fs, true);
    fs.inject({ operation: 'write', path: /salvage/, code: 'ENOSPC' });
    await start(fs);
    expect(savedIn(fs)).toEqual({ [salvagePath(1, 'lost')]: 'first', [`${salvagePath(1, 'lost')}-2`]: 'second' });
  });

  it.each([
    [true, ['first', 'second']],
    [false, []],
  ])('outlive a log that was being deleted only if they are lost (%s)', async (isLoss, contents) => {
    const fs = new MemoryFileSystem();
    const leftover = `${DIRECTORY}.${'a'.repeat(32)}-delete`;
    await oldDirectory(fs, isLoss);
    await fs.rename(DIRECTORY, leftover);
    const logs = await open(fs, {}, DELETED);
    await drain();
    expect([await fs.exists(leftover), Object.values(savedIn(fs))]).toEqual([false, contents]);
    expect(logs.lostFiles()).toHaveLength(contents.length);
  });
});
