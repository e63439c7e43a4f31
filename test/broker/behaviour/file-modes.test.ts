import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../../src/index.ts';

it.skipIf(process.platform === 'win32').each([
  ['022', ['640', '750']],
  ['002', ['660', '770']],
])('with umask %s, other users have no access to any data file or directory', async (umask, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-modes-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const previous = process.umask(umask);
  onTestFinished(() => void process.umask(previous));
  const broker = await startBroker({ storage: { directory: join(directory, 'data') }, topics: { orders: 1 } });
  await broker.produce('orders', { value: 'secret' });
  await broker.close();
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  expect(paths).toContain(join('data', 'orders-0', '00000000000000000000.log'));
  const modes = paths.map((path) => (statSync(join(directory, path)).mode & 0o777).toString(8));
  expect([...new Set(modes)].sort()).toEqual(expected);
});
