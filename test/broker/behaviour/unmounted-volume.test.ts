/** A node must not format a mount point while its volume is missing, because the volume would later hide the records. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { checkNoForeignContent } from '../../../src/cli/nodes/node-directories.ts';
import { missingMount } from '../../../src/common/platform/files/mounts.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { startTestBroker } from '../../support/test-broker.ts';

/** A machine with an empty `volume` directory, and with these mount tables, in which `@` stands for its root. */
function machine(fstab: string, mounted = '') {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'samsa-mounts-')));
  mkdirSync(join(root, 'volume'));
  const tables = { fstab: join(root, 'fstab'), mounted: join(root, 'mounts') };
  const write = (path: string, text: string) =>
    writeFileSync(path, text.replaceAll('@', root.replaceAll(' ', '\\040')));
  write(tables.fstab, `UUID=1 / ext4 defaults 0 1\n${fstab}\n`);
  write(tables.mounted, mounted);
  const spy = vi.spyOn(NodeFileSystem.prototype, 'missingMount');
  spy.mockImplementation((path) => missingMount(path, tables));
  onTestFinished(() => {
    spy.mockRestore();
    rmSync(root, { recursive: true, force: true });
  });
  return { root, tables, data: join(root, 'volume', 'data'), mount: (text: string) => write(tables.mounted, text) };
}

const VOLUME = '/dev/sdb @/volume ext4 nofail 0 0';

// Windows has no fstab, and its paths cannot be written in one.
describe.skipIf(process.platform === 'win32')('a volume in /etc/fstab', () => {
  test.each([
    ['the mount point', VOLUME, '', 'volume', 'volume'],
    ['a directory below it', VOLUME, '', 'volume/a/b', 'volume'],
    ['a link to it', VOLUME, '', 'link/data', 'volume'],
    ['a link as the mount point', 'a @/link xfs', '', 'volume/data', 'volume'],
    ['tabs, a space and a final slash', ' a\t@/my\\040disk/\txfs', '', 'my disk/data', 'my disk'],
    ['a volume inside a mounted one', VOLUME, 'a @ xfs', 'volume/data', 'volume'],
    ['a mounted volume', VOLUME, VOLUME, 'volume/data', undefined],
    ['a volume that is mounted through a link', 'a @/link xfs', VOLUME, 'link/data', undefined],
    ['a volume that is mounted further down', VOLUME, 'a @/volume/data xfs', 'volume/data', undefined],
    ['a similar name', VOLUME, '', 'volume2/data', undefined],
    ['a comment', `#${VOLUME}`, '', 'volume', undefined],
    ['a tmpfs', 'tmpfs @/volume tmpfs', '', 'volume', undefined],
  ])('is missing or not: %s', (_, fstab, mounted, path, expected) => {
    const { root, tables } = machine(fstab, mounted);
    symlinkSync('volume', join(root, 'link'));
    expect(missingMount(join(root, path), tables)).toBe(expected && join(root, expected));
    expect(missingMount(join(root, path), { ...tables, mounted: join(root, 'no-proc') })).toBeUndefined();
  });

  test('must be mounted before a node or a local cluster formats it', async () => {
    const { root, data, mount } = machine(VOLUME);
    const refusal = /refusing to format .* which is not mounted.*samsa.disabled.safeguards=missing-volumes/;
    await expect(startTestBroker({}, data)).rejects.toThrow(refusal);
    const { config } = loadBrokerConfig({ set: [`log.dirs=${data}`] });
    expect(() => checkNoForeignContent(new NodeFileSystem(), config)).toThrow(refusal);
    expect(readdirSync(join(root, 'volume'))).toEqual([]);

    mount(VOLUME);
    await (await startTestBroker({}, data)).stop();
    rmSync(data, { recursive: true });
    await (await startTestBroker({}, data)).stop();
    expect(readdirSync(data)).toContain('meta.properties');
  });

  test('is ignored if the safeguard is off, or if the directory is already formatted', async () => {
    const { data } = machine(VOLUME);
    const first = await startTestBroker({ 'samsa.disabled.safeguards': 'missing-volumes' }, data);
    const second = await first.restart({});
    expect(second.broker.problems()).toEqual([]);
  });
});

test('the systemd unit requires the mounts of its log directory', () => {
  const unit = readFileSync(new URL('../../../deploy/samsa.service', import.meta.url), 'utf8');
  expect(unit).toContain(`\nRequiresMountsFor=${/log\.dir=(\S+)/.exec(unit)![1]}\n`);
});
