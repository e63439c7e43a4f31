/**
 * `node scripts/release/try-package.mjs TARBALL`: installs the npm package into an empty project, and smoke-tests the
 * library and the command. It runs on any system.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm, stop } from '../common/project.mjs';

const RESTART = `
import assert from 'node:assert/strict';
import { startBroker } from 'samsa-kafka';

const options = { storage: { directory: 'data' } };
const first = await startBroker(options);
await first.produce('orders', { value: 'tea' });
await first.close();
const second = await startBroker(options);
assert.deepEqual((await second.records('orders')).map(({ value }) => String(value)), ['tea']);
await second.close();
`;

const tarball = process.argv[2] ?? stop('name the tarball that `npm run release -- package` has built.');
const cwd = mkdtempSync(join(tmpdir(), 'samsa-try-'));
process.once('exit', () => rmSync(cwd, { recursive: true, maxRetries: 10 }));
/** @param {string[]} args */
const node = (...args) => execFileSync(process.execPath, args, { cwd, stdio: 'inherit', timeout: 300_000 });

copyFileSync(tarball, join(cwd, 'samsa.tgz'));
writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { test: 'samsa --version' } }));
writeFileSync(join(cwd, 'restart.mjs'), RESTART);
npm(['install', './samsa.tgz'], cwd);
npm(['test'], cwd);
node('restart.mjs');
node(join(import.meta.dirname, 'try.mjs'), process.execPath, 'node_modules/samsa-kafka/dist/cli/main.js');
