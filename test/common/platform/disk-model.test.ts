/** Tests that the in-memory file system loses what Linux and POSIX allow a real one to lose. */
import { expect, it } from 'vitest';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

/** Returns the distinct results of `scenario` over many power failures. */
async function outcomes(scenario: (fs: MemoryFileSystem) => Promise<unknown>): Promise<string[]> {
  const found = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
    for (const disk of ['/a', '/b']) await fs.makeDirectory(disk);
    found.add(String(await scenario(fs)));
  }
  return [...found].sort();
}

it('flushing a directory does not flush its parent', async () => {
  const found = await outcomes(async (fs) => {
    await fs.makeDirectory('/a/log');
    await fs.replaceFile('/a/log/file', 'x');
    fs.crash();
    return [await fs.exists('/a/log'), await fs.exists('/a/log/file')];
  });
  expect(found).toEqual(['false,false', 'true,true']);
});

it('flushing a whole disk does not flush another', async () => {
  const found = await outcomes(async (fs) => {
    for (const path of ['/b/file', '/a/file']) await fs.writeFile(path, 'x');
    await (await fs.diskFlusher('/a')).flush();
    fs.crash();
    return [await fs.readFile('/a/file'), await fs.exists('/b/file')];
  });
  expect(found).toEqual(['x,false', 'x,true']);
});

it('a failed write leaves a file empty, and a failed removal leaves part of a directory', async () => {
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/a');
  for (const name of ['one', 'two']) await fs.writeFile(`/a/${name}`, 'x');
  for (const operation of ['write', 'remove'] as const) fs.inject({ operation, path: /two/, code: 'EIO' });
  await Promise.allSettled([fs.writeFile('/a/two', 'y'), fs.remove('/a')]);
  expect([await fs.exists('/a/one'), String(await fs.readFile('/a/two'))]).toEqual([false, '']);
});

it('the bytes of a failed flush stay readable, but no later flush writes them', async () => {
  const found = await outcomes(async (fs) => {
    const file = await fs.open('/a/file', { create: true });
    await file.write([Buffer.from('x')], 0);
    fs.inject({ operation: 'sync', code: 'EIO', times: 1 });
    await file.sync().catch(() => {});
    await file.sync();
    const cached = await fs.readFile('/a/file');
    fs.remount();
    return [cached, await fs.readFile('/a/file')];
  });
  expect(found).toEqual(['x,\0']);
});
