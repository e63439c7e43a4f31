/**
 * Checks that `samsa-kafka/queue` works when it is bundled into an application and deployed without node_modules.
 * `compat-tests/packaging/next` covers Next.js.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const root = join(import.meta.dirname, '../../..');
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'] as const;
const WORKER = `
const jobs = queue(process.argv[2], { brokers: process.argv[3], topics: ['jobs'] });
let left = ${CODECS.length};
jobs.process((message) => {
  console.log(message.text().slice(0, 6).trim(), message.value.length, message.deliveryCount);
  if (--left === 0) jobs.close();
});`;

let broker: EmbeddedBroker;
let directory: string;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'samsa-bundle-'));
  const installed = join(directory, 'project', 'node_modules', 'samsa-kafka');
  for (const name of ['package.json', 'dist']) cpSync(join(root, name), join(installed, name), { recursive: true });
  broker = await startBroker();
  for (const compression of CODECS) {
    await broker.produce('jobs', { value: compression.padEnd(70_000) }, { compression });
  }
});
afterAll(async () => {
  await broker.close();
  rmSync(directory, { recursive: true });
});

test.each([
  ['import', 'esm'],
  ['import', 'cjs'],
  ['require', 'esm'],
  ['require', 'cjs'],
] as const)(
  'a worker that loads the library with %s runs from an esbuild bundle in %s format, and can read every compression codec',
  async (style, format) => {
    const name = `${style}-${format}`;
    const entry = join(directory, 'project', `${name}.js`);
    const outfile = join(directory, 'deployed', `${name}.${format === 'esm' ? 'mjs' : 'cjs'}`);
    const load =
      style === 'import'
        ? "import { queue } from 'samsa-kafka/queue';"
        : "const { queue } = require('samsa-kafka/queue');";
    writeFileSync(entry, load + WORKER);
    const { warnings } = await build({ entryPoints: [entry], outfile, bundle: true, platform: 'node', format });
    expect(warnings).toEqual([]);
    const options = { timeout: POLL_TIMEOUT_MS, env: {} };
    const { stdout } = await promisify(execFile)(process.execPath, [outfile, name, broker.bootstrapServers], options);
    expect(stdout).toBe(CODECS.map((codec) => `${codec} 70000 1\n`).join(''));
  },
);
