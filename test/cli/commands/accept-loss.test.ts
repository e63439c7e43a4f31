/** What operators do to the partition directories of a stopped broker, and how they get the partitions back. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { isWindows } from '../../support/platform.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';
import { cli } from './support.ts';

const VALUES = ['first', 'second', 'third'];
const SEGMENT = '00000000000000000000.log';

/** Leaves a stopped broker's directory with `VALUES` in `orders-0`, one batch each, and room for another disk. */
async function stopped() {
  const root = fs.mkdtempSync(join(tmpdir(), 'samsa-loss-'));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const data = join(root, 'data');
  const start = () => startTestBroker({ 'log.segment.delete.delay.ms': '0' }, data);
  const { broker } = await start();
  const client = broker.localClient();
  await client.createTopics([{ name: 'orders', numPartitions: 2 }]);
  for (const value of VALUES) await client.produce('orders', [{ partition: 0, value }]);
  await broker.stop();
  return { start, data, log: join(data, 'orders-0'), elsewhere: join(root, 'larger-disk') };
}

async function read({ broker }: TestBroker, offset = 0): Promise<string[] | string> {
  const [response] = await broker.localClient().fetch({ partitions: [{ topic: 'orders', partition: 0, offset }] });
  return response!.error?.error ?? response!.messages.map(({ value }) => String(value));
}

async function unavailable({ broker }: TestBroker): Promise<number | undefined> {
  const family = (await broker.metrics()).find(({ name }) => name === 'samsa_unavailable_partitions');
  return [...(family?.samples ?? [])][0]?.value;
}

async function expectRed(samsa: TestBroker, advice: string): Promise<void> {
  await expect.poll(() => samsa.broker.problems()).toEqual([expect.stringContaining('cannot serve 1 partition')]);
  expect(await unavailable(samsa)).toBe(1);
  for (const command of ['cluster', 'doctor']) {
    const { stdout } = await cli(samsa.port, [command]);
    expect(stdout).toContain(advice);
    expect(stdout).not.toContain('all replicas in sync');
  }
}

async function expectGreen(samsa: TestBroker): Promise<void> {
  await expect.poll(() => samsa.broker.problems()).toEqual([]);
  expect(await unavailable(samsa)).toBe(0);
  await expect.poll(async () => (await cli(samsa.port, ['cluster'])).stdout).toContain('all replicas in sync');
}

async function accept(samsa: TestBroker, ...args: string[]): Promise<void> {
  expect(await cli(samsa.port, ['cluster', 'accept-loss', '--yes', ...args])).toMatchObject({ code: 0 });
  await expectGreen(samsa);
}

function flipSecondValue(log: string): void {
  const bytes = fs.readFileSync(join(log, SEGMENT));
  bytes[bytes.indexOf('second')]! ^= 1;
  fs.writeFileSync(join(log, SEGMENT), bytes);
}

describe('a removed partition directory', () => {
  it('is red until the loss is accepted, and then works, also after a restart', async () => {
    const { start, log } = await stopped();
    fs.rmSync(log, { recursive: true });
    const samsa = await start();
    await expectRed(samsa, 'samsa cluster accept-loss orders');
    await accept(samsa, 'orders');
    await samsa.broker.localClient().produce('orders', [{ partition: 0, value: 'new' }]);
    await samsa.broker.stop();
    const again = await start();
    await expectGreen(again);
    expect(await read(again)).toEqual(['new']);
  });

  // Windows does not remove a directory with open files.
  it.skipIf(isWindows)('is red if the running broker goes on writing to it', async () => {
    const { start, log } = await stopped();
    const samsa = await start();
    const produce = () => samsa.broker.localClient().produce('orders', [{ partition: 0, value: 'more' }]);
    await produce();
    fs.rmSync(log, { recursive: true });
    await produce();
    // Run the periodic check now. It rejects, unless its timer was first.
    await samsa.broker.replicas
      .get({ topic: 'orders', partition: 0 })
      .log.dropDeletedSegments()
      .catch(() => {});
    await expectRed(samsa, 'restart the broker');
  });

  it('stays offline without confirmation, and comes back with its records if it is restored', async () => {
    const { start, log, elsewhere } = await stopped();
    fs.renameSync(log, elsewhere);
    const samsa = await start();
    expect((await cli(samsa.port, ['cluster', 'accept-loss', '--dry-run'])).stdout).toMatch(/orders-0 .*empty/);
    expect((await cli(samsa.port, ['cluster', 'accept-loss'])).stderr).toContain('add --yes');
    await cli(samsa.port, ['cluster', 'accept-loss', 'orders', '--partition', '1', '--yes']);
    await expectRed(samsa, 'samsa cluster accept-loss orders');
    await samsa.broker.stop();
    fs.renameSync(elsewhere, log);
    const again = await start();
    await expectGreen(again);
    expect(await read(again)).toEqual(VALUES);
  });
});

// Creating a symbolic link needs a privilege on Windows.
describe.skipIf(isWindows)('a partition directory that is a symbolic link', () => {
  async function linked() {
    const node = await stopped();
    fs.renameSync(node.log, node.elsewhere);
    fs.symlinkSync(node.elsewhere, node.log);
    return node;
  }

  it('is followed, and deleting its topic leaves the target with the files that are not the broker’s', async () => {
    const { start, data, elsewhere } = await linked();
    fs.writeFileSync(join(elsewhere, 'notes.txt'), 'mine');
    const samsa = await start();
    const client = samsa.broker.localClient();
    expect(await read(samsa)).toEqual(VALUES);
    await client.produce('orders', [{ partition: 0, value: 'fourth' }]);
    expect(String(fs.readFileSync(join(elsewhere, SEGMENT)))).toContain('fourth');
    await expectGreen(samsa);
    await cli(samsa.port, ['topic', 'delete', 'orders', '--yes']);
    await expect.poll(() => fs.readdirSync(data).filter((name) => name.startsWith('orders'))).toEqual([]);
    expect(fs.readdirSync(elsewhere)).toEqual(['notes.txt']);
  });

  it('is red while its target is missing, which leaves the other partitions online', async () => {
    const { start, elsewhere } = await linked();
    fs.renameSync(elsewhere, `${elsewhere}.unmounted`);
    const samsa = await start();
    await expectRed(samsa, 'symbolic link');
    await samsa.broker.localClient().produce('orders', [{ partition: 1, value: 'other' }]);
    await accept(samsa);
    expect(await read(samsa)).toEqual([]);
    expect(fs.existsSync(elsewhere)).toBe(false);
  });
});

describe('a corrupt batch without another copy', () => {
  it.each(['startup', 'a reader'])('that %s finds is red until the loss is accepted', async (finder) => {
    const { start, log } = await stopped();
    flipSecondValue(log);
    if (finder === 'startup') fs.rmSync(join(log, SEGMENT.replace('.log', '.index')));
    const samsa = await start();
    await read(samsa, 1);
    await expectRed(samsa, 'samsa cluster accept-loss orders');
    await accept(samsa);
    await samsa.broker.localClient().produce('orders', [{ partition: 0, value: 'new' }]);
    await samsa.broker.stop();
    const again = await start();
    await expectGreen(again);
    const values = new Set((await Promise.all([0, 1, 2, 3].map((offset) => read(again, offset)))).flat());
    expect([...values]).toEqual(['first', 'third', 'new']);
  });
});

it('accepting a loss deletes the saved records that health reports, also those of an earlier version', async () => {
  const { start, data, log } = await stopped();
  const saved = [log, data].map((directory) => join(directory, `${SEGMENT}.salvage`));
  fs.writeFileSync(join(log, '.samsa-loss'), '');
  for (const path of saved) fs.copyFileSync(join(log, SEGMENT), path);
  const samsa = await start();
  expect((await cli(samsa.port, ['cluster'])).stdout).toContain('samsa cluster accept-loss');
  await accept(samsa);
  expect(fs.readdirSync(data, { recursive: true }).filter((path) => path.includes('.salvage'))).toEqual([]);
  expect(await read(samsa)).toEqual(VALUES);
});

describe('a log that was set aside', () => {
  it('is red if its topic is unknown, also after a restart, until the loss is accepted', async () => {
    const { start, data, log } = await stopped();
    for (const name of ['lost-0', 'empty-0']) {
      fs.cpSync(name === 'lost-0' ? log : join(data, 'orders-1'), join(data, name), { recursive: true });
      fs.writeFileSync(join(data, name, 'partition.metadata'), 'version: 0\ntopic_id: bG9zdC10b3BpYy1pZC0xMg');
    }
    await (await start()).broker.stop();
    const samsa = await start();
    expect(samsa.broker.problems()).toEqual([expect.stringContaining('lacks the topic of 1 log')]);
    const stray = join(data, fs.readdirSync(data).find((name) => name.startsWith('lost-0'))!);
    expect(await cli(samsa.port, ['cluster'])).toMatchObject({ code: 1, stdout: expect.stringContaining(stray) });
    await accept(samsa);
    expect(fs.existsSync(stray)).toBe(false);
    expect(await read(samsa)).toEqual(VALUES);
  });

  it('is a warning if its partition is served from another log', async () => {
    const { start, log } = await stopped();
    const stray = `${log}.${'0'.repeat(32)}-stray`;
    fs.cpSync(log, stray, { recursive: true });
    const samsa = await start();
    await expectGreen(samsa);
    expect(await cli(samsa.port, ['cluster'])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(basename(stray)),
    });
  });
});

it('a foreign directory in the place of a new partition is red', async () => {
  const { start, data } = await stopped();
  fs.mkdirSync(join(data, 'postgres-0'));
  fs.writeFileSync(join(data, 'postgres-0', 'PG_VERSION'), '16');
  const samsa = await start();
  await cli(samsa.port, ['topic', 'create', 'postgres']);
  await expectRed(samsa, 'move it out of the log directory');
});

it('a dated copy of a partition directory is left alone', async () => {
  const { start, log } = await stopped();
  fs.cpSync(log, `${log}-20250131`, { recursive: true });
  const samsa = await start();
  expect(await read(samsa)).toEqual(VALUES);
  await samsa.broker.stop();
  expect(fs.readdirSync(`${log}-20250131`)).toContain(SEGMENT);
});
