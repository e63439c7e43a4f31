import { describe, expect, it } from 'vitest';
import type { File, FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { PortableFileSystem } from '../../../src/common/platform/files/portable-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { randomLatency } from '../../broker/log/fixture.ts';
import { CaseInsensitiveDisk } from '../../support/disk-profiles/case-insensitive-disk.ts';
import { NO_WAITS } from '../../support/disk-profiles/profiles.ts';
import { WindowsDisk } from '../../support/disk-profiles/windows-disk.ts';

/** Creates `/a/open`, which stays open, and `/a/closed`. */
async function withOpenFile(fs: FileSystem): Promise<File> {
  await fs.makeDirectory('/a');
  await fs.writeFile('/a/open', 'old');
  await fs.writeFile('/a/closed', 'new');
  return fs.open('/a/open');
}

async function textOf(file: File): Promise<string> {
  const bytes = Buffer.alloc(await file.size());
  await file.read(bytes, 0, bytes.length, 0);
  return bytes.toString();
}

const CHANGES: [string, (fs: FileSystem) => Promise<void>, code: string, isStillThere: boolean][] = [
  ['renaming the file', (fs) => fs.rename('/a/open', '/a/other'), 'EPERM', true],
  ['renaming its directory', (fs) => fs.rename('/a', '/b'), 'EPERM', true],
  ['renaming another file onto it', (fs) => fs.rename('/a/closed', '/a/open'), 'EPERM', false],
  ['replacing it', (fs) => fs.replaceFile('/a/open', 'new'), 'EPERM', false],
  ['removing its directory', (fs) => fs.remove('/a'), 'ENOTEMPTY', false],
  [
    'removing it and reusing the name',
    (fs) => fs.remove('/a/open').then(() => fs.writeFile('/a/open', '')),
    'EPERM',
    false,
  ],
];

describe.each(CHANGES)('with an open file, %s', (_, change, code, isStillThere) => {
  it('fails under the Windows rules', async () => {
    const fs = new WindowsDisk(new MemoryFileSystem());
    await withOpenFile(fs);
    await expect(change(fs)).rejects.toMatchObject({ code });
  });

  it('succeeds through the portable layer, without any retry', async () => {
    const fs = new PortableFileSystem(new WindowsDisk(new MemoryFileSystem()));
    const file = await withOpenFile(fs);
    await change(fs);
    await file.sync();
    if (isStillThere) expect(await textOf(file)).toBe('old');
    else await expect(textOf(file)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

describe('the portable layer', () => {
  it.each([1, 2, 3, 4, 5])('loses no write while the file and its directory are renamed (seed %i)', async (seed) => {
    const disk = new MemoryFileSystem({ takeTime: randomLatency(seed) });
    const fs = new PortableFileSystem(new WindowsDisk(disk, { scanner: seededRandom(seed) }), NO_WAITS);
    const file = await withOpenFile(fs);
    const text = 'abcdefghijklmnopqrstuvwxyz';
    const write = async (): Promise<void> => {
      for (const [at, letter] of [...text].entries()) await file.write([Buffer.from(letter)], at);
    };
    const rename = async (): Promise<void> => {
      for (let round = 0; round < 5; round++) {
        await fs.rename('/a', '/b');
        await fs.rename('/b/open', '/b/other');
        await fs.rename('/b', '/a');
        await fs.rename('/a/other', '/a/open');
      }
    };
    await Promise.all([write(), rename()]);
    await file.close();
    expect(String(await fs.readFile('/a/open'))).toBe(text);
    expect(disk.openPaths).toEqual([]);
  });

  it('keeps both files usable if a rename fails', async () => {
    const disk = new MemoryFileSystem();
    const fs = new PortableFileSystem(disk);
    const target = await withOpenFile(fs);
    const source = await fs.open('/a/closed');
    disk.inject({ operation: 'rename', code: 'EIO' });
    await expect(fs.rename('/a/closed', '/a/open')).rejects.toMatchObject({ code: 'EIO' });
    expect([await textOf(target), await textOf(source)]).toEqual(['old', 'new']);
  });

  it('waits until another program has closed a deleted file', async () => {
    const windows = new WindowsDisk(new MemoryFileSystem());
    const fs = new PortableFileSystem(windows, NO_WAITS);
    await withOpenFile(fs);
    windows.hold('/a/closed', 3, false);
    await fs.remove('/a/closed');
    expect(await windows.exists('/a/closed')).toBe(false);
  });

  it('retries the reads of startup', async () => {
    const windows = new WindowsDisk(new MemoryFileSystem());
    const fs = new PortableFileSystem(windows, NO_WAITS);
    await withOpenFile(fs);
    windows.hold('/a/closed', 3);
    expect(String(fs.startup.readFile('/a/closed'))).toBe('new');
  });

  it('gives up after a minute, because the same error can mean that permission is denied', async () => {
    const windows = new WindowsDisk(new MemoryFileSystem());
    let waitedMs = 0;
    const sleep = async (ms: number): Promise<void> => {
      waitedMs += ms;
    };
    const fs = new PortableFileSystem(windows, { ...NO_WAITS, sleep });
    await withOpenFile(fs);
    windows.hold('/a/closed', Number.POSITIVE_INFINITY);
    await expect(fs.replaceFile('/a/closed', '')).rejects.toMatchObject({ code: 'EPERM' });
    expect(Math.floor(waitedMs / 1000)).toBe(60);
  });
});

it('the case-insensitive profile ignores case, and preserves the spelling of the name that exists', async () => {
  const disk = new MemoryFileSystem();
  await withOpenFile(disk);
  const fs = new CaseInsensitiveDisk(disk);
  expect(String(await fs.readFile('/A/Closed'))).toBe('new');
  await fs.remove('/a/CLOSED');
  await fs.writeFile('/A/Closed', '');
  await fs.writeFile('/a/OPEN', '');
  expect((await fs.list('/A')).map(({ name }) => name).sort()).toEqual(['Closed', 'open']);
});
