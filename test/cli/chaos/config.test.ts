import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { ChaosFlags } from '../../../src/chaos/options.ts';
import { loadConfig } from '../../../src/cli/chaos/config.ts';

const directory = mkdtempSync(join(tmpdir(), 'samsa chaos '));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function load(text: string, command: string[] = [], flags: ChaosFlags = {}) {
  const config = join(directory, 'chaos.yaml');
  writeFileSync(config, text);
  return loadConfig(command, { config, ...flags });
}

const FILE = `
command: python billing.py
timeout: 2m
exactly-once: true
accept: [repeated, lost:broker-down]
topics: [{ name: orders }]
schemas: [{ subject: orders-value, file: order.avsc }]
`;

test('the file holds the command, the options and the input, with paths relative to itself', async () => {
  expect(await load(FILE)).toMatchObject({
    commands: ['python billing.py'],
    flags: { timeout: 120_000, exactlyOnce: true, accept: ['repeated', 'lost:broker-down'] },
    init: { topics: [{ name: 'orders' }], schemas: [{ file: join(directory, 'order.avsc') }] },
    directory,
  });
});

test('the command line overrides the file', async () => {
  const config = await load(FILE, ['node', 'billing.js'], { timeout: 5 });
  expect(config).toMatchObject({ commands: [['node', 'billing.js']], flags: { timeout: 5, exactlyOnce: true } });
});

test('a backup is refused, with the reason', async () => {
  await expect(load('command: x\nbackup: staging')).rejects.toThrow(/chaos.yaml:2:1: chaos cannot start from a backup/);
});

test('state takes named commands', async () => {
  const { flags } = await load('command: x\nstate: { orders: cat orders, stock: cat stock }');
  expect(flags.state).toEqual(['orders: cat orders', 'stock: cat stock']);
});

test('accept, ignore and dead-letters can name one output', async () => {
  const accept = ['repeated in POST /v1/*/jobs:search', 'lost:kill in state.orders', 'unmatched-letter in orders.dlq'];
  const ignore = ['value.at in invoices', 'POST /metrics', 'state.3 = -1|0..60', 'value in invoices = paid in *'];
  const deadLetters = ['state.failed', 'POST /failed'];
  const { flags } = await load(`command: x\naccept: [${accept}]\nignore: [${ignore}]\ndead-letters: [${deadLetters}]`);
  expect(flags).toMatchObject({ accept, ignore, deadLetters });
});

test.each([
  ['exactlyOnce: true', 'Did you mean exactly-once?'],
  ['timeout: 5', 'Expected a time such as'],
  ['strict: yes', 'expected true or false'],
  ['check: [a, b]', 'takes one value'],
  ['state: [a, b]', 'a name of its own'],
  ['shard: 4/3', 'such as 1/3'],
  ['accept: loss', 'Expected one of lost'],
  ['accept: lost in /charges', 'a call such as POST'],
  ['dead-letters: failed jobs', 'a table such as'],
  ['topics: [{ nam: orders }]', 'name'],
])('%s is rejected with its line', async (line, message) => {
  const loading = load(`command: x\n${line}`);
  await expect(loading).rejects.toThrow('chaos.yaml:2:');
  await expect(loading).rejects.toThrow(message);
});
