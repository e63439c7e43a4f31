import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OpenFiles, SharedFile } from '../../../src/broker/log/segments/open-files.ts';
import type { File } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { append, batch, openLog } from './fixture.ts';

/** Sets up a file system that counts open files, and throws if a file is used after it has been closed. */
async function counted(names: number, maxFiles: number) {
  const fs = new MemoryFileSystem();
  const files = new OpenFiles(maxFiles);
  const state = { open: 0, most: 0, opened: 0, fails: false };
  const shared = Array.from({ length: names }, (_, index) => {
    const open = async (): Promise<File> => {
      await undefined;
      if (state.fails) throw Object.assign(new Error('EIO'), { code: 'EIO' });
      const file = await fs.open(`/${index}`, { create: true });
      state.open++;
      state.opened++;
      state.most = Math.max(state.most, state.open);
      const close = async (): Promise<void> => {
        await undefined;
        state.open--;
        await file.close();
      };
      return Object.assign(Object.create(file), file, { close });
    };
    return new SharedFile(files, open);
  });
  return { files, shared, state };
}

async function slowly(file: File, turns: number): Promise<number> {
  for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
  return file.size();
}

describe('the cache of open files', () => {
  it('keeps files open after use, and opens a file only once if several callers request it concurrently', async () => {
    const { shared, state, files } = await counted(1, 4);
    expect(shared[0]!.current).toBeUndefined();
    await Promise.all([1, 2, 3].map((turns) => shared[0]!.use((file) => slowly(file, turns))));
    expect(state.opened).toBe(1);
    expect(shared[0]!.current).toBeDefined();
    await shared[0]!.close();
    expect([state.open, files.count, shared[0]!.current]).toEqual([0, 0, undefined]);
    await shared[0]!.use((file) => file.size());
    expect(state.opened).toBe(2);
  });

  it('frees the slot of a file that is closed while it fails to open', async () => {
    const { shared, state, files } = await counted(1, 1);
    state.fails = true;
    const outcomes = await Promise.allSettled([shared[0]!.use((file) => file.size()), shared[0]!.close()]);
    expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
    expect(files.count).toBe(0);
  });

  it('frees the slot of a file that fails to close', async () => {
    const { shared, files } = await counted(1, 1);
    await shared[0]!.use(async (file) => Object.assign(file, { close: () => Promise.reject(new Error('EIO')) }));
    await shared[0]!.close();
    expect(files.count).toBe(0);
  });

  it('closes the least recently used files when the limit is exceeded', async () => {
    const { shared, state } = await counted(3, 2);
    await shared[0]!.use((file) => file.size());
    await shared[1]!.use((file) => file.size());
    await shared[2]!.use((file) => file.size());
    expect(shared.map(({ current }) => current === undefined)).toEqual([true, false, false]);
    expect(state.most).toBe(2);
  });

  it('waits for a free slot before opening a file if all slots are in use', async () => {
    const { shared, state } = await counted(3, 1);
    const order: number[] = [];
    await Promise.all(
      shared.map((each, index) =>
        each.use(async (file) => {
          await slowly(file, 3);
          order.push(index);
        }),
      ),
    );
    expect([order, state.most]).toEqual([[0, 1, 2], 1]);
  });

  it('does not close a file that is in use', async () => {
    const { shared, state } = await counted(1, 2);
    const reading = shared[0]!.use((file) => slowly(file, 5));
    await shared[0]!.use(async () => {});
    await shared[0]!.close();
    expect(state.open).toBe(1);
    await expect(reading).resolves.toBe(0);
    await new Promise((resolve) => setImmediate(resolve));
    expect(state.open).toBe(0);
  });

  it('releases the slot if a file cannot be opened', async () => {
    const { shared, state, files } = await counted(2, 1);
    state.fails = true;
    const failing = shared[0]!.use((file) => file.size());
    await expect(failing).rejects.toMatchObject({ code: 'EIO' });
    state.fails = false;
    await expect(shared[1]!.use((file) => file.size())).resolves.toBe(0);
    expect(files.count).toBe(1);
  });

  it('closes idle files on request', async () => {
    const { shared, state, files } = await counted(3, 10);
    await Promise.all(shared.slice(0, 2).map((each) => each.use((file) => file.size())));
    await shared[2]!.use(async () => {
      expect([await files.closeIdle(), await files.closeIdle(), await files.closeIdle()]).toEqual([true, true, false]);
    });
    expect([state.open, files.count]).toEqual([1, 1]);
  });

  it('never exceeds its limit, for any sequence of operations', async () => {
    const step = fc.record({
      file: fc.nat(9),
      what: fc.constantFrom('use', 'use', 'use', 'close'),
      turns: fc.nat(3),
      waits: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), fc.array(step, { maxLength: 60 }), async (max, steps) => {
        const { shared, state, files } = await counted(10, max);
        const running: Promise<unknown>[] = [];
        for (const { file, what, turns, waits } of steps) {
          const done = what === 'close' ? shared[file]!.close() : shared[file]!.use((open) => slowly(open, turns));
          if (waits) await done;
          else running.push(done);
        }
        await Promise.all(running);
        await Promise.all(shared.map((each) => each.close()));
        // Under a disk profile, the close that follows a file's last use takes longer.
        if (process.env.SAMSA_TEST_DISK) await new Promise((resolve) => setImmediate(resolve));
        expect(state.most).toBeLessThanOrEqual(max);
        expect([state.open, files.count]).toEqual([0, 0]);
      }),
      { numRuns: 200 },
    );
  });

  it('evicts an idle file even if a file that is still in use is already scheduled to be closed', async () => {
    const { shared } = await counted(3, 2);
    let letGo = (): void => {};
    const using = shared[0]!.use(
      () =>
        new Promise<void>((resolve) => {
          letGo = resolve;
        }),
    );
    await shared[1]!.use((file) => file.size());
    await shared[0]!.close();
    const third = shared[2]!.use((file) => file.size()).then(() => 'open');
    const turns = slowly(await new MemoryFileSystem().open('/turns', { create: true }), 50).then(() => 'waits');
    expect(await Promise.race([third, turns])).toBe('open');
    letGo();
    await using;
  });
});

it('a log renamed for deletion leaves no file open, even if its indexes cannot be written', async () => {
  const openFiles = new OpenFiles(4);
  const { log, fs } = await openLog({}, { openFiles });
  await append(log, batch(['a', 'b']));
  await log.moveAway('/data/orders-0.gone-delete');
  await log.read(0, { maxBytes: 100, minOneMessage: true, isolation: 'logEnd' });
  expect(openFiles.count).toBe(1);
  fs.inject({ operation: 'write', path: /index$/, code: 'ENOSPC' });
  await expect(log.closeMovedAway()).rejects.toMatchObject({ code: 'ENOSPC' });
  expect(openFiles.count).toBe(0);
});

describe('a file that is closed to stay under the limit', () => {
  async function twoLogs() {
    const fs = new MemoryFileSystem({ tracksDurability: true });
    const openFiles = new OpenFiles(1);
    await fs.makeDirectory('/data/first-0');
    const { log: first } = await openLog({}, { fs, openFiles, directory: '/data/first-0' });
    const { log: second } = await openLog({}, { fs, openFiles });
    await append(first, batch(['a']));
    return { fs, first, second };
  }

  it('is flushed first, and a failure of that flush takes its own log offline', async () => {
    const { fs, first, second } = await twoLogs();
    fs.inject({ operation: 'sync', path: /first-0.*\.log$/, code: 'EIO', times: 1 });
    await append(second, batch(['b']));
    await expect(first.flush()).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect([first.isOffline, second.isOffline]).toEqual([true, false]);
  });

  it('is not flushed if it has not changed', async () => {
    const { fs, first, second } = await twoLogs();
    await first.flush();
    fs.inject({ operation: 'sync', path: /first-0.*\.log$/, code: 'EIO', times: 1 });
    await append(second, batch(['b']));
    await append(first, batch(['c']));
    expect(first.logEndOffset).toBe(2);
  });
});
